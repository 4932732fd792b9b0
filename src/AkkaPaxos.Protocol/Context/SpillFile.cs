using System.Buffers;
using System.IO.Hashing;
using System.Runtime.InteropServices;
using AkkaPaxos.Consensus;
using Microsoft.Win32.SafeHandles;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// Holds values outside the heap, so that a node can start on a journal that is larger than its memory budget, as an earlier release or a
/// larger machine may have left it. Snapshots then truncate that log, and the file is freed with its last value.
/// </summary>
/// <remarks>The file has no name, so a crash leaves nothing behind. The journal still has every value.</remarks>
/// <param name="path">Its name until it is open.</param>
internal sealed class SpillFile(string path)
{
    private const int MinValueBytes = 1024; // a smaller one would save little beside its slot's overhead

    private SafeFileHandle? _file;
    private long _length;
    private bool _hasFailed;

    /// <summary>Returns an equal value that is read from the file on demand, or the value itself if it cannot be written.</summary>
    public Value Spill(Value value)
    {
        if (_hasFailed || value.Encoded.Length < MinValueBytes) return value;
        try
        {
            if (_file is null)
            {
                _file = File.OpenHandle(path, FileMode.Create, FileAccess.ReadWrite, FileShare.Delete);
                File.Delete(path);
            }
            RandomAccess.Write(_file, value.Encoded.Span, _length);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _hasFailed = true; // the heap may still be enough, and a full disk must not keep the acceptor from answering
            return value;
        }
        var spilled = new SpilledBytes(_file, _length, value.Encoded.Length, XxHash3.HashToUInt64(value.Encoded.Span));
        _length += value.Encoded.Length;
        return Value.Decode(spilled.Memory);
    }

    /// <summary>Returns a value whose bytes are on the heap, which a state machine may retain.</summary>
    /// <exception cref="IOException">The file cannot be read, or is damaged.</exception>
    public static Value Load(Value value) =>
        MemoryMarshal.TryGetMemoryManager(value.Encoded, out SpilledBytes? spilled) ? Value.Decode(spilled.Read()) : value;

    private sealed class SpilledBytes(SafeFileHandle file, long offset, int length, ulong checksum) : MemoryManager<byte>
    {
        private WeakReference<byte[]>? _cached;

        public override Memory<byte> Memory => CreateMemory(length);

        public byte[] Read()
        {
            if (_cached is not null && _cached.TryGetTarget(out var bytes)) return bytes;
            bytes = new byte[length];
            if (RandomAccess.Read(file, bytes, offset) != length || XxHash3.HashToUInt64(bytes) != checksum)
                throw new IOException("a temporary copy of the journal is damaged; restart the node, and check its disk");
            _cached = new(bytes);
            return bytes;
        }

        public override Span<byte> GetSpan() => Read();

        public override MemoryHandle Pin(int elementIndex = 0) => Read().AsMemory(elementIndex).Pin();

        public override void Unpin()
        {
        }

        protected override void Dispose(bool disposing)
        {
        }
    }
}
