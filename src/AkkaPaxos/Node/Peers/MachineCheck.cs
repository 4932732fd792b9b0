using System.Globalization;
using Akka.Actor;
using Akka.Event;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.Node;

/// <summary>What a hello reports of the sender's machine.</summary>
/// <param name="Time">Its wall clock.</param>
/// <param name="HasIcu">Whether it sorts strings linguistically, unlike .NET's invariant globalization mode.</param>
/// <param name="Runtime">Its runtime.</param>
internal sealed record MachineReport(DateTimeOffset Time, bool HasIcu, RuntimeId Runtime);

/// <summary>The part of the handshake that compares the members' clocks and globalization modes, and warns if they disagree.</summary>
internal sealed class MachineCheck(PaxosSettings settings, bool isTyped, ITimeProvider clock, ILoggingAdapter log)
{
    // The hellos that queued up during a pause look like a skew until fresh ones arrive.
    private static readonly TimeSpan WarnAfter = TimeSpan.FromSeconds(3);
    private static readonly bool HasIcu = CultureInfo.InvariantCulture.CompareInfo.Compare("a", "B") < 0;

    private TimeSpan? _skewedSince;
    private bool _hasWarnedOfSkew;
    private bool _hasWarnedOfIcu;

    public MachineReport Own => new(clock.Now, HasIcu, RuntimeId.Own);

    public void Add(NodeId peer, MachineReport report)
    {
        settings.Membership.Clocks.Record(peer, report.Time, clock.MonotonicClock);
        settings.Membership.Runtimes.RecordPeer(peer, report.Runtime);
        WarnOfSkew();
        if (!isTyped || report.HasIcu == HasIcu || _hasWarnedOfIcu) return;
        _hasWarnedOfIcu = true;
        log.Warning("node {0} sorts strings with ICU and node {1} without, so handlers of group {2} must compare them ordinally; set "
            + "InvariantGlobalization alike on all nodes",
            HasIcu ? settings.NodeId : peer, HasIcu ? peer : settings.NodeId, settings.Group);
    }

    private void WarnOfSkew()
    {
        var (local, now) = (clock.Now, clock.MonotonicClock);
        var skew = local - settings.Membership.Clocks.Correct(local, now, settings.Protocol.MaxClockSkew);
        if (skew == TimeSpan.Zero) (_skewedSince, _hasWarnedOfSkew) = (null, false);
        else if (now - (_skewedSince ??= now) >= WarnAfter && !_hasWarnedOfSkew)
        {
            _hasWarnedOfSkew = true;
            log.Warning("the clock of node {0} is {1:0} s {2} the other members of group {3}, so it uses their time; correct the clocks",
                settings.NodeId, skew.Duration().TotalSeconds, skew > TimeSpan.Zero ? "ahead of" : "behind", settings.Group);
        }
    }
}
