using Akka.Actor;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>Why a leader asks a quorum of acceptors whether a ballot is still the highest.</summary>
internal enum ProbeReason
{
    /// <summary>A linearizable read needs proof that the leader still leads.</summary>
    Read,

    /// <summary>No quorum has replied to the active leader for a timeout.</summary>
    CheckQuorum,

    /// <summary>The active leader renews its master lease.</summary>
    MasterLease,

    /// <summary>A node checks that it reaches a quorum before it preempts the active leader.</summary>
    Takeover,

    /// <summary>A node with a new disk learns which rounds it may have used before.</summary>
    NewDisk,

    /// <summary>Too few leaders answer a poll, so the node checks whether their acceptors do.</summary>
    UnansweredPoll,
}

/// <summary>What a successful probe proves: when it started, no ballot above <paramref name="Ballot"/> had been adopted.</summary>
/// <param name="Reason">Why the probe was started.</param>
/// <param name="Ballot">The ballot that was probed.</param>
/// <param name="Slot">The <see cref="QuorumProbe.ReadSlot"/> when the probe started.</param>
/// <param name="Read">The read that waits, if the reason is <see cref="ProbeReason.Read"/>.</param>
internal readonly record struct ProbeResult(ProbeReason Reason, Ballot Ballot, long Slot, LeaderRead? Read);

/// <summary>
/// A leader's probes in flight. Each has a <see cref="Confirmer"/>, which asks a quorum whether a ballot is still the highest. A successful
/// probe extends the <see cref="Lease"/>; a failed one reaches the leader as <see cref="Preempted"/>.
/// </summary>
/// <remarks>
/// Each read has its own probe, because only replies sent after the read arrived prove anything about it. All other reasons share one.
/// <para>
/// A probe asks the acceptors of the slot after <see cref="ReadSlot"/>. Another leader needs their promises before a client can get a
/// response from that slot or a later one, whichever configurations govern earlier slots (M1).
/// </para>
/// </remarks>
/// <param name="context">The node's context.</param>
/// <param name="clock">The node's clock.</param>
/// <param name="readSlot">Returns <see cref="ReadSlot"/>.</param>
/// <param name="spawnConfirmer">Spawns a confirmer, given the ballot, the probe's id and the slot whose acceptors it asks.</param>
/// <param name="finished">Gets each confirmer that has succeeded.</param>
internal sealed class QuorumProbe(RoleContext context, ITimeProvider clock, Func<long> readSlot,
    Func<Ballot, long, long, LeaderChild> spawnConfirmer, Action<LeaderChild> finished)
{
    private sealed record Probe(ProbeReason Reason, Ballot Ballot, long Slot, IActorRef? Replica, long ReadId, Configuration Governing,
        TimeSpan StartedAt, LeaderChild Confirmer)
    {
        public LeaderRead? Read => Replica is null ? null : new LeaderRead(Replica, ReadId);
    }

    private readonly SortedDictionary<long, Probe> _probes = []; // by id
    private long _lastId;

    /// <summary>The lease that acceptors have granted in their replies.</summary>
    public LeaderLease Lease { get; } = new(context.Settings);

    /// <summary>The highest slot from which a client can have received a response, as far as the leader knows.</summary>
    public long ReadSlot => readSlot();

    public bool IsInFlight => _probes.Count > 0;

    /// <summary>The confirmers in flight, oldest first.</summary>
    public IEnumerable<LeaderChild> Confirmers => _probes.Values.Select(p => p.Confirmer);

    /// <summary>Whether a probe may never complete: a watching leader resends nothing, and the voters that it asks may have left.</summary>
    public bool IsStalled => _probes.Values.Any(p => clock.HighResMonotonicClock - p.StartedAt > context.Settings.LeaderTimeoutMax);

    /// <summary>Starts a probe for one of the leader's own reasons, unless such a probe is already in flight.</summary>
    public void Start(ProbeReason reason, Ballot ballot)
    {
        var slot = ReadSlot;
        if (_probes.Values.Any(p => p.Reason != ProbeReason.Read)) return;
        Add(reason, ballot, slot, default, clock.HighResMonotonicClock, context.Membership.At(slot + 1));
    }

    /// <summary>Confirms the ballot for a read that arrived when <see cref="ReadSlot"/> was <paramref name="slot"/>.</summary>
    /// <returns>The result, if the lease already proves it; null if a probe was started.</returns>
    public ProbeResult? ConfirmRead(LeaderRead read, Ballot ballot, long slot)
    {
        var now = clock.HighResMonotonicClock;
        var governing = context.Membership.At(slot + 1);
        var trustsClocks = context.Settings.ReadLease > TimeSpan.Zero; // a master's lease alone serves no read
        if (trustsClocks && Lease.Holds(now, governing)) return new ProbeResult(ProbeReason.Read, ballot, slot, read);
        Add(ProbeReason.Read, ballot, slot, read, now, governing);
        return null;
    }

    private void Add(ProbeReason reason, Ballot ballot, long slot, LeaderRead read, TimeSpan now, Configuration governing)
    {
        var id = ++_lastId;
        _probes.Add(id, new Probe(reason, ballot, slot, read.Replica, read.Id, governing, now, spawnConfirmer(ballot, id, slot + 1)));
    }

    /// <summary>Completes the probe that a quorum has answered, and extends the lease.</summary>
    /// <returns>The result; null if the probe was cancelled.</returns>
    public ProbeResult? Complete(BallotConfirmed confirmed)
    {
        if (!_probes.Remove(confirmed.Id, out var probe)) return null;
        finished(probe.Confirmer);
        Lease.Granted(probe.StartedAt, confirmed.Lease, probe.Governing); // acceptors may have counted from the start of the probe
        return new ProbeResult(probe.Reason, probe.Ballot, probe.Slot, probe.Read);
    }

    /// <summary>Cancels all probes and ends the lease.</summary>
    /// <returns>The confirmers to stop, oldest first, each with its read, if any.</returns>
    public IReadOnlyList<(LeaderChild Confirmer, LeaderRead? Read)> CancelAll()
    {
        var cancelled = _probes.Values.Select(p => (p.Confirmer, p.Read)).ToList();
        _probes.Clear();
        Lease.End();
        return cancelled;
    }
}
