namespace AkkaPaxos.StateMachine;

/// <summary>
/// A session's answers by sequence: a sorted list whose start moves. Sequences arrive nearly in order and leave from the low end, so
/// adding, looking up and forgetting cost next to nothing.
/// </summary>
/// <param name="totals">The sums over all sessions, which this list keeps up to date.</param>
internal sealed class AnswerList(AnswerList.Totals totals)
{
    private Item[] _items = [];
    private int _start;

    internal readonly record struct Item(long Sequence, Answer Answer, bool IsSpilled = false);

    internal sealed class Totals
    {
        public int Count { get; set; }

        /// <summary>The bytes of the results that can be discarded.</summary>
        public long ResultBytes { get; set; }

        /// <summary>The part of them that is not in memory.</summary>
        public long SpilledBytes { get; set; }
    }

    public int Count { get; private set; }

    /// <summary>The sum of <see cref="Answer.CountedBytes"/>.</summary>
    public long CountedBytes { get; private set; }

    public long GetKeyAtIndex(int index) => _items[_start + index].Sequence;

    public bool TryGetValue(long sequence, out Answer answer)
    {
        var at = Find(sequence);
        answer = at >= 0 ? _items[_start + at].Answer : default;
        return at >= 0;
    }

    public void Add(long sequence, Answer answer)
    {
        var at = ~Find(sequence);
        if (at < 0) throw new ArgumentException($"sequence {sequence} already has an answer", nameof(sequence));
        if (_start + Count == _items.Length) MakeRoom();
        Array.Copy(_items, _start + at, _items, _start + at + 1, Count - at);
        _items[_start + at] = new(sequence, answer);
        Count++;
        CountedBytes += answer.CountedBytes;
        totals.Count++;
        totals.ResultBytes += ResultBytesOf(answer);
    }

    public void RemoveBelow(long sequence)
    {
        while (Count > 0 && _items[_start].Sequence < sequence) RemoveFirst();
    }

    public void Clear()
    {
        while (Count > 0) RemoveFirst();
    }

    private void RemoveFirst()
    {
        ref var item = ref _items[_start];
        Count--;
        CountedBytes -= item.Answer.CountedBytes;
        totals.Count--;
        UncountResult(item);
        item = default;
        _start = Count == 0 ? 0 : _start + 1;
    }

    /// <summary>Replaces the results that meet a condition with <see cref="Outcome.Stale"/>, the lowest sequence first.</summary>
    public void DiscardResults(Func<Item, bool> condition)
    {
        foreach (ref var item in _items.AsSpan(_start, Count))
        {
            if (ResultBytesOf(item.Answer) == 0 || !condition(item)) continue;
            UncountResult(item);
            item = new(item.Sequence, Discarded(item.Answer));
        }
    }

    /// <summary>Offers each result in memory to a function, the lowest sequence first, and keeps the copy that it returns.</summary>
    public void SpillResults(Func<Answer, ReadOnlyMemory<byte>?> trySpill)
    {
        foreach (ref var item in _items.AsSpan(_start, Count))
        {
            if (item.IsSpilled || ResultBytesOf(item.Answer) == 0 || trySpill(item.Answer) is not { } spilled) continue;
            totals.SpilledBytes += spilled.Length;
            item = new(item.Sequence, item.Answer with { Result = spilled }, IsSpilled: true);
        }
    }

    /// <summary>Frees the room that an earlier burst has left.</summary>
    public void TrimExcess()
    {
        if (_items.Length <= Math.Max(4, Count * 2)) return;
        _items = _items[_start..(_start + Count)];
        _start = 0;
    }

    /// <summary>The answers for a snapshot. Spilled results count as discarded, because it must fit into memory.</summary>
    public IEnumerable<(long Sequence, Answer Answer)> WithoutSpilled() =>
        _items.Skip(_start).Take(Count).Select(item => (item.Sequence, item.IsSpilled ? Discarded(item.Answer) : item.Answer));

    private static Answer Discarded(Answer answer) => new(Outcome.Stale, default) { CountedBytes = answer.CountedBytes };

    private void UncountResult(in Item item)
    {
        totals.ResultBytes -= ResultBytesOf(item.Answer);
        if (item.IsSpilled) totals.SpilledBytes -= item.Answer.Result.Length;
    }

    private static int ResultBytesOf(Answer answer) => answer.Outcome == Outcome.Executed ? answer.Result.Length : 0;

    // The index among the items, or the complement of where it would be inserted.
    private int Find(long sequence)
    {
        if (Count == 0 || sequence > GetKeyAtIndex(Count - 1)) return ~Count;
        var (low, high) = (0, Count - 1);
        while (low <= high)
        {
            var middle = (low + high) / 2;
            var key = GetKeyAtIndex(middle);
            if (key == sequence) return middle;
            if (key < sequence) low = middle + 1;
            else high = middle - 1;
        }
        return ~low;
    }

    private void MakeRoom()
    {
        // The items slide down where at least half the room is free, so that a steady client's list never grows.
        var target = Count * 2 <= _items.Length && _items.Length > 0 ? _items : new Item[Math.Max(4, Count * 2)];
        Array.Copy(_items, _start, target, 0, Count);
        if (ReferenceEquals(target, _items)) Array.Clear(_items, Count, _items.Length - Count);
        (_items, _start) = (target, 0);
    }
}
