namespace AkkaPaxos.StateMachine;

/// <summary>
/// A session's answers by sequence: a sorted list whose start moves. Sequences arrive nearly in order and leave from the low end, so
/// adding, looking up and forgetting cost next to nothing.
/// </summary>
internal sealed class AnswerList
{
    private (long Sequence, Answer Answer)[] _items = [];
    private int _start;

    public int Count { get; private set; }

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
        _items[_start + at] = (sequence, answer);
        Count++;
    }

    public void RemoveBelow(long sequence)
    {
        var removed = 0;
        while (removed < Count && _items[_start + removed].Sequence < sequence) _items[_start + removed++] = default;
        Count -= removed;
        _start = Count == 0 ? 0 : _start + removed;
    }

    /// <inheritdoc cref="Sessions.DiscardResultsBelow"/>
    public void DiscardResultsBelow(long slot)
    {
        foreach (ref var item in _items.AsSpan(_start, Count))
            if (item.Answer is { Outcome: Outcome.Executed, Result.IsEmpty: false } && item.Answer.Slot < slot)
                item.Answer = new Answer(Outcome.Stale, default);
    }

    public IEnumerator<(long Sequence, Answer Answer)> GetEnumerator()
    {
        for (var i = 0; i < Count; i++) yield return _items[_start + i];
    }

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
        var target = Count * 2 <= _items.Length && _items.Length > 0 ? _items : new (long, Answer)[Math.Max(4, Count * 2)];
        Array.Copy(_items, _start, target, 0, Count);
        if (ReferenceEquals(target, _items)) Array.Clear(_items, Count, _items.Length - Count);
        (_items, _start) = (target, 0);
    }
}
