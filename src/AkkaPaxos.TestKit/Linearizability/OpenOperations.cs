namespace AkkaPaxos.TestKit.Linearizability;

/// <summary>
/// The open operations of a search, numbered in the order of their invocations. Each may take effect at any later time, so a long history
/// accumulates them. This index finds the few that are worth a step: the first of each group of interchangeable ones that has not taken
/// effect, unless it expects a value that the state does not have.
/// </summary>
internal sealed class OpenOperations<TState, TCall>
{
    private const int None = -1;

    private readonly Observations<TState, TCall> _observations;
    private readonly SortedSet<int> _unconditional = [];
    private readonly Dictionary<string, SortedSet<int>> _byExpectedValue = [];
    private readonly SortedSet<int>[] _setOf;
    private readonly int[] _nextAlike;
    private readonly Stack<OpenSet?> _earlier = [];

    public OpenOperations(IReadOnlyList<TCall> calls, Observations<TState, TCall> observations)
    {
        _observations = observations;
        _setOf = new SortedSet<int>[calls.Count];
        _nextAlike = [.. calls.Select(_ => None)];
        Dictionary<ValueTuple<TCall>, int> lastAlike = []; // a tuple, as a call may be null
        foreach (var (operation, call) in calls.Index())
        {
            _setOf[operation] = observations.ExpectedValue(call) is { } value ? Expecting(value) : _unconditional;
            var group = ValueTuple.Create(observations.Representative(call));
            if (lastAlike.TryGetValue(group, out var last)) _nextAlike[last] = operation;
            else _setOf[operation].Add(operation);
            lastAlike[group] = operation;
        }

        SortedSet<int> Expecting(string value) => _byExpectedValue.TryGetValue(value, out var set) ? set : _byExpectedValue[value] = [];
    }

    /// <summary>The operations that have taken effect; null if none has.</summary>
    public OpenSet? Linearized { get; private set; }

    /// <summary>Those of the first <paramref name="count"/> operations that are worth a step in a state, in ascending order.</summary>
    public IEnumerable<int> Candidates(TState state, int count)
    {
        var unconditional = Invoked(_unconditional);
        if (_byExpectedValue.Count == 0) return unconditional;
        var expecting = _observations.Values(state).Select(_byExpectedValue.GetValueOrDefault).OfType<SortedSet<int>>();
        return unconditional.Concat(expecting.SelectMany(Invoked)).Order();

        IEnumerable<int> Invoked(SortedSet<int> set) => set.TakeWhile(operation => operation < count);
    }

    public void Linearize(int operation)
    {
        _setOf[operation].Remove(operation);
        if (_nextAlike[operation] != None) _setOf[operation].Add(_nextAlike[operation]);
        _earlier.Push(Linearized);
        Linearized = OpenSet.With(Linearized, operation);
    }

    /// <summary>Reverts the last <see cref="Linearize"/>.</summary>
    public void Undo(int operation)
    {
        _setOf[operation].Remove(_nextAlike[operation]);
        _setOf[operation].Add(operation);
        Linearized = _earlier.Pop();
    }
}

/// <summary>
/// An immutable set of open operations, as a list of its nonzero words from the highest down; null is the empty set. The sets of one search
/// share their lower words, so that keeping and comparing them costs only the words in which they differ.
/// </summary>
internal sealed class OpenSet(int index, ulong bits, OpenSet? lower)
{
    private readonly int _index = index;
    private readonly ulong _bits = bits;
    private readonly OpenSet? _lower = lower;

    public static OpenSet With(OpenSet? set, int operation)
    {
        var (index, bit) = (operation >> 6, 1UL << (operation & 63));
        Stack<OpenSet> higher = [];
        for (; set?._index > index; set = set._lower) higher.Push(set);
        OpenSet result = set?._index == index ? new(index, set._bits | bit, set._lower) : new(index, bit, set);
        foreach (var word in higher) result = new(word._index, word._bits, result);
        return result;
    }

    public static bool IsSubset(OpenSet? set, OpenSet? of)
    {
        for (; set is not null && set != of; of = of._lower)
        {
            if (of is null || of._index < set._index) return false;
            if (of._index > set._index) continue;
            if ((set._bits & ~of._bits) != 0) return false;
            set = set._lower;
        }
        return true;
    }
}
