using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// The master lease of Paxos Made Live 5.2: the time until which a leader may answer reads without asking acceptors. Acceptors that
/// intersect every phase 1 quorum have agreed to promise nothing to another leader, so nothing is chosen under another ballot.
/// </summary>
/// <remarks>It is safe only while clock rates stay within a stated bound, so reads use it only on request.</remarks>
/// <param name="settings">The bound on clock drift.</param>
internal sealed class LeaderLease(ProtocolSettings settings)
{
    private TimeSpan _until = TimeSpan.MinValue;
    private Configuration? _grantedBy;

    /// <summary>Whether the lease holds.</summary>
    /// <param name="now">The time by the leader's clock.</param>
    /// <param name="governing">
    /// The configuration of the first slot that another leader could get chosen. A lease from other acceptors does not protect that slot.
    /// </param>
    public bool Holds(TimeSpan now, Configuration governing) => now < Until(governing);

    /// <summary>The end of the lease; null if this configuration's acceptors have granted none.</summary>
    public TimeSpan? Until(Configuration governing) => _until > TimeSpan.MinValue && _grantedBy!.HasQuorumsOf(governing) ? _until : null;

    /// <summary>
    /// Records a lease that acceptors have granted. They count from their reply by their clocks. The leader counts from before it asked,
    /// and assumes that its clock is as slow, and theirs as fast, as the bound allows.
    /// </summary>
    /// <param name="from">When the leader began to ask, by its clock.</param>
    /// <param name="lease">The shortest duration that one of the acceptors granted.</param>
    /// <param name="by">The configuration of these acceptors.</param>
    public void Granted(TimeSpan from, TimeSpan lease, Configuration by)
    {
        var until = from + lease * ((1 - settings.ClockDrift) / (1 + settings.ClockDrift));
        if (lease > TimeSpan.Zero && until > _until) (_until, _grantedBy) = (until, by);
    }

    /// <summary>Ends the lease, because its ballot has ended.</summary>
    public void End() => _until = TimeSpan.MinValue;
}
