using System.Buffers;
using System.Runtime.InteropServices;
using System.Text;

namespace AkkaPaxos.Journal;

/// <summary>Writes records into a frame, in a buffer that is used again and again.</summary>
internal sealed class FrameWriter
{
    private const int MinBytes = 64 << 10;
    // It holds a commit of ordinary entries. A larger buffer returns to the pool, which drops it when memory is short (B1).
    private const int MaxKeptBytes = 4 << 20;

    private readonly Dictionary<string, int> _texts = new(StringComparer.Ordinal);
    private readonly List<int> _sizes = [];
    private byte[] _bytes = [];
    private int _length;

    /// <summary>The size of each record of the frame in bytes, in order.</summary>
    public IReadOnlyList<int> Sizes => _sizes;

    /// <summary>The size of the whole frame.</summary>
    public long Size => Frame.SizeOf(_length - Frame.HeadSize);

    /// <summary>Begins a frame with some records.</summary>
    /// <exception cref="OverflowException">The records are larger than 2 GiB together.</exception>
    public void Begin(IReadOnlyList<LogRecord> records)
    {
        _texts.Clear();
        _sizes.Clear();
        // Growing in one step copies nothing. The estimate need not be exact.
        var expected = Frame.HeadSize;
        for (var i = 0; i < records.Count; i++) expected = checked(expected + 32 + (records[i] is LogEntry e ? e.PayloadSize : 0));
        _length = 0;
        Room(expected);
        _length = Frame.HeadSize;
        foreach (var record in records)
        {
            var before = _length;
            Write(record);
            _sizes.Add(_length - before);
        }
    }

    /// <summary>Pads the frame to whole blocks, with records that every release reads and that have no effect.</summary>
    public void PadTo(int blockBytes)
    {
        var padding = (int)(-Size & (blockBytes - 1));
        MemoryMarshal.Cast<byte, short>(Room(padding)).Fill(MemoryMarshal.Read<short>(Frame.Padding));
        _length += padding;
    }

    /// <summary>Ends the frame for its place in a segment.</summary>
    /// <param name="salt">The segment's salt.</param>
    /// <param name="at">The offset where the frame will stand.</param>
    /// <returns>The whole frame, valid until <see cref="Release"/> or the next <see cref="Begin"/>.</returns>
    public ReadOnlySpan<byte> End(ulong salt, long at)
    {
        Frame.Seal(_bytes.AsSpan(0, _length), salt, at);
        var size = (int)Size;
        Room(size - _length).Clear();
        return _bytes.AsSpan(0, size);
    }

    /// <summary>Gives up the memory of an unusually large frame.</summary>
    public void Release()
    {
        if (_bytes.Length <= MaxKeptBytes) return;
        ArrayPool<byte>.Shared.Return(_bytes);
        _bytes = [];
    }

    private void Write(LogRecord record)
    {
        switch (record)
        {
            case LogEntry e:
                Number(e.Tags.Count == 0 ? 1UL : 4);
                Text(e.PersistenceId);
                Number((ulong)e.SequenceNr);
                Number((ulong)e.Timestamp);
                Number((uint)e.SerializerId);
                Text(e.Manifest);
                Text(e.EventManifest);
                Text(e.Writer);
                Number((ulong)e.PayloadSize);
                if (e.Encoding is { } encoding) encoding.WriteTo(Room(e.PayloadSize));
                else e.Payload.CopyTo(Room(e.PayloadSize));
                _length += e.PayloadSize;
                if (e.Tags.Count == 0) break;
                Number((ulong)e.Ordinal);
                Number((ulong)e.Tags.Count);
                foreach (var tag in e.Tags) Text(tag);
                break;
            case LogDeletion d:
                Number(2);
                Text(d.PersistenceId);
                Number((ulong)d.To);
                Number((ulong)d.Highest);
                break;
            case LogRetirement r:
                Number(3);
                Number((ulong)r.First);
                break;
            default: throw new ArgumentException($"unknown record type: {record}", nameof(record));
        }
    }

    private void Text(string text)
    {
        ref var number = ref CollectionsMarshal.GetValueRefOrAddDefault(_texts, text, out var isThere);
        if (isThere)
        {
            Number((ulong)number);
            return;
        }
        number = _texts.Count;
        var size = Encoding.UTF8.GetByteCount(text);
        Number(0);
        Number((ulong)size);
        _length += Encoding.UTF8.GetBytes(text, Room(size));
    }

    private void Number(ulong number)
    {
        var room = Room(10);
        var i = 0;
        for (; number >= 0x80; number >>= 7) room[i++] = (byte)(number | 0x80);
        room[i++] = (byte)number;
        _length += i;
    }

    private Span<byte> Room(int size)
    {
        var needed = checked(_length + size);
        if (needed > _bytes.Length)
        {
            var larger = ArrayPool<byte>.Shared.Rent(Math.Max(needed, MinBytes));
            _bytes.AsSpan(0, _length).CopyTo(larger);
            ArrayPool<byte>.Shared.Return(_bytes);
            _bytes = larger;
        }
        return _bytes.AsSpan(_length, size);
    }
}
