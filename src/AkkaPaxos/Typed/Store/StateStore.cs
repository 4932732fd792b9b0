using System.Buffers;
using System.Buffers.Binary;
using AkkaPaxos.StateMachine;
using AkkaPaxos.StateMachine.Proto;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.Typed;

/// <summary>
/// The whole state of a <see cref="ReplicatedStateMachine"/> as ordered rows of bytes, with an incremental checksum. Snapshots copy the
/// bytes and run no user code, so a release with other types restores the same state and the same checksum.
/// </summary>
/// <remarks>
/// A snapshot part is <c>APT1</c>, the number of groups, and then key length, key, value length and value for each row. Numbers are 32-bit
/// little-endian. The format is the same in memory and on disk.
/// </remarks>
internal sealed class StateStore(IRows rows)
{
    private const int PartBytes = 64 << 10;
    private const int RowOverhead = 40;

    private EntitySum _sum;
    private ulong _annotations; // their part of the digest
    private volatile LayoutState _layout = new();

    /// <summary>The number of groups that entities are spread over, which their first command fixes; 0 until then.</summary>
    public int Groups { get; set; }

    public ulong Checksum => unchecked(_sum.Digest - _annotations + (ulong)Groups);

    /// <summary>
    /// About the memory that the rows take, without annotations. On disk only its changes are meaningful. Those are equal on all replicas.
    /// </summary>
    public long Bytes { get; private set; }

    /// <summary>About the memory that the annotations take. It may differ between replicas.</summary>
    public long AnnotationBytes { get; private set; }

    /// <summary>The rows that reads skip. They are still in snapshots, in the checksum and in <see cref="Bytes"/>.</summary>
    public DeletedRanges Deleted { get; } = new(rows);

    /// <summary>The decoded row <see cref="Keys.Layout"/>. Any thread may read it, and each change is a new instance.</summary>
    public LayoutState Layout => _layout;

    /// <summary>Whether the group takes writes, and does its accepted work.</summary>
    public bool IsActive => _layout.Stage == LayoutState.Types.Stage.Active;

    private static ReadOnlySpan<byte> Magic => "APT1"u8;

    /// <inheritdoc cref="IRows.Find"/>
    public ReadOnlyMemory<byte> Find(ReadOnlySpan<byte> key) => Deleted.Around(key) is null ? rows.Find(key) : default;

    /// <inheritdoc cref="StateMachine.IHasContract.HasData"/>
    public bool HasData()
    {
        foreach (var table in Keys.DataTables)
            if (rows.After([table]) is { } row && row.Key.Span[0] == table) return true;
        return false;
    }

    /// <summary>The first row after a key whose own key starts with a prefix; null if there is none.</summary>
    public Row? After(ReadOnlySpan<byte> key, ReadOnlySpan<byte> prefix)
    {
        while (rows.After(key) is { } row && row.Key.Span.StartsWith(prefix))
        {
            if (Deleted.Around(row.Key.Span) is not { } range) return row;
            key = range.Last.Span;
        }
        return null;
    }

    /// <summary>The last row before a key, if its own key extends a prefix; otherwise null.</summary>
    public Row? Before(ReadOnlySpan<byte> key, ReadOnlySpan<byte> prefix)
    {
        while (rows.Before(key) is { } row && row.Key.Length > prefix.Length && row.Key.Span.StartsWith(prefix))
        {
            if (Deleted.Around(row.Key.Span) is not { } range) return row;
            key = range.First.Span;
        }
        return null;
    }

    /// <summary>The rows whose keys extend a prefix. Each step seeks again, so the caller may change rows meanwhile.</summary>
    public IEnumerable<Row> Below(byte[] prefix)
    {
        for (ReadOnlyMemory<byte> last = prefix; After(last.Span, prefix) is { } row; last = row.Key) yield return row;
    }

    /// <summary>Stores a copy of a value, and returns the previous one, regardless of <see cref="Deleted"/>.</summary>
    public ReadOnlyMemory<byte> Replace(ReadOnlySpan<byte> key, ReadOnlyMemory<byte> value)
    {
        var previous = rows.Replace(key, value);
        if (key.StartsWith(Keys.DeletedRanges)) Deleted.Invalidate();
        else if (key.SequenceEqual(Keys.Layout)) _layout = LayoutState.Parser.ParseFrom(value.Span);
        var before = _sum.Digest;
        _sum = _sum.Minus(key, previous.Span).Plus(key, value.Span);
        var growth = SizeOf(key, value) - SizeOf(key, previous);
        if (key.StartsWith(Keys.Annotations))
        {
            _annotations = unchecked(_annotations + _sum.Digest - before);
            AnnotationBytes += growth;
        }
        else Bytes += growth;
        return previous;
    }

    public static long SizeOf(ReadOnlySpan<byte> key, ReadOnlyMemory<byte> value) =>
        value.IsEmpty ? 0 : key.Length + value.Length + RowOverhead;

    /// <inheritdoc cref="IRows.ThrowIfFailed"/>
    public void ThrowIfFailed() => rows.ThrowIfFailed();

    // ---- snapshots ----

    /// <inheritdoc cref="IStateMachine.Snapshot"/>
    public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot()
    {
        var (frozen, groups, isLarge) = (rows.Freeze(), Groups, Bytes > PartBytes);
        return () => Parts(frozen, groups, isLarge);
    }

    private static IEnumerable<ReadOnlyMemory<byte>> Parts(IEnumerable<Row> frozen, int groups, bool isLarge)
    {
        // 80 KiB hold a part and are not yet a large object. The smaller capacity doubles to that.
        var part = new ArrayBufferWriter<byte>(isLarge ? 80 << 10 : 320);
        BeginPart();
        foreach (var (key, value) in frozen)
        {
            if (part.WrittenCount + key.Length + value.Length > PartBytes)
            {
                yield return part.WrittenMemory;
                BeginPart();
            }
            Write(key.Length, key.Span);
            Write(value.Length, value.Span);
        }
        yield return part.WrittenMemory;

        void BeginPart()
        {
            part.ResetWrittenCount();
            part.Write(Magic);
            Write(groups, []);
        }

        void Write(int number, ReadOnlySpan<byte> bytes)
        {
            BinaryPrimitives.WriteInt32LittleEndian(part.GetSpan(sizeof(int)), number);
            part.Advance(sizeof(int));
            part.Write(bytes);
        }
    }

    /// <inheritdoc cref="IStateMachine.Restore"/>
    public void Restore(ReadOnlyMemory<byte> part)
    {
        Groups = GroupsIn(part) ?? throw Invalid();
        foreach (var (key, value) in RowsIn(part)) Replace(key.Span, value);
    }

    /// <summary>The <see cref="Groups"/> of a snapshot part; null if another kind of state machine has written it.</summary>
    public static int? GroupsIn(ReadOnlyMemory<byte> part) =>
        part.Span.StartsWith(Magic) && BinaryPrimitives.TryReadInt32LittleEndian(part.Span[Magic.Length..], out var groups) ? groups : null;

    /// <summary>The rows of a snapshot part, including deleted ones. They share its memory.</summary>
    public static IEnumerable<Row> RowsIn(ReadOnlyMemory<byte> part)
    {
        Take(Magic.Length + sizeof(int));
        while (!part.IsEmpty) yield return new(Take(Number()), Take(Number()));

        int Number() => BinaryPrimitives.ReadInt32LittleEndian(Take(sizeof(int)).Span);

        ReadOnlyMemory<byte> Take(int length)
        {
            if (length <= 0 || length > part.Length) throw Invalid();
            (var taken, part) = (part[..length], part[length..]);
            return taken;
        }
    }

    private static FormatException Invalid() =>
        new("the snapshot was not written by a ReplicatedStateMachine; run the class that wrote it");

    // ---- IDurableStateMachine, if the rows are on disk ----

    private EntitiesInSqlite Files => ((DiskRows)rows).Files;

    private EntityTotals Totals => new() { Groups = Groups, Digest = _sum.Digest, Count = _sum.Count, Annotations = _annotations };

    public ReadOnlyMemory<byte>? Open(string folder)
    {
        Deleted.Invalidate();
        if (Files.Open(folder) is not var (replica, totals)) return null;
        (Groups, _sum, _annotations) = (totals.Groups, new EntitySum(totals.Count, totals.Digest), totals.Annotations);
        _layout = LayoutState.Parser.ParseFrom(rows.Find(Keys.Layout).Span);
        return replica;
    }

    public void Clear()
    {
        Files.Clear();
        Deleted.Invalidate();
        (Groups, _sum, _annotations) = (0, default, 0);
        _layout = new();
    }

    public Action Checkpoint(ReadOnlyMemory<byte> replica) => Files.Checkpoint(replica, Totals);

    public void ScrubStep() => Files.ScrubStep(Totals);

    public void SetLimits(FileLimits limits) => Files.SetLimits(limits);

    public string? Vacuum() => Files.Vacuum();

    public void Close() => Files.Dispose();
}
