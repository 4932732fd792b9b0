using AkkaPaxos.Consensus;
using AkkaPaxos.Placement;

namespace AkkaPaxos.TestKit.Placed;

/// <summary>A placement that breaks one rule on purpose, to show that the simulation notices.</summary>
/// <param name="Name">Its name for <c>--mutant</c>.</param>
/// <param name="Invariant">The check that catches it.</param>
internal sealed record PlacementMutant(string Name, string Invariant)
{
    public static IReadOnlyList<PlacementMutant> All { get; } =
    [
        new("erases-too-early", "erasure") { Held = (self, groups, host) => new ErasesTooEarly(self, groups, host) },
        new("trusts-stale-placement", "erasure") { Held = (self, groups, host) => new TrustsStalePlacement(self, groups, host) },
        new("recreates-group", "P1") { Group = (name, set) => new RecreatesGroup(name, set) },
        new("ignores-existing-cluster", "P1") { IgnoresProbe = (node, caller) => node.Map is null && !node.HasAkkaMember(caller) },
        new("needs-akka-membership", "P2")
        {
            IgnoresProbe = (node, caller) => node.Map is not null && !node.HasAkkaMember(caller),
        },
        new("joins-unproven-cluster", "P3") { Joining = (context, now) => new JoinsUnprovenCluster(context, now) },
        new("ignores-recovery", "P3") { Successors = context => new IgnoresRecovery(context) },
        new("stops-without-repair", "majority") { Stop = self => new StopsWithoutRepair(self) },
        new("ready-before-repair", "majority") { Arrival = context => new ReadyBeforeRepair(context) },
    ];

    /// <summary>The rules of release 1.4.0 for types, which see only the release that a node runs. It takes the swarm's bank.</summary>
    public static PlacementMutant TrustsReleases { get; } = new("trusts-releases", "majority")
    {
        Omitted = (map, answers, host, pool) => new SeesOnlyOwnRelease(map, answers, host, pool),
    };

    /// <summary>Its rule for versions, which also takes the bank.</summary>
    public static PlacementMutant UpgradesEarly { get; } = new("upgrades-early", "rollback")
    {
        Group = (name, set) => new UpgradesWithItsMembers(name, set),
    };

    public Func<NodeRecord, IReadOnlyList<PlacedGroup>, IPlacementHost, HeldGroups>? Held { get; private init; }

    public Func<string, GroupSet, PlacedGroup>? Group { get; private init; }

    public Func<AgentContext, TimeSpan, JoinGuard>? Joining { get; private init; }

    public Func<AgentContext, SuccessorWatch>? Successors { get; private init; }

    public Func<AgentContext, Arrival>? Arrival { get; private init; }

    public Func<NodeId, GracefulStop>? Stop { get; private init; }

    public Func<ClusterMap, IReadOnlyDictionary<NodeId, Located>, NodeRecord, Pool, OmittedSets>? Omitted { get; private init; }

    public Func<PlacedNode, Machine, bool>? IgnoresProbe { get; private init; }

    public override string ToString() => Name;

    /// <summary>Erases a replica as soon as it is removed, before the new voters have saved what it voted for.</summary>
    private sealed class ErasesTooEarly(NodeRecord self, IReadOnlyList<PlacedGroup> groups, IPlacementHost host)
        : HeldGroups(self, groups, host)
    {
        protected override bool IsDispensable(GroupRecord record, Departure departure) => true;
    }

    /// <summary>Erases a replica because its saved map says so, without checking that the map is current.</summary>
    private sealed class TrustsStalePlacement(NodeRecord self, IReadOnlyList<PlacedGroup> groups, IPlacementHost host)
        : HeldGroups(self, groups, host)
    {
        protected override bool MayErase(bool isConfirmed) => true;
    }

    /// <summary>Bootstraps a group whenever all its members have empty disks, as a group with a fixed member list does.</summary>
    private sealed class RecreatesGroup(string name, GroupSet set) : PlacedGroup(name, set)
    {
        public override bool MayBootstrap => View.Record is not null && Local.Identity is null;
    }

    /// <summary>Takes the map of any cluster of its name that has probed its address.</summary>
    private sealed class JoinsUnprovenCluster(AgentContext context, TimeSpan startedAt) : JoinGuard(context, startedAt)
    {
        protected override string? WhyUnproven(Located offer, bool isMember, IReadOnlyList<Located> answers) => null;
    }

    /// <summary>Stops at once, whatever its groups lose.</summary>
    private sealed class StopsWithoutRepair(NodeId self) : GracefulStop(self)
    {
        protected override StopVerdict Judge(ClusterMap map, IReadOnlyDictionary<NodeId, Located> answers, bool knowsAllHosts) =>
            new(MayStop: true, []);
    }

    /// <summary>Is ready as soon as it has joined, although groups lack voters.</summary>
    private sealed class ReadyBeforeRepair(AgentContext context) : Arrival(context)
    {
        protected override bool IsAwaited(ClusterMap map, GroupRecord group, NodeFitness fitness, Capacity capacity) => false;
    }

    /// <summary>Is ready whatever data its release leaves behind, and refuses only a rename that it is the first node to bring.</summary>
    private sealed class SeesOnlyOwnRelease(ClusterMap map, IReadOnlyDictionary<NodeId, Located> answers, NodeRecord host, Pool pool)
        : OmittedSets(map, answers, host, pool)
    {
        private readonly ClusterMap _map = map;
        private readonly bool _isRegistered = map.Nodes.GetValueOrDefault(host.Id)?.IsRegistered == true;

        public override string? WhyDataIsAtRisk() => null;

        public override string? WhyNewSetWaits(IEnumerable<GroupSet> empty) =>
            _isRegistered ? base.WhyNewSetWaits(empty.Where(set => !_map.Sets.ContainsKey(set.Name))) : null;
    }

    /// <summary>Upgrades once its own members have the new release, although other nodes may still lack it.</summary>
    private sealed class UpgradesWithItsMembers(string name, GroupSet set) : PlacedGroup(name, set)
    {
        public override int? AllowedVersion => null;
    }

    /// <summary>Keeps serving although a recovered cluster has replaced its own.</summary>
    private sealed class IgnoresRecovery(AgentContext context) : SuccessorWatch(context)
    {
        protected override bool IsValid(Placement.Proto.Predecessor claim, Located successor, ClusterMap map) => false;
    }
}
