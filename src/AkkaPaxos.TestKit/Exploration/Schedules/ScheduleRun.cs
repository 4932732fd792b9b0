using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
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
    private readonly Dictionary<long, string> _selectors = [];
    private readonly HashSet<string> _values = [.. space.Values];
    private readonly List<(string Verb, int Position, string Selector)> _commands = [];
    private bool _isPartitioned = space.StartsPartitioned;

    /// <summary>The steps that were taken.</summary>
    public List<ScheduleStep> Steps { get; } = [];

    public List<string> Commands =>
        _commands.ConvertAll(c => c.Position == 0 ? c.Verb : $"{c.Verb} {Selector.Ordinal(c.Position)} {c.Selector}");

    public Violation? Violation => FirstViolation(Network);

    public SteppingNetwork Network => _run.Network;

    public MultiPaxosProtocol Protocol => (MultiPaxosProtocol)_run.Protocol;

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

    /// <summary>The messages that can arrive next, oldest first.</summary>
    public IEnumerable<MessageInFlight> Deliverable()
    {
        var pending = Network.InFlight;
        return pending.Where(message => IsPossible(StepKind.Deliver, message, pending));
    }

    /// <summary>The step that does something to a pending message.</summary>
    public ScheduleStep StepFor(StepKind kind, MessageInFlight message) =>
        StepFor(kind, message, Matches(SelectorOf(message), Network.InFlight));

    /// <summary>The steps that let one of a node's timers become due, the earliest first.</summary>
    public IEnumerable<(ScheduleStep Step, PendingTimer Timer)> TimeOuts(string node) =>
        Network.TimersOf(node).Select(timer => (new ScheduleStep(StepKind.TimeOut, $"{_run.Owner(timer)} {timer.Key}"), timer));

    /// <summary>Takes a step, unless it is impossible now or an invariant is already violated.</summary>
    public bool TryTake(ScheduleStep step)
    {
        space.Cancellation.ThrowIfCancellationRequested();
        if (IsOnMessage(step)) return MessageOf(step) is { } message && TryTake(step.Kind, message);
        if (step.Kind == StepKind.Inspect && Violation is null && Network.IsUp(Named(step.Target).Node))
        {
            InspectLeader(Declarations.Number(step.Target) - 1);
            return true;
        }
        if (Violation is not null || CommandsOf(step) is not [_, ..] commands) return false;
        foreach (var command in commands.TakeWhile(_ => Violation is null))
        {
            _run.Apply(ScheduleSpace.Parse(command));
            _commands.Add((command, 0, ""));
        }
        if (step.Kind == StepKind.Write) _values.Add(NextValue);
        if (step.Kind is StepKind.Partition or StepKind.Heal) _isPartitioned = step.Kind == StepKind.Partition;
        Steps.Add(step);
        DeliverWithinNodes();
        return true;
    }

    /// <summary>Does something to a message, unless that is impossible now or an invariant is already violated.</summary>
    public bool TryTake(StepKind kind, MessageInFlight message)
    {
        var pending = Network.InFlight;
        if (Violation is not null || !IsPossible(kind, message, pending)) return false;
        var matches = Matches(SelectorOf(message), pending);
        if (!matches.Exists(match => match.Id == message.Id)) return false;
        Steps.Add(StepFor(kind, message, matches));
        Handle(kind, message, matches);
        DeliverWithinNodes();
        return true;
    }

    /// <summary>Returns the ballot under which the node with this index reports that it leads; null if it does not.</summary>
    /// <remarks>The question is a step, because it resumes a paused replica.</remarks>
    public Ballot? InspectLeader(int node)
    {
        if (Violation is not null) return null;
        var (replica, name) = ($"r{node + 1}", space.Nodes[node]);
        var replies = Network.Ask(name, "replica", GetReplicaStatus.Instance);
        _commands.Add(($"state {replica}", 0, ""));
        Steps.Add(new(StepKind.Inspect, replica));
        _run.DeliverHeartbeats();
        DeliverWithinNodes();
        return replies is [ReplicaStatus { IsLed: true } status] && status.Ballot.Leader.Value == node + 1 ? status.Ballot : null;
    }

    public bool CanTake(ScheduleStep step) => IsOnMessage(step)
        ? MessageOf(step) is { } message && IsPossible(step.Kind, message, Network.InFlight) : CommandsOf(step).Length > 0;

    public bool TryDeliverOldest() => Deliverable().FirstOrDefault() is { } oldest && TryTake(StepKind.Deliver, oldest);

    public void Dispose()
    {
        space.RecordRun(Network, Protocol);
        foreach (var node in Network.Nodes.Where(Network.IsUp)) Network.Crash(node);
    }

    // ---- messages ----

    private static bool IsOnMessage(ScheduleStep step) =>
        step.Kind is StepKind.Deliver or StepKind.Drop or StepKind.Duplicate or StepKind.Delay;

    private ScheduleStep StepFor(StepKind kind, MessageInFlight message, List<MessageInFlight> matches) =>
        new(kind, SelectorOf(message), message.Content, matches.Count(match => match.Id > message.Id));

    // The position repeats a schedule exactly, as messages with the same content may differ in their sender or delay. The content finds the
    // message in a shortened one.
    private MessageInFlight? MessageOf(ScheduleStep step)
    {
        if (Matches(step.Target, Network.InFlight) is not [_, ..] matches) return null;
        var atPosition = matches[Math.Max(0, matches.Count - 1 - step.Newer)];
        return atPosition.Content == step.Content ? atPosition : matches.Find(match => match.Content == step.Content) ?? atPosition;
    }

    private List<MessageInFlight> Matches(string selector, IReadOnlyList<MessageInFlight> pending)
    {
        List<MessageInFlight> matches = [];
        foreach (var message in pending)
        {
            // A selector without a class matches all classes.
            var own = SelectorOf(message);
            if (own.StartsWith(selector, StringComparison.Ordinal) && (own.Length == selector.Length || own[selector.Length] == ' '))
                matches.Add(message);
        }
        return matches;
    }

    private bool IsPossible(StepKind kind, MessageInFlight message, IReadOnlyList<MessageInFlight> pending)
    {
        var isLocal = message.From == message.To;
        var fault = kind switch { StepKind.Drop => "drop", StepKind.Duplicate => "duplicate", StepKind.Delay => "reorder", _ => null };
        if (message.NotBefore > Network.Now || (fault is not null && (isLocal || !space.Allows(fault)))) return false;
        return (!isLocal && space.Allows("reorder")) || !pending.Any(other => other.Id < message.Id
            && (other.From, other.FromRole, other.To, other.ToRole) == (message.From, message.FromRole, message.To, message.ToRole));
    }

    // This bypasses the scenario's commands, which would label every pending message to find this one.
    private void Handle(StepKind kind, MessageInFlight message, List<MessageInFlight> matches)
    {
        var (position, selector) = (1 + matches.FindIndex(match => match.Id == message.Id), SelectorOf(message));
        switch (kind)
        {
            case StepKind.Deliver:
                _commands.Add(("deliver", position, selector));
                Network.Deliver(message.Id);
                break;
            case StepKind.Drop:
                _commands.Add(("drop", position, selector));
                Network.Drop(message.Id);
                break;
            case StepKind.Duplicate:
                _commands.Add(("duplicate", position, selector));
                Network.Duplicate(message.Id);
                break;
            default:
                _commands.Add(("delay", position, $"{selector} by 10ms"));
                Network.Delay(message.Id, TimeSpan.FromMilliseconds(10));
                break;
        }
        _run.DeliverHeartbeats();
    }

    private void DeliverWithinNodes()
    {
        for (var count = 0; !space.HoldsLocalMessages && Violation is null && Network.NextDue(m => m.From == m.To) is { } next; count++)
        {
            if (count == ScenarioCommands.MaxMessages)
                throw new SimulationDriver.EndlessException($"{next.From} is still busy after {count} messages between its roles");
            Handle(StepKind.Deliver, next, Matches(SelectorOf(next), Network.InFlight));
        }
    }

    private string SelectorOf(MessageInFlight message) =>
        _selectors.TryGetValue(message.Id, out var known) ? known : _selectors[message.Id] = space.SelectorOf(message, _run);

    // ---- other steps ----

    private string NextValue => Enumerable.Range(1, _values.Count + 1).Select(number => $"V{number}").Except(_values).First();

    private string[] CommandsOf(ScheduleStep step) => (step.Kind, step.Target) switch
    {
        (StepKind.RunUntilQuiet, _) when Network.NextDue(_ => true) is not null => ["run until quiet"],
        (StepKind.RunUntilServed, _) => ["run until served"],
        (StepKind.Write, var route) => [$"propose {route} {NextValue}"],
        (StepKind.Read, var route) when Protocol.ChecksReads => [$"ask {route}"],
        (StepKind.Remove, var change) => [$"reconfigure {change}"],
        (StepKind.Elect, var leader) when Protocol.MayElect(Network, Named(leader)) => [$"elect {leader}"],
        (StepKind.Restart, var node) when space.Allows("crash") => [.. Restart(node, "")],
        (StepKind.RestartKeepingWrites, var node) when space.Allows("crash") => [.. Restart(node, " keeping all")],
        (StepKind.Stop, var node) when Network.IsUp(node) => [$"crash {node}"],
        (StepKind.Sync, var node) when Network.IsSyncing(node) => [$"sync {node}"],
        (StepKind.TimeOut, var timer) when TimeOuts(Named(timer.Split(' ')[0]).Node).Any(next => next.Step == step) => [$"timeout {timer}"],
        (StepKind.Partition, var sides) when space.Allows("partition") => [$"partition {sides}"],
        (StepKind.Heal, _) when _isPartitioned => ["heal"],
        (StepKind.Advance, var time) => [$"advance {time}"],
        _ => [],
    };

    private Participant Named(string name) => Protocol.Participants.First(who => who.Name == name);

    private IEnumerable<string> Restart(string node, string keeping)
    {
        if (Network.IsUp(node)) yield return $"crash {node}{keeping}";
        var roles = string.Join(' ', Protocol.Participants.Where(who => who.Node == node && who.Role != "").Select(who => who.Name));
        if (Network.InFlight.Any(message => message.From == node && message.To == node)) yield return $"drop {roles} -> {roles}";
        yield return space.Allows("pause") ? "pause 1ms" : "advance 1ms"; // roles derive request ids from the time of their start
        yield return $"restart {node}";
    }
}
