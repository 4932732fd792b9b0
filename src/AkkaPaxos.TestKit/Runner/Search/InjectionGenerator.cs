using AkkaPaxos.TestKit.Simulation;
using static System.TimeSpan;

namespace AkkaPaxos.TestKit.Runner;

/// <summary>Draws injections from the events and timers that earlier runs had. Half of the draws go to the variant's own.</summary>
internal sealed class InjectionGenerator(SearchCoverage coverage, SimulationCase variant, Random random)
{
    private static readonly TimeSpan MinTimer = FromMilliseconds(10), MaxTime = FromSeconds(20);

    private static readonly (FaultAction Action, double Weight)[] Actions =
    [
        (FaultAction.Drop, 8), (FaultAction.Delay, 5), (FaultAction.Crash, 4), (FaultAction.Elect, 3), (FaultAction.Hang, 2),
        (FaultAction.Restart, 2), (FaultAction.Pause, 1.5), (FaultAction.Duplicate, 1.5), (FaultAction.Skew, 1), (FaultAction.Jump, 0.5),
        (FaultAction.Fail, 1),
    ];

    private readonly IReadOnlyList<(string Name, Type Class)> _roles = MultiPaxosNode.Classes(variant.Roles);

    /// <summary>An event that is likely to occur in a new run.</summary>
    public EventType CommonTrigger() => PickEvent(coverage.Events.Keys, e => Interest(e) * coverage.Events[e]).Type;

    /// <summary>One of a run's events, preferably one that few other runs had.</summary>
    public RoleEvent RareTrigger(IEnumerable<RoleEvent> events) => PickEvent(events, e => Interest(e) / Math.Sqrt(coverage.Events[e]));

    /// <summary>A few faults. Most of them last equally long, so that they overlap.</summary>
    public FaultInjection Injection(EventType trigger, TimeSpan from)
    {
        var span = Span();
        return new(trigger, from, random.Next(6) switch
        {
            < 2 => Split(trigger, Round(span + Span() + Span())),
            2 => Outlive(trigger, span),
            _ => Enumerable.Range(0, random.Next(1, 5)).Select(i => Step(trigger, span, isFirst: i == 0)),
        });
    }

    // Most violations need one side to keep its beliefs while the other moves on, which independent faults rarely allow.
    private IEnumerable<FaultStep> Split(EventType trigger, TimeSpan span)
    {
        var (start, cut) = (random.Next(3) == 0 ? Zero : Moment(), random.Next(4) > 0 ? FaultTarget.Minority : FaultTarget.Link);
        if (random.Next(3) == 0) // the last messages before the cut arrive during it
        {
            start = Round(span * random.NextDouble() / 2);
            yield return new(FaultAction.Delay, cut) { For = start, By = start, Way = FaultDirection.In };
        }
        yield return new(random.Next(4) > 0 ? FaultAction.Drop : FaultAction.Delay, cut) { After = start, For = span };
        if (random.Next(2) == 0) yield return new(FaultAction.Skew, FaultTarget.Minority);
        var side = random.Next(4) > 0 ? FaultTarget.Majority : FaultTarget.Peer;
        if (random.Next(3) == 0) yield return new(FaultAction.Crash, side) { After = start, For = Moment() };
        else if (random.Next(2) == 0) yield return Step(trigger, span, isFirst: false) with { Target = side };
        if (random.Next(3) > 0) yield return new(FaultAction.Elect, FaultTarget.Peer) { After = start + (3 * Moment()) };
    }

    // Old messages reach a node that has restarted, or that receives nothing newer.
    private IEnumerable<FaultStep> Outlive(EventType trigger, TimeSpan span)
    {
        var node = trigger.Kind == EventKind.Send ? FaultTarget.Peer : FaultTarget.Self;
        yield return new(FaultAction.Delay, node) { For = span, By = span, Way = FaultDirection.In };
        if (random.Next(2) == 0) yield return new(FaultAction.Crash, node) { After = Moment(), For = Moment() };
        if (random.Next(2) == 0) yield return new(FaultAction.Elect, FaultTarget.Others) { After = Moment() };
    }

    public FaultStep Step(EventType trigger, TimeSpan span, bool isFirst)
    {
        var action = Pick(Actions, entry => entry.Weight).Action;
        var step = new FaultStep(action, Pick(Enum.GetValues<FaultTarget>(), target => target == FaultTarget.Self ? 2 : 1))
        {
            After = random.Next(isFirst ? 3 : 4) switch { < 2 => Zero, 2 => Moment(), _ => Round(span * random.NextDouble()) },
        };
        var time = random.Next(4) > 0 ? span : random.Next(2) == 0 ? Moment() : Span();
        return action switch
        {
            FaultAction.Crash => step with { For = random.Next(4) > 0 ? Moment() : time },
            FaultAction.Restart => step with { Only = Role() },
            FaultAction.Pause => step with { For = time, Only = random.Next(3) > 0 ? Role() : null },
            FaultAction.Hang or FaultAction.Fail => step with { For = time },
            FaultAction.Jump => step with { For = time, By = Span() },
            FaultAction.Skew or FaultAction.Elect => step,
            _ => step with
            {
                For = time,
                By = action == FaultAction.Drop || random.Next(3) == 0 ? Zero : random.Next(2) == 0 ? Span() : Round(span / 2),
                Only = random.Next(action == FaultAction.Drop ? 2 : 4) == 0 ? null : MessageType(trigger),
                Way = Pick(Enum.GetValues<FaultDirection>(), way => way == FaultDirection.Both ? 3 : 1),
            },
        };
    }

    public T Pick<T>(IReadOnlyList<T> choices, Func<T, double> weight)
    {
        var left = choices.Sum(weight) * random.NextDouble();
        return choices.FirstOrDefault(choice => (left -= weight(choice)) < 0, choices[^1]);
    }

    // Every message between nodes is also sent, and most others are a node's bookkeeping.
    private static double Interest(RoleEvent e) => e.Type.Kind == EventKind.Receive ? 0.4 : 1;

    private RoleEvent PickEvent(IEnumerable<RoleEvent> events, Func<RoleEvent, double> weight) =>
        Pick(random.Next(2) == 0 && events.Any(e => e.IsCustom) ? [.. events.Where(e => e.IsCustom)] : events.ToList(), weight);

    private string? MessageType(EventType trigger) =>
        trigger.Kind == EventKind.Send && random.Next(2) == 0 ? trigger.Name
        : coverage.Events.Keys.Where(e => e.Type.Kind == EventKind.Send).ToList() is [_, ..] sent
            ? PickEvent(sent, e => coverage.Events[e]).Type.Name : null;

    private string Role() => Pick(_roles, role =>
        Introspection.IsCustom(role.Class) ? 8 : role.Name is "acceptor" or "leader" or "replica" ? 3 : 1).Name;

    // A few message delays.
    private TimeSpan Moment() => FromMilliseconds(random.Next(1, 10));

    // About one timeout, or several periods of a timer. Long times are rarer, because they cost more.
    private TimeSpan Span()
    {
        var timers = coverage.Timers.Where(timer => timer.Value >= MinTimer && timer.Value <= MaxTime).Select(timer => timer.Key).ToList();
        var scale = timers is [] ? FromSeconds(1)
            : coverage.Timers[PickEvent(timers, t => Math.Min(1, 0.4 / coverage.Timers[t].TotalSeconds))];
        return Round(scale * Math.Pow(2, -1 + (random.NextDouble() * (scale < FromSeconds(0.5) ? 4.5 : 2))));
    }

    private static TimeSpan Round(TimeSpan time) => time < MaxTime ? FromMilliseconds(Math.Ceiling(time.TotalMilliseconds)) : MaxTime;
}
