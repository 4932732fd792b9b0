namespace AkkaPaxos.Node;

/// <summary>The free space of a node's disk, and how fast it has shrunk in the last few minutes.</summary>
internal sealed class DiskTrend
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private const int MinSamples = 7;
    private const int MaxSamples = 37;

    private readonly List<(TimeSpan At, DiskSpace Space)> _samples = [];

    /// <summary>Null before the first sample.</summary>
    public ActivityProto.Disk? Latest => _samples is [.., (_, var space)]
        ? new() { Free = space.Free, Total = space.Total, GrowthPerMinute = _samples.Count < MinSamples ? 0 : Growth() } : null;

    public void Add(DiskSpace space, TimeSpan now)
    {
        if (_samples.Count == MaxSamples) _samples.RemoveAt(0);
        _samples.Add((now, space));
    }

    // The median of three periods, so that one large file, such as a snapshot, is no trend.
    private long Growth()
    {
        var period = (_samples.Count - 1) / 3;
        return Enumerable.Range(0, 3).Select(back => (From: _samples[^(((back + 1) * period) + 1)], To: _samples[^((back * period) + 1)]))
            .Select(part => (long)((part.From.Space.Free - part.To.Space.Free) / (part.To.At - part.From.At).TotalMinutes)).Order()
            .ElementAt(1);
    }
}
