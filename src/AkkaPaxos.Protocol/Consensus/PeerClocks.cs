using System.Collections.Immutable;

namespace AkkaPaxos.Consensus;

/// <summary>
/// The other members' clocks, from their hellos. The log's time never decreases, so one stamp from a clock that is far ahead would fire all
/// timers and then stop time. A node whose clock is far from the members' median therefore uses that median.
/// </summary>
/// <remarks>
/// Readings advance with the monotonic clock, so a jump of the local clock is noticed at once. A delayed hello and a tie both err toward
/// the past, which only delays timers. Any thread may call this class.
/// </remarks>
internal sealed class PeerClocks(Membership membership)
{
    private ImmutableDictionary<NodeId, Reading> _readings = ImmutableDictionary<NodeId, Reading>.Empty;

    private readonly record struct Reading(long TicksAtZero, TimeSpan TakenAt);

    public void Record(NodeId peer, DateTimeOffset time, TimeSpan monotonic) =>
        ImmutableInterlocked.Update(ref _readings, known => known.SetItem(peer, new Reading(time.UtcTicks - monotonic.Ticks, monotonic)));

    /// <summary>Whether the readings from before this moment are too few to decide the median.</summary>
    public bool AreFreshSince(TimeSpan monotonic)
    {
        var readings = Volatile.Read(ref _readings).IntersectBy(membership.Latest.Ids, reading => reading.Key).ToList();
        return 2 * readings.Count(reading => reading.Value.TakenAt < monotonic) <= readings.Count;
    }

    /// <summary>The local time, or the median if the two are further apart than <paramref name="maxSkew"/>; zero means no limit.</summary>
    public DateTimeOffset Correct(DateTimeOffset local, TimeSpan monotonic, TimeSpan maxSkew)
    {
        var known = Volatile.Read(ref _readings);
        if (known.IsEmpty || maxSkew == TimeSpan.Zero) return local;
        var (members, count) = (membership.Latest.Ids, 0);
        Span<long> times = stackalloc long[members.Count + 1];
        times[count++] = local.UtcTicks;
        for (var i = 0; i < members.Count; i++)
            if (known.TryGetValue(members[i], out var reading)) times[count++] = reading.TicksAtZero + monotonic.Ticks;
        times[..count].Sort();
        var median = times[(count - 1) / 2];
        return Math.Abs(local.UtcTicks - median) <= maxSkew.Ticks ? local : new DateTimeOffset(median, TimeSpan.Zero);
    }
}
