using System.Runtime.InteropServices;

namespace AkkaPaxos.TestKit.Linearizability;

/// <summary>
/// Searches for an order of operations that explains their answers. This is Wing and Gong's search (Testing and verifying concurrent
/// objects, 1993) over a linked list of calls and returns, with the memory that Lowe gave it. The search can stop after any number of
/// steps, and go on later.
/// </summary>
/// <remarks>
/// An operation may be next if it was invoked before the first return of an operation that is not in the order yet. Not all of these are
/// alternatives:
/// <list type="bullet">
/// <item>A read-only operation whose answer fits is next without an alternative. Wherever else it stands in an order, it can be moved
/// here.</item>
/// <item>Open operations come last. Those that leave the state as it is are not tried, and of several interchangeable ones only the first
/// is.</item>
/// </list>
/// The search is over when all operations that returned are in the order.
/// </remarks>
internal sealed class LinearizationSearch<TState, TCall, TResult>
{
    private const int Head = 0;

    private readonly Model<TState, TCall, TResult> _model;
    private readonly IEqualityComparer<TState> _states;
    private readonly List<Operation<TCall, TResult>> _returned = [], _open = []; // in the order of their invocations
    private readonly Observations<TState, TCall> _observations;
    private readonly bool _mayRepeat;

    // The linked list. Its head is entry 0. Then come the calls and the returns of the operations that returned, in their order.
    private readonly int[] _next, _previous, _callOf, _returnOf;
    private readonly int[] _operation; // for each entry its operation; for a return the complement

    private readonly List<int> _openBefore = [0]; // for each entry the number of open operations that were invoked before it

    private readonly LinearizedSet _linearized;
    private readonly OpenOperations<TState, TCall> _openOperations;
    private readonly VisitedConfigurations<TState> _visited;
    private readonly List<Node> _path = []; // the nodes from the initial state to the current one
    // The alternatives that remain to be tried. Those of each node of the path stand behind those of its predecessor.
    private readonly List<(int Operation, TState Next)> _alternatives = [];
    private int _remaining; // the number of operations that returned and are not in the order yet
    private int _mostReturned = -1; // how many operations of the longest order so far have returned
    private readonly List<int> _longest = [];
    private int _sharedWithLongest; // how many operations at the start of the path are also those of the longest order
    private int _furthest; // the furthest return that the search came to, as an entry

    /// <param name="State">The state of the node.</param>
    /// <param name="By">The operation that led to the node; for an open one its complement.</param>
    /// <param name="Alternatives">The number of alternatives that the node's predecessors have.</param>
    private record struct Node(TState State, int By, int Alternatives)
    {
        public bool HasTriedOpen;
    }

    /// <param name="model">The model that explains answers.</param>
    /// <param name="operations">A history, in any order.</param>
    /// <param name="mayRepeat">Whether open operations may take effect more than once.</param>
    public LinearizationSearch(Model<TState, TCall, TResult> model, IReadOnlyList<Operation<TCall, TResult>> operations,
        bool mayRepeat = false)
    {
        _mayRepeat = mayRepeat;
        (_model, _states, _observations) = (model, model.States, model.Observations(operations) ?? new());
        var events = new List<(long At, bool IsReturn, int Operation)>(2 * operations.Count);
        for (var i = 0; i < operations.Count; i++)
        {
            events.Add((operations[i].Invoked, false, i));
            if (operations[i].Returned is { } returned) events.Add((returned, true, i));
        }
        events.Sort(); // at the same time calls come before returns, so that the two operations overlap

        var number = new int[operations.Count];
        List<int> entries = [0], calls = [], returns = [];
        foreach (var (_, isReturn, i) in events)
        {
            var operation = operations[i];
            if (operation.IsOpen)
            {
                _open.Add(operation);
                continue;
            }
            _openBefore.Add(_open.Count);
            if (isReturn)
            {
                returns[number[i]] = entries.Count;
                entries.Add(~number[i]);
            }
            else
            {
                number[i] = _returned.Count;
                calls.Add(entries.Count);
                returns.Add(0);
                entries.Add(_returned.Count);
                _returned.Add(operation);
            }
        }
        (_operation, _callOf, _returnOf) = ([.. entries], [.. calls], [.. returns]);
        _next = [.. Enumerable.Range(1, entries.Count)];
        _previous = [.. Enumerable.Range(-1, entries.Count)];
        _next[^1] = Head; // the last return has no successor, and is never asked for one while an operation remains
        _remaining = _returned.Count;
        _linearized = new LinearizedSet(_returned.Count);
        _openOperations = new(_open.ConvertAll(operation => operation.Call), _observations);
        _visited = new VisitedConfigurations<TState>(_states);
        Enter(0, model.Initial, isFirst: true);
    }

    /// <summary>The number of steps for which the model was asked.</summary>
    public long Steps { get; private set; }

    /// <summary>The verdict so far.</summary>
    public Verdict Verdict { get; private set; }

    /// <summary>
    /// The order that explains all answers. While there is none, it is the longest order that explains the answers in it.
    /// </summary>
    public IReadOnlyList<Operation<TCall, TResult>> Longest =>
        [.. (Verdict == Verdict.Ok ? Order() : _longest).Select(o => o < 0 ? _open[~o] : _returned[o])];

    /// <summary>The last return that the search came to; 0 where nothing returned. All answers before it can be explained.</summary>
    public long FurthestReturn => _furthest == Head ? 0 : _returned[~_operation[_furthest]].Returned!.Value;

    /// <summary>Goes on with the search.</summary>
    /// <param name="steps">The least number of steps to take. The search does not take many more.</param>
    /// <returns>The verdict after these steps.</returns>
    public Verdict Run(long steps)
    {
        var until = Steps + steps;
        while (Verdict == Verdict.Unknown && Steps < until) Advance();
        return Verdict;
    }

    private void Advance()
    {
        ref var node = ref CollectionsMarshal.AsSpan(_path)[^1];
        if (_alternatives.Count > node.Alternatives)
        {
            var (operation, next) = _alternatives[^1];
            _alternatives.RemoveAt(_alternatives.Count - 1);
            Enter(operation, next, isFirst: false);
        }
        else if (!node.HasTriedOpen)
        {
            node.HasTriedOpen = true;
            AddOpen(node.State);
        }
        else
        {
            Leave();
        }
    }

    private void Enter(int operation, TState state, bool isFirst)
    {
        if (!isFirst) Linearize(operation);
        if (!_visited.Add(_linearized, _openOperations.Linearized, state))
        {
            Undo(operation);
            return;
        }
        _path.Add(new Node(state, operation, _alternatives.Count) { HasTriedOpen = _open.Count == 0 });
        Verdict = _remaining == 0 ? Verdict.Ok : Verdict.Unknown;
        if (Verdict == Verdict.Unknown) AddReturned(state);
    }

    private void Leave()
    {
        if (_returned.Count - _remaining > _mostReturned) KeepAsLongest();
        var node = _path[^1];
        if (_path.Count == 1)
        {
            Verdict = Verdict.Violation;
            return;
        }
        _path.RemoveAt(_path.Count - 1);
        _sharedWithLongest = Math.Min(_sharedWithLongest, _path.Count - 1);
        Undo(node.By);
    }

    private void KeepAsLongest()
    {
        _mostReturned = _returned.Count - _remaining;
        CollectionsMarshal.SetCount(_longest, _sharedWithLongest);
        while (_longest.Count < _path.Count - 1) _longest.Add(_path[_longest.Count + 1].By);
        _sharedWithLongest = _longest.Count;
    }

    private IEnumerable<int> Order() => _path.Skip(1).Select(n => n.By);

    // Adds the operations that may be next and that returned.
    private void AddReturned(TState state)
    {
        var begin = _alternatives.Count;
        var entry = _next[Head];
        for (; _operation[entry] >= 0; entry = _next[entry])
        {
            var operation = _returned[_operation[entry]];
            var (next, result) = _model.Step(state, operation.Call);
            Steps++;
            if (!_model.Matches(operation.Call, result, operation.Result!)) continue;
            if (_model.IsReadOnly(operation.Call, operation.Result!))
            {
                _alternatives.RemoveRange(begin, _alternatives.Count - begin);
                _alternatives.Add((_operation[entry], state));
                CollectionsMarshal.AsSpan(_path)[^1].HasTriedOpen = true;
                return;
            }
            _alternatives.Add((_operation[entry], _observations.Reduced(operation.Call, next)));
        }
        _furthest = Math.Max(_furthest, entry);
        PutInOrder(begin);
    }

    // Adds the open operations that may be next.
    private void AddOpen(TState state)
    {
        var begin = _alternatives.Count;
        var entry = _next[Head];
        while (_operation[entry] >= 0) entry = _next[entry];
        foreach (var i in _openOperations.Candidates(state, _openBefore[entry]))
        {
            var (next, _) = _model.Step(state, _open[i].Call);
            Steps++;
            next = _observations.Reduced(_open[i].Call, next);
            if (!_states.Equals(next, state) && _observations.MayHelp(_open[i].Call, next)) _alternatives.Add((~i, next));
        }
        PutInOrder(begin);
    }

    // The search tries the last alternative first. That must be the one that was invoked first, of those that lead to a state that somebody
    // may have seen.
    private void PutInOrder(int begin)
    {
        var alternatives = CollectionsMarshal.AsSpan(_alternatives)[begin..];
        alternatives.Reverse();
        if (alternatives.Length < 2) return;
        var unseen = 0;
        for (var i = 0; i < alternatives.Length; i++)
        {
            if (_observations.IsSeen(alternatives[i].Next)) continue;
            var moved = alternatives[i];
            alternatives[unseen..i].CopyTo(alternatives[(unseen + 1)..]);
            alternatives[unseen++] = moved;
        }
    }

    private void Linearize(int operation)
    {
        if (operation < 0)
        {
            if (!_mayRepeat) _openOperations.Linearize(~operation);
            return;
        }
        _remaining--;
        _linearized.Add(operation);
        Unlink(_callOf[operation]);
        Unlink(_returnOf[operation]);
    }

    private void Undo(int operation)
    {
        if (operation < 0)
        {
            if (!_mayRepeat) _openOperations.Undo(~operation);
            return;
        }
        _remaining++;
        _linearized.Remove(operation);
        Link(_returnOf[operation]); // in the reverse order of unlinking, as each entry still has its neighbours of that time
        Link(_callOf[operation]);
    }

    private void Unlink(int entry) => (_next[_previous[entry]], _previous[_next[entry]]) = (_next[entry], _previous[entry]);

    private void Link(int entry) => (_next[_previous[entry]], _previous[_next[entry]]) = (entry, entry);
}

/// <summary>
/// Remembers the configurations that a search has been in: the operations that have taken effect, and the state that they led to (Lowe,
/// Testing for linearizability, 2017). Nothing new can follow from an equal configuration.
/// </summary>
/// <remarks>
/// Nothing new can follow either from a configuration that differs only in that more open operations have taken effect. Whatever follows
/// from it follows without them too, as they need not take effect.
/// </remarks>
internal sealed class VisitedConfigurations<TState>(IEqualityComparer<TState> states)
{
    // For the operations that returned and the state: the sets of open operations, none of which contains another. The list is null if
    // the only set is the empty one.
    private readonly Dictionary<Configuration, List<OpenSet>?> _visited = new(new Comparer(states));

    /// <summary>Adds a configuration.</summary>
    /// <returns>Whether something new may follow from the configuration.</returns>
    public bool Add(LinearizedSet returned, OpenSet? open, TState state)
    {
        var (first, words) = returned.Window();
        var hash = new HashCode();
        hash.Add(first);
        foreach (var word in words) hash.Add(word);
        hash.Add(state is null ? 0 : states.GetHashCode(state));
        var configuration = new Configuration(first, words, state, hash.ToHashCode());
        ref var sets = ref CollectionsMarshal.GetValueRefOrAddDefault(_visited, configuration, out var isKnown);
        if (isKnown && (sets is null || sets.Exists(set => OpenSet.IsSubset(set, open)))) return false;
        sets?.RemoveAll(set => OpenSet.IsSubset(open, set));
        if (open is null) sets = null;
        else (sets ??= new(1)).Add(open);
        return true;
    }

    private readonly record struct Configuration(int First, ulong[] Words, TState State, int Hash);

    private sealed class Comparer(IEqualityComparer<TState> states) : IEqualityComparer<Configuration>
    {
        public bool Equals(Configuration x, Configuration y) =>
            x.Hash == y.Hash && x.First == y.First && x.Words.AsSpan().SequenceEqual(y.Words)
            && states.Equals(x.State, y.State);

        public int GetHashCode(Configuration configuration) => configuration.Hash;
    }
}

/// <summary>
/// The operations of a history that have taken effect. All operations before a window have, and none behind it has, so that only the window
/// is compared.
/// </summary>
internal sealed class LinearizedSet(int count)
{
    // The last word is never full, so that the search for the window's begin needs no bound.
    private readonly ulong[] _words = new ulong[(count / 64) + 1];
    private int _first; // all words before this one are full
    private int _last = -1; // all words after this one are empty

    public void Add(int operation)
    {
        _words[operation >> 6] |= 1UL << (operation & 63);
        _last = Math.Max(_last, operation >> 6);
        while (_words[_first] == ulong.MaxValue) _first++;
    }

    public void Remove(int operation)
    {
        _words[operation >> 6] &= ~(1UL << (operation & 63));
        _first = Math.Min(_first, operation >> 6);
        while (_last >= 0 && _words[_last] == 0) _last--;
    }

    /// <summary>The words of the window, and the number of the first one. They are equal for equal sets.</summary>
    public (int First, ulong[] Words) Window() => (_first, _first > _last ? [] : _words[_first..(_last + 1)]);
}
