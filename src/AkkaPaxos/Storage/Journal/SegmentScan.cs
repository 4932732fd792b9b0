using System.Buffers.Binary;

namespace AkkaPaxos.Journal;

/// <summary>Reads the frames of a segment in order and checks each. It reads a part of the file at a time.</summary>
internal sealed class SegmentScan(Segment segment)
{
    // Reads grow with each step, because most scans need only a few frames.
    private const int MinRead = 16 << 10;
    private const int MaxRead = 512 << 10; // with the template's settings, this stays off the large object heap

    private int _readSize = MinRead;
    private byte[] _window = [];
    private long _from; // the window's offset in the file
    private int _filled;

    /// <summary>The segment that is read.</summary>
    public Segment Segment { get; } = segment;

    /// <summary>Reads the body of the frame at an offset; <see cref="Frame.SizeOf"/> gives the size of the whole frame.</summary>
    /// <returns>False where no frame stands there, or one that is not as it was written.</returns>
    public bool TryRead(long at, out ReadOnlySpan<byte> body)
    {
        body = default;
        if (at + Frame.HeadSize > Segment.File.Length) return false;
        if (!Frame.HasHead(Window(at, Frame.HeadSize), Segment.Salt, at, Segment.File.Length, out var length)) return false;
        var frame = Window(at, Frame.HeadSize + length);
        body = frame[Frame.HeadSize..];
        return Frame.HasBody(frame, body, Segment.Salt, at);
    }

    /// <summary>Finds the next whole frame behind an offset; null: there is none.</summary>
    public long? NextBehind(long at)
    {
        for (at += Frame.Alignment; at + Frame.HeadSize <= Segment.File.Length && at < Segment.File.ZerosFrom; at += Frame.Alignment)
        {
            var window = Window(at, Frame.HeadSize);
            // Room that was never written is zero, and is skipped as a whole.
            if (BinaryPrimitives.ReadUInt64LittleEndian(window) == 0)
            {
                var rest = _window.AsSpan((int)(at - _from), (int)(_from + _filled - at));
                var zeros = rest.IndexOfAnyExcept((byte)0);
                at += (zeros < 0 ? rest.Length : zeros) / Frame.Alignment * Frame.Alignment - Frame.Alignment;
                continue;
            }
            if (Frame.HasHead(window, Segment.Salt, at, Segment.File.Length, out _) && TryRead(at, out _)) return at;
        }
        return null;
    }

    private ReadOnlySpan<byte> Window(long at, int size)
    {
        if (at < _from || at + size > _from + _filled)
        {
            // A replay skips the frames of other groups. Reading ahead would make each group read the whole journal.
            if (at > _from + _filled + MinRead) _readSize = MinRead;
            _from = at;
            _filled = (int)Math.Min(Math.Max(size, _readSize), Segment.File.Length - at);
            _readSize = size > MaxRead ? MinRead : Math.Min(2 * _readSize, MaxRead);
            if (_filled > _window.Length) _window = GC.AllocateUninitializedArray<byte>(_filled);
            Segment.File.Read(_window.AsSpan(0, _filled), at);
        }
        return _window.AsSpan((int)(at - _from), size);
    }
}
