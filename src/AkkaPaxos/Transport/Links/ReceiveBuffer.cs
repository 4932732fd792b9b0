namespace AkkaPaxos.Links;

/// <summary>The received bytes of a connection. A frame of any size is read into one array, and parsed there. Not thread-safe.</summary>
internal sealed class ReceiveBuffer
{
    private const int OwnBytes = 64 << 10;

    // Beyond this, memory grows with the bytes that arrive, and not with the length that a peer announces.
    private const int TrustedBytes = 4 << 20;

    private readonly byte[] _own = GC.AllocateUninitializedArray<byte>(OwnBytes);
    private byte[]? _rented; // replaces _own while a larger frame arrives
    private int _start, _end; // of the bytes that are not taken
    private long _frameBytes; // the size of the incomplete frame at _start, as far as it is known

    private byte[] Bytes => _rented ?? _own;

    private ReadOnlySpan<byte> Unread => Bytes.AsSpan(_start.._end);

    /// <summary>Returns room for the next read. This invalidates the frames that were taken.</summary>
    public Memory<byte> MakeRoom()
    {
        var unread = Unread;
        var needed = (int)Math.Min(_frameBytes, Math.Max(TrustedBytes, 2L * unread.Length));
        if (_start > 0 || _end == Bytes.Length || (_rented is null && needed > OwnBytes))
        {
            var rented = needed > OwnBytes ? LinkBuffers.Rent(needed) : null;
            unread.CopyTo(rented ?? _own);
            if (_rented is not null) LinkBuffers.Return(_rented);
            (_rented, _start, _end) = (rented, 0, unread.Length);
        }
        // A large frame is read up to its end only, so that the next one need not be moved.
        return Bytes.AsMemory(_end..(_rented is null ? OwnBytes : (int)Math.Min(_frameBytes, _rented.Length)));
    }

    /// <summary>Adds the bytes that were read into the room.</summary>
    public void Advance(int count) => _end += count;

    /// <summary>Takes the preface; false while it is incomplete.</summary>
    /// <exception cref="LinkProtocolException">The bytes are not the preface.</exception>
    public bool TryTakePreface()
    {
        if (!LinkFrame.HasPreface(Unread)) return false;
        _start += LinkFrame.Preface.Length;
        return true;
    }

    /// <summary>Takes a frame; false while it is incomplete.</summary>
    /// <param name="max">The largest body that is allowed.</param>
    /// <param name="body">The body of the frame.</param>
    /// <exception cref="LinkProtocolException">The frame's body is larger.</exception>
    public bool TryTakeFrame(int max, out ReadOnlySpan<byte> body)
    {
        var unread = Unread;
        body = default;
        _frameBytes = LinkFrame.SizeOfNext(unread, max);
        if (unread.Length < _frameBytes) return false;
        body = unread[LinkFrame.LengthBytes..(int)_frameBytes];
        (_start, _frameBytes) = (_start + (int)_frameBytes, 0);
        return true;
    }
}
