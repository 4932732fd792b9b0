namespace AkkaPaxos.Typed;

/// <summary>The time by which a group's <see cref="IdempotencyKeys"/> expire: the log's time without the outages of the group.</summary>
/// <remarks>
/// While there are keys, the leader advances this clock at every <see cref="IntervalMs"/>. So a much longer gap is an outage, during which
/// no caller could retry. It still counts for a moment, or a service that stops after each request would keep its keys without end.
/// </remarks>
/// <param name="OutagesMs">How far it is behind the log's time.</param>
/// <param name="AdvancedMs">The log's time at its last advance; 0 if it is not running, as before revision 5.</param>
internal readonly record struct KeyClock(long OutagesMs, long AdvancedMs)
{
    public const long MinIntervalMs = 20_000;

    private const long OutageCountsMs = 1000;

    public long NowMs => AdvancedMs - OutagesMs;

    public static KeyClock Of(StateStore store) =>
        store.Find(Keys.KeyClock).Span is { IsEmpty: false } row ? new(Keys.ReadNumber(ref row), Keys.ReadNumber(ref row)) : default;

    /// <summary>Its row. Of two rows, the greater one has more outages.</summary>
    public byte[] ToRow() => Keys.Join(Keys.Number(OutagesMs), Keys.Number(AdvancedMs));

    /// <summary>Grows with the time until the first key expires, so that long-lived keys leave a group idle.</summary>
    public long IntervalMs(long firstExpiryMs) => Math.Max(MinIntervalMs, (firstExpiryMs - NowMs) / 10);

    /// <param name="logTimeMs">The log's time, which an operator may have set back.</param>
    /// <param name="firstExpiryMs">When the first key expires, by this clock; 0 if there is none.</param>
    public KeyClock AdvancedTo(long logTimeMs, long firstExpiryMs)
    {
        if (AdvancedMs == 0 || firstExpiryMs == 0) return new(0, logTimeMs);
        var gapMs = logTimeMs - AdvancedMs;
        var countedMs = gapMs > 2 * IntervalMs(firstExpiryMs) ? OutageCountsMs : Math.Max(0, gapMs);
        return new(Math.Max(0, OutagesMs + gapMs - countedMs), logTimeMs);
    }
}
