using System.Text;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Typed;

/// <summary>Rows in the checksummed SQLite store of entities. Keys are valid UTF-8, so each row is stored as one entity.</summary>
internal sealed class DiskRows : IRows
{
    public EntitiesInSqlite Files { get; } = new();

    public ReadOnlyMemory<byte> Find(ReadOnlySpan<byte> key) => Files.Find(key);

    public Row? After(ReadOnlySpan<byte> key) => Files.After(key) is { } row ? new Row(row.Id, row.State) : null;

    public Row? Before(ReadOnlySpan<byte> key) => Files.Before(key) is { } row ? new Row(row.Id, row.State) : null;

    public ReadOnlyMemory<byte> Replace(ReadOnlySpan<byte> key, ReadOnlyMemory<byte> value) => Files.Replace(key, value);

    public IEnumerable<Row> Freeze() => Files.Freeze().Select(entity => new Row(Encoding.UTF8.GetBytes(entity.Key), entity.Value));

    public void ThrowIfFailed() => Files.ThrowIfFailed();
}
