using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>The configurations whose acceptors a leader's scout asked. Their promises count only for the slots they govern (M1).</summary>
/// <param name="membership">Which configuration governs which slot, as far as the node knows.</param>
internal sealed class ScoutedConfigurations(Membership membership)
{
    private ConfigurationHistory _scouted = membership.History;
    private long _from = 1;
    private long _settled = -1; // the version of the configuration that governs all remaining slots, once the scout has asked it

    /// <summary>Whether the membership is unchanged since the scouted configurations covered all remaining slots.</summary>
    public bool AreSettled => _settled == membership.Latest.Version;

    /// <summary>Records that a scout asks every configuration known to govern <paramref name="from"/> or a later slot.</summary>
    public void Begin(long from) => (_scouted, _from) = (membership.History, from);

    /// <summary>Whether one of them governs no remaining slot.</summary>
    /// <param name="executed">All slots below this one are executed.</param>
    public bool IncludeObsolete(long executed) => _scouted.From(_from).Count() > _scouted.From(Math.Max(_from, executed)).Count();

    /// <summary>Compares them with the current membership, and updates <see cref="AreSettled"/>.</summary>
    /// <param name="from">The first slot for which the leader may propose.</param>
    /// <param name="executed">All slots below this one are executed.</param>
    /// <returns>Whether each configuration from that slot on was scouted, or has the quorums of one that was.</returns>
    public bool Revalidate(long from, long executed)
    {
        var now = membership.History;
        if (now.From(from).Any(c => !_scouted.From(from).Any(c.HasQuorumsOf))) return false;
        if (now.LatestFrom <= executed) _settled = now.Latest.Version;
        return true;
    }
}
