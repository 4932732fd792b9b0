using System.Collections.Immutable;
using AkkaPaxos.Consensus;
using Google.Protobuf;

namespace AkkaPaxos.Placement;

/// <summary>Converts the <see cref="ClusterMap"/> to the messages of placement.proto, and back. Equal maps have equal bytes.</summary>
internal static class MapEncoding
{
    /// <summary>Encodes a map with the groups that have changed after a version; all of them by default.</summary>
    public static Proto.Map ToProto(this ClusterMap map, long since = -1) => new()
    {
        Cluster = map.Cluster,
        Version = map.Version,
        IsUpgraded = !map.HasFirstRules,
        IsPaused = map.IsPaused,
        Rules = map.Rules >= ClusterMap.NamingRules ? map.Rules : 0,
        Lineage = map.Lineage,
        Nodes = { map.Nodes.Values.Select(ToProto) },
        Sets = { map.Sets.Values.Select(ToProto) },
        Groups = { map.Groups.Values.Where(group => group.ChangedAt > since).Select(ToProto) },
    };

    public static ClusterMap ToMap(this Proto.Map map) => new(map.Cluster, map.Version,
        map.Nodes.Select(ToRecord).ToImmutableSortedDictionary(node => node.Id, node => node),
        map.Sets.Select(ToSet).ToImmutableSortedDictionary(set => set.Name, set => set, StringComparer.Ordinal),
        map.Groups.Select(ToRecord).ToImmutableSortedDictionary(group => group.Name, group => group, StringComparer.Ordinal))
    {
        Rules = map.RulesVersion(),
        IsPaused = map.IsPaused,
        Lineage = map.Lineage,
    };

    /// <inheritdoc cref="ClusterMap.Rules"/>
    public static int RulesVersion(this Proto.Map map) => Math.Max(map.Rules, map.IsUpgraded ? 2 : 1);

    public static Proto.Node ToProto(this NodeRecord node) => new()
    {
        Id = node.Id.Value,
        Address = node.Address,
        Zone = node.Zone,
        Sets = { node.Sets },
        IsDraining = node.IsDraining,
        ClusterName = node.ClusterName?.ToProto(),
        Standing = (int)node.Standing,
        LocalData = node.LocalData,
    };

    public static NodeRecord ToRecord(this Proto.Node node) => new(new(node.Id), node.Address, node.Zone, [.. node.Sets], node.IsDraining)
    {
        ClusterName = node.ClusterName?.ToName(),
        Standing = (NodeStanding)node.Standing,
        LocalData = node.LocalData,
    };

    public static Proto.ClusterName ToProto(this ClusterName name) => new() { Text = name.Text, Environment = name.Environment };

    public static ClusterName ToName(this Proto.ClusterName name) => new(name.Text, name.Environment);

    public static Proto.Deployment ToProto(this Deployment deployment) => new()
    {
        Name = deployment.Name?.ToProto(),
        Seeds = { deployment.Seeds },
        Sets = { deployment.Sets },
        Environment = deployment.Environment,
        Pool = deployment.Pool is { } pool ? new() { Application = pool.Application, Roles = { pool.Roles } } : null,
    };

    public static Deployment ToDeployment(this Proto.Deployment deployment) =>
        new(deployment.Name?.ToName(), [.. deployment.Seeds], [.. deployment.Sets])
        {
            Environment = deployment.Environment,
            Pool = deployment.Pool is { } pool ? new(pool.Application, [.. pool.Roles]) : null,
        };

    public static Proto.Recovery ToProto(this GroupRecovery recovery) => new()
    {
        Epoch = recovery.Epoch,
        Node = recovery.Node.Value,
        Founding = recovery.Founding.ToProto().ToByteString(),
        Absent = { recovery.Absent.ToProto() },
    };

    public static GroupRecovery ToRecord(this Proto.Recovery recovery) => new(recovery.Epoch, new(recovery.Node),
        Configuration.FromProto(Consensus.Proto.Configuration.Parser.ParseFrom(recovery.Founding)), recovery.Absent.ToNodes());

    public static Proto.Set ToProto(this GroupSet set) => new()
    {
        Name = set.Name,
        Count = set.Count,
        Replicas = set.Replicas,
        StateMachine = set.StateMachine,
        Origin = (int)set.Origin,
        IsResized = set.IsResized,
        IsUnwritten = set.IsUnwritten,
        Offset = set.Offset,
        Regrouping = set.Regrouping is not var (id, stage, other) ? null
            : new() { Id = id, Stage = (int)stage, OtherOffset = other.Offset, OtherCount = other.Count },
        WhyCanceled = set.WhyCanceled,
    };

    public static GroupSet ToSet(this Proto.Set set) => new(set.Name, set.Count, set.Replicas, set.StateMachine, (SetOrigin)set.Origin)
    {
        IsResized = set.IsResized,
        IsUnwritten = set.IsUnwritten,
        Offset = set.Offset,
        Regrouping = set.Regrouping is { } now ? new(now.Id, (RegroupingStage)now.Stage, new(now.OtherOffset, now.OtherCount)) : null,
        WhyCanceled = set.WhyCanceled,
    };

    public static IEnumerable<int> ToProto(this IEnumerable<NodeId> nodes) => nodes.Select(node => node.Value);

    public static ImmutableSortedSet<NodeId> ToNodes(this IEnumerable<int> ids) => [.. ids.Select(id => new NodeId(id))];

    private static Proto.Group ToProto(GroupRecord group) => new()
    {
        Name = group.Name,
        Set = group.Set,
        Stage = (int)group.Stage,
        Attempt = group.Attempt,
        Identity = group.Identity,
        Configuration = group.Configuration,
        Settled = group.Settled,
        Voters = { group.Voters.ToProto() },
        Learners = { group.Learners.ToProto() },
        Target = { group.Target.ToProto() },
        Epoch = group.Epoch,
        NextLeader = group.NextLeader.Value,
        Departures =
        {
            group.Departures.Select(departure => new Proto.Departure
            {
                Node = departure.Key.Value, RemovedIn = departure.Value.RemovedIn, RecordedAt = departure.Value.RecordedAt,
            }),
        },
        ChangedAt = group.ChangedAt,
        Recovery = group.Recovery?.ToProto(),
        Version = group.Version,
    };

    private static GroupRecord ToRecord(Proto.Group group) => new(group.Name, group.Set)
    {
        Stage = (GroupStage)group.Stage,
        Attempt = group.Attempt,
        Identity = group.Identity,
        Configuration = group.Configuration,
        Settled = group.Settled,
        Voters = group.Voters.ToNodes(),
        Learners = group.Learners.ToNodes(),
        Target = group.Target.ToNodes(),
        Epoch = group.Epoch,
        NextLeader = new(group.NextLeader),
        Departures = group.Departures.ToImmutableSortedDictionary(
            departure => new NodeId(departure.Node), departure => new Departure(departure.RemovedIn, departure.RecordedAt)),
        ChangedAt = group.ChangedAt,
        Recovery = group.Recovery?.ToRecord(),
        Version = group.Version,
    };

    /// <summary>Removes the last changes until a command with the others fits into a request.</summary>
    /// <returns>A problem if not even the first one fits; otherwise null.</returns>
    public static string? TrimToFit(Proto.Changes command, int maxBytes)
    {
        var (changes, bytes) = (command.Changes_, command.CalculateSize());
        while (bytes > maxBytes && changes is [.., var last])
        {
            changes.RemoveAt(changes.Count - 1);
            if (changes.Count == 0)
                return $"a change of the placement has {bytes} bytes, but a request may have only {maxBytes}; raise "
                    + "akkapaxos.max-request-bytes and Akka's maximum-frame-size on all nodes, or use fewer groups";
            bytes -= 1 + CodedOutputStream.ComputeMessageSize(last); // with its tag
        }
        return null;
    }
}
