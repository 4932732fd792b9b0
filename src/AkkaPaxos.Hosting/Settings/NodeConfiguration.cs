using System.Reflection;
using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using AkkaPaxos.Coordination;
using AkkaPaxos.Hocon;
using AkkaPaxos.Links;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using AkkaPaxos.Tls;

namespace AkkaPaxos.Hosting;

/// <summary>Combines the layers of a node's configuration, validates the result, and adds it to an actor system's builder.</summary>
internal static class NodeConfiguration
{
    // Below this, remoting's buffers and caches can exhaust the heap under load (B1), which outweighs leaving the process unchanged.
    private const long SmallHeapBytes = 1L << 30;

    // Settings that allow constructors with parameters. They are only validated, and create no state machine.
    private static readonly StateMachineSetup AnyConstructor = new(_ => throw new InvalidOperationException());

    // With one of these, the user decides how the Akka cluster forms or splits, and may rely on Akka's default downing provider.
    private static readonly string[] UserClusterKeys =
        ["akka.cluster.seed-nodes", "akka.cluster.split-brain-resolver", "akka.cluster.auto-down-unreachable-after"];

    /// <summary>For <c>AddPaxos</c>: the host's configuration and the builder override HOCON.</summary>
    public static (HostSettings, NodeSettings) Apply(AkkaConfigurationBuilder akka, PaxosBuilder builder, bool ownsActorSystem)
    {
        var entries = ConfigurationEntry.Of(builder.Configuration);
        var hocon = akka.Configuration.GetOrElse(Config.Empty);
        var groups = NamePlacedDefaultGroup(builder.Groups, entries, hocon);
        var declared = ConfigurationFactory.ParseString($"akkapaxos {{\n{string.Join('\n', groups.Select(Hocon))}\n}}")
            .WithFallback(hocon);
        var settings = new HostSettings(entries.Where(entry => entry.IsIn(ConfigurationEntry.Section)
            || (ownsActorSystem && entry.IsIn("Akka"))), declared, SystemNameOf(akka));
        try
        {
            var config = settings.Config.WithFallback(declared);
            HostKeys.Refuse(config, HostKeys.Policy.RefuseAll);
            if (GroupSections.Names(config).Count == 0 && string.IsNullOrEmpty(config.GetString("akkapaxos.state-machine")))
                throw new ConfigurationException("the node has no state machine; call AddStateMachine or AddEntities after AddPaxos");
            RefuseOtherStateMachines(groups, settings);
            config = groups.Where(group => group.Count == 0).Select(group => group.Name!)
                .Where(name => !settings.Config.HasPath(EntityLayout.CountKey(name))).Aggregate(config, GroupSections.WithDefaultCount);
            config = WithIdentity(config, akka, ownsActorSystem);
            config = ClusterOfOne.Settings(config, settings, entries, SystemNameOf(akka)).WithFallback(config);
            if (!Sandbox.IsWanted(config)) StrayKeys.Refuse(entries, config);
            config = MasterLeases.Settings(config.WithFallback(PaxosSettings.DefaultConfig()), settings, builder).WithFallback(config);
            config = PlacementDefaults.WithLeaseClass(config, typeof(Kv.KvStateMachine));
            // An application may keep PaxosLeaseOption.None after it has removed AddLeases.
            if (builder.Leases is not null || !ownsActorSystem) config = config.WithFallback(PaxosLease.Reference());
            if (builder.Leases == LeaseScope.All) config = WithLeases(config);
            var node = Complete(akka, config, ownsActorSystem);
            foreach (var group in node.Groups) ClusterOfOne.RequireSelfSufficient(group);
            return (settings, node);
        }
        catch (ConfigurationException e)
        {
            throw settings.Explain(e);
        }
    }

    /// <summary>For <c>WithPaxos</c>: the options override environment variables, which override HOCON.</summary>
    public static void Apply(AkkaConfigurationBuilder akka, PaxosOptions? options)
    {
        var (code, hocon) = (options is null ? Config.Empty : options.ToHocon(), akka.Configuration.GetOrElse(Config.Empty));
        var variables = new HostSettings(ConfigurationEntry.OfEnvironment().Where(entry => entry.IsIn(ConfigurationEntry.Section)),
            code.WithFallback(hocon), SystemNameOf(akka));
        try
        {
            var config = code.WithFallback(variables.Config).WithFallback(hocon);
            HostKeys.Refuse(config, HostKeys.Policy.AllowOwnSections);
            config = WithIdentity(config, akka, ownsActorSystem: false);
            RefuseMovedData(Complete(akka, config, ownsActorSystem: false), code.WithFallback(hocon));
        }
        catch (ConfigurationException e) when (variables.IsCauseOf(e))
        {
            throw variables.Explain(e);
        }
    }

    private static Config WithIdentity(Config config, AkkaConfigurationBuilder akka, bool ownsActorSystem) =>
        Sandbox.IsWanted(config) || HostKeys.IsOn(config, Sandbox.SingleInstanceKey)
            ? Sandbox.Isolate(config, SystemNameOf(akka), ownsActorSystem)
            : PlacedIdentity.WithIdentity(config, PlacedIdentity.AddressIn(config, SystemNameOf(akka)));

    // Only an entry of akkapaxos.groups can be placed. It keeps the default group's name, under which earlier data is stored.
    private static IReadOnlyList<DeclaredGroup> NamePlacedDefaultGroup(IReadOnlyList<DeclaredGroup> groups,
        IEnumerable<ConfigurationEntry> entries, Config hocon)
    {
        if (groups.FirstOrDefault(group => group is { Name: null, Replicas: not null }) is not { } placed) return groups;
        var setting = entries.Where(entry => entry.IsIn(ConfigurationEntry.Section) && KnownKeys.Fold(entry.Path[1]) == "group");
        var name = new HostSettings(setting, Config.Empty, HostSettings.DefaultSystemName).Config.WithFallback(hocon)
            .WithFallback(PaxosSettings.DefaultConfig()).GetString("akkapaxos.group");
        if (groups.FirstOrDefault(group => name.Equals(group.Name, StringComparison.OrdinalIgnoreCase)) is { } other)
            throw new ConfigurationException($"the default group is named {name}, and runs {placed.StateMachine.Name}; give "
                + $"{other.StateMachine.Name} another group name");
        return [.. groups.Select(group => group == placed ? group with { Name = name } : group)];
    }

    // Akka's defaults may be in the configuration already, so an empty value counts as none.
    private static Config WithLeases(Config config) => ((string[])["singleton", "sharding", "sharded-daemon-process.sharding"])
        .Select(user => $"akka.cluster.{user}.use-lease").Where(key => string.IsNullOrEmpty(config.GetString(key)))
        .Aggregate(config, (all, key) =>
            ConfigurationFactory.ParseString($"{key} = {HoconText.Quote(PaxosLease.EmbeddedConfigPath)}").WithFallback(all));

    private static void RefuseOtherStateMachines(IEnumerable<DeclaredGroup> groups, HostSettings settings)
    {
        foreach (var (name, stateMachine, _, _) in groups)
            if ($"akkapaxos.{PrefixOf(name)}state-machine" is var key && settings.Config.HasPath(key))
                throw new ConfigurationException($"{key}: the code already adds {stateMachine.Name} to this group; remove the setting");
    }

    private static string PrefixOf(string? group) => group is null ? "" : $"groups.{HoconText.Key(group)}.";

    private static string Hocon(DeclaredGroup group)
    {
        var prefix = PrefixOf(group.Name);
        return $"{prefix}state-machine = {HoconText.Quote(group.StateMachine.AssemblyQualifiedName!)}"
            + (group.Count is { } count ? $"\n{prefix}count = {(count == 0 ? DefaultCount.Assumed : count)}" : "")
            + (group.Replicas is { } replicas ? $"\n{prefix}replicas = {replicas}" : "");
    }

    // Akka.Hosting does not publish the name before it creates the system.
    private static string SystemNameOf(AkkaConfigurationBuilder akka) => typeof(AkkaConfigurationBuilder)
        .GetField("ActorSystemName", BindingFlags.Instance | BindingFlags.NonPublic | BindingFlags.Public)?.GetValue(akka) as string
        ?? HostSettings.DefaultSystemName;

    private static NodeSettings Complete(AkkaConfigurationBuilder akka, Config config, bool ownsActorSystem)
    {
        config = config.WithFallback(PaxosSettings.Reference()).WithFallback(NodeDefaults.AnySystem);
        var node = new NodeSettings(PaxosSettings.OfGroups(config, AnyConstructor));
        if (HostKeys.IsOn(config, "akkapaxos.override-remoting")) config = MemberRemoting(config, node).WithFallback(config);
        // Nothing else forms the Akka cluster of this actor system, even if the user has chosen its resolver.
        if (ownsActorSystem && node is { HasPlacement: true, Members.Count: > 1 })
            config = ConfigurationFactory.ParseString("akkapaxos.join-cluster = on").WithFallback(config);
        if (node.HasPlacement) config = config.WithFallback(NodeDefaults.Placement);
        if (ownsActorSystem) config = config.WithFallback(NodeDefaults.OwnSystem);
        if (ownsActorSystem && (node.HasPlacement || (node.JoinCluster && !UserClusterKeys.Any(config.HasPath))))
            config = AkkaMembership.TakeOver(config.WithFallback(NodeDefaults.OwnCluster));
        if (Address.Parse(node.Address) is { Host: { } host, Port: { } port })
        {
            if (RemotingAddress.HasAkkaTls(config)) config = config.WithFallback(NodeDefaults.AkkaTls);
            config = config.WithFallback(NodeDefaults.Remoting).WithFallback($$"""
                akka.actor.provider = {{(node.JoinCluster || node.HasPlacement ? "cluster" : "remote")}}
                akka.remote.dot-netty.tcp { hostname = {{HoconText.Quote(host)}}, port = {{port}} }
                """);
            if (ownsActorSystem && node.Links.IsDirect && Node.Heap.Limit < SmallHeapBytes)
            {
                NodeDefaults.ShrinkRemotingBuffers();
                config = config.WithFallback(NodeDefaults.SmallHeap);
            }
            if (NodeTls.IsWanted(config)) config = NodeTls.WithRemoting(config);
            var isIPv6Only = RemotingAddress.IsIPv6Only(node.Hosts) ?? RemotingAddress.IsMachineIPv6Only();
            config = RemotingAddress.Overrides(config, host, isIPv6Only).WithFallback(config);
        }
        if (!ownsActorSystem) AkkaChanges.LogAtStart(akka, config);
        akka.AddHocon(config, HoconAddMode.Replace);
        return node;
    }

    // The service's own addresses would be the same for all local instances, and its seed nodes may be those of production.
    private static Config MemberRemoting(Config config, NodeSettings node)
    {
        if (Address.Parse(node.Address) is not { Host: { } name, Port: { } port }) return Config.Empty;
        var host = HoconText.Quote(name);
        var seeds = node.HasPlacement || AkkaMembership.SeedsIn(config).Count > 0 ? node.Members : [];
        return $$"""
            akka.remote.dot-netty.tcp { hostname = {{host}}, public-hostname = {{host}}, port = {{port}}, public-port = {{port}} }
            akka.cluster.seed-nodes = [{{string.Join(", ", seeds.Select(member => HoconText.Quote(member.Address)))}}]
            """;
    }

    // Earlier releases ignored variables in a host, so a node may have run without this one. It must not start empty somewhere else.
    private static void RefuseMovedData(NodeSettings node, Config withoutVariables)
    {
        const string Key = "akkapaxos.data-directory";
        var before = withoutVariables.GetString(Key) is { Length: > 0 } set ? set : DataLocation.DefaultFor(node.NodeId);
        if (!node.IsInMemory && DataFolder.HasRun(before) && !DataFolder.HasRun(node.DataDirectory))
            throw new SettingException(Key, $"{Key}: {Path.GetFullPath(node.DataDirectory)} is empty, but this node has data in "
                + $"{Path.GetFullPath(before)}; move the data there, or unset the variable");
    }
}
