using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using AkkaPaxos.StateMachine;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Placed;

/// <summary>One machine of a <see cref="PlacedCluster"/>, which outlives its processes.</summary>
internal sealed class Machine(NodeId id, SimulatedNode node)
{
    public NodeId Id => id;

    public SimulatedNode Node => node;

    /// <summary>Its Akka address, which changes only while it is down.</summary>
    public string Address { get; set; } = $"akka://{node.Name}";

    /// <summary>Whether its address has belonged to another machine.</summary>
    public bool HasReusedAddress { get; set; }

    /// <summary>Whether its next process runs a release whose commands differ without a new version.</summary>
    public bool HasChangedContract { get; set; }

    /// <summary>Whether its next process runs a compatible release with a higher version.</summary>
    public bool HasNewRelease { get; set; }

    /// <summary>Until then it can create no file, and its journal and snapshot writes do not complete.</summary>
    public TimeSpan DiskFullUntil { get; set; }

    /// <summary>The running process; null while it is down or starting.</summary>
    public PlacedNode? Process { get; set; }

    /// <summary>The maps that it has saved, oldest first. Its file has the last one.</summary>
    public List<ClusterMap> SavedMaps { get; } = [];

    /// <summary>Whether its map file has ever been lost or replaced by an older copy.</summary>
    public bool HasLostMap { get; set; }

    /// <summary>Whether it is gone permanently, with its disk.</summary>
    public bool IsDead { get; set; }

    public override string ToString() => node.Name;
}

/// <summary>
/// A cluster with placed groups in virtual time. Its nodes run the real placement, routing, handshake and roles. The network, the disks,
/// Akka.Cluster and the supervisors that start and stop groups are simulated.
/// </summary>
internal sealed class PlacedCluster : SimulatedWorld, IDisposable
{
    private static readonly ConcurrentDictionary<string, PaxosSettings> Templates = new();

    private readonly Random _random;
    private readonly TimeSpan? _syncDelay;
    private readonly SimulationDriver.Scope _scope;
    private readonly Dictionary<string, Machine> _byName;

    /// <summary>Creates the machines, and starts none. Only the calling thread may use the cluster.</summary>
    /// <param name="seed">Determines the whole run.</param>
    /// <param name="shape">The nodes and groups.</param>
    /// <param name="settings">The speed of the network and the disks, the faults of messages, and the disabled faults.</param>
    /// <param name="mutant">The bug that all nodes have; null for none.</param>
    public PlacedCluster(int seed, ClusterShape shape, SimulationSettings settings, PlacementMutant? mutant = null)
        : base(new Random(SeededChance.Seed(seed, "schedule")), null)
    {
        (Seed, Shape, Mutant, _syncDelay, _random) = (seed, shape, mutant, settings.SyncDelay, RandomFor(seed, "machines"));
        Template = Templates.GetOrAdd(shape.Protocol, protocol => new PaxosSettings(ConfigurationFactory.ParseString($$"""
            akkapaxos {
              node-id = 1
              members = [{ id = 1, address = "akka://n1" }]
              state-machine = "{{typeof(ClusterWorld.NoStateMachine).AssemblyQualifiedName}}"
              {{protocol}}
            }
            """)));
        Faults = new FaultSchedule(seed, Driver, () => settings);
        Network = new PlacedNetwork(this, settings);
        AkkaCluster = new SimulatedAkkaCluster(this);
        Observer = new PlacementObserver(this);
        Clients = new PlacedClients(Observer);
        Machines = [.. shape.Ids.Select(id => new Machine(id, new SimulatedNode(this, ClusterShape.NameOf(id), start =>
            [new SimulatedRole(PlacedNode.Role, Props.Create(typeof(NodeRunner), new PlacedNode(this, this[id], start)))])))];
        _byName = Machines.ToDictionary(machine => machine.Node.Name);
        _scope = Driver.Enter();
    }

    public int Seed { get; }

    public ClusterShape Shape { get; }

    public PlacementMutant? Mutant { get; }

    /// <summary>Creates the entities' state machine on a machine; null for the simulator's own store.</summary>
    public Func<Machine, StateMachine.IStateMachine>? NewEntities { get; init; }

    /// <summary>The versions of that state machine that the nodes support.</summary>
    public MultiPaxos.MemberVersions? Versions { get; init; }

    /// <summary>The settings that each group of each node copies.</summary>
    public PaxosSettings Template { get; }

    public IReadOnlyList<Machine> Machines { get; }

    public FaultSchedule Faults { get; }

    public PlacedNetwork Network { get; }

    public SimulatedAkkaCluster AkkaCluster { get; }

    public PlacementObserver Observer { get; }

    public PlacedClients Clients { get; }

    /// <summary>The faults, the changes of the map and the nodes' warnings, one line each.</summary>
    public List<string> Events { get; } = [];

    public TimeSpan Now => Driver.Now;

    public IEnumerable<PlacedNode> Running => Machines.Select(machine => machine.Process).OfType<PlacedNode>();

    /// <summary>The seed nodes of a process that starts now.</summary>
    public IEnumerable<Machine> Seeds => Machines.Where(machine => !machine.IsDead).Take(Shape.PlacementReplicas);

    /// <summary>The setting <c>akkapaxos.placement.bootstrap</c> of a process that starts now.</summary>
    public bool MayBootstrap { get; set; } = true;

    public Machine this[NodeId id] => Machines[id.Value - 1];

    public Machine this[string name] => _byName[name];

    public static Random RandomFor(int seed, string purpose) => new(SeededChance.Seed(seed, purpose));

    public void Note(string what) => Events.Add(FormattableString.Invariant($"{Now.TotalSeconds,7:0.000} s  {what}"));

    /// <summary>Runs until a time, or until the first violation.</summary>
    public void RunFor(TimeSpan time)
    {
        var until = Now + time;
        do Driver.RunReady();
        while (Observer.Violation is null && Driver.FireNext(until));
        if (Observer.Violation is null) Driver.MoveTo(until);
    }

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
            foreach (var group in node.Held.Keys.ToList())
                Note($"{node.Machine} has {group} " + (node.Machine.Node.Current!
                    .Ask($"{PlacedNode.Role}/{group}/replica", GetReplicaStatus.Instance) is [ReplicaStatus replica]
                    ? $"at slot {replica.SlotOut}, ballot {replica.Ballot}{(replica.IsLed ? "" : ", no leader")}" : "without a replica"));
    }

    public void Dispose()
    {
        foreach (var machine in Machines)
        {
            machine.Process = null;
            machine.Node.Crash();
        }
        _scope.Dispose();
    }

    // ---- machines ----

    /// <summary>Starts a machine's process, unless it runs or the machine is dead.</summary>
    public void Start(Machine machine)
    {
        if (machine.Node.Current is not null || machine.IsDead) return;
        Note($"{machine} starts");
        machine.Node.Start();
        AkkaCluster.OnStarted(machine);
    }

    /// <summary>Ends a machine's process, if it runs. Some of its writes that were not synced reach the disk.</summary>
    public void Crash(Machine machine)
    {
        if (machine.Node.Current is null) return;
        Note($"{machine} crashes");
        machine.Process = null;
        machine.Node.Crash();
        foreach (var tail in (DiskTail[])[machine.Node.Disk.JournalTail, machine.Node.Disk.SnapshotTail])
            machine.Node.Synced(tail.Crash(tail.InWholeWrites(_random.Next(tail.Unsynced + 1))));
        AkkaCluster.OnChanged();
        // A killed process closes its connections, and a machine that loses power does not.
        if (_random.Next(3) == 0) return;
        var address = machine.Address;
        foreach (var other in Running)
            Faults.After(TimeSpan.FromMilliseconds(10 * _random.NextDouble()), () => other.OnPeerLost(address));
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
        Note($"{machine} loses its disk");
        machine.Node.Disk = new SimulatedDisk();
        Observer.OnDiskLost(machine);
    }

    // ---- what the nodes do ----

    public override SimulatedSystem SystemFor(Incarnation life) => SimulatedSystem.Ready(life, Config, isKept: true);

    public override void Send(Frame frame)
    {
        Observer.OnSent(this[frame.From.Name], frame);
        Network.Send(frame);
    }

    public override TimeSpan SyncDelay(SimulatedNode node) => this[node.Name].DiskFullUntil > Now ? this[node.Name].DiskFullUntil - Now
        : _syncDelay ?? TimeSpan.FromMicroseconds(_random.Next(50, 5000));

    public override TimeSpan TurnDelay(string path) => Shape.SnapshotDelay > TimeSpan.Zero
        && path.Contains("snapshotter/writer-", StringComparison.Ordinal) ? Shape.SnapshotDelay * _random.NextDouble() : TimeSpan.Zero;

    public override void OnSynced(SimulatedNode node, IReadOnlyList<IDiskOperation> operations)
    {
        foreach (var operation in operations)
        {
            if (operation is DeleteEvents deletion) Observer.OnDeleted(this[node.Name], deletion.PersistenceId);
            foreach (var (id, payload) in RecordsOf([operation])) Observer.OnSynced(this[node.Name], id, payload);
        }
    }

    public override void OnTold(SimulatedNode node, ActorCell cell, Envelope envelope) =>
        Observer.OnTold(this[node.Name], cell.Self.Path, envelope);

    public override void OnFailed(SimulatedNode node, string role, Exception cause) =>
        Observer.Violated(cause is InvariantViolationException known ? known.Invariant : "failure", $"{node.Name}/{role}: {cause}");

    public override void OnPublished(SimulatedNode node, object what)
    {
        switch (what)
        {
            case UnhandledMessage m:
                Observer.Violated("unhandled", $"{node.Name}: {m.Recipient.Path.ToStringWithoutAddress()} does not handle {m.Message}");
                break;
            // An older map can start a replica that was partly erased. The handshake must refuse that disk.
            case Error e when !this[node.Name].HasLostMap || !e.LogSource.Contains($"{Gatekeeper.Role}/", StringComparison.Ordinal):
                Observer.Violated("failure", $"{node.Name}: {e}");
                break;
            case LogEvent e: Note($"{node.Name} logs: {e.Message}"); break;
        }
    }
}
