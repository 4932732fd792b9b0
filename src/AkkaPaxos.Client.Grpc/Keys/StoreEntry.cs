using System.Text;
using AkkaPaxos.Kv;

namespace AkkaPaxos.Client.Grpc;

/// <summary>A key and its value.</summary>
/// <param name="Key">The key.</param>
/// <param name="Value">The value.</param>
/// <param name="CreateRevision">The revision that created the key.</param>
/// <param name="ModRevision">The revision that last wrote the key.</param>
/// <param name="Version">The number of writes since the key was created, starting at 1.</param>
/// <param name="LeaseId">The lease that the key is attached to; 0 if there is none.</param>
public sealed record StoreEntry(string Key, ReadOnlyMemory<byte> Value, long CreateRevision, long ModRevision, long Version, long LeaseId)
{
    /// <summary>The value, decoded as UTF-8.</summary>
    public string Text => Encoding.UTF8.GetString(Value.Span);

    internal static StoreEntry From(KeyValue kv) =>
        new(kv.Key.ToStringUtf8(), kv.Value.Memory, kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease);
}

/// <summary>The keys with a prefix, at one revision.</summary>
/// <param name="Entries">The entries, in key order.</param>
/// <param name="Revision">The revision that was read. Watch from the next one to get all later changes.</param>
public sealed record StoreRange(IReadOnlyList<StoreEntry> Entries, long Revision);

/// <summary>A write or a deletion of a key.</summary>
/// <param name="Key">The key.</param>
/// <param name="Revision">The revision of the change. The changes of one transaction share it.</param>
/// <param name="Entry">The new entry; null if the key was deleted.</param>
public sealed record StoreChange(string Key, long Revision, StoreEntry? Entry)
{
    internal static StoreChange From(Event change) => new(change.Kv.Key.ToStringUtf8(), change.Kv.ModRevision,
        change.Type == Event.Types.EventType.Put ? StoreEntry.From(change.Kv) : null);
}
