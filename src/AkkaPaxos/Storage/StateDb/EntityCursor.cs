namespace AkkaPaxos.StateMachine;

/// <summary>Reads neighboring rows of <see cref="EntityTables"/> with one running statement, which is much cheaper than a seek.</summary>
/// <remarks>
/// Invariant: an open cursor's row is current, because the cursor closes before its connection writes or commits. It retains only that row,
/// and only a small one. Each row is verified like the result of a seek.
/// </remarks>
internal sealed class EntityCursor
{
    private const int MaxRetainedBytes = 8 << 10; // no budget counts them (B1)

    private readonly StateConnection _database;
    private readonly EntityTables _tables;
    private readonly string _ascending, _descending;
    private StateConnection.Statement _rows;
    private bool _isDescending;

    /// <param name="database">The connection.</param>
    /// <param name="tables">Its tables.</param>
    /// <param name="name">Distinguishes the cursor's statements from those of the connection's other cursors.</param>
    public EntityCursor(StateConnection database, EntityTables tables, string name)
    {
        _database = database;
        _tables = tables;
        _ascending = $"{EntityTables.Select} WHERE id > ?1 ORDER BY id -- {name}";
        _descending = $"{EntityTables.Select} WHERE id < ?1 ORDER BY id DESC -- {name}";
        database.Changing += Close;
    }

    /// <summary>The row that was read last; null if the cursor is closed.</summary>
    public EntityRow? Current { get; private set; }

    /// <summary>The first row with a greater id; null if there is none.</summary>
    public EntityRow? After(ReadOnlySpan<byte> id)
    {
        var canStep = !_isDescending && Current?.Spans(id) == true;
        var previous = canStep ? Current! : _tables.Seek(id);
        if (previous.Next.Length == 0) return null;
        if (!canStep) Open(previous.Id, isDescending: false);
        var row = Step();
        return EntityTables.Compare(row.Id, previous.Next) == 0 ? row : throw _tables.Missing();
    }

    /// <summary>The row before an id, which is not empty.</summary>
    public EntityRow Before(ReadOnlySpan<byte> id)
    {
        var canStep = _isDescending && Current is { } current && id.SequenceEqual(current.Id);
        if (!canStep) Open(id, isDescending: true);
        var row = Step();
        return row.Precedes(id) ? row : throw _tables.Missing();
    }

    private void Open(ReadOnlySpan<byte> bound, bool isDescending)
    {
        Close();
        _rows = _database.Start(isDescending ? _descending : _ascending).BindText(1, bound);
        _isDescending = isDescending;
    }

    private EntityRow Step()
    {
        var row = Current = _tables.ReadNext(_rows);
        if (row.Id.Length + row.State.Length + row.Next.Length > MaxRetainedBytes) Close();
        return row;
    }

    private void Close()
    {
        if (Current is not null) _rows.Dispose();
        Current = null;
    }
}
