using System.Diagnostics;

namespace AkkaPaxos.TestKit.Linearizability;

/// <summary>Checks history files.</summary>
public static class HistoryCheck
{
    /// <summary>The names of the models.</summary>
    public static IReadOnlyList<string> Models { get; } = ["register", "cas-register", "kv", "queue", "lock", "mutex"];

    /// <summary>Checks a history file; docs/testing/linearizability.md describes the formats.</summary>
    /// <param name="text">The content of the file.</param>
    /// <param name="model">One of <see cref="Models"/>.</param>
    /// <param name="limit">The search limit; none by default.</param>
    /// <exception cref="HistoryFormatException">The file is not a valid history for that model.</exception>
    /// <exception cref="ArgumentException">There is no such model.</exception>
    public static HistoryReport Check(TextReader text, string model, CheckLimit? limit = null) =>
        CheckWith(text, model, new HistoryOptions { Limit = limit ?? CheckLimit.None });

    /// <summary>Like <see cref="Check"/>, with options for reading the file.</summary>
    /// <exception cref="HistoryFormatException">The file is not a valid history for that model.</exception>
    /// <exception cref="ArgumentException">There is no such model, or it cannot have that initial value.</exception>
    public static HistoryReport CheckWith(TextReader text, string model, HistoryOptions options)
    {
        if (!Models.Contains(model))
            throw new ArgumentException($"unknown model {model}; expected one of {string.Join(", ", Models)}", nameof(model));
        var register = new RegisterModel(InitialValue(model, options.Initial));
        var (events, skipped) = HistoryFile.Read(text);
        if (model != "kv") events = IndependentKeys.Apart(events); // the form of kv reads pairs itself
        if (options.FailedCas is { } meaning) events = [.. events.Select(e => e with { FailedCas = meaning })];
        var report = model switch
        {
            "register" => CheckOrders(register, new RegisterForm(hasCompareAndSet: false), events, options),
            "cas-register" => CheckOrders(register, new RegisterForm(hasCompareAndSet: true), events, options),
            "kv" => CheckOrders(new KvModel(missingIsEmpty: !events.Any(KvForm.TellsMissing)), new KvForm(), events, options),
            "queue" => CheckOrders(new QueueModel(), new QueueForm(), events, options),
            _ => CheckOrders(new LockModel(), new LockForm(hasOwners: model == "lock"), events, options),
        };
        return report with
        {
            SkippedLines = skipped,
            HasNoResult = events.All(e => e.Type != HistoryEventType.Ok),
            Notes = [.. report.Notes, .. Assumptions(report, model, events, options)],
        };
    }

    private static string? InitialValue(string model, string? edn)
    {
        if (edn is null) return null;
        if (model is not ("register" or "cas-register")) throw new ArgumentException($"only a register has an initial value, not {model}");
        try
        {
            new HistoryNesting().ReadOn(edn, 0, 1);
            return EdnReader.Value(edn, 1) is { } value ? HistoryValue.Text(value) : null;
        }
        catch (HistoryFormatException e)
        {
            throw new ArgumentException($"the initial value must be written as EDN, such as 0 or \"a\": {e.Message}", e);
        }
    }

    // Neither order is always right: logs may have been concatenated, and times may come from different clocks.
    private static HistoryReport CheckOrders<TState, TCall, TResult>(
        Model<TState, TCall, TResult> model, HistoryForm<TCall, TResult> form, IReadOnlyList<HistoryEvent> events, HistoryOptions options)
    {
        if (options.Order == EventOrder.Time && WhyUnsortable(events) is { } problem) throw problem;
        var elapsed = Stopwatch.StartNew();
        var report = Search(options.Order ?? EventOrder.File, options.Limit);
        if (options.Order is not null || FirstOutOfOrder(events) is not { Line: var line }) return report;
        var sorted = WhyUnsortable(events) is not null ? Verdict.Unknown
            : Search(EventOrder.Time, options.Limit with { Time = options.Limit.Time - elapsed.Elapsed, ExplanationSteps = 0 }).Verdict;
        if ((report.Verdict, sorted) is (Verdict.Ok, Verdict.Violation) or (Verdict.Violation, Verdict.Ok))
            throw new HistoryFormatException(line, ":time decreases here, and the history is linearizable only in the order of "
                + $"{(sorted == Verdict.Ok ? "time" : "the file")}; use --order time if all times are from one clock, else --order file");
        var holds = sorted == report.Verdict ? "is the same in the order of time" : "holds only for the order of the file; see --order";
        return report with { Notes = [.. report.Notes, $":time decreases on line {line}, and the verdict {holds}"] };

        HistoryReport Search(EventOrder order, CheckLimit limit)
        {
            var operations = form.Operations(events, order);
            return HistoryReport.Of(model, operations.Count, LinearizabilityChecker.Check(model, operations, limit));
        }
    }

    private static HistoryEvent? FirstOutOfOrder(IEnumerable<HistoryEvent> events)
    {
        var timed = events.Where(e => e.Time is not null);
        return timed.Zip(timed.Skip(1)).FirstOrDefault(pair => pair.Second.Time < pair.First.Time).Second;
    }

    private static HistoryFormatException? WhyUnsortable(IReadOnlyList<HistoryEvent> events) =>
        events.FirstOrDefault(e => e.Time is null) is { } untimed
            ? new(untimed.Line, "the order of time needs a :time in every event, as a number or an ISO 8601 timestamp")
        : events.GroupBy(e => e.Process).Select(FirstOutOfOrder).FirstOrDefault(e => e is not null) is { } early
            ? new(early.Line, $"the :time of process {early.Process} decreases; record the times with a monotonic clock")
        : null;

    // The defaults on which the verdict may depend.
    private static IEnumerable<string> Assumptions(
        HistoryReport report, string model, IReadOnlyList<HistoryEvent> events, HistoryOptions options)
    {
        var failed = events.Where(e => options.FailedCas is null && e is { Type: HistoryEventType.Fail, Function: "cas", HasError: false })
            .Select(e => e.FailedCas).ToHashSet();
        if (report.Verdict == Verdict.Ok && failed.Contains(FailedCas.Ignore))
            yield return "a :cas with :fail is ignored, as in Jepsen; if it means a failed comparison, use --failed-cas mismatch";
        if (options.Order is null && events.FirstOrDefault(e => e is { HasTimeKey: true, Time: null }) is { } unread)
            yield return $"the :time on line {unread.Line} is no number or ISO 8601 timestamp, so the order of the file is assumed";
        var calls = events.Where(e => e.Type == HistoryEventType.Invoke).ToList();
        if (model != "kv" && calls.Exists(e => e.Key is not null) && calls.Find(e => e.Key is null) is { } keyless)
            yield return $"calls without a :key, as on line {keyless.Line}, are checked separately from those with one";
        var reads = events.Where(e => e is { Type: HistoryEventType.Ok, Function: "read" or "get" or "dequeue" });
        if (reads.FirstOrDefault(e => e.LacksValueKey) is { } empty)
            yield return $"the response on line {empty.Line} has no :value, and is read as nil";
        if (calls.Find(KvForm.OrdersNumbers) is { } numeric)
            yield return $"the :txn on line {numeric.Line} compares numbers as strings, as etcd does, so 10 is less than 9";
        if (report.Verdict == Verdict.Ok && options.Order == EventOrder.Time && TimeOrder.FirstUnordered(events) is { } tied)
            yield return $"the call on line {tied.Line} is treated as concurrent with the previous one of its process, "
                + "because several processes have the same :time; use a finer clock";
        if (report.Verdict != Verdict.Violation) yield break;
        if (options.Initial is null && events.TakeWhile(e => e.Function == "read").Any(e => e is { Type: HistoryEventType.Ok, Value: { } }))
            yield return "a value is read before any write; if the register does not start as nil, use --initial";
        if (failed.Contains(FailedCas.Mismatch))
            yield return "a :cas with :fail counts as a failed comparison; if it only means that nothing happened, use --failed-cas ignore";
        if (model == "lock" && events.All(e => e.Type != HistoryEventType.Invoke || e.Value is null))
            yield return "only its owner can release a lock; if any process may, as in Knossos, use --model mutex";
    }
}
