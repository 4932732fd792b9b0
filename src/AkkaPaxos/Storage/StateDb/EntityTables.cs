using System.IO.Hashing;
using Google.Protobuf;

namespace AkkaPaxos.StateMachine;

/// <summary>An entity's row.</summary>
/// <param name="RowId">SQLite's key of the row.</param>
/// <param name="Id">The entity's id in UTF-8; empty in the head row, which precedes all entities.</param>
/// <param name="State">The entity's state; empty in the head row.</param>
/// <param name="Next">The id of the following row; empty in the last row.</param>
internal sealed record EntityRow(long RowId, byte[] Id, byte[] State, byte[] Next)
{
    /// <summary>Whether this is the row of an id or, if the id has none, the row before it.</summary>
    public bool Spans(ReadOnlySpan<byte> id) => id.SequenceCompareTo(Id) >= 0 && (Next.Length == 0 || id.SequenceCompareTo(Next) < 0);

    /// <summary>Whether this is the last row before an id.</summary>
    public bool Precedes(ReadOnlySpan<byte> id) => id.SequenceCompareTo(Id) > 0 && (Next.Length == 0 || id.SequenceCompareTo(Next) <= 0);
}

/// <summary>The checkpoint's row.</summary>
/// <param name="Number">Counts the checkpoints from 0; <see cref="None"/> before the first.</param>
/// <param name="Replica">The replica's own state.</param>
/// <param name="Totals">What the entities' rows add up to.</param>
internal sealed record CheckpointRow(long Number, ReadOnlyMemory<byte> Replica, Proto.EntityTotals Totals)
{
    /// <summary>The number of the placeholder row, which tells "no checkpoint yet" from a row that has vanished.</summary>
    public const long None = -1;

    public static CheckpointRow Placeholder => new(None, default, new());
}

/// <summary>The format of <c>state.db</c>. Every row that a method returns has been verified.</summary>
/// <remarks>
/// Each row names the next id, and its checksum covers id, state and that link. So one row proves either an entity's state or, if it spans
/// the id, the entity's absence, and no answer relies on SQLite's unchecksummed index, cell counts or page pointers.
/// </remarks>
internal sealed class EntityTables(StateConnection database)
{
    // As ReadSchema returns it. The empty statement is the index of the ids, which has no text.
    private const string Schema = "CREATE TABLE entity (id TEXT PRIMARY KEY, state BLOB NOT NULL, next BLOB, checksum INTEGER);;"
        + "CREATE TABLE checkpoint (id INTEGER PRIMARY KEY, replica BLOB NOT NULL, totals BLOB NOT NULL, checksum INTEGER);";

    /// <summary>The start of the statements that <see cref="ReadNext"/> reads.</summary>
    public const string Select = "SELECT rowid, id, state, next, checksum FROM entity";

    /// <summary>Creates the tables if there are none. The caller commits, so a crash undoes all of it.</summary>
    /// <returns>Whether anything was written.</returns>
    /// <exception cref="InvalidDataException">The database has other tables.</exception>
    public bool CreateIfMissing()
    {
        var schema = ReadSchema();
        if (schema == Schema) return false;
        if (schema.Length > 0) throw database.Damaged("its tables are not those of an entity store");
        database.Execute(Schema);
        InsertHead();
        WriteCheckpoint(CheckpointRow.Placeholder);
        return true;
    }

    /// <summary>The statements that have created the database's tables and indexes.</summary>
    public string ReadSchema()
    {
        var schema = "";
        using var tables = database.Start("SELECT sql FROM sqlite_master ORDER BY rowid");
        while (tables.Step()) schema += $"{tables.Text(0)};";
        return schema;
    }

    /// <summary>Returns an entity's row or, if the entity is absent, the row before it.</summary>
    public EntityRow Seek(ReadOnlySpan<byte> id)
    {
        using var rows = database.Start($"{Select} WHERE id <= ?1 ORDER BY id DESC LIMIT 1").BindText(1, id);
        return ReadNext(rows) is var row && row.Spans(id) ? row : throw Missing();
    }

    /// <summary>Changes an entity's state; an empty state deletes the entity.</summary>
    /// <param name="found">What <see cref="Seek"/> returned for the id, with no write since.</param>
    /// <param name="id">The entity.</param>
    /// <param name="state">Its new state, which differs from the old one.</param>
    public void Write(EntityRow found, ReadOnlySpan<byte> id, ReadOnlySpan<byte> state)
    {
        if (!id.SequenceEqual(found.Id))
        {
            Update(found, found.State, id);
            Insert(id, state, found.Next);
        }
        else if (state.IsEmpty) Delete(found);
        else Update(found, state, found.Next);
    }

    /// <summary>Deletes all entities.</summary>
    public void Clear()
    {
        database.Execute("DELETE FROM entity");
        InsertHead();
    }

    public void InsertHead() => Insert([], [], []);

    /// <summary>Reads all entities in the order of their ids, and throws at the end unless they add up to the totals.</summary>
    public IEnumerable<EntityRow> ReadAll(Proto.EntityTotals totals)
    {
        var (expected, sum) = (Array.Empty<byte>(), default(EntitySum));
        using var rows = database.Start($"{Select} ORDER BY id");
        do
        {
            var row = ReadNext(rows);
            if (Compare(row.Id, expected) != 0) throw Missing();
            (expected, sum) = (row.Next, sum.Plus(row.Id, row.State));
            if (row.Id.Length > 0) yield return row;
        }
        while (expected.Length > 0);
        Verify(sum, totals);
    }

    /// <summary>Compares the sum of all rows with the totals. This finds rows that are valid but outdated, as after a lost write.</summary>
    public void Verify(EntitySum rows, Proto.EntityTotals totals)
    {
        if (rows != new EntitySum(totals.Count, totals.Digest))
            throw database.Damaged(
                $"it has {rows.Count} entities with digest {rows.Digest:x16} instead of {totals.Count} with {totals.Digest:x16}");
    }

    public CheckpointRow ReadCheckpoint()
    {
        using var row = database.Start("SELECT id, replica, totals, checksum FROM checkpoint");
        if (!row.Step()) throw database.Damaged("its checkpoint is missing");
        var (number, replica, totals) = (row.Number(0), row.Bytes(1), row.Bytes(2));
        if (row.Number(3) != Checksum(number, replica, totals)) throw database.Damaged("its checkpoint has a wrong checksum");
        return new(number, replica, ParseTotals(totals));
    }

    public void WriteCheckpoint(CheckpointRow checkpoint)
    {
        var totals = checkpoint.Totals.ToByteArray();
        database.Execute("DELETE FROM checkpoint");
        using var insert = database.Start("INSERT INTO checkpoint VALUES (?1, ?2, ?3, ?4)");
        insert.Bind(1, checkpoint.Number).Bind(2, checkpoint.Replica.Span).Bind(3, totals)
            .Bind(4, Checksum(checkpoint.Number, checkpoint.Replica.Span, totals)).ChangeOneRow();
    }

    /// <summary>Compares ids in the order of the table.</summary>
    public static int Compare(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other) => one.SequenceCompareTo(other);

    private void Insert(ReadOnlySpan<byte> id, ReadOnlySpan<byte> state, ReadOnlySpan<byte> next)
    {
        using var insert = database.Start("INSERT INTO entity VALUES (?1, ?2, ?3, ?4)");
        insert.BindText(1, id).Bind(2, state).Bind(3, next).Bind(4, Checksum(id, state, next)).ChangeOneRow();
    }

    public void Update(EntityRow row, ReadOnlySpan<byte> state, ReadOnlySpan<byte> next)
    {
        using var update = database.Start("UPDATE entity SET state = ?2, next = ?3, checksum = ?4 WHERE rowid = ?1");
        update.Bind(1, row.RowId).Bind(2, state).Bind(3, next).Bind(4, Checksum(row.Id, state, next)).ChangeOneRow();
    }

    private void Delete(EntityRow row)
    {
        var previous = SeekBefore(row.Id);
        if (Compare(previous.Next, row.Id) != 0) throw Missing();
        Update(previous, previous.State, row.Next);
        using var delete = database.Start("DELETE FROM entity WHERE rowid = ?1");
        delete.Bind(1, row.RowId).ChangeOneRow();
    }

    private EntityRow SeekBefore(ReadOnlySpan<byte> id)
    {
        using var rows = database.Start($"{Select} WHERE id < ?1 ORDER BY id DESC LIMIT 1").BindText(1, id);
        return ReadNext(rows) is var row && row.Precedes(id) ? row : throw Missing();
    }

    /// <summary>Reads a statement's next row, which must exist, and verifies its checksum. The caller verifies its position.</summary>
    public EntityRow ReadNext(StateConnection.Statement rows)
    {
        if (!rows.Step()) throw Missing();
        var row = new EntityRow(rows.Number(0), rows.Bytes(1), rows.Bytes(2), rows.Bytes(3));
        return rows.Number(4) == Checksum(row.Id, row.State, row.Next)
            ? row
            : throw database.Damaged($"row {row.RowId} of its entities has a wrong checksum");
    }

    public Proto.EntityTotals ParseTotals(byte[] totals)
    {
        try
        {
            return Proto.EntityTotals.Parser.ParseFrom(totals);
        }
        catch (InvalidProtocolBufferException e)
        {
            throw database.Damaged($"its checkpoint cannot be parsed: {e.Message}");
        }
    }

    public InvalidDataException Missing() => database.Damaged("an entity's row is missing or out of order");

    private static long Checksum(ReadOnlySpan<byte> id, ReadOnlySpan<byte> state, ReadOnlySpan<byte> next) =>
        (long)XxHash3.HashToUInt64(next, (long)EntitySum.DigestOf(id, state));

    private static long Checksum(long number, ReadOnlySpan<byte> replica, ReadOnlySpan<byte> totals) =>
        (long)XxHash3.HashToUInt64(totals, (long)XxHash3.HashToUInt64(replica, number));
}
