using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Typed;

/// <summary>The running handler's access to the store. Writes take effect at once, and are undone if the handler throws.</summary>
internal sealed class Transaction(StateStore store)
{
    private const int NoThread = -1;
    private const int RetainedUndoCapacity = 1024;

    private readonly List<(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Previous)> _undo = [];
    private int _thread = NoThread;
    private bool _verifies;

    public AppliedAt At
    {
        get => _thread == Environment.CurrentManagedThreadId ? field : throw OutsideHandler();
        set;
    }

    /// <summary>The id of the addressed entity; empty if the state machine has no entities.</summary>
    public string Entity
    {
        get;
        set
        {
            if (value != field) (EntityKey, field) = (Keys.Text(value), value);
        }
    } = "";

    /// <summary><see cref="Entity"/> as a part of a key.</summary>
    public byte[] EntityKey { get; private set; } = Keys.Text("");

    /// <summary>The slot as handlers see it, which keeps growing when their entity moves to another group.</summary>
    public long Slot => At.Slot + store.Layout.SlotBase;

    /// <summary>The number of rollbacks so far.</summary>
    public long Rollbacks { get; private set; }

    /// <summary>How the handler's values are encoded.</summary>
    public CodecRules Rules
    {
        get
        {
            var at = At;
            return new(at.Version, at.Version, at.Revision, _verifies);
        }
    }

    public bool IsReadOnly { get; private set; }

    /// <summary>The name of the running command; empty in a query or an upgrade.</summary>
    public string Command { get; private set; } = "";

    public void Begin(AppliedAt at, string entity, bool isReadOnly, bool verifies, string command = "")
    {
        Command = command;
        (At, Entity, IsReadOnly, _thread) = (at, entity, isReadOnly, Environment.CurrentManagedThreadId);
        _verifies = verifies && (at.IsRevised || isReadOnly); // a query needs no agreement with other replicas
    }

    /// <summary>Keeps the writes so far, even if there is a rollback later.</summary>
    public void Commit()
    {
        _undo.Clear();
        if (_undo.Capacity > RetainedUndoCapacity) _undo.Capacity = RetainedUndoCapacity;
    }

    public void Rollback()
    {
        for (var i = _undo.Count - 1; i >= 0; i--) store.Replace(_undo[i].Key.Span, _undo[i].Previous);
        Rollbacks++;
        Commit();
    }

    public void End()
    {
        Commit();
        _thread = NoThread;
    }

    public ReadOnlyMemory<byte> Find(ReadOnlySpan<byte> key) => Store.Find(key);

    /// <inheritdoc cref="StateStore.After"/>
    public Row? After(ReadOnlySpan<byte> key, ReadOnlySpan<byte> prefix) => Store.After(key, prefix);

    /// <inheritdoc cref="StateStore.Before"/>
    public Row? Before(ReadOnlySpan<byte> key, ReadOnlySpan<byte> prefix) => Store.Before(key, prefix);

    /// <inheritdoc cref="IRows.Replace"/>
    public ReadOnlyMemory<byte> Replace(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value)
    {
        if (IsReadOnly || Store.Deleted.Around(key.Span) is not { } range) return Write(key, value);
        if (value.IsEmpty) return default;
        store.Deleted.Split(range, key.Span, Write);
        Write(key, value);
        return default;
    }

    /// <summary>Deletes two items of a collection and all between them, at a cost that does not depend on their number.</summary>
    public void DeleteRange(ReadOnlyMemory<byte> first, ReadOnlyMemory<byte> last) => Store.Deleted.Add(new(first, last), Write);

    /// <inheritdoc cref="DeletedRanges.Sweep"/>
    public void SweepDeleted(int maxRows, long maxBytes) => Store.Deleted.Sweep(maxRows, maxBytes, Write);

    private ReadOnlyMemory<byte> Write(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value)
    {
        var rows = Store;
        if (IsReadOnly) throw new InvalidOperationException("a query must not change the state; use a command");
        var previous = rows.Replace(key.Span, value);
        _undo.Add((key, previous));
        return previous;
    }

    private StateStore Store => _thread == Environment.CurrentManagedThreadId ? store : throw OutsideHandler();

    private static InvalidOperationException OutsideHandler() =>
        new("replicated collections and contexts can be used only inside a handler, on its thread; from outside, send a command or query");
}
