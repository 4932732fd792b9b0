using AkkaPaxos.Consensus;
using AkkaPaxos.TestKit.Scenarios;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Exploration;

/// <summary>Runs one schedule on the real roles until its first violation, and records it as scenario commands.</summary>
/// <remarks>
/// It refuses what real nodes cannot do, though a scenario can: a message between two roles of a node is never lost, duplicated or
/// overtaken, and does not survive a crash.
/// </remarks>
internal sealed class ScheduleRun(ScheduleSpace space) : IDisposable
{
    private readonly ScenarioRun _run = space.Start.RepeatSilently();
    private readonly Dictionary<long, (string ByName, string ByLabel)> _selectors = [];
    private readonly HashSet<string> _values = [.. space.Draft.All<Propose>().Select(propose => propose.Value)];
    private bool _isPartitioned = space.Draft.All<Partition>().Any();

    /// <summary>The steps that were taken.</summary>
    public List<ScheduleStep> Steps { get; } = [];

    public List<string> Commands { get; } = [];

    public Violation? Violation => FirstViolation(Network);

    private SteppingNetwork Network => _run.Network;

    /// <summary>The first violated invariant, or else the first exception in a role.</summary>
    public static Violation? FirstViolation(SteppingNetwork network) => network switch
    {
        { Violations: [var first, ..] } => first,
        { Failures: [var failed, ..] } => new Violation(failed.At, (failed.Cause as InvariantViolationException)?.Invariant ?? "failure",
            $"{failed.Role} of {failed.Node} threw {failed.Cause.GetType().Name}: {failed.Cause.Message}"),
        _ => null,
    };

    /// <summary>Takes those of the steps that are possible.</summary>
    public ScheduleRun Take(IEnumerable<ScheduleStep> steps)
    {
        foreach (var step in steps) TryTake(step);
        return this;
    }

    /// <summary>The selectors of the messages that can arrive next, oldest first.</summary>
    public IEnumerable<(string Selector, bool IsLocal)> Deliverable()
    {
        var (taken, channels) = (new HashSet<string>(), new HashSet<(string, string, string, string)>());
        foreach (var message in Network.InFlight)
        {
            var (byName, byLabel) = SelectorsOf(message);
            var (isFirstOfName, isFirstOfLabel) = (taken.Add(byName), taken.Add(byLabel));
            var isLocal = message.From == message.To;
            var isNext = channels.Add((message.From, message.FromRole, message.To, message.ToRole));
            if ((isFirstOfName || isFirstOfLabel) && message.NotBefore <= Network.Now && (isNext || (!isLocal && space.Allows("reorder"))))
                yield return (isFirstOfName ? byName : byLabel, isLocal);
        }
    }

    /// <summary>Takes a step, unless it is impossible now or an invariant is already violated.</summary>
    public bool TryTake(ScheduleStep step)
    {
        space.Cancellation.ThrowIfCancellationRequested();
        if (Violation is not null || CommandsOf(step) is not [_, ..] commands) return false;
        foreach (var command in commands.TakeWhile(_ => Violation is null))
        {
            _run.Apply(space.Parse(command));
            Commands.Add(command);
        }
        if (step.Kind == StepKind.Write) _values.Add(NextValue);
        if (step.Kind is StepKind.Partition or StepKind.Heal) _isPartitioned = step.Kind == StepKind.Partition;
        Steps.Add(step);
        return true;
    }

    public bool CanTake(ScheduleStep step) => CommandsOf(step).Length > 0;

    public bool TryDeliverOldest() => Deliverable().FirstOrDefault().Selector is { } oldest && TryTake(new(StepKind.Deliver, oldest));

    public void Dispose()
    {
        space.RecordRun(Network.NotChecked, ((MultiPaxosProtocol)_run.Protocol).HasCompletedOperations(Network));
        foreach (var node in Network.Nodes.Where(Network.IsUp)) Network.Crash(node);
    }

    private string NextValue => Enumerable.Range(1, _values.Count + 1).Select(number => $"V{number}").Except(_values).First();

    private string[] CommandsOf(ScheduleStep step) => step switch
    {
        (StepKind.Deliver, var message) when Deliverable().Any(next => next.Selector == message) => [$"deliver first {message}"],
        (StepKind.Drop, var message) when CanSuffer("drop", message) => [$"drop first {message}"],
        (StepKind.Duplicate, var message) when CanSuffer("duplicate", message) => [$"duplicate first {message}"],
        (StepKind.Delay, var message) when CanSuffer("reorder", message) => [$"delay first {message} by 10ms"],
        (StepKind.RunUntilQuiet, _) when Network.NextDue(_ => true) is not null => ["run until quiet"],
        (StepKind.Write, var route) => [$"propose {route} {NextValue}"],
        (StepKind.Read, var route) when space.Protocol.ChecksReads => [$"ask {route}"],
        (StepKind.Elect, var leader) when _run.Protocol.MayElect(Network, _run.Protocol.Participants.First(who => who.Name == leader)) =>
            [$"elect {leader}"],
        (StepKind.Restart, var node) when space.Allows("crash") => [.. Restart(node)],
        (StepKind.Partition, var sides) when space.Allows("partition") => [$"partition {sides}"],
        (StepKind.Heal, _) when _isPartitioned => ["heal"],
        (StepKind.Advance, var time) => [$"advance {time}"],
        _ => [],
    };

    private bool CanSuffer(string fault, string message) => space.Allows(fault) && Deliverable().Contains((message, false));

    private IEnumerable<string> Restart(string node)
    {
        if (Network.IsUp(node)) yield return $"crash {node}";
        var roles = string.Join(' ', _run.Protocol.Participants.Where(who => who.Node == node && who.Role != "").Select(who => who.Name));
        if (Network.InFlight.Any(message => message.From == node && message.To == node)) yield return $"drop {roles} -> {roles}";
        yield return "advance 1ms"; // roles derive request ids from the time of their start
        yield return $"restart {node}";
    }

    private (string ByName, string ByLabel) SelectorsOf(MessageInFlight message)
    {
        if (_selectors.TryGetValue(message.Id, out var known)) return known;
        var (from, to, label) = _run.Arrow(message);
        var byName = ScenarioGrammar.IsLabel(label.Name) ? $"{from} -> {to} {label.Name}" : $"{from} -> {to}";
        return _selectors[message.Id] = (byName, ScenarioGrammar.IsLabel($"{label}") ? $"{from} -> {to} {label}" : byName);
    }
}
