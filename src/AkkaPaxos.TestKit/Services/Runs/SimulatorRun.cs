using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.TestKit.Simulation;
using Google.Protobuf;

namespace AkkaPaxos.TestKit;

/// <summary>One seed of <see cref="Simulator"/>. It acts as the client, and as the service that submits due timers.</summary>
internal sealed class SimulatorRun : IDisposable
{
    private const int Nodes = 3;
    private const int MaxTimersInFlight = 32;
    private const int CommandsPerSkip = 20;
    private const int FinalTimerRounds = 20; // bounded, because a timer may schedule itself again
    private static readonly TimeSpan MaxPause = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(5); // the faults may have left no majority of disks
    private static readonly TimeSpan MaxClockJump = TimeSpan.FromHours(1); // that of the clock-jump fault
    private static readonly DateTimeOffset Horizon = SimulatedWorld.Epoch.AddYears(100);

    private readonly int _seed;
    private readonly MachineFactory _release;
    private readonly SimulatorOptions _options;
    private readonly DeterminismCheck _check;
    private readonly List<ScratchMachine> _machines = [];
    private readonly Dictionary<ByteString, SimulatedOperation> _timersInFlight = [];
    private readonly MemberVersions _versions = new() { HasWaited = true };
    private readonly SimulatedCluster _cluster;

    public SimulatorRun(int seed, MachineFactory release, SimulatorOptions options)
    {
        var settings = options.Faults(seed) with { StateMachine = NewMachine, Groups = 1, OldRelease = false, Versions = _versions };
        (_seed, _release, _options, _check) = (seed, release, options, new DeterminismCheck(release, options));
        Deploy(options.UpgradeFrom ?? release.Contract.Version);
        _cluster = SimulatedCluster.Start(seed, Nodes, settings, keepsSystems: settings.Roles.Count == 0);
    }

    private DateTimeOffset Clock => SimulatedWorld.Epoch + _cluster.Now + _cluster.SkippedTime;

    /// <exception cref="SimulationFailedException">A check failed.</exception>
    public RecordedLog Execute(Func<Random, StateView, ICommand> generate)
    {
        // Separate, so that the generator's draws do not move the pauses.
        var (commands, pauses) = (new Random(SeededChance.Seed(_seed, "commands")), new Random(SeededChance.Seed(_seed, "pauses")));
        for (var i = 0; i < _options.Commands; i++)
        {
            if (i == _options.Commands / 2) Deploy(_release.Contract.Version);
            var entityId = _release.Contract.IsEntity ? _options.EntityIds[commands.Next(_options.EntityIds.Count)] : "";
            var call = _release.Codec.Command(generate(commands, _check.View(entityId)), options: null);
            (call.Entity, call.Groups) = (entityId, entityId.Length > 0 ? 1 : 0);
            _cluster.Submit(call.ToByteArray());
            if (pauses.Next(CommandsPerSkip) == 0) SkipToNextTimer(TimeSpan.Zero);
            SubmitDueTimers();
            // Commands without a pause share slots.
            if (pauses.Next(4) > 0) _cluster.RunFor(MaxPause * pauses.NextDouble());
            ThrowIfFailed();
        }
        _cluster.Quiet();
        _cluster.RunUntil(() => _check.Problem is not null || _check.Log.Version == _release.Contract.Version, MaxWait);
        ThrowIfFailed();
        for (var round = 0; round < FinalTimerRounds && SkipToNextTimer(MaxClockJump); round++)
        {
            SubmitDueTimers();
            _cluster.RunUntil(() => _timersInFlight.Values.All(IsOver), MaxWait);
            ThrowIfFailed();
        }
        return _check.Log;
    }

    public void Dispose()
    {
        _cluster.End();
        _machines.ForEach(machine => machine.Dispose());
        _check.Dispose();
    }

    private static bool IsOver(SimulatedOperation operation) => operation.IsDone || operation.IsLost;

    private void Deploy(int version)
    {
        for (var id = 1; id <= Nodes + ClusterWorld.Spares; id++) _versions.Set(new NodeId(id), version, ReleaseStage.Running);
    }

    private ScratchMachine NewMachine()
    {
        _machines.Add(new ScratchMachine(_release.Create(), _check.Observe));
        return _machines[^1];
    }

    // Returns false if there is no timer.
    private bool SkipToNextTimer(TimeSpan beyond)
    {
        if (_check.TimersDueBy(Horizon).FirstOrDefault() is not { } timer) return false;
        var wait = DateTimeOffset.FromUnixTimeMilliseconds(timer.DueMs) - Clock + beyond;
        if (wait > TimeSpan.Zero) _cluster.SkippedTime += wait;
        return true;
    }

    // A timer is refused while the leader's clock is behind, and is then submitted again.
    private void SubmitDueTimers()
    {
        foreach (var (timer, _) in _timersInFlight.Where(pair => IsOver(pair.Value)).ToList()) _timersInFlight.Remove(timer);
        foreach (var timer in _check.TimersDueBy(Clock).Select(call => call.ToByteString()))
            if (_timersInFlight.Count < MaxTimersInFlight && !_timersInFlight.ContainsKey(timer))
                _timersInFlight.Add(timer, _cluster.Submit(timer.Memory));
    }

    private void ThrowIfFailed()
    {
        var problem = _check.Problem ?? _cluster.Violations.Select(violation => $"{violation}".ReplaceLineEndings(" ")).FirstOrDefault();
        if (_options.FailOnUnsavedChange) problem ??= _release.UnsavedChange;
        if (problem is not null) throw new SimulationFailedException(_seed, problem);
    }
}
