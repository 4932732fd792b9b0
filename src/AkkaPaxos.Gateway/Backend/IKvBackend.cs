using AkkaPaxos.Consensus;
using AkkaPaxos.Node;

namespace AkkaPaxos.Gateway;

/// <summary>The gateway's interface to its node; tests can substitute it for <see cref="PaxosBackend"/>.</summary>
internal interface IKvBackend
{
    /// <summary>Identifies the cluster: the same on every node.</summary>
    ulong ClusterId { get; }

    /// <summary>This node's ID.</summary>
    int Node { get; }

    /// <summary>
    /// The highest ballot round known to have led: etcd's raft_term. After a non-serializable request, it is at least as high as any node
    /// reported before that request.
    /// </summary>
    long Round { get; }

    /// <summary>Executes or reads, with what the node's session needs to know under overload.</summary>
    /// <exception cref="OperationCanceledException">Cancelled before a response arrived: the operation may still be executed.</exception>
    /// <exception cref="EpochOverException">Not executed: the call names an epoch, and the leader has changed since.</exception>
    Task<ReadOnlyMemory<byte>> Execute(ClientCall call, CancellationToken cancel);

    /// <summary>Reads from the replicated store.</summary>
    /// <param name="query">What to read.</param>
    /// <param name="serializable">Whether this node answers from its own state; otherwise the read is linearizable.</param>
    /// <param name="cancel">Cancels the call.</param>
    Task<ReadOnlyMemory<byte>> Query(ReadOnlyMemory<byte> query, bool serializable, CancellationToken cancel);

    /// <summary>Like <see cref="Query"/>, but also returns the epoch; 0 if it is unknown.</summary>
    Task<Answered> QueryWithEpoch(ReadOnlyMemory<byte> query, bool serializable, CancellationToken cancel);

    /// <summary>
    /// A lease's remaining seconds as measured by this node; 0 if it has expired. Null if this node has not seen the last renewal yet.
    /// </summary>
    /// <param name="lease">The lease's ID.</param>
    /// <param name="change">The number of the lease's last renewal.</param>
    long? SecondsLeft(long lease, long change);

    /// <summary>Long-polls the local store for changes, for up to about a second.</summary>
    /// <param name="query">Which changes, an <see cref="Kv.EventsRequest"/>.</param>
    /// <param name="cancel">Cancels the call.</param>
    Task<ReadOnlyMemory<byte>> HeldQuery(ReadOnlyMemory<byte> query, CancellationToken cancel);

    /// <summary>
    /// Streams the local store's changes as they are applied, without gaps. The stream may end at any time, and the caller then
    /// resubscribes.
    /// </summary>
    /// <param name="query">Which changes, an <see cref="Kv.EventsRequest"/>.</param>
    /// <param name="cancel">Cancels the call.</param>
    IAsyncEnumerable<ReadOnlyMemory<byte>> Subscribe(ReadOnlyMemory<byte> query, CancellationToken cancel);

    /// <summary>Streams a snapshot of this node's current state; one at a time.</summary>
    /// <param name="send">Receives the group name and the state, and completes once it has sent them.</param>
    /// <param name="cancel">Cancels the call.</param>
    /// <exception cref="OverloadedException">Another snapshot is being sent.</exception>
    Task Snapshot(Func<string, StateSnapshot, Task> send, CancellationToken cancel);

    /// <summary>This node's status.</summary>
    Task<NodeReport> Status(CancellationToken cancel);

    /// <summary>Whether this node knows an active leader; null if it is too busy to answer.</summary>
    Task<bool?> HasLeader();

    /// <summary>Completes when the store's group is not idle. An idle group has a leader, and wakes when it loses it.</summary>
    Task Woken { get; }

    /// <summary>This node's status in each group other than the store's.</summary>
    Task<IReadOnlyList<NodeReport>> OtherGroups(CancellationToken cancel);

    /// <summary>The groups that a call can select, including the store's.</summary>
    IReadOnlyList<Paxos> Groups { get; }

    /// <summary>The store's group; null in tests.</summary>
    Paxos? StoreGroup { get; }

    /// <summary>The owner of the meters that <c>/metrics</c> shows.</summary>
    MeterOwner MeterOwner { get; }

    /// <summary>The placement; null if no group has <c>replicas</c>.</summary>
    PaxosPlacement? Placement { get; }

    /// <summary>The store's quota in bytes, as this node enforces it.</summary>
    long Quota { get; }

    /// <summary>Why the node has stopped, if a restart would heal it; otherwise null.</summary>
    string? WhyRestartIsNeeded { get; }

    /// <summary>Transfers leadership to a node; returns once this node sees it as leader.</summary>
    /// <param name="node">The node.</param>
    /// <param name="cancel">Cancels the wait; the transfer may still complete.</param>
    /// <exception cref="ArgumentException">The node is not a member, or is a learner.</exception>
    Task MoveLeader(int node, CancellationToken cancel);

    /// <summary>The members, as far as this node knows.</summary>
    Configuration Members { get; }

    /// <summary>Changes the members, in one step.</summary>
    /// <param name="changes">What to change, in this order.</param>
    /// <param name="force">Whether to proceed even if no majority would be reachable, or a promoted learner is behind.</param>
    /// <param name="cancel">Cancels the wait; the membership may still change.</param>
    /// <returns>The new membership.</returns>
    /// <exception cref="ReconfigurationRefusedException">The change was rejected; the message gives the reason.</exception>
    /// <exception cref="ArgumentException">An address is not valid for this cluster.</exception>
    Task<Configuration> Reconfigure(IReadOnlyList<MemberChange> changes, bool force, CancellationToken cancel);

    /// <summary>Advertises this node's client URL to the other nodes.</summary>
    void ServesAt(string url);

    /// <summary>The resource usage of the node's process.</summary>
    ResourceReport Resources();

    /// <summary>
    /// The members' problems known to this node, as one line that names the members, or null.
    /// </summary>
    Task<string?> Problems();

    /// <summary>The messages that this node's roles sent about some slots, in time order; empty if tracing is off.</summary>
    Task<IReadOnlyList<TraceEntry>> Trace(long fromSlot, long toSlot, CancellationToken cancel);
}
