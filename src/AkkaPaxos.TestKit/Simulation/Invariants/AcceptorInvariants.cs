using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using static AkkaPaxos.TestKit.Simulation.ClusterObserver;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>Checks that each acceptor keeps its promises, votes and leases (A1 to A3, E3), and stores them first (S1).</summary>
/// <remarks>
/// An acceptor's state is that of its journal if it writes the standard events, and its replies are compared with that. Otherwise its
/// replies are all that is known of it.
/// </remarks>
internal sealed class AcceptorInvariants(ClusterObserver observer)
{
    private readonly Dictionary<string, AcceptorState> _acceptors = [];

    private sealed class AcceptorState
    {
        public Ballot Promised { get; set; } = Ballot.Bottom;

        public int PromisedInStep { get; set; }

        public long TruncatedBelow { get; set; } = 1;

        /// <summary>All ballots under which it has accepted, by slot.</summary>
        public Dictionary<long, SortedSet<Ballot>> Accepted { get; } = [];

        public long HighestSlot { get; set; }

        /// <summary>The last read lease that it has granted, by its node's clock.</summary>
        public (NodeId Holder, SimulatedNode Node, TimeSpan Until)? Lease { get; set; }

        public bool HasAccepted(long slot, Ballot ballot) => Accepted.TryGetValue(slot, out var ballots) && ballots.Contains(ballot);
    }

    /// <summary>Whether a node's acceptor has done anything with its present disk.</summary>
    public bool HasRun(string node) => _acceptors.ContainsKey(node);

    public void AddNode(string node) => StateOf(node);

    public void Forget(string node) => _acceptors.Remove(node);

    // ---- changes of state ----

    public void OnPromised(string node, Ballot ballot)
    {
        observer.Seen |= Evidence.Promises;
        // After a restart an acceptor knows only its ballot's leader, so a lease may end once it has accepted under another.
        if (StateOf(node) is { Lease: var (holder, grantor, until) } state && state.Promised.Leader == holder)
            observer.Check("E3", ballot.Leader == holder || grantor.MonotonicClock >= until,
                () => $"{node} promised {ballot} before the lease that it had granted to n{holder} expired");
        Adopt(node, ballot);
        observer.Ballots.OnAdopted(node, ballot);
    }

    public void OnAccepted(string node, PValue pvalue)
    {
        observer.Seen |= Evidence.Votes;
        var state = StateOf(node);
        observer.Epochs.CheckAccepted(node, pvalue);
        observer.Check("A2", pvalue.Ballot >= state.Promised,
            () => $"{node} accepted {pvalue.Ballot} in slot {pvalue.Slot} after it promised {state.Promised}", state.PromisedInStep);
        Adopt(node, pvalue.Ballot);
        if (!state.Accepted.TryGetValue(pvalue.Slot, out var ballots)) state.Accepted.Add(pvalue.Slot, ballots = []);
        state.HighestSlot = Math.Max(state.HighestSlot, pvalue.Slot);
        ballots.Add(pvalue.Ballot);
        observer.Values.OnVote(node, pvalue);
    }

    public void OnTruncated(string node, AcceptorTruncated truncated)
    {
        var (state, below) = (StateOf(node), truncated.BelowSlot);
        for (var slot = state.TruncatedBelow; slot < below && observer.Sees(Evidence.Votes); slot++)
            observer.Check("A3", observer.Log[slot] is not null, () => $"{node} truncated below {below}, but slot {slot} is not chosen");
        observer.Check("A3", below <= state.TruncatedBelow || observer.Disks.HasQuorumSaved(below),
            () => $"{node} truncated below {below}, beyond a majority's snapshots: {observer.Disks.DescribeSnapshots()}");
        state.TruncatedBelow = Math.Max(state.TruncatedBelow, below);
        Adopt(node, truncated.Promised);
    }

    private void Adopt(string node, Ballot ballot)
    {
        var state = StateOf(node);
        observer.Check("A1", ballot >= state.Promised, () => $"{node} went from ballot {state.Promised} back to {ballot}",
            state.PromisedInStep);
        if (ballot <= state.Promised) return;
        state.Promised = ballot;
        state.PromisedInStep = observer.Step;
    }

    // ---- replies ----

    /// <summary>A reply has the acceptor's ballot. The verb is for the violation's text.</summary>
    public void OnBallotReplied(string node, Ballot ballot, string verb)
    {
        observer.Seen |= Evidence.PromiseReplies;
        var state = StateOf(node);
        observer.Disks.CheckVoter(node);
        var stored = state.Promised;
        // A vote adopts its ballot too, so a journal with promises shows the ballot only if it also has the votes.
        var proof = observer.Sees(Evidence.StoredPromises) ? Evidence.StoredVotes : Evidence.StoredPromises;
        observer.CheckGiven(proof, "S1", stored >= ballot, () => $"{node} {verb} {ballot}, but its disk has {stored}");
        if (!observer.Sees(Evidence.StoredPromises)) OnPromised(node, ballot);
    }

    /// <summary>A reply implies a vote, but may lack its value.</summary>
    public void CheckVoteStored(string node, long slot, Ballot ballot, bool mayBeTruncated = false)
    {
        var state = StateOf(node);
        observer.CheckGiven(Evidence.StoredVotes, "S1", (mayBeTruncated && slot < state.TruncatedBelow) || state.HasAccepted(slot, ballot),
            () => $"{node} reports accepting {ballot} in slot {slot}, which is not on its disk");
    }

    public void OnVoteReplied(string node, PValue pvalue)
    {
        observer.Seen |= Evidence.VoteReplies;
        CheckVoteStored(node, pvalue.Slot, pvalue.Ballot);
        CountUnlessJournaled(node, pvalue);
    }

    /// <summary>Counts a vote of an acceptor whose journal does not show its votes.</summary>
    public void CountUnlessJournaled(string node, PValue pvalue)
    {
        if (observer.Sees(Evidence.StoredVotes)) return;
        if (!StateOf(node).HasAccepted(pvalue.Slot, pvalue.Ballot)) OnAccepted(node, pvalue);
        else observer.Values.OnProposed(pvalue, $"{node} accepted");
    }

    /// <summary>A promise must have what the acceptor has accepted before it in the slots that it covers.</summary>
    public void CheckComplete(string node, Ballot promised, IEnumerable<PValue> reported, long firstSlot, long lastSlot)
    {
        observer.Seen |= Evidence.PromisedPValues;
        var state = StateOf(node);
        var bySlot = reported.ToLookup(pvalue => pvalue.Slot, pvalue => pvalue.Ballot);
        for (var slot = firstSlot; slot <= Math.Min(lastSlot, state.HighestSlot); slot++)
        {
            if (!state.Accepted.TryGetValue(slot, out var ballots)) continue;
            var before = ballots.LastOrDefault(ballot => ballot < promised, Ballot.Bottom);
            if (before == Ballot.Bottom) continue;
            observer.Check("A3", bySlot[slot].Any(ballot => ballot >= before),
                () => $"{node} promised {promised} without reporting that it had accepted {before} in slot {slot}");
        }
    }

    public void OnLeaseGranted(SimulatedNode node, Confirmed grant, string to)
    {
        var state = StateOf(node.Name);
        observer.Check("S1", state.Promised >= grant.Promised && grant.Promised.Leader == IdOf(to),
            () => $"{node.Name} grants {to} a lease, but its disk has ballot {state.Promised}");
        state.Lease = (IdOf(to), node, node.MonotonicClock + grant.Lease);
    }

    private AcceptorState StateOf(string node)
    {
        if (!_acceptors.TryGetValue(node, out var state)) _acceptors.Add(node, state = new AcceptorState());
        return state;
    }
}
