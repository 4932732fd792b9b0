using AkkaPaxos.Node.ActivityProto;

namespace AkkaPaxos.Node;

/// <summary>The latest events that one node has seen. What happens to many groups at once is one event.</summary>
internal sealed class EventHistory
{
    // Per kind, so that elections do not displace the failure that has caused them.
    private const int MaxPerKind = 30;
    private const int NamedGroups = 3;
    private const long SameEventWithinMs = 15_000;

    private readonly List<Event> _events = [];

    public IEnumerable<Event> Events => _events.Select(known => known.Clone());

    public void Add(DateTimeOffset time, string kind, string text, string? group = null)
    {
        var added = new Event { TimeMs = time.ToUnixTimeMilliseconds(), Kind = kind, Text = text };
        if (group is not null && _events.FindLast(known => AreSame(known, added)) is { } same && !same.Groups.Contains(group)) added = same;
        else _events.Add(added);
        if (group is not null && added.GroupCount++ < NamedGroups) added.Groups.Add(group);
        if (_events.Count(known => known.Kind == kind) > MaxPerKind) _events.RemoveAt(_events.FindIndex(known => known.Kind == kind));
    }

    /// <summary>Combines the nodes' reports of the same event, and puts the latest first.</summary>
    public static List<RecentEvent> Merge(IEnumerable<(string Node, Event Event)> reports)
    {
        List<List<(string Node, Event Event)>> merged = [];
        foreach (var report in reports.OrderBy(report => report.Event.TimeMs))
            if (merged.Find(same => AreSame(same[0].Event, report.Event) && same.TrueForAll(r => r.Node != report.Node)) is { } known)
                known.Add(report);
            else merged.Add([report]);
        merged.Reverse();
        return merged.ConvertAll(same => new RecentEvent(DateTimeOffset.FromUnixTimeMilliseconds(same[0].Event.TimeMs), same[0].Event.Kind,
            Describe(same.MaxBy(report => report.Event.GroupCount).Event), [.. same.Select(r => r.Node).Order(StringComparer.Ordinal)]));
    }

    private static bool AreSame(Event a, Event b) =>
        (a.Kind, a.Text) == (b.Kind, b.Text) && Math.Abs(a.TimeMs - b.TimeMs) <= SameEventWithinMs;

    private static string Describe(Event seen) => seen.GroupCount == 0 ? seen.Text
        : string.Join(", ", seen.Groups) + (seen.GroupCount > NamedGroups ? $" and {seen.GroupCount - NamedGroups} more" : "")
            + $": {seen.Text}";
}
