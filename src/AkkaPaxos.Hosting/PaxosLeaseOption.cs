using Akka.Actor.Setup;
using Akka.Hosting;
using Akka.Hosting.Coordination;
using AkkaPaxos.Coordination;

namespace AkkaPaxos.Hosting;

/// <summary>
/// Stores the leases of the split brain resolver, singletons and shards in an AkkaPaxos cluster. Use it as <c>LeaseImplementation</c> in
/// their Akka.Hosting options, and also pass it to <see cref="PaxosHosting.WithPaxosLease"/>. Unset values come from
/// <c>akka.coordination.lease.paxos</c> in the configuration.
/// </summary>
public sealed class PaxosLeaseOption : LeaseOptionBase
{
    /// <summary>For a singleton or region, the lease of <see cref="PaxosBuilder.AddLeases(Action{LeaseOptions})"/>.</summary>
    public static LeaseOptionBase Embedded { get; } = new Predefined(PaxosLease.EmbeddedConfigPath, typeof(PaxosLease));

    /// <summary>Leaves a singleton or region without the lease of <see cref="PaxosBuilder.AddLeases(int)"/>.</summary>
    public static LeaseOptionBase None { get; } = new Predefined(NoLease.ConfigPath, typeof(NoLease));

    /// <summary>
    /// Nodes of the cluster that stores the leases, such as <c>akka.tcp://akkapaxos@10.0.0.1:4053</c>: <c>contact-points</c>.
    /// If there are none, a group of this actor system's own node stores them.
    /// </summary>
    public string[] ContactPoints { get; set; } = [];

    /// <summary>That cluster's group name: <c>group</c>.</summary>
    public string? Group { get; set; }

    /// <inheritdoc/>
    public override string ConfigPath => PaxosLease.ConfigPath;

    /// <inheritdoc/>
    public override Type Class => typeof(PaxosLease);

    /// <inheritdoc/>
    public override void Apply(AkkaConfigurationBuilder builder, Setup? setup = null)
    {
        if (ContactPoints.Length > 0)
            builder.AddHocon($"{ConfigPath}.contact-points = [{string.Join(", ", ContactPoints.Select(node => node.ToHocon()))}]",
                HoconAddMode.Prepend);
        if (Group is not null) builder.AddHocon($"{ConfigPath}.group = {Group.ToHocon()}", HoconAddMode.Prepend);
        var defaults = PaxosLease.DefaultConfig();
        AkkaChanges.LogAtStart(builder, defaults);
        builder.AddHocon(defaults, HoconAddMode.Append);
    }

    private sealed class Predefined(string path, Type type) : LeaseOptionBase
    {
        public override string ConfigPath => path;

        public override Type Class => type;

        public override void Apply(AkkaConfigurationBuilder builder, Setup? setup = null) =>
            builder.AddHocon(PaxosLease.Reference(), HoconAddMode.Append);
    }
}
