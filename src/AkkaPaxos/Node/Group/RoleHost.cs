using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Node;

/// <summary>Connects one start of a role to its node.</summary>
/// <remarks>A new disk gets new skips and versions. The host keeps those of its own disk, so a stopping role cannot change them.</remarks>
internal sealed class RoleHost(GroupRuntime group, SkipAgreement skips, MemberVersions versions, DroppedVotes dropped) : IRoleHost
{
    private SpillFile? _spilledResults;

    public bool IsPeriodic => group.Work.IsPeriodic;

    public bool IsStopping => group.IsStopping;

    public bool HasDueWork => group.HasDueWork();

    public DelayMemory JournalDelays => group.Node.JournalDelays;

    public RoleMemory Memory { get; } = group.Memory;

    public ISkips Skips { get; } =
        new ReplicaSkips(skips, group.Settings.NodeId, group.Settings.Group, group.Settings.Membership, group.Logger);

    public bool IsMonitored(NodeId node) => !IsPeriodic && group.Node.PeerTable.IsReachable(node);

    public void CheckPeer(NodeId node) => group.Node.Monitor.Tell(new PeerMonitor.Check(node), ActorRefs.NoSender);

    public void ObservePeer(NodeId node)
    {
        if (!IsPeriodic) group.Node.Monitor.Tell(new PeerMonitor.Observe(node), ActorRefs.NoSender);
    }

    public bool TryPost(NodeId peer, Progress report)
    {
        if (IsPeriodic || group.Settings.Membership.Latest.Find(peer) is null) return false; // it gets no heartbeats
        if (group.Peers.IsAdmitted(peer)) group.Node.Monitor.Tell(new PeerMonitor.Post(peer, group.Settings.Group, report), null);
        return true;
    }

    public void Publish(long slotOut, bool isIdle) => group.Work.Publish(slotOut, isIdle);

    public void Request(Review review) => group.Work.Request(review);

    public void RequestCheck() => group.Work.RequestCheck();

    public Func<Value, Value> NewSpill()
    {
        var (accepted, file) = (group.Node.Memory.Accepted, NewSpillFile("accepted"));
        return value => file is not null && accepted.Used > accepted.Limit ? file.Spill(value) : value;
    }

    public Value Load(Value value) => SpillFile.Load(value);

    public ReadOnlyMemory<byte>? TrySpill(ReadOnlyMemory<byte> result) => (_spilledResults ??= NewSpillFile("results"))?.TrySpill(result);

    private SpillFile? NewSpillFile(string content) =>
        group.Node.Memory.SpillDirectory is { } directory ? new(Path.Combine(directory, $"{group.Settings.Group}-{content}.spill")) : null;

    public (int Version, bool IsPartial) CommonVersion(bool isNew) =>
        versions.Common(group.Settings.Membership.Latest.Ids, group.Settings.NodeId, isNew);

    public void OnLogVerified() => versions.MarkRunning();

    public bool TakesWrites(long slot) => RestoreGate.TakesWrites(group.Settings, slot);

    public void CountDropped(DroppedVote reason) => dropped.Add(reason);

    public void RecordPhase1(Ballot ballot, MessageSent message) => group.Elections.Add(ballot, message);

    public void NotifySubscribers(IStateMachine state, AppliedAt at, Action<ReadOnlyMemory<byte>, Exception> failed) =>
        group.Subscriptions.Push(state, at, failed);

    public void EndSubscriptions() => group.Subscriptions.End();
}
