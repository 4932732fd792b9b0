using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using AkkaPaxos.TestKit.Placed;
using AkkaPaxos.TestKit.Simulation;
using AkkaPaxos.Typed;
using Google.Protobuf;

namespace AkkaPaxos.TestKit;

/// <summary>
/// One seed of <see cref="Simulator"/> for a <see cref="TestApplication"/>, on a placed cluster with its faults. The groups of all classes
/// are placed as one set.
/// </summary>
internal sealed partial class ApplicationRun : IDisposable
{
    private const int Nodes = 7;
    private const int CommandsPerSkip = 20;
    private const int CommandsPerBackup = 30;
    private const int FinalTimerRounds = 10; // bounded, because a timer may schedule itself again
    private static readonly TimeSpan MaxPause = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan TimeToSettle = TimeSpan.FromSeconds(180); // for repairs, and then the longest hold of a backup
    private static readonly DateTimeOffset Horizon = SimulatedWorld.Epoch.AddYears(100);

    private readonly TestApplication _application;
    private readonly ApplicationSimulatorOptions _options;
    private readonly Random _random;
    private readonly MemberVersions _versions = new() { HasWaited = true };
    private readonly DeliveryLedger _ledger = new();
    private readonly List<ObservedGroup> _groups = [];
    private readonly List<DeterminismCheck> _checks = []; // in the order of the groups
    private readonly List<string> _placedNames; // likewise
    private readonly ApplicationState _state;
    private readonly List<IDisposable> _machines = [];
    private readonly List<PlacedNode> _callers = []; // one for each command and backup in flight
    private bool _hasBegun;
    private string? _problem;

    public ApplicationRun(int seed, TestApplication application, ApplicationSimulatorOptions options)
    {
        (_application, _options, _random) = (application, options, PlacedCluster.RandomFor(seed, "application"));
        foreach (var release in application.Classes)
        {
            var count = release.Contract.IsEntity ? options.Groups : 0;
            for (var index = 0; index < Math.Max(1, count); index++)
            {
                _checks.Add(new DeterminismCheck(release, new SimulatorOptions()));
                _groups.Add(new ObservedGroup(_checks[^1].Latest, index, count));
            }
        }
        _state = new ApplicationState(application, _groups.Select(group => group.Replica));
        // All clocks skip ahead at once, which a node would take for a fault of its own clock.
        var shape = new ClusterShape(Nodes, _groups.Count, ClusterShape.Cheap + "\nleader.max-clock-skew = off") { Routers = 1 };
        _placedNames = [.. shape.Entities.GroupNames];
        var faults = FaultDraw.AllFaults(seed, _random, without: ["destroyed-group"]);
        // Naming a state machine disables the faults of the simulator's own one.
        Cluster = new PlacedCluster(seed, shape, faults with { HasFiles = false, StateMachine = () => NewMachine(0) })
        {
            NewEntities = (_, group) => NewMachine(_placedNames.IndexOf(group)),
            EntityVersions = _versions, // the nodes' handshakes do not know the classes of NewEntities
        };
    }

    public PlacedCluster Cluster { get; }

    private string? Problem => _problem ?? _ledger.Problem ?? Cluster.Observer.Violation?.ToString();

    private DateTimeOffset? NextTimer => _groups.Select(group => group.NextTimer).Where(due => due < Horizon).Min();

    /// <returns>The longest log of each class.</returns>
    /// <exception cref="SimulationFailedException">A check failed.</exception>
    public Dictionary<Type, RecordedLog> Execute(Func<Random, ApplicationState, TestCommand> generate)
    {
        Bootstrap();
        var (faults, commands) = (new PlacementFaults(Cluster), PlacedCluster.RandomFor(Cluster.Seed, "commands"));
        faults.Begin(_random);
        for (var i = 0; i < _options.Commands; i++)
        {
            if (i == _options.Commands / 2) ReportVersion(int.MaxValue);
            Submit(generate(commands, _state));
            if (i % CommandsPerBackup == Math.Min(_options.Commands, CommandsPerBackup) / 2 && AnyNode() is { } node)
                Watch(BackUpAsync(node, $"backup-{i}"));
            if (_random.Next(CommandsPerSkip) == 0 && NextTimer is { } next) SkipTo(next);
            // Commands without a pause share slots and batches.
            if (_random.Next(4) > 0) Cluster.RunFor(MaxPause * _random.NextDouble());
            ThrowIfFailed();
        }
        faults.End();
        Finish();
        RestoreBackups();
        return _checks.GroupBy(check => check.Latest.Release.Contract.Machine, check => check.Log)
            .ToDictionary(logs => logs.Key, logs => logs.MaxBy(log => log.Count)!);
    }

    public void Dispose()
    {
        Cluster.Dispose();
        _machines.ForEach(machine => machine.Dispose());
        _checks.ForEach(check => check.Dispose());
    }

    private void Bootstrap()
    {
        var version = _options.UpgradeFrom ?? int.MaxValue;
        ReportVersion(version);
        foreach (var machine in Cluster.Machines) Cluster.Start(machine);
        Cluster.RunFor(BootstrapGuard.ListenTime);
        Await("convergence", () => _placedNames.Append(ClusterMap.PlacementGroup).Any(name => Cluster.Observer.LogOf(name) is null)
            ? "a group is not established" : MissingUpgrade(version));
        _hasBegun = true;
        StartServices();
    }

    private void Finish()
    {
        foreach (var machine in Cluster.Machines) machine.Node.ClockOffset = TimeSpan.Zero;
        Settle();
        for (var round = 0; round < FinalTimerRounds && NextTimer is { } due; round++)
        {
            SkipTo(due.AddHours(1)); // so that one round fires many
            var fired = _firedTimers;
            _firesTimers = true;
            Await("P2", () => _firedTimers == fired && NextTimer <= due ? "a timer has not fired" : null);
            Settle();
        }
    }

    // Timers pause, because periodic ones would never let it end. The clocks run fast, to shorten the backoff of effects.
    private void Settle()
    {
        _firesTimers = false;
        Await("X1", () =>
        {
            Cluster.SkippedTime += TimeSpan.FromSeconds(10);
            return MissingUpgrade(int.MaxValue) ?? _ledger.Pending
                ?? (_callers.Exists(node => node.IsAlive) ? "a command or a backup has no answer"
                : _groups.Find(group => group.Work != OutboxWork.None) is { } busy ? $"the outbox of {busy.Name} is not empty" : null);
        });
    }

    // A group that has lost too many disks must stay safe, but need not serve.
    private void Await(string invariant, Func<string?> missing)
    {
        Cluster.Await(invariant, () => Problem is null && Cluster.Observer.Destroyed.Count == 0 ? missing() : null, TimeToSettle);
        ThrowIfFailed();
    }

    private string? MissingUpgrade(int limit) => _groups.Where(group => group.Replica.At.Version < Math.Min(limit, group.Contract.Version))
        .Select(group => $"group {group.Name} has not been upgraded").FirstOrDefault();

    private void ReportVersion(int version)
    {
        foreach (var id in Cluster.Shape.Ids) _versions.Set(id, version, ReleaseStage.Running);
        foreach (var held in Cluster.Running.SelectMany(node => node.Groups)) held.Work.Request(Review.Local);
    }

    private void SkipTo(DateTimeOffset time)
    {
        var skipped = time - SimulatedWorld.Epoch - Cluster.Now;
        if (skipped > Cluster.SkippedTime) Cluster.SkippedTime = skipped;
    }

    private PlacedNode? AnyNode() => Cluster.Running.ToList() is { Count: > 0 } nodes ? nodes[_random.Next(nodes.Count)] : null;

    private string PlacedNameOf(ObservedGroup group) => _placedNames[_groups.IndexOf(group)];

    private void Submit(TestCommand command)
    {
        ArgumentNullException.ThrowIfNull(command);
        var replica = _state.ReplicaOf(command.Receiver, command.EntityId);
        var target = _groups.First(group => group.Replica == replica);
        var call = target.CallOf(command);
        if (AnyNode() is not { } node) return;
        _callers.Add(node);
        node[PlacedNameOf(target)].Session.Send(call.ToByteArray(), CallKind.Command, _ => _callers.Remove(node));
    }

    private ScratchMachine NewMachine(int index)
    {
        var machine = new ScratchMachine(_groups[index].Replica.Release.Create(), entry => Observe(_groups[index], _checks[index], entry));
        _machines.Add(machine);
        return machine;
    }

    // The first executions of all groups arrive in causal order, so the latest states are always a consistent cut.
    private void Observe(ObservedGroup group, DeterminismCheck check, RecordedEntry entry)
    {
        if (Problem is not null) return;
        var known = check.Log.Count;
        check.Observe(entry);
        if (check.Problem is not null) _problem = $"in group {group.Name}, {check.Problem}";
        if (_problem is not null || check.Log.Count == known) return;
        group.Report(entry, _ledger);
        if (entry.HasTakenTimer || entry is { Call.Timer.Length: > 0, Reply.IsDeferred: true }) _firedTimers++;
        if (_hasBegun && _ledger is { Problem: null, PendingCount: 0 } && _application.BrokenInvariant(_state) is { } broken)
            _problem = $"{broken} after {entry.Subject} of group {group.Name}";
    }

    private void ThrowIfFailed()
    {
        if (Problem is { } problem) throw new SimulationFailedException(Cluster.Seed, problem.ReplaceLineEndings(" "));
    }
}
