using Akka.Event;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using AkkaPaxos.StateMachine;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Placed;

/// <summary>One machine of a <see cref="PlacedCluster"/>, which outlives its processes.</summary>
internal sealed class Machine(NodeId id, SimulatedNode node, Site site)
{
    public NodeId Id => id;

    public SimulatedNode Node => node;

    /// <summary>The deployment that it belongs to. Set it before the machine first starts.</summary>
    public Site Site { get; set; } = site;

    /// <summary>The file next to its map.</summary>
    public Placement.Proto.Successors Successors { get; set; } = new();

    /// <inheritdoc cref="IPlacementHost.IsNewcomer"/>
    public bool IsNewcomer { get; set; }

    /// <summary>Its Akka address, which changes only while it is down.</summary>
    public string Address { get; set; } = $"akka://{node.Name}";

    /// <summary>Whether its address has belonged to another machine.</summary>
    public bool HasReusedAddress { get; set; }

    /// <summary>Whether its next process runs a release whose commands differ without a new version.</summary>
    public bool HasChangedContract { get; set; }

    /// <summary>Whether its next process runs a compatible release with a higher version.</summary>
    public bool HasNewRelease { get; set; }

    /// <summary>The release that its next process runs; null if it has only the shape's sets.</summary>
    public IServiceRelease? Service { get; set; }

    /// <summary>Until then it can create no file, and its journal and snapshot writes do not complete.</summary>
    public TimeSpan DiskFullUntil { get; set; }

    /// <summary>The running process; null while it is down.</summary>
    public PlacedNode? Process => (PlacedNode?)node.Process;

    /// <summary>The maps that it has saved, oldest first. Its file has the last one.</summary>
    public List<ClusterMap> SavedMaps { get; } = [];

    /// <summary>Whether its map file has ever been lost or replaced by an older copy.</summary>
    public bool HasLostMap { get; set; }

    /// <summary>Whether it is gone permanently, with its disk.</summary>
    public bool IsDead { get; set; }

    public override string ToString() => node.Name;
}

/// <summary>A <see cref="ClusterWorld"/> whose nodes run the real placement and routing. Akka.Cluster is simulated.</summary>
internal sealed class PlacedCluster : ClusterWorld, IDisposable
{
    private readonly SimulationDriver.Scope _scope;
    private readonly Dictionary<string, Machine> _byName;

    /// <summary>Creates the machines, and starts none. Only the calling thread may use the cluster.</summary>
    /// <param name="seed">Determines the whole run.</param>
    /// <param name="shape">The nodes and groups.</param>
    /// <param name="settings">The speed of the network and the disks, and their faults.</param>
    /// <param name="mutant">The bug that all nodes have; null for none.</param>
    public PlacedCluster(int seed, ClusterShape shape, SimulationSettings settings, PlacementMutant? mutant = null)
        : base(seed, settings with { SnapshotDelay = shape.SnapshotDelay }, keepsSystems: true)
    {
        (Shape, Mutant, Protocol) = (shape, mutant, MultiPaxosNode.Settings(shape.Protocol));
        GroupNames.AddRange(shape.StoreGroups);
        AkkaCluster = new SimulatedAkkaCluster(this);
        Site = new Site(new PlacementObserver(this));
        Machines = [.. shape.Ids.Select(id =>
            new Machine(id, AddMember(id.Value, life => new PlacedNode(this, this[id], life).Start()), Site))];
        _byName = Machines.ToDictionary(machine => machine.Node.Name);
        _scope = Driver.Enter();
    }

    /// <summary>A node sends a message.</summary>
    public event Action<Frame>? Sent;

    public ClusterShape Shape { get; }

    public PlacementMutant? Mutant { get; }

    /// <summary>Creates the state machine of a named group on a machine; null for the simulator's own store.</summary>
    public Func<Machine, string, IStateMachine>? NewEntities { get; init; }

    /// <summary>The versions that members report in all groups but the placement's; null for those of the settings.</summary>
    public MemberVersions? EntityVersions { get; init; }

    public ProtocolSettings Protocol { get; }

    public IReadOnlyList<Machine> Machines { get; }

    public SimulatedAkkaCluster AkkaCluster { get; }

    /// <summary>The deployment of all machines, unless a run has given some to another one.</summary>
    public Site Site { get; }

    public PlacementObserver Observer => Site.Observer;

    public PlacedClients Clients => Site.Clients;

    /// <summary>The faults, the changes of the map and the nodes' warnings, one line each.</summary>
    public List<string> Notes { get; } = [];

    protected override ClusterObserver Verdict => Observer.All;

    public override MemberVersions? VersionsOf(string group) =>
        group == ClusterMap.PlacementGroup ? null : EntityVersions ?? base.VersionsOf(group);

    public IEnumerable<PlacedNode> Running => Machines.Select(machine => machine.Process).OfType<PlacedNode>();

    /// <summary>The seed nodes of a process that starts now.</summary>
    public IEnumerable<Machine> Seeds => Machines.Where(machine => !machine.IsDead).Take(Shape.PlacementReplicas);

    /// <summary>The setting <c>akkapaxos.placement.bootstrap</c> of a process that starts now.</summary>
    public bool MayBootstrap { get; set; } = true;

    public Machine this[NodeId id] => Machines[id.Value - 1];

    public Machine this[string name] => _byName[name];

    /// <summary>Lets faults strike the roles of groups that the cluster has not started with.</summary>
    public void AddGroups(IEnumerable<string> names) => GroupNames.AddRange([.. names.Except(GroupNames)]);

    public static Random RandomFor(int seed, string purpose) => new(SeededChance.Seed(seed, purpose));

    public void Note(string what) => Notes.Add(FormattableString.Invariant($"{Now.TotalSeconds,7:0.000} s  {what}"));

    /// <summary>Runs until a time, or until the first violation.</summary>
    public void RunFor(TimeSpan time) => RunTo(Now + time);

    /// <summary>Runs until nothing is missing, and reports a violation if that takes too long.</summary>
    /// <param name="invariant">The name of that violation.</param>
    /// <param name="missing">Returns what is missing, or null.</param>
    /// <param name="timeout">The virtual time that it may take.</param>
    public void Await(string invariant, Func<string?> missing, TimeSpan timeout)
    {
        var deadline = Now + timeout;
        while (Observer.Violation is null && Now < deadline && missing() is not null) RunFor(TimeSpan.FromMilliseconds(200));
        if (Observer.Violation is not null) return;
        var problem = missing();
        if (problem is not null) NoteReplicas();
        Observer.Check(invariant, problem is null, () => $"after {timeout.TotalSeconds} s without faults, {problem}");
    }

    private void NoteReplicas()
    {
        foreach (var node in Running.ToList())
            foreach (var group in node.Held.ToList())
                Note($"{node.Machine} has {group} " + (node.Life.Ask($"{group}.replica", GetReplicaStatus.Instance)
                    is [ReplicaStatus replica]
                    ? $"at slot {replica.SlotOut}, ballot {replica.Ballot}{(replica.IsLed ? "" : ", no leader")}" : "without a replica"));
    }

    public void Dispose()
    {
        End();
        _scope.Dispose();
    }

    // ---- machines ----

    /// <summary>Starts a machine's process, unless it runs or the machine is dead.</summary>
    public void Start(Machine machine)
    {
        if (machine.Node.Current is null && !machine.IsDead) Restart(machine.Node.Name);
    }

    public override void Restart(string name)
    {
        Note($"{name} starts");
        base.Restart(name);
        AkkaCluster.OnStarted(this[name]);
    }

    /// <summary>Ends a machine's process, if it runs.</summary>
    public void Crash(Machine machine)
    {
        if (machine.Node.Current is not null) Crash(machine.Node.Name);
    }

    protected override void Crash(SimulatedNode node, ref SeededChance chance)
    {
        Note($"{node.Name} crashes");
        base.Crash(node, ref chance);
        AkkaCluster.OnChanged();
    }

    public void Restart(Machine machine, TimeSpan downtime)
    {
        Crash(machine);
        var starts = machine.Node.Starts;
        Faults.After(downtime, () =>
        {
            if (machine.Node.Starts == starts) Start(machine);
        });
    }

    /// <summary>Crashes a machine and empties its journal and snapshot store.</summary>
    public void LoseDisk(Machine machine)
    {
        Crash(machine);
        ReplaceDisk(machine.Node);
    }

    protected override void ReplaceDisk(SimulatedNode node)
    {
        Note($"{node.Name} loses its disk");
        base.ReplaceDisk(node);
        this[node.Name].Site.Observer.OnDiskLost(this[node.Name]);
    }

    /// <summary>Cuts the links from one node to another for which a condition holds.</summary>
    public void Cut(Func<NodeId, NodeId, bool> cut, TimeSpan time, string name)
    {
        Note(FormattableString.Invariant($"{name} begins, for {time.TotalSeconds:0.000} s"));
        Cut([.. from a in Shape.Ids from b in Shape.Ids where a != b && cut(a, b) select ($"n{a}", $"n{b}")], time);
        AkkaCluster.OnChanged();
        Faults.After(time, AkkaCluster.OnChanged);
    }

    /// <summary>Whether every group can do without a machine's disk.</summary>
    public bool IsExpendable(Machine machine) => !IsOtherDamaged(machine.Node.Name) && !machine.Site.Observer.GroupsThatNeed(machine).Any();

    protected override bool MayDamage(string node) => IsExpendable(this[node]);

    protected override bool MayStart(string node) => !this[node].IsDead;

    protected override string AddressOf(SimulatedNode node) => this[node.Name].Address;

    protected override SimulatedNode Someone(ref SeededChance chance) =>
        Running.Where(node => node.Held.Any()).ToList() is [_, ..] hosts ? hosts[chance.Next(hosts.Count)].Life.Node : Members[0];

    // ---- what the nodes do ----

    protected override ClusterObserver? ObserverOf(string node, string? group) => this[node].Site.Observer.LogOn(this[node], group);

    public override void Send(Frame frame)
    {
        if (frame.From.Process is PlacedNode { HasChangedContract: true } && SimulatedNode.GroupOf(frame.Target) is var group)
            Observer.Check("contract", group is null or ClusterMap.PlacementGroup,
                () => $"{frame.From.Name} calls group {group} with a changed contract");
        Sent?.Invoke(frame);
        base.Send(frame);
    }

    public override TimeSpan SyncDelay(SimulatedNode node) =>
        this[node.Name].DiskFullUntil > Now ? this[node.Name].DiskFullUntil - Now : base.SyncDelay(node);

    public override void OnSynced(SimulatedNode node, IReadOnlyList<IDiskOperation> operations)
    {
        var machine = this[node.Name];
        foreach (var operation in operations)
        {
            if (operation is DeleteEvents deletion && node.Disk.Journal(deletion.PersistenceId).Events.Keys.All(n => n <= deletion.To))
                machine.Site.Observer.OnDeleted(machine, deletion.PersistenceId);
            foreach (var (id, payload) in RecordsOf([operation])) machine.Site.Observer.OnSynced(machine, id, payload);
        }
    }

    // A release that is rolled back after an upgrade stops at its own snapshot. Whether that upgrade was allowed is checked when it occurs.
    public override void OnFailed(SimulatedNode node, string role, Exception cause)
    {
        if (!IsOutdatedRelease(node, cause)) base.OnFailed(node, role, cause);
    }

    private bool IsOutdatedRelease(SimulatedNode node, Exception? cause) =>
        cause is UnsupportedVersionException && this[node.Name].Service is not null;

    public override void OnPublished(SimulatedNode node, object what)
    {
        if (what is LogEvent e) Note($"{node.Name} logs: {e.Message}");
        if (!IsOutdatedRelease(node, (what as Error)?.Cause)) base.OnPublished(node, what);
    }
}
