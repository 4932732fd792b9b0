using AkkaPaxos.Consensus;
using AkkaPaxos.Placement;
using Proto = AkkaPaxos.Placement.Proto;

namespace AkkaPaxos.Tests;

/// <summary>A map with the latest rules and a real master, whose nodes a test starts and stops with different releases.</summary>
internal sealed class DeployedMap
{
    public static readonly GroupSet Accounts = new("accounts", 2, 3, "Account"), Vouchers = new("vouchers", 1, 3, "Voucher");
    public static readonly TimeSpan RepairAfter = TimeSpan.FromMinutes(5);

    private static readonly GroupSet Placement = new(ClusterMap.PlacementGroup, 0, 3, "Placement");

    private readonly PlacementMaster _master = new(new TestAgent().Context.Settings, Akka.Event.NoLogger.Instance);
    private TimeSpan _now;

    /// <summary>Starts nodes from 1 with version 1 of the sets, and creates their groups.</summary>
    public DeployedMap(int nodes, params GroupSet[] sets)
    {
        Apply(new() { Initialize = (ClusterMap.Empty with { Cluster = TestMap.Cluster }).ToProto() });
        for (var node = 1; node <= nodes; node++) Start(node, 1, sets);
        Run();
    }

    public ClusterMap Map { get; private set; } = ClusterMap.Empty with { Rules = ClusterMap.LatestRules };

    public Dictionary<NodeId, Located> Answers { get; } = [];

    /// <summary>The setting of the nodes that start from now on.</summary>
    public bool HoldsUpgrades { get; set; }

    public HashSet<NodeId> LostDisks { get; } = [];

    public int[] Versions => [.. Map.GroupsOf(Accounts).Select(group => group.Version)];

    public SetUpgrade Upgrade => new(Map, Map.Sets[Accounts.Name], Answers);

    public Proto.SetRelease ReleaseOf(int node) => Answers[new(node)].Presence.Releases.Single(release => release.Set == Accounts.Name);

    public static Located Answer(int node, int version, Pool? pool, params GroupSet[] sets)
    {
        NodeRecord record = new(new(node), TestAgent.Address(node), "", [.. sets.Select(set => set.Name), Placement.Name]);
        return new(record, TestMap.Cluster, null, "")
        {
            Presence = new()
            {
                Condition = new(),
                Deployment = new Deployment(null, [], record.Sets) { Pool = pool }.ToProto(),
                Releases = { sets.Select(set => new Proto.SetRelease { Set = set.Name, Version = version, IsUnwritten = true }) },
            },
        };
    }

    public void Start(int node, int version, params GroupSet[] sets)
    {
        var answer = Answers[new(node)] = Answer(node, version, Pool.Default, sets);
        foreach (var release in answer.Presence.Releases) release.IsHeld = HoldsUpgrades;
        Apply(new()
        {
            Register = new()
            {
                Node = answer.Node.ToProto(),
                Sets = { sets.Append(Placement).Select(MapEncoding.ToProto) },
                HasRegistered = Map.Nodes.ContainsKey(new(node)),
                LocalData = new(),
            },
        });
    }

    private static Proto.ReplicaCondition Lost(string group) => new() { Group = group, HasLostDisk = true };

    public void Stop(int node) => Answers.Remove(new(node));

    /// <summary>Restarts a node on its disk. The master notices its absence.</summary>
    public void Restart(int node, int version, params GroupSet[] sets)
    {
        Stop(node);
        Run();
        Start(node, version, sets);
        Run();
    }

    /// <summary>Starts a node with an empty disk. It is a newcomer while the master repairs the groups of absent nodes.</summary>
    public void Arrive(int node, int version, params GroupSet[] sets)
    {
        Start(node, version, sets);
        Answers[new(node)].Presence.IsNewcomer = true;
        Run();
        Answers[new(node)].Presence.IsNewcomer = false;
    }

    public void Write(GroupSet set) => Apply(new() { Written = set.Name });

    public void Apply(Proto.Change change)
    {
        (Map, var refusal) = MapChanges.Apply(Map, TestMap.Cluster, change);
        Assert.Null(refusal);
    }

    /// <summary>Lets the master plan for ten seconds after a pause. The groups carry out its plans at once.</summary>
    public void Run(TimeSpan pause = default)
    {
        for (var second = 0; second < 10; second++)
        {
            _now += TimeSpan.FromSeconds(1) + (second == 1 ? pause : default);
            var locations = new NodeLocations(Map.Nodes, Answers, []);
            foreach (var (node, answer) in Answers)
                answer.Presence.Condition = new()
                {
                    Unreachable = { locations.Unreachable.ToProto() },
                    Replicas = { LostDisks.Contains(node) ? Map.Groups.Keys.Select(Lost) : [] },
                };
            foreach (var change in _master.Plan(Map, locations, _now)) Apply(change);
            foreach (var group in Map.Groups.Values)
            {
                if (group.Stage != GroupStage.Unplaced) Apply(new() { Report = TestMap.ReportOf(group, TestMap.Ids(group.Target)) });
                foreach (var (node, departure) in Map.Groups[group.Name].Departures.Where(left => Answers.ContainsKey(left.Key)))
                    Apply(new() { Erased = new() { Group = group.Name, Node = node.Value, RecordedAt = departure.RecordedAt } });
            }
        }
        Assert.Equal(Map.ToProto(), Map.ToProto().ToMap().ToProto());
    }
}
