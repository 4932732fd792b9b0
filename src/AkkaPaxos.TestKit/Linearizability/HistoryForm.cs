using static AkkaPaxos.TestKit.Linearizability.HistoryValue;

namespace AkkaPaxos.TestKit.Linearizability;

/// <summary>Reads a model's calls and answers from the events of history files.</summary>
internal abstract class HistoryForm<TCall, TResult>
{
    /// <summary>The names of the model's functions.</summary>
    public abstract IReadOnlyList<string> Functions { get; }

    /// <summary>The call of an invocation; null: the model has no such function.</summary>
    /// <exception cref="HistoryFormatException">The event's key or value does not fit the function.</exception>
    public abstract TCall? Call(HistoryEvent invocation);

    /// <summary>The answer in an event.</summary>
    /// <exception cref="HistoryFormatException">The event's value does not fit the call.</exception>
    public abstract TResult Result(TCall call, HistoryEvent ok);

    /// <summary>
    /// Whether a call that failed was answered all the same: a comparison that failed has seen a value. Of any other failed call it is only
    /// known that it did not take effect.
    /// </summary>
    public virtual bool IsAnswer(TCall call, HistoryEvent fail, out TResult? result)
    {
        result = default;
        return false;
    }

    /// <summary>The operations of a file, with their events numbered in the given order.</summary>
    /// <exception cref="HistoryFormatException">An event does not fit the model, or its place in the history.</exception>
    public IReadOnlyList<Operation<TCall, TResult>> Operations(IReadOnlyList<HistoryEvent> events, EventOrder order)
    {
        var recorder = new HistoryRecorder<TCall, TResult>();
        var asked = new Dictionary<string, HistoryEvent>(); // each process's last invocation
        var spans = new Dictionary<object, (HistoryEvent From, HistoryEvent? To)>(ReferenceEqualityComparer.Instance); // by call
        foreach (var e in events)
        {
            if (e.Type == HistoryEventType.Invoke)
            {
                if (recorder.TryGetPending(e.Process, out _))
                    throw Wrong(e, $"process {e.Process} invokes an operation while another is pending");
                var invoked = Call(e)
                    ?? throw Wrong(e, $"unknown function :{e.Function}; expected {string.Join(", ", Functions.Select(f => $":{f}"))}");
                recorder.Invoke(e.Process, invoked);
                spans[invoked] = (e, null);
                asked[e.Process] = e;
                continue;
            }
            if (!recorder.TryGetPending(e.Process, out var call)) throw Wrong(e, $"process {e.Process} has no pending operation");
            if (e.Function != asked[e.Process].Function)
                throw Wrong(e, $"process {e.Process} invoked :{asked[e.Process].Function}, but the response is for :{e.Function}");
            if (e is { Type: HistoryEventType.Ok, Key: [_, ..] } && asked[e.Process].Key is { } key && key != e.Key)
                throw Wrong(e, $"process {e.Process} invoked an operation on key {key}, but the response is for key {e.Key}");
            spans[call!] = spans[call!] with { To = e };
            switch (e.Type)
            {
                case HistoryEventType.Ok: recorder.Ok(e.Process, Result(call!, e)); break;
                case HistoryEventType.Fail when IsAnswer(call!, e, out var result): recorder.Ok(e.Process, result!); break;
                case HistoryEventType.Fail: recorder.Fail(e.Process); break;
                default: recorder.Info(e.Process); break;
            }
        }
        if (order == EventOrder.File) return recorder.Operations;
        var numbers = TimeOrder.Number(events);
        return [.. recorder.Operations.Select(o => o with
        {
            Invoked = numbers[spans[o.Call!].From],
            Returned = o.IsOpen ? null : numbers[spans[o.Call!].To!],
        })];
    }

    /// <summary>An error in an event's line.</summary>
    protected static HistoryFormatException Wrong(HistoryEvent e, string reason) => new(e.Line, reason);

    /// <summary>The two values of a compare-and-set.</summary>
    protected static (HistoryValue? Expected, HistoryValue? Value) Pair(HistoryEvent e) =>
        e.Value is HistoryList { Items: [var expected, var value] }
        ? (expected, value)
        : throw Wrong(e, $":{e.Function} requires the value [expected new], found {HistoryValue.Text(e.Value)}");
}

/// <summary>
/// The form of registers: <c>:read</c>, <c>:write</c>, and where the model has it <c>:cas</c>. Values are compared as they are written.
/// </summary>
internal sealed class RegisterForm(bool hasCompareAndSet) : HistoryForm<RegisterCall, RegisterResult>
{
    /// <inheritdoc/>
    public override IReadOnlyList<string> Functions => hasCompareAndSet ? ["read", "write", "cas"] : ["read", "write"];

    /// <inheritdoc/>
    public override RegisterCall? Call(HistoryEvent invocation)
    {
        var name = invocation.Key ?? "";
        switch (invocation.Function)
        {
            case "read": return new RegisterRead(name);
            case "write" when invocation.LacksValueKey: throw Wrong(invocation, ":write has no :value; to write nil, use :value nil");
            case "write": return new RegisterWrite(Text(invocation.Value), name);
            case "cas" when hasCompareAndSet:
                var (expected, value) = Pair(invocation);
                return new RegisterCompareAndSet(Text(expected), Text(value), name);
            default: return null;
        }
    }

    /// <inheritdoc/>
    public override RegisterResult Result(RegisterCall call, HistoryEvent ok) => call switch
    {
        RegisterRead => new RegisterResult(true, Text(ok.Value)),
        RegisterCompareAndSet => new RegisterResult(ok.Value is not HistoryAtom { Value: "false" }),
        _ => new RegisterResult(true),
    };

    /// <inheritdoc/>
    public override bool IsAnswer(RegisterCall call, HistoryEvent fail, out RegisterResult result)
    {
        result = new RegisterResult(false);
        return call is RegisterCompareAndSet && fail.IsMismatch;
    }

    private static string? Text(HistoryValue? value) => value is null ? null : HistoryValue.Text(value);
}

/// <summary>
/// The form of key-value stores: <c>:get</c>, <c>:put</c>, <c>:append</c>, <c>:cas</c>, <c>:delete</c> and <c>:txn</c>. Jepsen's log lines
/// have no field for a key, so their value is <c>[key value]</c>.
/// </summary>
internal sealed class KvForm : HistoryForm<KvCall, KvResult>
{
    private static readonly Dictionary<string, KvComparison> Comparisons = new()
    {
        ["="] = KvComparison.Equal,
        ["!="] = KvComparison.NotEqual,
        ["<"] = KvComparison.Less,
        [">"] = KvComparison.Greater,
    };

    /// <inheritdoc/>
    public override IReadOnlyList<string> Functions => ["get", "put", "append", "cas", "delete", "txn"];

    /// <summary>
    /// Whether an event says that a key is missing. In a history with such an event an empty string is a value like any other.
    /// </summary>
    public static bool TellsMissing(HistoryEvent e) => e is { Type: HistoryEventType.Ok, Function: "get", Value: null };

    /// <summary>Whether an event is a transaction that tests whether a value is less or greater than a number.</summary>
    public static bool OrdersNumbers(HistoryEvent e) =>
        e is { Function: "txn", Value: HistoryMap map } && map["compare"] is HistoryList compares
        && compares.Items.OfType<HistoryMap>().Any(compare => Content(compare["op"]) is "<" or ">" && compare["value"] is HistoryAtom);

    /// <inheritdoc/>
    public override KvCall? Call(HistoryEvent invocation)
    {
        if (invocation.Function != "txn") return Call(invocation, invocation.Function, invocation.Key, invocation.Value);
        var map = invocation.Value as HistoryMap
            ?? throw Wrong(invocation, "the value of :txn must be a map of :compare, :success and :failure");
        RefuseMisnamed(invocation, map, ["compare", "success", "failure"], value => value is HistoryList { Items: [HistoryMap, ..] });
        foreach (var compare in Maps("compare")) RefuseMisnamed(invocation, compare, ["key", "op", "value"], value => value is not null);
        return new KvTransaction([.. Maps("compare").Select(Compare)], [.. Maps("success").Select(Inner)],
            [.. Maps("failure").Select(Inner)]);

        IEnumerable<HistoryMap> Maps(string name) => map[name] switch
        {
            null => [],
            HistoryList list when list.Items.All(i => i is HistoryMap) => list.Items.Cast<HistoryMap>(),
            _ => throw Wrong(invocation, $":{name} of :txn must be a list of maps"),
        };

        KvCompare Compare(HistoryMap compare) => new(
            Content(compare["key"]) ?? throw Wrong(invocation, "a comparison has no :key"),
            Comparisons.TryGetValue(Content(compare["op"]) ?? "=", out var comparison)
                ? comparison
                : throw Wrong(invocation, ":op must be =, !=, < or >"),
            Content(compare["value"]));

        KvCall Inner(HistoryMap call) => Call(invocation, Content(call["f"])?.TrimStart(':') ?? "", Content(call["key"]), call["value"])
            ?? throw Wrong(invocation, $":txn has no function {HistoryValue.Text(call["f"])}; use :get, :put, :append, :cas or :delete");
    }

    /// <inheritdoc/>
    public override KvResult Result(KvCall call, HistoryEvent ok) => Result(call, ok, Unkeyed(call, ok));

    /// <inheritdoc/>
    public override bool IsAnswer(KvCall call, HistoryEvent fail, out KvResult? result)
    {
        result = new KvCompared(false);
        return call is KvCompareAndSet && fail.IsMismatch;
    }

    // An omitted field has a default and an unknown one is ignored, so a misnamed field would silently change the transaction.
    private static void RefuseMisnamed(HistoryEvent e, HistoryMap map, string[] fields, Func<HistoryValue?, bool> fitsField)
    {
        if (fields.Except(map.Entries.Select(entry => entry.Key)).ToList() is [_, ..] omitted
            && map.Entries.FirstOrDefault(entry => !fields.Contains(entry.Key) && fitsField(entry.Value)).Key is { } unknown)
            throw Wrong(e, $":txn has the unknown field :{unknown}; remove it, or rename it to :{string.Join(" or :", omitted)}");
    }

    private static KvCall? Call(HistoryEvent e, string function, string? key, HistoryValue? value)
    {
        if (key is null && value is HistoryList { Items: [{ } first, var second] } && function is not "cas")
            (key, value) = (Content(first), second);
        else if (key is null && value is HistoryList { Items: [{ } name, HistoryList pair] })
            (key, value) = (Content(name), pair);
        return function switch
        {
            "get" => new KvGet(Key()),
            "put" => new KvPut(Key(), Given()),
            "append" => new KvAppend(Key(), Given()),
            "cas" when value is HistoryList { Items: [var expected, { } next] } =>
                new KvCompareAndSet(Key(), Content(expected), Content(next)!),
            "cas" => throw Wrong(e, $":cas requires the value [expected new], found {HistoryValue.Text(value)}"),
            "delete" => new KvDelete(Key()),
            _ => null,
        };

        string Key() => key ?? throw Wrong(e, $":{function} has no :key");

        string Given() => Content(value) ?? throw Wrong(e, $":{function} has no :value");
    }

    // The answer, without the key that stands before it in Jepsen's tuples.
    private static HistoryValue? Unkeyed(KvCall call, HistoryEvent ok) =>
        ok.Key is null && call is KvGet get && ok.Value is HistoryList { Items: [{ } key, var value] } && Content(key) == get.Key
            ? value : ok.Value;

    private static KvResult Result(KvCall call, HistoryEvent ok, HistoryValue? value)
    {
        switch (call)
        {
            case KvGet: return new KvValue(Content(value));
            case KvCompareAndSet: return new KvCompared(value is not HistoryAtom { Value: "false" });
            case KvDelete when value is HistoryAtom { Value: "true" or "false" } existed: return new KvDeleted(existed.Value == "true");
            case KvTransaction transaction:
                var map = value as HistoryMap;
                if (map?["succeeded"] is not HistoryAtom { Value: "true" or "false" } flag)
                    throw Wrong(ok, "the result of :txn must be a map of :succeeded (true or false) and :results");
                RefuseMisnamed(ok, map, ["succeeded", "results"], other => other is HistoryList { Items: [_, ..] });
                var succeeded = flag.Value == "true";
                var calls = succeeded ? transaction.Success : transaction.Failure;
                IReadOnlyList<HistoryValue?> results = map["results"] is HistoryList list ? list.Items : new HistoryValue?[calls.Count];
                if (results.Count != calls.Count) throw Wrong(ok, $":results has {results.Count} entries for {calls.Count} calls");
                return new KvTransacted(succeeded, [.. calls.Zip(results, (c, r) => Result(c, ok, r))]);
            default: return KvDone.Instance;
        }
    }
}

/// <summary>The form of queues: <c>:enqueue</c> and <c>:dequeue</c>, whose answer is nil where the queue was empty.</summary>
internal sealed class QueueForm : HistoryForm<QueueCall, QueueResult>
{
    /// <inheritdoc/>
    public override IReadOnlyList<string> Functions => ["enqueue", "dequeue"];

    /// <inheritdoc/>
    public override QueueCall? Call(HistoryEvent invocation) => invocation.Function switch
    {
        "enqueue" when invocation.Value is null => throw Wrong(invocation, ":enqueue has no value"),
        "enqueue" => new Enqueue(HistoryValue.Text(invocation.Value), invocation.Key ?? ""),
        "dequeue" => new Dequeue(invocation.Key ?? ""),
        _ => null,
    };

    /// <inheritdoc/>
    public override QueueResult Result(QueueCall call, HistoryEvent ok) =>
        new(call is Enqueue || ok.Value is null ? null : HistoryValue.Text(ok.Value));
}

/// <summary>
/// The form of locks: <c>:acquire</c> and <c>:release</c>. Their value is the owner, by default the process. An answer of false says that
/// the call was refused. A mutex has no owners, so any process can release it.
/// </summary>
internal sealed class LockForm(bool hasOwners) : HistoryForm<LockCall, bool>
{
    /// <inheritdoc/>
    public override IReadOnlyList<string> Functions => ["acquire", "release"];

    /// <inheritdoc/>
    public override LockCall? Call(HistoryEvent invocation)
    {
        var owner = hasOwners ? HistoryValue.Content(invocation.Value) ?? invocation.Process : "";
        return invocation.Function switch
        {
            "acquire" => new Acquire(owner, invocation.Key ?? ""),
            "release" => new Release(owner, invocation.Key ?? ""),
            _ => null,
        };
    }

    /// <inheritdoc/>
    public override bool Result(LockCall call, HistoryEvent ok) => ok.Value is not HistoryAtom { Value: "false" };
}
