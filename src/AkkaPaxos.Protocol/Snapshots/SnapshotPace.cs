namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// Slows a replica's proposals to the pace of the snapshot that is being saved. Until the snapshot is on disk, every value decided since
/// the capture stays in memory, and so does what it overwrote.
/// </summary>
/// <remarks>
/// It only applies once those values take a noticeable share of the heap. A snapshot that has stalled or was discarded holds nothing back.
/// </remarks>
/// <param name="heapLimit">See <see cref="ProtocolSettings.Memory"/>.</param>
internal sealed class SnapshotPace(long heapLimit)
{
    private const int SavedBytesPerProposedByte = 4;
    private const long MaxDebt = 4 << 20;
    private static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(3);

    private long _headStart = Math.Max(32L << 20, heapLimit / 32);
    private long _saved; // written by the snapshot's thread, as is _isDone
    private volatile bool _isDone;
    private long _savedAtLastTick;
    private TimeSpan _stalledFor;

    /// <summary>Whether the snapshot no longer holds the captured state.</summary>
    public bool IsDone => _isDone;

    /// <summary>Passes the snapshot's parts through, and counts their bytes.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Count(IEnumerable<ReadOnlyMemory<byte>> parts)
    {
        try
        {
            foreach (var part in parts)
            {
                Interlocked.Add(ref _saved, part.Length);
                yield return part;
            }
        }
        finally
        {
            _isDone = true;
        }
    }

    /// <summary>Notes that time has passed.</summary>
    /// <param name="elapsed">The time since the last tick.</param>
    /// <param name="executed">Bytes of the values executed since the capture.</param>
    public void Tick(TimeSpan elapsed, long executed)
    {
        // Values were not paced while the snapshot stalled or another node led. Making up for them would block all writes for seconds.
        _headStart += Math.Max(0, executed - Allowed - MaxDebt);
        var saved = Interlocked.Read(ref _saved);
        (_stalledFor, _savedAtLastTick) = (saved == _savedAtLastTick ? _stalledFor + elapsed : TimeSpan.Zero, saved);
    }

    /// <summary>Whether further proposals must wait for the snapshot.</summary>
    /// <param name="executed">Bytes of the values executed since the capture.</param>
    public bool MustWait(long executed) => !_isDone && _stalledFor < StallTimeout && executed > Allowed;

    private long Allowed => _headStart + (Interlocked.Read(ref _saved) / SavedBytesPerProposedByte);
}
