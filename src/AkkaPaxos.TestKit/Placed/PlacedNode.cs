using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Placed;

/// <summary>
/// One process of a <see cref="PlacedCluster"/>. It connects the real agent, routes and sessions as <see cref="NodePlacement"/> and
/// <see cref="Paxos"/> do on a real node.
/// </summary>
internal sealed class PlacedNode : IPlacementHost
{
    /// <summary>The name of its <see cref="NodeRunner"/>, the parent of all its actors.</summary>
    public const string Role = "paxos";

    private const string NoSpace = "No space left on device";
    private const int GroupDepth = 4; // of /user/node/paxos/<group>

    private readonly NodeStart _start;
    private readonly Random _random;
    private readonly OrderedDictionary<string, PlacedGroup> _groups = [];
    private readonly OrderedDictionary<string, (PaxosSession Session, GroupRoute Route)> _sessions = [];
    private readonly Dictionary<(string Address, string Actor), IActorRef> _links = [];
    private ClusterMembers _members = ClusterMembers.None;
    private IActorContext _runner = null!;
    private IActorRef _agent = ActorRefs.Nobody;

    public PlacedNode(PlacedCluster cluster, Machine machine, NodeStart start)
    {
        (Cluster, Machine, _start, HasChangedContract) = (cluster, machine, start, machine.HasChangedContract);
        _random = PlacedCluster.RandomFor(cluster.Seed, $"start {start.Number} of {machine}");
        foreach (var set in cluster.Shape.Sets)
            foreach (var name in set.GroupNames) _groups.Add(name, cluster.Mutant?.Group?.Invoke(name, set) ?? new PlacedGroup(name, set));
        LivePeers = new LivePeers(peer =>
        {
            foreach (var group in Held.Values.Where(group => group.Settings.Membership.Latest.Find(peer) is not null)) group.Ticks.Wake();
        });
    }

    public PlacedCluster Cluster { get; }

    public Machine Machine { get; }

    public NodeId Id => Machine.Id;

    public bool IsAlive => Machine.Process == this;

    public bool HasChangedContract { get; }

    private bool IsDiskFull => Cluster.Now < Machine.DiskFullUntil;

    public LivePeers LivePeers { get; }

    /// <summary>The groups that it runs now.</summary>
    public OrderedDictionary<string, HeldGroup> Held { get; } = [];

    /// <summary>The agent's latest map; null if it has none.</summary>
    public ClusterMap? Map { get; private set; }

    /// <summary>The group that an actor belongs to; null if it is no role and no child of one.</summary>
    public static string? GroupOf(ActorPath actor)
    {
        if (actor.Depth <= GroupDepth) return null;
        while (actor.Depth > GroupDepth) actor = actor.Parent;
        return actor.Name;
    }

    /// <summary>Starts the actors that do not belong to a group.</summary>
    public void Boot(IActorContext runner)
    {
        (_runner, Machine.Process) = (runner, this);
        var (shape, groups) = (Cluster.Shape, _groups.Values.ToList());
        var self = new NodeRecord(Id, Machine.Address, shape.ZoneOf(Id), [.. shape.Sets.Select(set => set.Name)]);
        var settings = new PlacementSettings("", self.Zone, shape.PlacementReplicas, shape.RepairAfter, shape.MaxMoves,
            Cluster.MayBootstrap);
        var held = Cluster.Mutant?.Held?.Invoke(self, groups, this) ?? new HeldGroups(self, groups, this);
        _agent = runner.ActorOf(Props.Create(typeof(PlacementAgent), new AgentContext(self, shape.IsHost(Id), settings, groups, [],
            SessionOf(ClusterMap.PlacementGroup), this, held, Draw, OnPublished)
        {
            Seeds = [.. Cluster.Seeds.Select(seed => seed.Address)],
            Releases = new Dictionary<string, Release>
            {
                [shape.Entities.Name] = HasChangedContract ? new(1, [2]) : Machine.HasNewRelease ? new(2, [3, 1]) : new(1, [1]),
                [ClusterMap.PlacementGroup] = Release.Of(new PlacementStateMachine()),
            },
        }), "agent");
        runner.ActorOf(Props.Create(typeof(StoredGroupsScan), _groups.Keys.ToList(), Id, _agent), "scan");
        runner.ActorOf(Props.Create(typeof(PeerMonitor), new NodeHeartbeat(Id, _start.Number), (Func<IEnumerable<IActorRef>>)OtherMonitors,
            LivePeers), PeerMonitor.Name);
        foreach (var group in groups) group.Changed += () => Held.GetValueOrDefault(group.Name)?.Ticks.Wake();
    }

    /// <summary>Returns a number that nothing else draws.</summary>
    public ulong Draw() => (ulong)_random.NextInt64(1, long.MaxValue);

    /// <summary>A reference to an actor below the <see cref="NodeRunner"/> of whichever node has an address.</summary>
    public IActorRef LinkTo(string address, string actor) => _links.GetValueOrDefault((address, actor))
        ?? (_links[(address, actor)] = new AddressLink(Cluster, _start, address, $"{Role}/{actor}"));

    /// <summary>Whether a message passes the <see cref="PeerFence"/> of the role that it is for.</summary>
    public bool Admits(Frame frame) => frame.Message is Locate
        ? Cluster.Mutant?.IgnoresProbe?.Invoke(this, Cluster[frame.From.Name]) != true
        : frame.Target.Depth != GroupDepth + 1 || frame.Target.Name == Gatekeeper.Role
            || Held.GetValueOrDefault(frame.Target.Parent.Name)?.Admits(frame) == true;

    public bool HasAkkaMember(Machine other) => _members.All.Any(member => member.Address == other.Address);

    public void See(ClusterMembers members)
    {
        if (!members.All.SequenceEqual(_members.All)) _agent.Tell(_members = members, ActorRefs.NoSender);
    }

    /// <summary>The connection to a node was closed.</summary>
    public void OnPeerLost(string address)
    {
        if (!IsAlive) return;
        _agent.Tell(new ConnectionLost(address), ActorRefs.NoSender);
        foreach (var (_, route) in _sessions.Values) route.OnPeerLost(address);
        foreach (var group in Held.Values)
            foreach (var member in group.Settings.Membership.Members.Where(m => m.Id != Id && group.Settings.AddressOf(m) == address))
                group.Leader(Id).Tell(new PeerLost(member.Id), ActorRefs.NoSender);
    }

    /// <summary>The node's session with a group. It is opened on first use, because most nodes call few groups.</summary>
    public PaxosSession SessionOf(string group)
    {
        if (_sessions.TryGetValue(group, out var open)) return open.Session;
        var route = new GroupRoute(_groups[group], Id, () => Held.GetValueOrDefault(group)?.Replica(Id) ?? ActorRefs.Nobody,
            address => LinkTo(address, $"{group}/replica"), _start.System.Scheduler);
        // Real transports tell a session from its predecessor by the actor's uid, which simulated links ignore.
        var session = PaxosSession.Open(_runner, route, new SessionSettings(), $"session-{group}-{_start.Number}", () => (long)Draw());
        route.Changed += session.Reroute;
        _sessions.Add(group, (session, route));
        return session;
    }

    /// <summary>The node's own replica of a group has started or stopped.</summary>
    public void Reroute(string group) => _sessions.GetValueOrDefault(group).Session?.Reroute();

    private IEnumerable<IActorRef> OtherMonitors() => Held.Values
        .SelectMany(group => group.Settings.Membership.Members.Where(member => member.Id != Id).Select(group.Settings.AddressOf))
        .OfType<string>().Distinct().Select(address => LinkTo(address, PeerMonitor.Name));

    private void OnPublished(AgentState state)
    {
        foreach (var group in Held.Keys) _groups[group].Condition = IsDiskFull ? new() { Group = group, Fault = NoSpace } : null;
        if (state.Map is { } map && !ReferenceEquals(map, Map)) Cluster.Observer.OnMap(Machine, Map = map);
    }

    // ---- what the agent asks for ----

    public ClusterMap? Load() => Machine.SavedMaps.LastOrDefault()?.ToProto().ToMap();

    public void Save(ClusterMap map)
    {
        if (!IsAlive) return;
        Cluster.Observer.OnMap(Machine, Map = map);
        if (IsDiskFull) throw new IOException(NoSpace);
        Machine.SavedMaps.Add(map);
    }

    public void Start(PlacedGroup group, IReadOnlyList<Member>? members)
    {
        var settings = Cluster.Template.CopyFor(group, new Member(Id, Machine.Address), members);
        _runner.Self.Tell(new NodeRunner.Hold(new HeldGroup(this, settings)), ActorRefs.NoSender);
    }

    public void Stop(PlacedGroup group) => _runner.Self.Tell(new ReleaseGroup(group.Name, null), ActorRefs.NoSender);

    public void Erase(string group, IActorRef replyTo) => _runner.Self.Tell(new ReleaseGroup(group, replyTo), ActorRefs.NoSender);

    public IActorRef AgentAt(string address) => LinkTo(address, "agent");

    public long? FreeBytes => IsDiskFull ? 0 : null;

    // Without its map, a node that the cluster has forgotten cannot prove where its data comes from. An operator deletes that data.
    public void Refuse(string reason)
    {
        Cluster.Observer.Check("P2", Machine.HasLostMap && reason.Contains("did not give it", StringComparison.Ordinal),
            () => $"the cluster refused {Machine}: {reason}");
        Cluster.Note($"the cluster refuses {Machine}: {reason}");
        Cluster.Faults.After(TimeSpan.Zero, () =>
        {
            if (!IsAlive) return;
            Cluster.LoseDisk(Machine);
            Cluster.Start(Machine);
        });
    }
}
