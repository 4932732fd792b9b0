using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using static AkkaPaxos.TestKit.Simulation.ClusterObserver;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>Passes the steps that the standard messages and journal events stand for to the checks, whichever role uses them.</summary>
internal sealed class StandardSteps(ClusterObserver observer)
{
    // The ballot of each actor's requests to acceptors; null if it has used several.
    private readonly Dictionary<(ActorPath Actor, long Uid), Ballot?> _askedUnder = [];
    private readonly Dictionary<string, long> _slotOut = [];

    /// <summary>
    /// One actor, from its start to its end. Its uid is random and differs when a run is replayed, so it is compared and never shown.
    /// </summary>
    private sealed record Life(ActorPath Actor, int NodeStart)
    {
        private long Uid { get; } = Actor.Uid;

        public override string ToString() => $"{Actor.ToStringWithoutAddress()} of {Actor.Address.System}'s start {NodeStart}";
    }

    public void OnStored(string node, object record)
    {
        switch (record)
        {
            // The log of an older copy repeats the writes that were in flight at its crash. Only its disk records are new.
            case AcceptorPromised or AcceptorAccepted or AcceptorTruncated or SlotsExecuted or SavedSnapshot
                when observer.Disks.HasOlderCopy(node):
                break;
            case AcceptorPromised e:
                observer.Seen |= Evidence.StoredPromises;
                observer.Acceptors.OnPromised(node, e.Ballot);
                break;
            case AcceptorAccepted e:
                observer.Seen |= Evidence.StoredVotes;
                observer.Acceptors.OnAccepted(node, e.PValue);
                observer.Replicas.OnDigestStored(node, e.Digest);
                break;
            case SlotsExecuted { ForgetsDigests: true }: observer.Replicas.ForgetDigests(node); break;
            case SlotsExecuted e: observer.Replicas.OnDigestStored(node, e.Digest); break;
            case AcceptorTruncated e: observer.Acceptors.OnTruncated(node, e); break;
            case SavedSnapshot e: observer.Disks.OnSnapshot(node, e); break;
            case DiskStarted or StartWelcomed
                or DiskMarked or FoundingRecorded or ClusterFounded or ClusterJoined or MembersChanged or PeerStarted:
                observer.Disks.OnDiskRecord(node, record);
                break;
        }
    }

    public void OnSent(SimulatedNode from, object message, ActorPath? sender, ActorPath receiver)
    {
        var node = from.Name;
        switch (message)
        {
            case Prepare m when sender is not null:
                NoteRequest(sender, m.Ballot);
                observer.Ballots.OnPhase1(node, m.Ballot, new Life(sender, from.Starts));
                break;
            case Accept m when sender is not null:
                NoteRequest(sender, m.PValue.Ballot);
                observer.Ballots.OnPhase2(node, m.PValue, new Life(sender, from.Starts), receiver.Address.System);
                break;
            case Promise m when IsOwnReply(from, m.From): OnPromise(node, m, receiver); break;
            case Accepted m when IsOwnReply(from, m.From):
                observer.Acceptors.OnBallotReplied(node, m.Promised, "reports ballot");
                if (!HasAskedUnder(receiver, m.Promised)) break;
                observer.Seen |= Evidence.VoteReplies;
                observer.Acceptors.CheckVoteStored(node, m.Slot, m.Promised, mayBeTruncated: true);
                break;
            case Decision m: OnDecisions(node, [m]); break;
            case Decisions m: OnDecisions(node, m.Entries); break;
            case Recalled m: OnDecisions(node, m.Entries); break;
            case Progress m when observer.Executions.IsTotal:
                observer.Replicas.OnState(node, m.From, m.SlotOut, m.Checksum, m.Digest);
                observer.Replicas.OnExecuted(node, m.SlotOut);
                break;
            case Reconfigure { Force: true } m: observer.Membership.OnForced(m.Changes); break;
            // A leader may pass this on to a child after the replica has reported a later slot.
            case Executed m when receiver.Name.AsSpan().TrimEnd("-0123456789") is "leader": _slotOut[node] = m.SlotOut; break;
            case Propose m:
                if (m.Value.Configuration is { } configuration) observer.Membership.OnProposed(node, configuration);
                // Only the standard replica is known to send Executed before each proposal that needs it.
                if (observer.IsStandard("replica")) observer.Replicas.OnProposed(node, m.Slot, _slotOut.GetValueOrDefault(node, 1));
                break;
        }
    }

    /// <summary>Takes a replica's slotOut from a message that its leader never read. It may be an old one that waited there.</summary>
    public void ExecutedAtLeast(string node, long slotOut) => _slotOut[node] = Math.Max(slotOut, _slotOut.GetValueOrDefault(node, 1));

    public void Forget(string node) => _slotOut.Remove(node);

    private void OnDecisions(string node, IEnumerable<Decision> decisions)
    {
        foreach (var decision in decisions) observer.Replicas.OnDecided(node, decision.Slot, decision.Ballot, decision.Value);
    }

    private void OnPromise(string node, Promise promise, ActorPath scout)
    {
        observer.Acceptors.OnBallotReplied(node, promise.Promised, "promised");
        foreach (var pvalue in promise.Accepted) observer.Acceptors.CheckVoteStored(node, pvalue.Slot, pvalue.Ballot);
        if (!HasAskedUnder(scout, promise.Promised)) return;
        // The truncation point is the reply's own, because forgetting it is a loss too.
        observer.Acceptors.CheckComplete(node, promise.Promised, promise.Accepted, Math.Max(promise.FromSlot, promise.TruncatedBelow),
            promise.NextSlot > 0 ? promise.NextSlot - 1 : long.MaxValue);
    }

    // A relayed reply was checked when its acceptor sent it. Without the journal, a late one would look like a broken promise.
    private bool IsOwnReply(SimulatedNode from, NodeId acceptor) => acceptor == IdOf(from.Name)
        && (observer.Sees(Evidence.StoredPromises) || from.Current?.Speaker(null).Split('/')[0].Split('.')[^1] == "acceptor");

    private void NoteRequest(ActorPath actor, Ballot ballot)
    {
        if (!_askedUnder.TryAdd((actor, actor.Uid), ballot) && !HasAskedUnder(actor, ballot)) _askedUnder[(actor, actor.Uid)] = null;
    }

    // Otherwise a reply with this ballot may be a rejection.
    private bool HasAskedUnder(ActorPath actor, Ballot ballot) => _askedUnder.GetValueOrDefault((actor, actor.Uid)) == ballot;
}
