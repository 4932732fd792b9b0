namespace AkkaPaxos.Node;

/// <summary>The revision at which a restored store continues. It grows with the clock, so a later restore gets a higher one.</summary>
/// <remarks>The rate is above a store's lasting rate of writes, and reaches <see cref="MaxExactInLua"/> only in 2089.</remarks>
internal static class ClockRevision
{
    /// <summary>Lua's cjson writes 14 digits, so from here on its clients watch from a rounded revision.</summary>
    public const long MaxExactInLua = 100_000_000_000_000;

    private const long PerSecond = 50_000;
    private static readonly DateTimeOffset Start = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    /// <param name="revision">The source's revision, which imports or earlier restores may have put ahead of the clock.</param>
    /// <param name="lastWrite">The time of the source's last write; null if it is unknown.</param>
    /// <param name="now">The time of the restore.</param>
    public static long Above(long revision, DateTimeOffset? lastWrite, DateTimeOffset now)
    {
        var written = lastWrite is { } time && time > Start ? time : Start;
        return Math.Max(Since(Start), revision + Since(written));

        long Since(DateTimeOffset then) => (long)(Math.Max(0, (now - then).TotalSeconds) * PerSecond);
    }
}
