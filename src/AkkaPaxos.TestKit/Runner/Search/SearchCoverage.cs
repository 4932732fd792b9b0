using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Runner;

/// <summary>What all runs of a search have reached together.</summary>
internal sealed class SearchCoverage
{
    private const int MaxListed = 30;

    private readonly Dictionary<(Type, EventType), (ulong Set, ulong Clear)> _states = [];
    private readonly HashSet<(string Fault, string Name)> _faulted = [];
    private readonly HashSet<string> _branches = [];

    public BranchProbes Probes { get; } = new();

    /// <summary>The number of runs that had each event.</summary>
    public OrderedDictionary<RoleEvent, int> Events { get; } = [];

    /// <summary>The number of runs that had each order of events.</summary>
    public Dictionary<EventPair, int> Orders { get; } = [];

    /// <summary>A recent delay of each timer.</summary>
    public OrderedDictionary<RoleEvent, TimeSpan> Timers { get; } = [];

    /// <summary>Adds a run, and returns how much of it was new. New orders are the most common, and new branches the rarest.</summary>
    public int Add(RunCoverage run)
    {
        foreach (var happened in run.Events) Events[happened] = Events.GetValueOrDefault(happened) + 1;
        foreach (var (timer, delay) in run.Timers) Timers[timer] = delay;
        _faulted.UnionWith(run.Faulted);
        var states = 0;
        foreach (var (key, (set, clear)) in run.States)
        {
            var before = _states.GetValueOrDefault(key);
            if ((_states[key] = (before.Set | set, before.Clear | clear)) != before) states++;
        }
        var orders = 0;
        foreach (var order in run.Orders.Keys)
            if ((Orders[order] = Orders.GetValueOrDefault(order) + 1) == 1) orders += order.Second.IsCustom ? 5 : 1;
        return orders + (3 * states) + (10 * run.Branches.Count(_branches.Add));
    }

    /// <summary>The variant's code that never ran, and its messages and journal events that a fault never met, as lines.</summary>
    public IEnumerable<string> Unreached() =>
    [
        .. Line("never ran", Probes.Missed(_branches)),
        .. Line("never followed by a crash", Spared("crash", EventKind.Send, EventKind.Write)),
        .. Line("never dropped by an injection", Spared("drop", EventKind.Send)),
        .. Line("never delayed by an injection", Spared("delay", EventKind.Send)),
        .. Line("timers that never fired", Timers.Keys.Except(Events.Keys).Where(timer => timer.IsCustom).Select(timer => timer.Type.Name)),
    ];

    private IEnumerable<string> Spared(string fault, params EventKind[] kinds) => Events.Keys
        .Where(e => e.IsCustom && kinds.Contains(e.Type.Kind) && !_faulted.Contains((fault, e.Type.Name))).Select(e => e.Type.Name);

    private static string[] Line(string title, IEnumerable<string> items) => items.Distinct().ToList() is [_, ..] all
        ? [$"{title}: {string.Join(", ", all.Take(MaxListed))}{(all.Count > MaxListed ? $" and {all.Count - MaxListed} more" : "")}"] : [];
}
