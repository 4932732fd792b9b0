using System.Diagnostics;

namespace AkkaPaxos.TestKit.Linearizability;

/// <summary>
/// Checks whether a history is linearizable: whether each operation can take effect at one point between its invocation and its response,
/// so that the model returns the observed results (Herlihy and Wing, 1990).
/// </summary>
public static class LinearizabilityChecker
{
    // The steps of a part's first turn; each further turn has twice as many. So a part that is hard does not keep a violation in another
    // one from being found.
    private const long FirstTurn = 10_000;

    // The number of steps between two looks at the clock.
    private const long StepsByClock = 2_000;

    /// <summary>Checks a history.</summary>
    /// <param name="model">The sequential specification.</param>
    /// <param name="history">The operations, in any order, excluding those that failed and never took effect.</param>
    /// <param name="limit">The search limit; none by default.</param>
    /// <returns>
    /// The result. <see cref="Verdict.Ok"/> and <see cref="Verdict.Violation"/> are definitive. Without a time limit, the same history
    /// always gives the same result.
    /// </returns>
    public static LinearizabilityResult<TCall, TResult> Check<TState, TCall, TResult>(
        Model<TState, TCall, TResult> model, IEnumerable<Operation<TCall, TResult>> history, CheckLimit? limit = null)
    {
        limit ??= CheckLimit.None;
        var clock = limit.Time is null ? null : Stopwatch.StartNew();
        var partitions = Partitioning.Of(model, history);
        var searches = partitions.Select(p => new PartitionSearch<TState, TCall, TResult>(model, p.Operations)).ToList();
        var unknown = Enumerable.Range(0, searches.Count).Where(i => searches[i].Verdict == Verdict.Unknown).ToList();
        long steps = searches.Sum(s => s.Steps);
        for (var turn = FirstTurn; unknown.Count > 0; turn *= 2)
        {
            foreach (var i in unknown)
            {
                for (var end = steps + turn; steps < end && searches[i].Verdict == Verdict.Unknown;)
                {
                    var most = Math.Min(clock is null ? turn : StepsByClock, Math.Min(end, limit.Steps ?? end) - steps);
                    if (most <= 0 || clock?.Elapsed >= limit.Time) return new(Verdict.Unknown, steps, []);
                    var before = searches[i].Steps;
                    searches[i].Run(most);
                    steps += searches[i].Steps - before;
                }
                if (searches[i].Verdict == Verdict.Violation)
                    return new(Verdict.Violation, steps, [], Explained(model, partitions[i], searches[i], limit, clock));
            }
            unknown.RemoveAll(i => searches[i].Verdict != Verdict.Unknown);
        }
        return new(Verdict.Ok, steps, [.. searches.Select(s => s.Longest)]);
    }

    private static Violation<TCall, TResult> Explained<TState, TCall, TResult>(
        Model<TState, TCall, TResult> model, Partition<TCall, TResult> partition, PartitionSearch<TState, TCall, TResult> search,
        CheckLimit limit, Stopwatch? clock)
    {
        var shrinker = new ViolationShrinker<TState, TCall, TResult>(model, limit.ExplanationSteps, () => clock?.Elapsed >= limit.Time);
        var prefix = search.Longest;
        var (part, isMinimal) = shrinker.Shrink(partition.Operations, search.FurthestReturn);
        return new(partition.Keys, partition.Operations, prefix, CannotFollow(model, partition.Operations, prefix), part)
        {
            IsMinimal = isMinimal,
        };
    }

    private static List<(Operation<TCall, TResult>, TResult)> CannotFollow<TState, TCall, TResult>(
        Model<TState, TCall, TResult> model, IReadOnlyList<Operation<TCall, TResult>> operations,
        IReadOnlyList<Operation<TCall, TResult>> prefix)
    {
        var state = prefix.Aggregate(model.Initial, (state, o) => model.Step(state, o.Call).Next);
        var inPrefix = prefix.ToHashSet(ReferenceEqualityComparer.Instance);
        var rest = operations.Where(o => !o.IsOpen && !inPrefix.Contains(o)).ToList();
        var firstReturn = rest.Min(o => o.Returned);
        return
        [
            .. rest.Where(o => o.Invoked <= firstReturn).Select(o => (o, Result: model.Step(state, o.Call).Result))
                .Where(o => !model.Matches(o.o.Call, o.Result, o.o.Result!)),
        ];
    }
}

/// <summary>The verdict of a check.</summary>
public enum Verdict
{
    /// <summary>The history is linearizable.</summary>
    Ok,

    /// <summary>The history is not linearizable.</summary>
    Violation,

    /// <summary>The check reached its limit without a verdict.</summary>
    Unknown,
}

/// <summary>The result of a check, with its reasons.</summary>
/// <param name="Verdict">Whether the history is linearizable.</param>
/// <param name="Steps">The number of model steps, excluding the search for a minimal counterexample.</param>
/// <param name="Linearizations">
/// If the history is linearizable, a valid order for each independent part. It omits pending operations that need not take effect.
/// </param>
/// <param name="Violation">If the history is not linearizable, the counterexample.</param>
public sealed record LinearizabilityResult<TCall, TResult>(
    Verdict Verdict, long Steps, IReadOnlyList<IReadOnlyList<Operation<TCall, TResult>>> Linearizations,
    Violation<TCall, TResult>? Violation = null);

/// <summary>A part of a history that cannot be linearized.</summary>
/// <param name="Keys">The keys of that part, in order; empty if the model has none.</param>
/// <param name="Operations">All operations on these keys, in the order of their invocations.</param>
/// <param name="LongestPrefix">
/// The longest valid order found. It respects real-time order, and is the longest possible if the search completed.
/// </param>
/// <param name="CannotFollow">The operations that would come next, each with the result that the model returns instead.</param>
/// <param name="Unexplainable">
/// The counterexample, in invocation order. It cannot be linearized, whatever the outcome of other operations invoked earlier.
/// </param>
public sealed record Violation<TCall, TResult>(
    IReadOnlyList<string> Keys, IReadOnlyList<Operation<TCall, TResult>> Operations, IReadOnlyList<Operation<TCall, TResult>> LongestPrefix,
    IReadOnlyList<(Operation<TCall, TResult> Operation, TResult Expected)> CannotFollow,
    IReadOnlyList<Operation<TCall, TResult>> Unexplainable)
{
    /// <summary>Whether the counterexample is known to be minimal; false if shrinking reached the <see cref="CheckLimit"/>.</summary>
    public bool IsMinimal { get; internal init; }
}

/// <summary>The limit at which a check returns unknown. Without a limit, the search can take exponential time.</summary>
public sealed record CheckLimit
{
    /// <summary>No limit.</summary>
    public static CheckLimit None { get; } = new();

    /// <summary>The timeout; null for none, in which case the check reads no clock.</summary>
    public TimeSpan? Time { get; init; }

    /// <summary>The maximum number of model steps; null for no limit. It gives the same verdict on every machine.</summary>
    public long? Steps { get; init; }

    /// <summary>The extra steps allowed for minimizing a counterexample. It never changes the verdict.</summary>
    public long ExplanationSteps { get; init; } = 5_000_000;
}

/// <summary>Verifies a given order, which is far cheaper than searching for one.</summary>
public static class Witness
{
    /// <summary>Whether an order linearizes a history: each result matches the model's, and real-time order is respected.</summary>
    /// <param name="model">The sequential specification.</param>
    /// <param name="order">
    /// The operations in the order they took effect: all completed ones, and the pending ones that took effect.
    /// </param>
    public static bool Explains<TState, TCall, TResult>(
        Model<TState, TCall, TResult> model, IEnumerable<Operation<TCall, TResult>> order)
    {
        var (state, latest) = (model.Initial, long.MinValue);
        foreach (var operation in order)
        {
            if (operation.Returned < latest) return false;
            latest = Math.Max(latest, operation.Invoked);
            (state, var result) = model.Step(state, operation.Call);
            if (!operation.IsOpen && !model.Matches(operation.Call, result, operation.Result!)) return false;
        }
        return true;
    }
}
