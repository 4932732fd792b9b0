using AkkaPaxos.TestKit.Simulation;
using AkkaPaxos.Typed;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.TestKit;

/// <summary>One seed of <see cref="Simulator"/>. It acts as the client, and as the service that submits due timers.</summary>
internal sealed class SimulatorRun : IDisposable
{
    private const int CommandsPerRetry = 4;
    private const int MaxSkewMs = 5000;
    private const int MaxTimersInFlight = 32;
    private const int CommandsPerSkip = 20;
    private const int FinalTimerRounds = 20; // bounded, because a timer may schedule itself again
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan MaxPause = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(5); // the faults may have left no majority of disks
    private static readonly TimeSpan MaxClockJump = TimeSpan.FromHours(1); // that of the clock-jump fault
    private static readonly DateTimeOffset Horizon = SimulatedWorld.Epoch.AddYears(100);

    private readonly int _seed;
    private readonly MachineFactory _release;
    private readonly SimulatorOptions _options;
    private readonly DeterminismCheck _check;
    private readonly List<ScratchMachine> _machines = [];
    private readonly Dictionary<Call, SimulatedOperation> _timersInFlight = [];
    private readonly List<(SimulatedOperation Operation, ICommand Command, string EntityId)> _inFlight = [];
    private readonly List<Call> _retriable = [];
    private readonly ISimulatedService _cluster;

    public SimulatorRun(int seed, MachineFactory release, MachineFactory? previous, SimulatorOptions options)
    {
        (_seed, _release, _options, _check) = (seed, release, options, new DeterminismCheck(release, options));
        _cluster = previous is null ? new MemberService(seed, release, options, NewMachine)
            : new PlacedService(seed, previous, release, options.Faults(seed), NewMachine);
    }

    private DateTimeOffset Clock => SimulatedWorld.Epoch + _cluster.World.Driver.Now + _cluster.World.SkippedTime;

    // Every other seed, so that the log of the default seed has each command once.
    private bool HasRetriesAndSkew => _seed % 2 == 0;

    /// <exception cref="SimulationFailedException">A check failed.</exception>
    public RecordedLog Execute(Func<Random, StateView, ICommand> generate)
    {
        // Separate, so that the generator's draws do not move the pauses.
        var (commands, pauses) = (new Random(SeededChance.Seed(_seed, "commands")), new Random(SeededChance.Seed(_seed, "pauses")));
        if (HasRetriesAndSkew)
            foreach (var node in _cluster.Nodes) node.ClockOffset = TimeSpan.FromMilliseconds(pauses.Next(-MaxSkewMs, MaxSkewMs));
        for (var i = 0; i < _options.Commands; i++)
        {
            _cluster.Deploy((i + 0.5) / _options.Commands);
            ThrowIfFailed();
            var entityId = _release.Contract.IsEntity ? _options.EntityIds[commands.Next(_options.EntityIds.Count)] : "";
            ResendRefused();
            Submit(generate(commands, _check.View(entityId)), entityId);
            if (HasRetriesAndSkew && pauses.Next(CommandsPerRetry) == 0) _cluster.Submit(_ => _retriable[pauses.Next(_retriable.Count)]);
            if (pauses.Next(CommandsPerSkip) == 0) SkipToNextTimer(TimeSpan.Zero);
            SubmitDueTimers();
            // Commands without a pause share slots.
            if (pauses.Next(4) > 0) _cluster.RunFor(MaxPause * pauses.NextDouble());
            ThrowIfFailed();
        }
        _cluster.Deploy(progress: 1);
        _cluster.EndFaults();
        RunUntil(() => _check.Problem is not null || _check.Log.Version == _release.Contract.Version);
        ResendRefused();
        RunUntil(() => _inFlight.TrueForAll(sent => IsOver(sent.Operation)));
        ThrowIfFailed();
        for (var round = 0; round < FinalTimerRounds && SkipToNextTimer(MaxClockJump); round++)
        {
            SubmitDueTimers();
            RunUntil(() => _timersInFlight.Values.All(IsOver));
            ThrowIfFailed();
        }
        return _check.Log;
    }

    public void Dispose()
    {
        _cluster.Dispose();
        _machines.ForEach(machine => machine.Dispose());
        _check.Dispose();
    }

    private static bool IsOver(SimulatedOperation operation) => operation.IsDone || operation.IsLost;

    private void RunUntil(Func<bool> condition)
    {
        for (var waited = TimeSpan.Zero; waited < MaxWait && !condition(); waited += PollInterval) _cluster.RunFor(PollInterval);
    }

    private void Submit(ICommand command, string entityId) =>
        _inFlight.Add((_cluster.Submit(caller => Encode(command, entityId, caller)), command, entityId));

    // As a node does, if a custom serializer was told another version than the group's.
    private void ResendRefused()
    {
        var answered = _inFlight.FindAll(sent => IsOver(sent.Operation));
        _inFlight.RemoveAll(sent => IsOver(sent.Operation));
        foreach (var (operation, command, entityId) in answered)
            if (Reply.Parser.ParseFrom(operation.Answer.Span).EncodeAt > 0) Submit(command, entityId);
    }

    private Call Encode(ICommand command, string entityId, MachineFactory caller)
    {
        CommandOptions? options = !HasRetriesAndSkew ? null
            : new() { IdempotencyKey = $"{_retriable.Count}", IdempotencyKeyLifetime = 2 * (Horizon - SimulatedWorld.Epoch) };
        var call = _release.Codec.Command(command, options, Math.Min(_check.Log.Version, caller.Contract.Version));
        // The previous release sends the part of the command that it knows.
        if (caller != _release && caller.Contract.Find(call.Name) is { IsCommand: true } known)
            call = caller.Codec.Command((ICommand)known.Decode(call.Content.Span, new CodecRules(1, caller.Contract.Version)), options,
                _check.Log.Version);
        (call.Entity, call.Groups) = (entityId, entityId.Length > 0 ? 1 : 0);
        if (call.Version == _release.Contract.Version) _check.Callers.OnSent(call, command);
        if (HasRetriesAndSkew) _retriable.Add(call);
        return call;
    }

    private ScratchMachine NewMachine(MachineFactory release)
    {
        _machines.Add(new ScratchMachine(release.Create(), _check.Observe));
        return _machines[^1];
    }

    // Returns false if there is no timer.
    private bool SkipToNextTimer(TimeSpan beyond)
    {
        if (_check.TimersDueBy(Horizon).FirstOrDefault() is not { } timer) return false;
        var wait = DateTimeOffset.FromUnixTimeMilliseconds(timer.DueMs) - Clock + beyond;
        if (wait > TimeSpan.Zero) _cluster.World.SkippedTime += wait;
        return true;
    }

    // A timer is refused while the leader's clock is behind, and is then submitted again.
    private void SubmitDueTimers()
    {
        foreach (var (timer, _) in _timersInFlight.Where(pair => IsOver(pair.Value)).ToList()) _timersInFlight.Remove(timer);
        foreach (var timer in _check.TimersDueBy(Clock))
            if (_timersInFlight.Count < MaxTimersInFlight && !_timersInFlight.ContainsKey(timer))
                _timersInFlight.Add(timer, _cluster.Submit(_ => timer));
    }

    private void ThrowIfFailed()
    {
        var problem = _check.Problem ?? _cluster.Violation?.ToString().ReplaceLineEndings(" ");
        if (problem is not null) throw new SimulationFailedException(_seed, problem);
    }
}
