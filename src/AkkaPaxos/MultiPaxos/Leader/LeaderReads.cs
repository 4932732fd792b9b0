using Akka.Actor;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// The linearizable reads at a leader (PMMC 4, "read-only commands"). An active leader answers a replica's <see cref="ReadIndex"/> once a
/// <see cref="Confirmer"/> has made sure that it still leads, or at once where it has a lease. Another one passes it on towards the active
/// leader.
/// </summary>
/// <remarks>
/// The answer is the highest slot from which anybody can have had an answer when the read came. A write that was acknowledged before was
/// chosen, and its slot is not above that one:
/// <list type="bullet">
/// <item>What was chosen under a lower ballot the scout has found, or it is below the floor.</item>
/// <item>Of what was chosen under this ballot the commander told this leader before any replica.</item>
/// <item>Under a higher ballot nothing was chosen: the confirmer makes sure of that, and so does a lease.</item>
/// </list>
/// So a leader can answer as soon as it is adopted, and also where its acceptors can promise but not write: nobody waits for what they
/// cannot write.
/// </remarks>
/// <param name="context">The node's.</param>
/// <param name="link">How the leader sends.</param>
/// <param name="clock">The node's.</param>
/// <param name="slots">What the leader knows of slots.</param>
/// <param name="answerable">The highest slot from which anybody can have had an answer, as far as the leader knows.</param>
/// <param name="confirmer">Makes a confirmer of a ballot, with a number and the slot whose acceptors it asks.</param>
internal sealed class LeaderReads(RoleContext context, RoleLink link, IScheduler clock, LeaderSlots slots,
    Func<long> answerable, Func<Ballot, long, long, LeaderChild> confirmer)
{
    private const long NotLeading = -1; // as the slot of a ReadIndexResult

    // So many reads that were passed on may wait; who asked for the oldest asks again.
    private const int MostPassedOn = 1024;

    // Slot is the answer. The asker is null where the leader itself wants to know whether a quorum answers.
    private sealed record Read(IActorRef? Asker, long Id, Ballot Ballot, long Slot, Configuration Governing,
        TimeSpan AskedAt, LeaderChild Confirmer);

    private readonly SortedDictionary<long, Read> _reads = []; // by the number of the confirmer
    private readonly List<(IActorRef Asker, long Id)> _held = [];
    private readonly SortedDictionary<long, (IActorRef Asker, long Id)> _passedOn = [];
    private long _confirmers;

    // The numbers are higher after each start, as an answer to a read of an earlier life is none to a new one.
    private long _nextPassedOn = clock.Now.UtcTicks;

    /// <summary>What acceptors have granted the leader.</summary>
    public LeaderLease Lease { get; } = new(context.Settings);

    /// <summary>The confirmers, in the order of the reads.</summary>
    public IEnumerable<LeaderChild> Confirmers => _reads.Values.Select(r => r.Confirmer);

    /// <summary>Asks acceptors, for a read, whether the leader's ballot is still the highest.</summary>
    /// <param name="asker">Who reads; null where the leader itself wants to know whether a quorum answers.</param>
    /// <param name="id">The asker's number for the read.</param>
    /// <param name="ballot">The leader's.</param>
    /// <remarks>
    /// The acceptors asked are those of the slot after the answer. Before anybody can have an answer from there or beyond, another leader
    /// needs their promises, whatever configurations govern earlier slots (M1). Where the replica beside has not executed far enough to
    /// know that slot's configuration, the read is held.
    /// </remarks>
    public void Ask(IActorRef? asker, long id, Ballot ballot)
    {
        var slot = answerable();
        if (asker is not null && slot + 1 >= slots.Executed + context.Window)
        {
            _held.Add((asker, id));
            return;
        }
        if (asker is null && _reads.Values.Any(r => r.Asker is null)) return; // one is under way
        var now = clock.HighResMonotonicClock;
        var governing = context.Membership.At(slot + 1);
        if (asker is not null && Lease.Holds(now, governing)) Answer(asker, id, slot, ballot.Round);
        else _reads.Add(++_confirmers, new Read(asker, id, ballot, slot, governing, now, confirmer(ballot, _confirmers, slot + 1)));
    }

    /// <summary>The replica beside has executed more: asks for the reads that were held.</summary>
    public void AskHeld(Ballot ballot)
    {
        foreach (var (asker, id) in TakeHeld()) Ask(asker, id, ballot);
    }

    private List<(IActorRef Asker, long Id)> TakeHeld()
    {
        if (_held.Count == 0) return [];
        var held = _held.ToList();
        _held.Clear();
        return held;
    }

    /// <summary>A confirmer has ended: a quorum has answered.</summary>
    public void Confirmed(BallotConfirmed confirmed)
    {
        if (!_reads.Remove(confirmed.Id, out var read)) return;
        Lease.Granted(read.AskedAt, confirmed.Lease, read.Governing); // acceptors may have counted from then on
        if (read.Asker is { } asker) Answer(asker, read.Id, read.Slot, read.Ballot.Round);
    }

    /// <summary>The leader's ballot is given up.</summary>
    public void End()
    {
        foreach (var read in _reads.Values)
        {
            read.Confirmer.Stop();
            if (read.Asker is { } asker) Answer(asker, read.Id, NotLeading, 0);
        }

        foreach (var (asker, id) in TakeHeld()) Answer(asker, id, NotLeading, 0);
        _reads.Clear();
        Lease.End();
    }

    /// <summary>Passes a read on, as this leader is not active.</summary>
    /// <param name="asker">Who reads.</param>
    /// <param name="read">The read.</param>
    /// <param name="next">The node to pass it to, and whether its leader is active; null where none is known.</param>
    public void PassOn(IActorRef asker, ReadIndex read, (NodeId Node, bool Leads)? next)
    {
        if (read.Hops <= 0 || next is not var (node, leads))
        {
            Answer(asker, read.Id, NotLeading, 0);
            return;
        }

        if (_passedOn.Count >= MostPassedOn) _passedOn.Remove(_passedOn.Keys.First());
        _passedOn.Add(_nextPassedOn, (asker, read.Id));
        link.Tell(node, "leader", context.Peers.Leader(node), new ReadIndex(_nextPassedOn++, leads ? 0 : read.Hops - 1));
    }

    /// <summary>The answer to a read that was passed on.</summary>
    public void Answered(ReadIndexResult result)
    {
        if (_passedOn.Remove(result.Id, out var asked)) Answer(asked.Asker, asked.Id, result.Slot, result.Round);
    }

    private void Answer(IActorRef asker, long id, long slot, long round) =>
        link.Tell(NodeId.None, "replica", asker, new ReadIndexResult(id, slot, round));
}

/// <summary>
/// The master lease of Paxos Made Live 5.2: until when a leader may answer reads without asking acceptors. As many of them as meet every
/// quorum of phase 1 have said that they promise no other leader anything, so nothing is chosen under another ballot.
/// </summary>
/// <remarks>It is safe only while clocks keep their rates within a stated bound, so it is off unless an operator turns it on.</remarks>
/// <param name="settings">How far clocks may drift.</param>
internal sealed class LeaderLease(ProtocolSettings settings)
{
    private TimeSpan _until = TimeSpan.MinValue;
    private Configuration? _grantedBy;

    /// <summary>Whether the lease holds.</summary>
    /// <param name="now">The time by the leader's clock.</param>
    /// <param name="governing">
    /// What governs the first slot that another leader might have had decided: acceptors of other configurations bind nobody there.
    /// </param>
    public bool Holds(TimeSpan now, Configuration governing) => now < Until(governing);

    /// <summary>The end of the lease; null where a configuration's acceptors have granted none.</summary>
    public TimeSpan? Until(Configuration governing) => _until > TimeSpan.MinValue && _grantedBy!.HasQuorumsOf(governing) ? _until : null;

    /// <summary>
    /// Acceptors have granted a lease. They count from their answer by their clocks; the leader counts from before it asked, and as if its
    /// clock were as slow and theirs as fast as the bound allows.
    /// </summary>
    /// <param name="from">When the leader began to ask, by its clock.</param>
    /// <param name="lease">What each acceptor granted at least.</param>
    /// <param name="by">The configuration of these acceptors.</param>
    public void Granted(TimeSpan from, TimeSpan lease, Configuration by)
    {
        var until = from + lease * ((1 - settings.ClockDrift) / (1 + settings.ClockDrift));
        if (lease > TimeSpan.Zero && until > _until) (_until, _grantedBy) = (until, by);
    }

    /// <summary>The ballot for which it was granted is given up.</summary>
    public void End() => _until = TimeSpan.MinValue;
}
