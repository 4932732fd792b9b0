namespace AkkaPaxos.TestKit.Linearizability;

/// <summary>
/// Orders events by their times. Operations of different processes that touch at one time overlap, but those of one process do not.
/// Intervals can express both only for one process at each time, so the operations of any further process overlap there.
/// </summary>
internal static class TimeOrder
{
    /// <summary>Numbers the events from 1. Operations overlap if one returns at the number at which the other is invoked.</summary>
    public static Dictionary<HistoryEvent, int> Number(IReadOnlyList<HistoryEvent> events)
    {
        var numbers = new Dictionary<HistoryEvent, int>(ReferenceEqualityComparer.Instance);
        var last = 0;
        foreach (var tie in events.GroupBy(e => e.Time).OrderBy(tie => tie.Key))
        {
            var (first, ordered) = (last + 1, ImmediateCalls(tie).FirstOrDefault()?.Process);
            foreach (var e in tie.Where(e => e.Process == ordered)) numbers[e] = ++last;
            last = Math.Max(first, last);
            foreach (var e in tie.Where(e => e.Process != ordered)) numbers[e] = e.Type == HistoryEventType.Invoke ? first : last;
        }
        return numbers;
    }

    /// <summary>The first invocation that <see cref="Number"/> lets overlap the previous operation of its own process, if any.</summary>
    public static HistoryEvent? FirstUnordered(IReadOnlyList<HistoryEvent> events) =>
        events.GroupBy(e => e.Time).SelectMany(tie => ImmediateCalls(tie).Skip(1)).FirstOrDefault();

    // For each process, its first invocation that follows one of its responses.
    private static IEnumerable<HistoryEvent> ImmediateCalls(IEnumerable<HistoryEvent> tie) =>
        tie.GroupBy(e => e.Process).SelectMany(own => own.Skip(1).Where(e => e.Type == HistoryEventType.Invoke).Take(1));
}
