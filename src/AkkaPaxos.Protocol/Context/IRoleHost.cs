using AkkaPaxos.Consensus;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.MultiPaxos;

/// <summary>To a role: something has changed outside it, so it checks once whether it has work.</summary>
/// <param name="WithPeers">Whether it also compares its state with its peers', because a notification may have been lost.</param>
internal sealed record Review(bool WithPeers) : INodeMessage, Akka.Event.IDeadLetterSuppression
{
    public static readonly Review Local = new(false);
    public static readonly Review Full = new(true);
}

/// <summary>To a replica: one of its node's subscribers has room for an answer.</summary>
internal sealed record SubscriberReady : INodeMessage
{
    public static readonly SubscriberReady Instance = new();
}

/// <summary>Everything that a role asks of its node, or reports to it. None of it is part of Paxos.</summary>
/// <remarks>The defaults are those of a role without a node, as in a scenario or a test. Any thread may call these members.</remarks>
internal interface IRoleHost
{
    /// <summary>A new host that stands for no node.</summary>
    static IRoleHost None => new NoNode();

    // ---- liveness: the node does for all groups what would otherwise be periodic in each ----

    /// <summary>Whether the roles must tick and send heartbeats and reports all the time, because custom roles may rely on that.</summary>
    bool IsPeriodic => true;

    /// <summary>Whether the peer table has a node as reachable, and will notify the group if that ends. Never if it is periodic.</summary>
    bool IsMonitored(NodeId node) => false;

    /// <summary>A call has waited for a node. The leader gets <see cref="PeerLost"/> unless that node answers a ping.</summary>
    void CheckPeer(NodeId node) { }

    /// <summary>A node's values are arriving, so the answer to a ping may be queued behind them.</summary>
    void ObservePeer(NodeId node) { }

    /// <summary>Sends a report with the node's next heartbeat; returns false if the peer must get it as a message.</summary>
    bool TryPost(NodeId peer, Progress report) => false;

    /// <summary>Publishes the replica's position, and whether it has a leader and nothing in flight.</summary>
    void Publish(long slotOut, bool isIdle) { }

    /// <summary>Sends a review to all of the group's actors on this node.</summary>
    void Request(Review review) { }

    /// <summary>Has the supervisor check the roles' stores and sizes.</summary>
    void RequestCheck() { }

    // ---- which node should lead ----

    /// <summary>Whether the node has begun to shut down.</summary>
    bool IsStopping => false;

    /// <summary>Whether timers, messages or effects of the group wait for its leader.</summary>
    bool HasDueWork => false;

    /// <summary>How long the acceptors of all the node's groups have recently waited for their writes.</summary>
    DelayMemory JournalDelays { get; }

    // ---- memory (B1) ----

    /// <summary>The group's part of the node's memory.</summary>
    RoleMemory Memory { get; }

    /// <summary>For one recovery of the acceptor: maps a value to an equal one, outside the heap once the budget is exceeded.</summary>
    Func<Value, Value> NewSpill() => static value => value;

    /// <summary>Returns an equal value on the heap, which a state machine may retain.</summary>
    Value Load(Value value) => value;

    /// <summary>Returns a result's bytes outside the heap; null if that is not possible. Only the replica calls it.</summary>
    ReadOnlyMemory<byte>? TrySpill(ReadOnlyMemory<byte> result) => null;

    // ---- operators and deployments ----

    /// <inheritdoc cref="ISkips"/>
    ISkips Skips => ISkips.None;

    /// <summary>The highest version of the state machine that the cluster allows, and whether a first report is awaited.</summary>
    /// <param name="isNew">Whether no release has run the group yet, so that there is nothing to roll back to.</param>
    (int Version, bool IsPartial) CommonVersion(bool isNew) => (int.MaxValue, false);

    /// <summary>The replica has verified its log, so this node's release will not have to be rolled back.</summary>
    void OnLogVerified() { }

    /// <summary>Whether the replica may propose commands for a slot. A restored group first waits for more voters.</summary>
    bool TakesWrites(long slot) => true;

    /// <summary>Counts a vote that was not given, or did not count.</summary>
    void CountDropped(DroppedVote reason) { }

    /// <summary>Records a message from or to a ballot's scout.</summary>
    void RecordPhase1(Ballot ballot, MessageSent message) { }

    // ---- the long polls of the node's own process, such as the store's watches ----

    /// <summary>Gives each subscriber what is new in a state.</summary>
    /// <param name="state">The replica's state machine.</param>
    /// <param name="at">Its position.</param>
    /// <param name="failed">Is called for each query that throws.</param>
    void NotifySubscribers(IStateMachine state, AppliedAt at, Action<ReadOnlyMemory<byte>, Exception> failed) { }

    /// <summary>Makes the subscribers ask again, because the state is replaced.</summary>
    void EndSubscriptions() { }

    private sealed class NoNode : IRoleHost
    {
        public DelayMemory JournalDelays { get; } = new();

        public RoleMemory Memory { get; } = new();
    }
}
