namespace AkkaPaxos.TestKit.Linearizability;

/// <summary>Finds a minimal part of a history that cannot be linearized.</summary>
/// <remarks>
/// It drops everything after the shortest such prefix, and then relaxes operations while the violation remains. A relaxed operation may
/// have taken effect at any time or never, with any result. Dropping it instead would make every read of its value a violation. Relaxing
/// never adds a violation, so one pass over single operations finds all that can be relaxed.
/// </remarks>
internal sealed class ViolationShrinker<TState, TCall, TResult>(Model<TState, TCall, TResult> model, long steps, Func<bool> isTimeOver)
{
    private const int LongHistory = 64;

    // One hard history must not use up all steps.
    private readonly long _stepsPerHistory = Math.Max(1, steps / 10);

    private long _stepsLeft = steps;

    /// <summary>The smallest part found within the limits, and whether it is known to be minimal.</summary>
    /// <param name="operations">A history that is not linearizable, in the order of invocations.</param>
    /// <param name="furthestReturn">The last return that the search reached.</param>
    public (IReadOnlyList<Operation<TCall, TResult>> Part, bool IsMinimal) Shrink(
        IReadOnlyList<Operation<TCall, TResult>> operations, long furthestReturn)
    {
        var end = End(operations, furthestReturn);
        var all = operations.Where(o => o.Invoked <= end).ToList();
        var (kept, isMinimal) = (all.Count > LongHistory ? Grow(all, end) : all, true);
        for (var length = (kept.Count + 1) / 2; length > 0; length = length == 1 ? 0 : (length + 1) / 2)
            for (var begin = 0; begin < kept.Count;)
            {
                List<Operation<TCall, TResult>> rest = [.. kept.Take(begin), .. kept.Skip(begin + length)];
                if ((rest.Count == 0 ? Verdict.Ok : Search(RelaxOthers(all, rest, end))?.Verdict) is not { } verdict) return (kept, false);
                if (verdict == Verdict.Violation) kept = rest;
                else begin += length;
                if (verdict == Verdict.Unknown && length == 1) isMinimal = false;
            }
        return (kept, isMinimal);
    }

    // A search costs the product of the kept and the relaxed operations, so halving a long history is too slow. This starts from the last
    // return instead. It adds earlier operations, and the relaxed ones that a linearization has relied on.
    private List<Operation<TCall, TResult>> Grow(List<Operation<TCall, TResult>> all, long end)
    {
        var returns = all.Where(o => o.Returned <= end).Select(o => o.Returned).OrderDescending().ToList();
        HashSet<TCall> relied = [];
        for (var count = 1; count < returns.Count; count *= 2)
        {
            var kept = all.FindAll(o => (o.Returned >= returns[count - 1] && o.Returned <= end) || relied.Contains(o.Call));
            if (Search(RelaxOthers(all, kept, end)) is not { Verdict: not Verdict.Unknown } search) break;
            if (search.Verdict == Verdict.Violation) return kept;
            relied.UnionWith(search.Longest.Where(o => o.IsOpen).Select(o => o.Call));
        }
        return all;
    }

    // The first return at which the history is not linearizable. It stays so at every later one, which allows a binary search.
    private long End(IReadOnlyList<Operation<TCall, TResult>> operations, long furthestReturn)
    {
        var ends = operations.Where(o => o.Returned >= furthestReturn).Select(o => o.Returned!.Value).Distinct().Order().ToList();
        var (low, high) = (0, ends.Count - 1);
        for (var middle = 0; low < high; middle = (low + high) / 2) // it is usually the first
        {
            if (Search(Prefix(operations, ends[middle]))?.Verdict == Verdict.Violation) high = middle;
            else low = middle + 1;
        }
        return ends[high];
    }

    private static IEnumerable<Operation<TCall, TResult>> RelaxOthers(
        List<Operation<TCall, TResult>> all, List<Operation<TCall, TResult>> kept, long end) => Prefix(kept, end)
        .Concat(all.Except<Operation<TCall, TResult>>(kept, ReferenceEqualityComparer.Instance).Select(o => o.Relaxed()));

    // The history up to a return. Operations that return later are pending in it.
    private static IEnumerable<Operation<TCall, TResult>> Prefix(IEnumerable<Operation<TCall, TResult>> operations, long end) =>
        operations.Where(o => o.Invoked <= end).Select(o => o.Returned > end ? o.Opened() : o);

    // Null if the steps or the time are used up.
    private PartitionSearch<TState, TCall, TResult>? Search(IEnumerable<Operation<TCall, TResult>> operations)
    {
        if (_stepsLeft <= 0 || isTimeOver()) return null;
        var search = new PartitionSearch<TState, TCall, TResult>(model, [.. operations]);
        search.Run(Math.Min(_stepsPerHistory, _stepsLeft));
        _stepsLeft -= Math.Max(1, search.Steps);
        return search;
    }
}
