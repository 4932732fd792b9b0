using System.Text;
using AkkaPaxos.Kv;
using Google.Protobuf;
using static AkkaPaxos.Kv.Compare.Types;

namespace AkkaPaxos.Client.Grpc;

/// <summary>Operations that are executed atomically, in one revision.</summary>
public sealed class StoreTransaction
{
    /// <summary>The conditions.</summary>
    public IReadOnlyList<StoreCondition> If { get; init; } = [];

    /// <summary>The operations to execute if all conditions hold.</summary>
    public IReadOnlyList<StoreOperation> Then { get; init; } = [];

    /// <summary>The operations to execute otherwise.</summary>
    public IReadOnlyList<StoreOperation> Else { get; init; } = [];

    internal bool IsReadOnly => Then.Concat(Else).All(operation => operation.Request.RequestRange is not null);

    internal TxnRequest ToRequest() => new()
    {
        Compare = { If.Select(condition => condition.Compare) },
        Success = { Then.Select(operation => operation.Request) },
        Failure = { Else.Select(operation => operation.Request) },
    };
}

/// <summary>The result of a transaction.</summary>
/// <param name="Succeeded">Whether all conditions held.</param>
/// <param name="Revision">The store's revision after the transaction.</param>
/// <param name="Entries">The entries that the executed reads found, in the order of the operations.</param>
/// <param name="Deleted">The number of keys that were deleted.</param>
public sealed record StoreTransactionResult(bool Succeeded, long Revision, IReadOnlyList<StoreEntry> Entries, long Deleted)
{
    internal static StoreTransactionResult From(TxnResponse response) => new(response.Succeeded, response.Header.Revision,
        [.. response.Responses.SelectMany(result => result.ResponseRange?.Kvs ?? []).Select(StoreEntry.From)],
        response.Responses.Sum(result => result.ResponseDeleteRange?.Deleted ?? 0));
}

/// <summary>How a property of a key must relate to the given value.</summary>
public enum StoreComparison
{
    /// <summary>The property equals the value.</summary>
    Equal = CompareResult.Equal,

    /// <summary>The property is greater than the value.</summary>
    Greater = CompareResult.Greater,

    /// <summary>The property is less than the value.</summary>
    Less = CompareResult.Less,

    /// <summary>The property differs from the value.</summary>
    NotEqual = CompareResult.NotEqual,
}

/// <summary>A condition of a transaction. The revisions and the version of a missing key are 0.</summary>
public sealed class StoreCondition
{
    private StoreCondition(string key, StoreComparison comparison, Compare compare)
    {
        (compare.Key, compare.Result) = (KeySpan.Single(key).Key, (CompareResult)comparison);
        Compare = compare;
    }

    internal Compare Compare { get; }

    /// <summary>Holds if the key exists.</summary>
    public static StoreCondition Exists(string key) => CreateRevision(key, 0, StoreComparison.Greater);

    /// <summary>Holds if the key does not exist.</summary>
    public static StoreCondition Missing(string key) => CreateRevision(key, 0);

    /// <summary>Compares the revision that created the key.</summary>
    public static StoreCondition CreateRevision(string key, long revision, StoreComparison comparison = StoreComparison.Equal) =>
        new(key, comparison, new() { Target = CompareTarget.Create, CreateRevision = revision });

    /// <summary>Compares the revision that last wrote the key.</summary>
    public static StoreCondition ModRevision(string key, long revision, StoreComparison comparison = StoreComparison.Equal) =>
        new(key, comparison, new() { Target = CompareTarget.Mod, ModRevision = revision });

    /// <summary>Compares the key's version.</summary>
    public static StoreCondition Version(string key, long version, StoreComparison comparison = StoreComparison.Equal) =>
        new(key, comparison, new() { Target = CompareTarget.Version, Version = version });

    /// <summary>Compares the key's value, byte by byte. It never holds for a missing key.</summary>
    public static StoreCondition Value(string key, ReadOnlyMemory<byte> value, StoreComparison comparison = StoreComparison.Equal) =>
        new(key, comparison, new() { Target = CompareTarget.Value, Value = ByteString.CopyFrom(value.Span) });

    /// <inheritdoc cref="Value(string, ReadOnlyMemory{byte}, StoreComparison)"/>
    public static StoreCondition Value(string key, string value, StoreComparison comparison = StoreComparison.Equal) =>
        Value(key, Encoding.UTF8.GetBytes(value), comparison);
}

/// <summary>An operation of a transaction.</summary>
public sealed class StoreOperation
{
    private StoreOperation(RequestOp request) => Request = request;

    internal RequestOp Request { get; }

    /// <summary>Reads a key.</summary>
    public static StoreOperation Get(string key) => Get(KeySpan.Single(key));

    /// <summary>Reads all keys with a prefix.</summary>
    public static StoreOperation GetPrefix(string prefix) => Get(KeySpan.Prefix(prefix));

    /// <summary>Writes a key, and attaches it to a lease unless <paramref name="leaseId"/> is 0.</summary>
    public static StoreOperation Put(string key, ReadOnlyMemory<byte> value, long leaseId = 0) =>
        new(new() { RequestPut = new() { Key = KeySpan.Single(key).Key, Value = ByteString.CopyFrom(value.Span), Lease = leaseId } });

    /// <inheritdoc cref="Put(string, ReadOnlyMemory{byte}, long)"/>
    public static StoreOperation Put(string key, string value, long leaseId = 0) => Put(key, Encoding.UTF8.GetBytes(value), leaseId);

    /// <summary>Deletes a key.</summary>
    public static StoreOperation Delete(string key) => Delete(KeySpan.Single(key));

    /// <summary>Deletes all keys with a prefix, which must not be empty.</summary>
    public static StoreOperation DeletePrefix(string prefix)
    {
        ArgumentException.ThrowIfNullOrEmpty(prefix);
        return Delete(KeySpan.Prefix(prefix));
    }

    private static StoreOperation Get(KeySpan keys) => new(new() { RequestRange = new() { Key = keys.Key, RangeEnd = keys.End } });

    private static StoreOperation Delete(KeySpan keys) => new(new() { RequestDeleteRange = new() { Key = keys.Key, RangeEnd = keys.End } });
}
