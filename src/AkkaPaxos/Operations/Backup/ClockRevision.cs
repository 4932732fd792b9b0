namespace AkkaPaxos.Node;

/// <summary>The revision at which a restored store continues. It grows with the clock, so a later restore gets a higher one.</summary>
internal sealed class ClockRevision(DateTimeOffset start, long perSecond)
{
    /// <summary>Lua's cjson writes 14 digits, so from here on its clients watch from a rounded revision.</summary>
    public const long MaxExactInLua = 100_000_000_000_000;

    /// <summary>Its rate is above a store's lasting rate of writes, and reaches <see cref="MaxExactInLua"/> only in 2089.</summary>
    public static ClockRevision OfStore { get; } = new(new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero), 50_000);

    /// <summary>The tokens of an empty store of leases count from the Unix time in microseconds, so a restore must use that too.</summary>
    public static ClockRevision OfLeases { get; } = new(DateTimeOffset.UnixEpoch, 1_000_000);

    /// <param name="revision">The source's revision, which imports or earlier restores may have put ahead of the clock.</param>
    /// <param name="lastWrite">The time of the source's last write; null if it is unknown.</param>
    /// <param name="now">The time of the restore.</param>
    public long Above(long revision, DateTimeOffset? lastWrite, DateTimeOffset now)
    {
        var written = lastWrite is { } time && time > start ? time : start;
        return Math.Max(Since(start), revision + Since(written));

        long Since(DateTimeOffset then) => (long)(Math.Max(0, (now - then).TotalSeconds) * perSecond);
    }
}
