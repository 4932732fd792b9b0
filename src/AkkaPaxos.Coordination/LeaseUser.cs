using Akka.Actor;
using Akka.Actor.Internal;
using Akka.Coordination;

namespace AkkaPaxos.Coordination;

/// <summary>The shard or singleton manager that acquires a lease.</summary>
/// <remarks>
/// Akka tells a lease only a name, so this reads the calling actor's <see cref="Props"/>. It goes by the names of Akka's types, so that
/// users of leases need not reference Cluster Sharding.
/// </remarks>
internal sealed class LeaseUser
{
    private const string Shard = "Akka.Cluster.Sharding.Shard";
    private const string SingletonManager = "Akka.Cluster.Tools.Singleton.ClusterSingletonManager";
    private const string CoordinatorSuffix = "Coordinator";

    private readonly ActorCell _cell;

    private LeaseUser(ActorCell cell) => _cell = cell;

    /// <summary>Null unless such an actor is running on this thread.</summary>
    public static LeaseUser? Current =>
        InternalCurrentActorCellKeeper.Current is { Props.Type.FullName: Shard or SingletonManager } cell ? new(cell) : null;

    public ActorPath Path => _cell.Self.Path;

    /// <summary>The cluster role that it is limited to; empty if there is none.</summary>
    public string Role => SettingOf(_cell.Props, "Role") as string ?? "";

    /// <summary>The singleton, if it runs. The manager's other child has a generated name.</summary>
    public IReadOnlyList<IActorRef> Singletons => _cell.Props.Type.FullName == Shard ? []
        : [.. _cell.GetChildren().Where(child => !child.Path.Name.StartsWith('$'))];

    /// <summary>Whether it manages the coordinator of a region with <see cref="NoLease"/>. Akka.Hosting has no option for that.</summary>
    public bool CoordinatesUnleasedRegion => Path.Name.EndsWith(CoordinatorSuffix, StringComparison.Ordinal)
        && _cell.Parent.GetChild([Path.Name[..^CoordinatorSuffix.Length]]) is ActorRefWithCell region
        && SettingOf(region.Underlying.Props, "LeaseSettings") is LeaseUsageSettings { LeaseImplementation: NoLease.ConfigPath };

    private static object? SettingOf(Props props, string name)
    {
        var settings = Array.Find(props.Arguments,
            argument => argument?.GetType().Name is "ClusterShardingSettings" or "ClusterSingletonManagerSettings");
        return settings?.GetType().GetProperty(name)?.GetValue(settings) ?? settings?.GetType().GetField(name)?.GetValue(settings);
    }
}
