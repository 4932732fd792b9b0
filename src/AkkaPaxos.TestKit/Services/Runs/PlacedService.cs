using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using AkkaPaxos.StateMachine;
using AkkaPaxos.TestKit.Placed;
using AkkaPaxos.TestKit.Simulation;
using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos.TestKit;

/// <summary>
/// One placed group on three of four hosts, and a node that only routes. They restart one by one with the new release, the router last.
/// Some stay down long enough for the group to move, so that one release loads the other's snapshot.
/// </summary>
internal sealed class PlacedService : ISimulatedService
{
    private static readonly ClusterShape Shape = new(Nodes: 5, Groups: 1, ClusterShape.Cheap) { Routers = 1 };
    private static readonly string Group = Shape.Entities.GroupNames.Single();
    private static readonly TimeSpan TimeToConverge = TimeSpan.FromSeconds(90);

    private readonly MemberVersions _versions = new() { HasWaited = true };
    private readonly (MachineFactory Previous, MachineFactory Next) _releases;
    private readonly PlacedCluster _cluster;
    private readonly Random _random;
    private readonly List<(PlacedNode Node, SimulatedOperation Operation)> _sent = [];
    private int _deployed;

    public PlacedService(
        int seed, MachineFactory previous, MachineFactory next, SimulationSettings faults, Func<MachineFactory, IStateMachine> create)
    {
        (_releases, _random) = ((previous, next), PlacedCluster.RandomFor(seed, "deployment"));
        // Only the faults of messages apply. A delayed message must not hold up its link, because these faults never end.
        var settings = faults with { Reorder = true, ClockDrift = 0, HasFiles = false, Versions = _versions };
        _cluster = new PlacedCluster(seed, Shape, settings) { NewEntities = (machine, _) => create(ReleaseOf(machine)) };
        foreach (var machine in _cluster.Machines) Start(machine);
        _cluster.RunFor(BootstrapGuard.ListenTime);
        Converge();
    }

    public SimulatedWorld World => _cluster;

    public IEnumerable<SimulatedNode> Nodes => _cluster.Machines.Select(machine => machine.Node);

    public Violation? Violation => _cluster.Observer.Violation;

    public SimulatedOperation Submit(Func<MachineFactory, Call> encode)
    {
        var node = _cluster.Running.ElementAt(_random.Next(_cluster.Running.Count()));
        var operation = new SimulatedOperation(encode(ReleaseOf(node.Machine)).ToByteArray(), isRead: false);
        _sent.Add((node, operation));
        node[Group].Session.Send(operation.Bytes, CallKind.Command, answer =>
        {
            if (answer is { } bytes) operation.Done(bytes);
            else operation.Lost();
        });
        return operation;
    }

    public void Deploy(double progress)
    {
        while (_deployed < Math.Min(Shape.Nodes, (int)(progress * (Shape.Nodes + 1))) && Violation is null)
        {
            var machine = _cluster.Machines[_deployed++];
            _cluster.Crash(machine);
            foreach (var (_, operation) in _sent.Where(sent => !sent.Node.IsAlive && !sent.Operation.IsDone)) operation.Lost();
            _cluster.RunFor(Shape.RepairAfter * (_random.Next(3) == 0 ? 3 : 0.1));
            machine.HasNewRelease = true;
            Start(machine);
            Converge();
        }
    }

    public void RunFor(TimeSpan time) => _cluster.RunFor(time);

    public void EndFaults() => _cluster.Await("P2", () =>
        _sent.Exists(sent => sent.Operation is { IsDone: false, IsLost: false }) ? "a command has no answer" : null, TimeToConverge);

    public void Dispose() => _cluster.Dispose();

    private MachineFactory ReleaseOf(Machine machine) => machine.HasNewRelease ? _releases.Next : _releases.Previous;

    private void Start(Machine machine)
    {
        if (Shape.IsHost(machine.Id)) _versions.Set(machine.Id, ReleaseOf(machine).Contract.Version, ReleaseStage.Running);
        _cluster.Start(machine);
    }

    private void Converge() => _cluster.Await("convergence", () => Convergence.Missing(_cluster), TimeToConverge);
}
