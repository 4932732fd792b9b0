namespace AkkaPaxos.TestKit.Linearizability;

/// <summary>An operation as a report shows it.</summary>
/// <param name="Client">The client that invoked it.</param>
/// <param name="Call">The call.</param>
/// <param name="Result">The result; null if there was none.</param>
/// <param name="Invoked">The time or the number of the invocation.</param>
/// <param name="Returned">The time or the number of the return; null if there was none.</param>
public sealed record ReportedOperation(string Client, string Call, string? Result, long Invoked, long? Returned);

/// <summary>The result of a check, formatted for display.</summary>
/// <param name="Verdict">Whether the history is linearizable.</param>
/// <param name="Count">The number of operations in the history.</param>
/// <param name="Steps">The number of model steps.</param>
/// <param name="Keys">On a violation, the keys involved; empty if the model has none.</param>
/// <param name="Operations">On a violation, all operations on these keys.</param>
/// <param name="LongestPrefix">The longest valid order found, as indexes into <paramref name="Operations"/>.</param>
/// <param name="CannotFollow">The operations that would come next, each with the result that the model returns instead.</param>
/// <param name="Unexplainable">The counterexample, as indexes into <paramref name="Operations"/>.</param>
public sealed record HistoryReport(
    Verdict Verdict, int Count, long Steps, IReadOnlyList<string> Keys, IReadOnlyList<ReportedOperation> Operations,
    IReadOnlyList<int> LongestPrefix,
    IReadOnlyDictionary<int, string> CannotFollow, IReadOnlyList<int> Unexplainable)
{
    /// <summary>The number of lines of the file that were skipped: other output of a log, and events of the nemesis.</summary>
    public int SkippedLines { get; internal init; }

    /// <summary>What qualifies the result: assumptions about the file, and a counterexample that may not be minimal.</summary>
    public IReadOnlyList<string> Notes { get; internal init; } = [];

    /// <summary>Whether every operation of the file failed or is still open.</summary>
    internal bool HasNoResult { get; init; }

    /// <summary>Creates the report for a result.</summary>
    /// <param name="model">The model of the check.</param>
    /// <param name="count">The number of operations in the history.</param>
    /// <param name="result">The result of the check.</param>
    public static HistoryReport Of<TState, TCall, TResult>(
        Model<TState, TCall, TResult> model, int count, LinearizabilityResult<TCall, TResult> result)
    {
        if (result.Violation is not { } violation)
            return new(result.Verdict, count, result.Steps, [], [], [], new Dictionary<int, string>(), []);
        var places = new Dictionary<object, int>(ReferenceEqualityComparer.Instance);
        foreach (var operation in violation.Operations) places.Add(operation, places.Count);
        return new(result.Verdict, count, result.Steps, [.. violation.Keys.Where(k => k.Length > 0)],
            [
                .. violation.Operations.Select(o => new ReportedOperation(
                    o.Client, model.Describe(o.Call), o.IsOpen ? null : model.Describe(o.Call, o.Result!), o.Invoked, o.Returned)),
            ],
            [.. violation.LongestPrefix.Select(o => places[o])],
            violation.CannotFollow.ToDictionary(c => places[c.Operation], c => model.Describe(c.Operation.Call, c.Expected)),
            [.. violation.Unexplainable.Select(o => places[o])])
        {
            Notes = violation.IsMinimal ? [] : ["the counterexample may not be minimal, because shrinking reached its limit"],
        };
    }
}
