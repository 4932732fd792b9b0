using AkkaPaxos.Consensus;
using AkkaPaxos.Placement;
using Change = AkkaPaxos.Placement.Proto.Change;
using Proto = AkkaPaxos.Placement.Proto;

namespace AkkaPaxos.Tests;

/// <summary>A <see cref="ClusterMap"/> with one set, whose groups carry out the planner's decisions when a test tells them to.</summary>
internal sealed class TestMap
{
    public const ulong Cluster = 47;

    private readonly Dictionary<NodeId, NodeHealth> _health = [];
    private readonly Dictionary<int, Proto.Presence> _presences = [];
    private readonly FaultWatch _faults = new(TimeSpan.FromMinutes(5), Akka.Event.NoLogger.Instance);

    /// <summary>Registers one node for each zone, with ids from 1. No group is created yet.</summary>
    public TestMap(int groups, params string[] zones)
    {
        Set = new GroupSet("accounts", groups, 3, "Account");
        Apply(new Change { Initialize = (ClusterMap.Empty with { Cluster = Cluster }).ToProto() });
        foreach (var zone in zones) Join(zone);
    }

    public GroupSet Set { get; }

    public TimeSpan Now { get; set; }

    public Dictionary<NodeId, Located> Answers => Map.Nodes.Values.Where(node => Health(node.Id) == NodeHealth.Reachable)
        .ToDictionary(node => node.Id, node => new Located(node, Cluster, null, "") { Presence = Presence(node.Id.Value) });

    public ClusterMap Map { get; private set; } = ClusterMap.Empty;

    public IEnumerable<GroupRecord> Groups => Map.Groups.Values;

    public Capacity Capacity => new(Map, Health);

    /// <summary>The first group.</summary>
    public GroupRecord First => Map.Groups["accounts-1"];

    /// <summary>The number of groups that each node votes in, by id.</summary>
    public int[] Loads => [.. Map.Nodes.Keys.Select(node => Groups.Count(group => group.Voters.Contains(node)))];

    /// <summary>The number of groups that each node leads, by id.</summary>
    public int[] Leaders => [.. Map.Nodes.Keys.Select(node => Groups.Count(group => group.Leader == node))];

    /// <summary>A map whose groups are established on nodes without zones.</summary>
    public static TestMap Settled(int groups, int nodes) => Settled(groups, [.. Enumerable.Repeat("", nodes)]);

    public static TestMap Settled(int groups, params string[] zones)
    {
        var map = new TestMap(groups, zones);
        map.Settle();
        return map;
    }

    /// <summary>Adds the placement group, which real maps have, with three replicas.</summary>
    public TestMap WithPlacementGroup()
    {
        var set = new GroupSet(ClusterMap.PlacementGroup, 0, 3, "Placement");
        foreach (var node in Map.Nodes.Values)
        {
            var registration = Registration(node.Id.Value, node.Zone);
            registration.Node.Sets.Add(set.Name);
            registration.Sets.Add(set.ToProto());
            Assert.Null(Apply(new Change { Register = registration }));
        }
        Settle();
        return this;
    }

    public static int[] Ids(IEnumerable<NodeId> nodes) => [.. nodes.ToProto()];

    public static Proto.Plan PlanOf(GroupRecord group, params int[] nodes) => Planner.PlanOf(group, nodes.ToNodes());

    /// <summary>The report of a group's leader that repeats the record, with a newer configuration if the voters differ.</summary>
    public static Proto.Report ReportOf(GroupRecord group, params int[] voters) => new()
    {
        Group = group.Name,
        Attempt = group.Attempt,
        Identity = group.Stage == GroupStage.Established ? group.Identity : 1001,
        Configuration = group.Configuration + (group.Stage == GroupStage.Established && !group.Voters.SetEquals(voters.ToNodes()) ? 1 : 0),
        IsSettled = true,
        Voters = { voters.Select(id => new Proto.Node { Id = id, Address = $"akka://n{id}" }) },
        Epoch = voters.Contains(group.Leader.Value) ? group.Epoch : NextEpoch(group, new NodeId(voters[0])),
    };

    private static long NextEpoch(GroupRecord group, NodeId leader) => new Ballot(Ballot.OfEpoch(group.Epoch).Round + 1, leader).Epoch;

    public NodeHealth Health(NodeId node) => _health.GetValueOrDefault(node);

    public void SetHealth(NodeHealth health, params int[] nodes)
    {
        foreach (var node in nodes.ToNodes()) _health[node] = health;
    }

    /// <returns>The refusal, or null.</returns>
    public string? Apply(Change change, ulong cluster = Cluster)
    {
        (Map, var refusal) = MapChanges.Apply(Map, cluster, change);
        return refusal;
    }

    /// <summary>Asserts that a change is ignored: it is not refused, and the map stays the same.</summary>
    public void AssertIgnored(Change change)
    {
        var before = Map;
        Assert.Null(Apply(change));
        Assert.Same(before, Map);
    }

    public Proto.Register Registration(int id, string zone = "") =>
        new() { Node = new NodeRecord(new NodeId(id), $"akka://n{id}", zone, [Set.Name]).ToProto(), Sets = { Set.ToProto() } };

    public void Join(string zone = "") => Assert.Null(Apply(new Change { Register = Registration(Map.Nodes.Count + 1, zone) }));

    public IReadOnlyList<Change> Plan(int maxMoves = 4) => Planner.Plan(Map, Health, _faults.Update(Map, Answers, Now), maxMoves);

    public List<string> Alerts() => [.. _faults.Update(Map, Answers, Now).Problems()];

    public void Restored(string set) => Map = Map with { Lineage = new() { Layouts = { new Proto.Layout { Set = set, Count = 1 } } } };

    public void Upgrade(int rules = 2) => Map = Map with { Rules = rules };

    /// <summary>What a node reports to the master. A test may change it.</summary>
    public Proto.Presence Presence(int node) => _presences.GetValueOrDefault(node) ?? (_presences[node] = new() { Condition = new() });

    /// <summary>Applies and carries out plans until there are none.</summary>
    /// <returns>The number of replicas that were copied to another node.</returns>
    public int Settle(int maxMoves = 4)
    {
        var copies = 0;
        for (var round = 0; Plan(maxMoves) is { Count: > 0 } changes; round++)
        {
            Assert.True(round < 200, "the planner does not come to an end");
            foreach (var change in changes) Assert.Null(Apply(change));
            copies += Groups.Sum(group => group.Target.Except(group.Voters).Count);
            foreach (var group in Groups) CarryOut(group);
        }
        return copies;
    }

    private void CarryOut(GroupRecord group)
    {
        if (group.Stage == GroupStage.Unplaced) return;
        var report = ReportOf(group, Ids(group.Target));
        if (group.NextLeader != NodeId.None) report.Epoch = NextEpoch(group, group.NextLeader);
        Apply(new Change { Report = report });
        foreach (var (node, departure) in Map.Groups[group.Name].Departures.Where(left => Health(left.Key) == NodeHealth.Reachable))
            Apply(new Change { Erased = new() { Group = group.Name, Node = node.Value, RecordedAt = departure.RecordedAt } });
    }
}
