using Akka.Actor;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>A <see cref="ReadIndex"/> that the leader has not answered yet.</summary>
/// <param name="Replica">Its sender: a replica, or a leader that forwards for one.</param>
/// <param name="Id">The sender's id for the read.</param>
internal readonly record struct LeaderRead(IActorRef Replica, long Id);

/// <summary>
/// Linearizable reads at a leader (PMMC 4, "read-only commands"). An active leader answers a <see cref="ReadIndex"/> once a
/// <see cref="QuorumProbe"/> or its lease shows that it still leads. Any other leader forwards it towards the active one.
/// </summary>
/// <remarks>
/// The answer is the highest slot from which a client can have received a response when the read arrived. A write that was acknowledged
/// earlier was chosen, and its slot is not above that one:
/// <list type="bullet">
/// <item>If it was chosen under a lower ballot, the scout found it, or it is below the floor.</item>
/// <item>If it was chosen under this ballot, the commander notified this leader before any replica.</item>
/// <item>Nothing was chosen under a higher ballot: the probe or the lease proves that.</item>
/// </list>
/// So a leader can answer as soon as it is adopted, even if its acceptors can promise but not write: no read waits for such a write.
/// </remarks>
/// <param name="context">The node's context.</param>
/// <param name="link">Sends in the leader's name.</param>
/// <param name="clock">The node's clock.</param>
/// <param name="slots">The leader's proposals.</param>
/// <param name="probes">The leader's probes.</param>
internal sealed class LeaderReads(RoleContext context, RoleLink link, ITimeProvider clock, LeaderSlots slots, QuorumProbe probes)
{
    private const long NotLeading = -1; // as the slot of a ReadIndexResult

    // Beyond this the oldest forwarded read is dropped, and its sender retries.
    private const int MaxForwarded = 1024;

    private readonly List<LeaderRead> _held = [];
    private readonly SortedDictionary<long, LeaderRead> _forwarded = [];

    // Ids grow across restarts, so that a late answer to an earlier incarnation matches no new read.
    private long _nextForwardedId = clock.Now.UtcTicks;

    /// <summary>
    /// Serves a read at the active leader. It is held if the local replica has not executed enough to know which acceptors to probe.
    /// </summary>
    public void Serve(LeaderRead read, Ballot ballot)
    {
        var slot = probes.ReadSlot;
        if (slot + 1 >= slots.Executed + context.Window) _held.Add(read);
        else if (probes.ConfirmRead(read, ballot, slot) is { } result) OnConfirmed(result);
    }

    /// <summary>Retries the held reads, after the local replica has advanced.</summary>
    public void ServeHeld(Ballot ballot)
    {
        foreach (var read in TakeHeld()) Serve(read, ballot);
    }

    /// <summary>Answers the read that waits for this result.</summary>
    public void OnConfirmed(ProbeResult result)
    {
        if (result.Read is { } read) Answer(read, result.Slot, result.Ballot.Round);
    }

    /// <summary>Cancels all probes, ends the lease, and rejects the reads that are held or wait for a probe.</summary>
    public void CancelReadsAndProbes()
    {
        foreach (var (confirmer, waiting) in probes.CancelAll())
        {
            confirmer.Stop();
            if (waiting is { } read) Reject(read);
        }

        foreach (var read in TakeHeld()) Reject(read);
    }

    /// <summary>Forwards a read, because this leader is not active.</summary>
    /// <param name="read">The read.</param>
    /// <param name="hops">How many more times it may be forwarded.</param>
    /// <param name="next">The node to forward it to, and whether its leader is active; null if none is known.</param>
    public void Forward(LeaderRead read, int hops, (NodeId Node, bool Leads)? next)
    {
        if (hops <= 0 || next is not var (node, leads))
        {
            Reject(read);
            return;
        }

        if (_forwarded.Count >= MaxForwarded) _forwarded.Remove(_forwarded.Keys.First());
        _forwarded.Add(_nextForwardedId, read);
        link.Tell(node, "leader", context.Peers.Leader(node), new ReadIndex(_nextForwardedId++, leads ? 0 : hops - 1));
    }

    /// <summary>Relays the answer to a forwarded read.</summary>
    public void OnForwardedResult(ReadIndexResult result)
    {
        if (_forwarded.Remove(result.Id, out var read)) Answer(read, result.Slot, result.Round);
    }

    private LeaderRead[] TakeHeld()
    {
        var held = _held.ToArray();
        _held.Clear();
        return held;
    }

    private void Reject(LeaderRead read) => Answer(read, NotLeading, 0);

    private void Answer(LeaderRead read, long slot, long round) =>
        link.Tell(NodeId.None, "replica", read.Replica, new ReadIndexResult(read.Id, slot, round));
}
