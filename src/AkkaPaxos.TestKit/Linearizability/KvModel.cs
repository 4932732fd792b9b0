using System.Collections.Immutable;

namespace AkkaPaxos.TestKit.Linearizability;

/// <summary>
/// A key-value store with get, put, append, compare-and-set, delete, and transactions like those of etcd. It serves as a state machine as
/// well: from a call <see cref="Step"/> makes the store's next state and its answer.
/// </summary>
/// <param name="missingIsEmpty">
/// Whether an observed empty string may also mean that there is no such key, as in histories that have no other word for it.
/// </param>
public sealed class KvModel(bool missingIsEmpty = false) : Model<KvState, KvCall, KvResult>
{
    /// <inheritdoc/>
    public override KvState Initial => KvState.Empty;

    /// <inheritdoc/>
    public override (KvState Next, KvResult Result) Step(KvState state, KvCall call)
    {
        switch (call)
        {
            case KvGet get: return (state, new KvValue(state[get.Key]));
            case KvPut put: return (state.With(put.Key, put.Value), KvDone.Instance);
            case KvAppend append: return (state.With(append.Key, state[append.Key] + append.Value), KvDone.Instance);
            case KvCompareAndSet cas:
                var isExpected = state[cas.Key] == cas.Expected;
                return (isExpected ? state.With(cas.Key, cas.Value) : state, new KvCompared(isExpected));
            case KvDelete delete: return (state.With(delete.Key, null), new KvDeleted(state[delete.Key] is not null));
            case KvTransaction transaction:
                var succeeded = transaction.Compares.All(c => Holds(c, state[c.Key]));
                var calls = succeeded ? transaction.Success : transaction.Failure;
                var results = new KvResult[calls.Count];
                for (var i = 0; i < results.Length; i++) (state, results[i]) = Step(state, calls[i]);
                return (state, new KvTransacted(succeeded, results));
            default: throw new ArgumentException($"the key-value model does not support {call.GetType().Name}", nameof(call));
        }
    }

    /// <inheritdoc/>
    public override bool Matches(KvCall call, KvResult expected, KvResult observed) => (expected, observed) switch
    {
        (KvValue { Value: null }, KvValue { Value: "" }) => missingIsEmpty,
        (KvDeleted, KvDone) => true, // the history does not say whether there was such a key
        (KvTransacted e, KvTransacted o) => e.Succeeded == o.Succeeded && e.Results.Count == o.Results.Count
            && e.Results.Zip(o.Results).All(r => Matches(call, r.First, r.Second)),
        _ => expected.Equals(observed),
    };

    /// <inheritdoc/>
    public override bool IsReadOnly(KvCall call, KvResult observed) => (call, observed) switch
    {
        (KvGet, _) or (_, KvCompared { Succeeded: false } or KvDeleted { Existed: false }) => true,
        (KvTransaction t, KvTransacted r) => (r.Succeeded ? t.Success : t.Failure).Zip(r.Results).All(c => IsReadOnly(c.First, c.Second)),
        _ => false,
    };

    /// <inheritdoc/>
    public override IReadOnlyList<string> Keys(KvCall call) => call switch
    {
        KvGet c => [c.Key],
        KvPut c => [c.Key],
        KvAppend c => [c.Key],
        KvCompareAndSet c => [c.Key],
        KvDelete c => [c.Key],
        KvTransaction c => [.. c.Compares.Select(p => p.Key).Concat(c.Success.Concat(c.Failure).SelectMany(Keys)).Distinct()],
        _ => [],
    };

    /// <inheritdoc/>
    public override Observations<KvState, KvCall>? Observations(IReadOnlyList<Operation<KvCall, KvResult>> operations) =>
        KvObservations.Of(operations);

    /// <inheritdoc/>
    public override string Describe(KvCall call) => call switch
    {
        KvGet c => $"get {c.Key}",
        KvPut c => $"put {c.Key} {Text(c.Value)}",
        KvAppend c => $"append {c.Key} {Text(c.Value)}",
        KvCompareAndSet c => $"cas {c.Key} {Text(c.Expected)} -> {Text(c.Value)}",
        KvDelete c => $"delete {c.Key}",
        KvTransaction c =>
            $"txn if {List(c.Compares.Select(Describe))} then {List(c.Success.Select(Describe))} else {List(c.Failure.Select(Describe))}",
        _ => $"{call}",
    };

    /// <inheritdoc/>
    public override string Describe(KvCall call, KvResult result) => Describe(result);

    private static string Describe(KvResult result) => result switch
    {
        KvValue r => Text(r.Value),
        KvCompared r => r.Succeeded ? "ok" : "compare failed",
        KvDeleted r => r.Existed ? "deleted" : "missing",
        KvTransacted r => $"{(r.Succeeded ? "then" : "else")} {List(r.Results.Select(Describe))}",
        _ => "ok",
    };

    private static string Describe(KvCompare compare) => $"{compare.Key} {compare.Comparison switch
    {
        KvComparison.Equal => "=",
        KvComparison.NotEqual => "!=",
        KvComparison.Less => "<",
        _ => ">",
    }} {Text(compare.Value)}";

    private static bool Holds(KvCompare compare, string? value) => compare.Comparison switch
    {
        KvComparison.Equal => value == compare.Value,
        KvComparison.NotEqual => value is not null && value != compare.Value,
        KvComparison.Less => value is not null && compare.Value is not null && string.CompareOrdinal(value, compare.Value) < 0,
        _ => value is not null && compare.Value is not null && string.CompareOrdinal(value, compare.Value) > 0,
    };

    private static string Text(string? value) => value is null ? "nil" : $"\"{value}\"";

    private static string List(IEnumerable<string> items) => $"[{string.Join("; ", items)}]";
}

/// <summary>
/// The keys and values of a store. This is an immutable value with a hash of its own, by which most different states differ at once.
/// </summary>
public sealed class KvState : IEquatable<KvState>
{
    /// <summary>The state without any key.</summary>
    public static KvState Empty { get; } = new(ImmutableDictionary.Create<string, string>(StringComparer.Ordinal), 0);

    private readonly ImmutableDictionary<string, string> _values;
    private readonly long _hash; // the sum of the entries' hashes, which does not depend on their order

    private KvState(ImmutableDictionary<string, string> values, long hash) => (_values, _hash) = (values, hash);

    /// <summary>A key's value; null: there is no such key.</summary>
    public string? this[string key] => _values.GetValueOrDefault(key);

    /// <summary>The keys and their values, in the order of the keys.</summary>
    public IEnumerable<KeyValuePair<string, string>> Entries => _values.OrderBy(e => e.Key, StringComparer.Ordinal);

    /// <summary>The values of all keys, in any order.</summary>
    internal IEnumerable<string> Values => _values.Values;

    /// <summary>Whether some key has this value.</summary>
    internal bool HasValue(string value)
    {
        foreach (var entry in _values)
            if (entry.Value == value) return true;
        return false;
    }

    /// <summary>The state in which a key has a value; where the value is null the key is missing.</summary>
    public KvState With(string key, string? value)
    {
        var before = this[key];
        if (before == value) return this;
        var hash = _hash - (before is null ? 0 : Hash(key, before)) + (value is null ? 0 : Hash(key, value));
        return new KvState(value is null ? _values.Remove(key) : _values.SetItem(key, value), hash);
    }

    /// <inheritdoc/>
    public bool Equals(KvState? other) => ReferenceEquals(this, other)
        || (other is not null && _hash == other._hash && _values.Count == other._values.Count && _values.All(e => other[e.Key] == e.Value));

    /// <inheritdoc/>
    public override bool Equals(object? other) => Equals(other as KvState);

    /// <inheritdoc/>
    public override int GetHashCode() => _hash.GetHashCode();

    /// <inheritdoc/>
    public override string ToString() => string.Join(", ", Entries.Select(e => $"{e.Key}=\"{e.Value}\""));

    private static long Hash(string key, string value) =>
        ((long)HashCode.Combine(key, value) << 32) | (uint)HashCode.Combine(value, key, 1);
}

/// <summary>
/// Knows what a history can see of a store: values that somebody got or compared with, and the beginnings of these, from which appends make
/// them. All other values are alike.
/// </summary>
internal sealed class KvObservations : Observations<KvState, KvCall>
{
    private readonly string[] _seen;
    private readonly string _unseen = "\uffff"; // stands for all values that nobody saw
    private readonly bool _isUnseenUseless; // whether an unseen value never helps to explain an answer
    private readonly HashSet<string> _unseenAppends; // the texts of open appends that are part of no seen value

    private KvObservations(HashSet<string> seen, bool isUnseenUseless, IEnumerable<KvAppend> openAppends)
    {
        _seen = [.. seen.Order(StringComparer.Ordinal)];
        while (IsBeginning(_unseen)) _unseen += "\uffff";
        _isUnseenUseless = isUnseenUseless;
        _unseenAppends = NotInSeenValues(openAppends.Select(append => append.Value));
    }

    /// <summary>The observations of these operations; null: any value may be seen, as there are comparisons by order.</summary>
    public static KvObservations? Of(IReadOnlyList<Operation<KvCall, KvResult>> operations)
    {
        HashSet<string> seen = [];
        // Some answers, such as those to deletions, show that a value was there, or that it was not a certain one. Then an unseen value may
        // help.
        var isUnseenUseless = true;
        foreach (var operation in operations)
        {
            if (operation.Call is KvTransaction t && t.Compares.Any(c => c.Comparison is KvComparison.Less or KvComparison.Greater))
                return null;
            isUnseenUseless &= operation.Call is not (KvTransaction or KvDelete) || operation is { Call: KvDelete, Result: null or KvDone };
            isUnseenUseless &= operation.Result is not KvCompared { Succeeded: false };
            Add(operation.Call, operation.Result);
        }
        return new KvObservations(seen, isUnseenUseless, operations.Where(o => o.IsOpen).Select(o => o.Call).OfType<KvAppend>());

        void Add(KvCall call, KvResult? result)
        {
            switch (call)
            {
                case KvGet when result is KvValue { Value: { } value }: seen.Add(value); break;
                case KvCompareAndSet { Expected: { } expected }: seen.Add(expected); break;
                case KvTransaction transaction:
                    seen.UnionWith(transaction.Compares.Select(c => c.Value).OfType<string>());
                    AddAll(transaction.Success, result is KvTransacted { Succeeded: true } success ? success.Results : null);
                    AddAll(transaction.Failure, result is KvTransacted { Succeeded: false } failure ? failure.Results : null);
                    break;
            }
        }

        void AddAll(IReadOnlyList<KvCall> calls, IReadOnlyList<KvResult>? results)
        {
            for (var i = 0; i < calls.Count; i++) Add(calls[i], i < results?.Count ? results[i] : null);
        }
    }

    /// <inheritdoc/>
    public override KvState Reduced(KvCall call, KvState next) => call switch
    {
        KvGet or KvDelete => next,
        KvPut c => Reduced(c.Key, next),
        KvAppend c => Reduced(c.Key, next),
        KvCompareAndSet c => Reduced(c.Key, next),
        KvTransaction c => c.Success.Concat(c.Failure).Aggregate(next, (state, inner) => Reduced(inner, state)),
        _ => next,
    };

    /// <inheritdoc/>
    public override bool IsSeen(KvState state) => !state.HasValue(_unseen);

    /// <summary>
    /// Whether an open call may help. A value that nobody saw is overwritten before anybody can see it. So it helps only where somebody saw
    /// that the value was not a certain other one.
    /// </summary>
    public override bool MayHelp(KvCall open, KvState next) => !_isUnseenUseless || IsSeen(next);

    internal override KvCall Representative(KvCall open) => open switch
    {
        KvPut { Value: { } value } put when !IsBeginning(value) => new KvPut(put.Key, _unseen),
        KvAppend append when _unseenAppends.Contains(append.Value) => new KvPut(append.Key, _unseen),
        _ => open,
    };

    internal override string? ExpectedValue(KvCall open) => (open as KvCompareAndSet)?.Expected;

    internal override IEnumerable<string> Values(KvState state) => state.Values.Distinct();

    // One pass over the seen values for each length of a text, instead of one for each text.
    private HashSet<string> NotInSeenValues(IEnumerable<string> texts)
    {
        HashSet<string> missing = new(texts, StringComparer.Ordinal);
        var bySpan = missing.GetAlternateLookup<ReadOnlySpan<char>>();
        foreach (var length in missing.Select(text => text.Length).ToHashSet())
            foreach (var value in _seen)
                for (var at = 0; at + length <= value.Length; at++) bySpan.Remove(value.AsSpan(at, length));
        return missing;
    }

    private KvState Reduced(string key, KvState state) =>
        state[key] is not { } value || IsBeginning(value) ? state : state.With(key, _unseen);

    // If any seen value begins with this one, then so does the first seen value that does not sort before it.
    private bool IsBeginning(string value)
    {
        var at = Array.BinarySearch(_seen, value, StringComparer.Ordinal);
        return at >= 0 || (~at < _seen.Length && _seen[~at].StartsWith(value, StringComparison.Ordinal));
    }
}
