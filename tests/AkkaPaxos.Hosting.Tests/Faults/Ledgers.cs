using System.IO.Hashing;
using System.Text;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Hosting.Tests;

/// <summary>The code and configuration that a <see cref="LedgerService"/> process runs.</summary>
/// <param name="Prefix">A setting that changes Apply: it is stored in front of each new entry.</param>
/// <param name="HasAdditions">Adds the machine "bills" to the composite, and the group "access", whose name sorts first.</param>
/// <param name="IsFixed">Fixes the bugs with <see cref="Ledger.Forgotten"/> and <see cref="Account.Poison"/>.</param>
internal sealed record Release(string Prefix = "old-", bool HasAdditions = false, bool IsFixed = false)
{
    /// <summary>The release of this process. State machines have no constructor parameters, so they read it here.</summary>
    public static Release Current { get; set; } = new();
}

/// <summary>A list of entries. An operation appends one and is answered with "index entry"; a query returns all, one per line.</summary>
internal sealed class Ledger : IStateMachine
{
    /// <summary>The entry that <see cref="Restore"/> drops until the release is fixed.</summary>
    public const string Forgotten = "forgotten";

    private readonly List<string> _entries = [];

    public ulong Checksum { get; private set; }

    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation)
    {
        Add(Release.Current.Prefix + Encoding.UTF8.GetString(operation.Span));
        return Encoding.UTF8.GetBytes($"{_entries.Count - 1} {_entries[^1]}");
    }

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => query.IsEmpty ? Save() : throw new FormatException("unknown query");

    public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot()
    {
        var saved = Save();
        return () => [saved];
    }

    public void Restore(ReadOnlyMemory<byte> part)
    {
        foreach (var entry in Encoding.UTF8.GetString(part.Span).Split('\n', StringSplitOptions.RemoveEmptyEntries))
            if (Release.Current.IsFixed || !entry.EndsWith(Forgotten, StringComparison.Ordinal)) Add(entry);
    }

    public byte[] Save() => Encoding.UTF8.GetBytes(string.Join('\n', _entries));

    private void Add(string entry)
    {
        _entries.Add(entry);
        Checksum = XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(entry), (long)Checksum);
    }
}

/// <summary>A <see cref="Ledger"/> as an entity.</summary>
internal sealed class Account : IEntity
{
    /// <summary>The operation on which <see cref="Apply"/> throws until the release is fixed.</summary>
    public const string Poison = "poison";

    private readonly Ledger _ledger = new();

    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation, AppliedAt at) =>
        !Release.Current.IsFixed && Encoding.UTF8.GetString(operation.Span) == Poison
            ? throw new InvalidDataException("malformed operation")
            : _ledger.Apply(operation);

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => _ledger.Query(query);

    public ReadOnlyMemory<byte> Save() => _ledger.Save();

    public void Restore(ReadOnlyMemory<byte> state) => _ledger.Restore(state);
}

internal sealed class AccountsOnDisk : DurableEntityStateMachine<Account>;

internal sealed class ShopLedgers() : CompositeStateMachine(Release.Current.HasAdditions
    ? [("bills", new Ledger()), ("carts", new Ledger()), ("stock", new Ledger())]
    : [("carts", new Ledger()), ("stock", new Ledger())]);
