namespace AkkaPaxos.TestKit.Linearizability;

/// <summary>The sequential specification that a history is checked against: how the object behaves with one call at a time.</summary>
/// <typeparam name="TState">The object's state; immutable.</typeparam>
/// <typeparam name="TCall">The type of the calls; immutable, with value equality.</typeparam>
/// <typeparam name="TResult">The type of the results.</typeparam>
/// <remarks>A model keeps nothing between calls, so one instance serves any number of checks.</remarks>
public abstract class Model<TState, TCall, TResult>
{
    /// <summary>The state before the first call.</summary>
    public abstract TState Initial { get; }

    /// <summary>Compares states. By default it uses the type's own equality, which must be that of values.</summary>
    public virtual IEqualityComparer<TState> States => EqualityComparer<TState>.Default;

    /// <summary>Applies a call. It must be deterministic and must not throw.</summary>
    public abstract (TState Next, TResult Result) Step(TState state, TCall call);

    /// <summary>Whether an observed result matches the model's; by default, whether they are equal.</summary>
    public virtual bool Matches(TCall call, TResult expected, TResult observed) =>
        EqualityComparer<TResult>.Default.Equals(expected, observed);

    /// <summary>
    /// Whether a call with this result never changes the state, like a read or a failed comparison; false by default. This only speeds up
    /// the search, which linearizes such an operation as soon as its result matches.
    /// </summary>
    public virtual bool IsReadOnly(TCall call, TResult observed) => false;

    /// <summary>
    /// The keys that a call touches. Calls without a common key are independent. So each key's history
    /// can be checked separately (Horn and Kroening, Faster linearizability checking via P-compositionality, 2015). A call with several
    /// keys joins their histories. With null, the default, the history is checked as a whole.
    /// </summary>
    public virtual IReadOnlyList<string>? Keys(TCall call) => null;

    /// <summary>Describes which states a history's results can distinguish; null (the default) for all.</summary>
    public virtual Observations<TState, TCall>? Observations(IReadOnlyList<Operation<TCall, TResult>> operations) => null;

    /// <summary>Formats a call for reports.</summary>
    public virtual string Describe(TCall call) => $"{call}";

    /// <summary>Formats a result for reports; empty if it carries no information.</summary>
    public virtual string Describe(TCall call, TResult result) => $"{result}";
}

/// <summary>An operation of a history: a client's call, its result, and the time between them.</summary>
/// <typeparam name="TCall">The type of the calls, with value equality.</typeparam>
/// <typeparam name="TResult">The type of the results.</typeparam>
/// <param name="Client">The client that invoked it.</param>
/// <param name="Call">The call.</param>
/// <param name="Result">The result; undefined while the operation is pending.</param>
/// <param name="Invoked">The time of the invocation: an event number or a clock time.</param>
/// <param name="Returned">
/// The time of the return, not before <paramref name="Invoked"/>. Null: the operation is open, and may take effect at any time after its
/// invocation, or not at all. An operation overlaps another that is invoked at the very time of its return.
/// </param>
public sealed record Operation<TCall, TResult>(string Client, TCall Call, TResult? Result, long Invoked, long? Returned)
{
    /// <summary>Whether there was no response.</summary>
    public bool IsOpen => Returned is null;

    /// <summary>The operation as one that may have taken effect at any time from its invocation on, or never.</summary>
    internal Operation<TCall, TResult> Opened() => IsOpen ? this : this with { Result = default, Returned = null };

    /// <summary>The operation as one of which nothing is known: it may have taken effect at any time, or never.</summary>
    internal Operation<TCall, TResult> Relaxed() => Opened() with { Invoked = long.MinValue };
}

/// <summary>
/// Describes which states a history's results can distinguish. This only speeds up the search: unobserved differences need not be tried in
/// every order, and observed ones hint at the order. By default everything is observable.
/// </summary>
public class Observations<TState, TCall>
{
    /// <summary>The state after a call, or a representative of all states that the history's results cannot distinguish from it.</summary>
    public virtual TState Reduced(TCall call, TState next) => next;

    /// <summary>Whether the state, or one derived from it, may have been observed. The search tries such states first.</summary>
    public virtual bool IsSeen(TState state) => true;

    /// <summary>
    /// Whether applying a pending operation can help to explain results. If false, any valid order stays valid without it.
    /// </summary>
    public virtual bool MayHelp(TCall open, TState next) => true;

    /// <summary>
    /// An open call, or a representative of all that have its <see cref="ExpectedValue"/> and lead from every state to the same
    /// <see cref="Reduced"/> one.
    /// </summary>
    internal virtual TCall Representative(TCall open) => open;

    /// <summary>The value that must be among a state's <see cref="Values"/> for an open call to change it; null if there is none.</summary>
    internal virtual string? ExpectedValue(TCall open) => null;

    /// <summary>The distinct values in a state.</summary>
    internal virtual IEnumerable<string> Values(TState state) => [];
}

/// <summary>A part of a history that can be checked by itself.</summary>
/// <param name="Keys">The keys of the part, in order.</param>
/// <param name="Operations">The part's operations, in the order of their invocations.</param>
internal sealed record Partition<TCall, TResult>(IReadOnlyList<string> Keys, IReadOnlyList<Operation<TCall, TResult>> Operations);

/// <summary>
/// Cuts a history into parts that can be checked by themselves. Keys that an operation touches together belong to one part, and so do all
/// keys that other operations touch together with them.
/// </summary>
internal static class Partitioning
{
    /// <summary>The parts, in the order of their first operations.</summary>
    public static IReadOnlyList<Partition<TCall, TResult>> Of<TState, TCall, TResult>(
        Model<TState, TCall, TResult> model, IEnumerable<Operation<TCall, TResult>> history)
    {
        var operations = history.OrderBy(o => o.Invoked).ToList(); // a stable sort
        var keys = operations.ConvertAll(o => model.Keys(o.Call));
        if (operations.Count == 0) return [];
        if (keys.Contains(null)) return [new Partition<TCall, TResult>([], operations)];

        Dictionary<string, string> parents = [];
        foreach (var together in keys)
            foreach (var key in together!)
            {
                parents.TryAdd(key, key);
                parents[Root(key)] = Root(together[0]);
            }
        return
        [
            .. operations.Zip(keys, (operation, k) => (operation, keys: k!))
                .GroupBy(o => o.keys.Count > 0 ? Root(o.keys[0]) : null) // operations without a key see nothing of any other
                .Select(part => new Partition<TCall, TResult>(
                    [.. part.SelectMany(o => o.keys).Distinct().Order(StringComparer.Ordinal)], [.. part.Select(o => o.operation)])),
        ];

        string Root(string key)
        {
            while (parents[key] != key) key = parents[key] = parents[parents[key]];
            return key;
        }
    }
}
