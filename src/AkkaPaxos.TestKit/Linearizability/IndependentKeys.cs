namespace AkkaPaxos.TestKit.Linearizability;

/// <summary>
/// Reads the keys of <c>jepsen.independent</c>, which tests many objects in one history. In the place of each value it has a pair:
/// <c>:write [1 5]</c> writes 5 to the object 1, and <c>:read [1 nil]</c> reads that object. Only the whole file shows whether a pair is
/// such a one or just a value: by calls that take no value of their own.
/// </summary>
internal static class IndependentKeys
{
    /// <summary>The events with the keys of their pairs; the same events where they have no such pairs.</summary>
    /// <exception cref="HistoryFormatException">
    /// Some calls name a key in that way and others do not, so their keys are not certain.
    /// </exception>
    public static IReadOnlyList<HistoryEvent> Apart(IReadOnlyList<HistoryEvent> events)
    {
        var calls = events.Where(e => e is { Type: HistoryEventType.Invoke, Key: null }).ToList();
        if (calls.FirstOrDefault(NamesKey) is not { } keyed)
        {
            RefuseHalfPairs(events, calls);
            return events;
        }
        if (calls.FirstOrDefault(e => PairOf(e) is null || (e.Function == "cas" && !NamesKey(e))) is { } other)
            throw new HistoryFormatException(other.Line,
                $":{other.Function} has the value {HistoryValue.Text(other.Value)}, which is not a key-value pair, but "
                    + $":{keyed.Function} on line {keyed.Line} has one: give every line a :key, or every line a pair");
        var asked = new Dictionary<string, string>(); // the key that each process asked for last
        return [.. events.Select(e => Apart(e, asked))];
    }

    // Whether a call has a pair with a key: [key nil], and for :cas [key [expected new]].
    private static bool NamesKey(HistoryEvent call) => PairOf(call) is { } pair
        && call.Function switch
        {
            "cas" => pair.Second is HistoryList { Items.Count: 2 },
            "read" or "dequeue" or "acquire" or "release" =>
            pair.Second is null,
            _ => false
        };

    private static (HistoryValue First, HistoryValue? Second)? PairOf(HistoryEvent e) =>
        e.Value is HistoryList { Items: [{ } first, var second] } ? (first, second) : null;

    private static HistoryEvent Apart(HistoryEvent e, Dictionary<string, string> asked)
    {
        if (e.Key is not null) return e;
        if (e.Type == HistoryEventType.Invoke)
        {
            var (first, second) = PairOf(e)!.Value;
            asked[e.Process] = HistoryValue.Content(first)!;
            return e with { Key = asked[e.Process], Value = second };
        }
        // An answer may be the pair, or the value alone.
        return PairOf(e) is { } pair && asked.TryGetValue(e.Process, out var key) && HistoryValue.Content(pair.First) == key
            ? e with { Value = pair.Second }
            : e;
    }

    // Refuses a history in which all written values are pairs, but an answer to a read is none. The pairs seem to have keys, but the reads
    // name none.
    private static void RefuseHalfPairs(IReadOnlyList<HistoryEvent> events, List<HistoryEvent> calls)
    {
        var writes = calls.Where(e => e.Value is not null && e.Function is "write" or "enqueue").ToList();
        var read = events.FirstOrDefault(e => e is
        {
            Type: HistoryEventType.Ok, Function: "read" or "dequeue",
            Key: null, Value: not null and not HistoryList
        });
        if (read is null || writes.Count == 0 || writes.Any(w => PairOf(w) is null)) return;
        throw new HistoryFormatException(writes[0].Line,
            $"{HistoryValue.Text(writes[0].Value)} looks like a key-value pair, but the result of :{read.Function} on line "
                + $"{read.Line} is not: give every line a :key, or every line a pair ([key nil] if there is no argument)");
    }
}
