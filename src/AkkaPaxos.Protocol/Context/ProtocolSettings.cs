namespace AkkaPaxos.MultiPaxos;

/// <summary>The settings under <c>akkapaxos</c> that roles read; reference.conf documents each key.</summary>
public sealed partial record ProtocolSettings
{
    /// <summary>The dispatcher of actors whose turns are short; reference.conf says which those are.</summary>
    internal const string Dispatcher = "akkapaxos.dispatcher";

    /// <summary>The dispatcher of replicas, which run user code.</summary>
    internal const string ReplicaDispatcher = "akkapaxos.replica-dispatcher";

    /// <summary>Slots that may be proposed beyond slotOut.</summary>
    public long Window { get; init; }

    /// <summary>The maximum bytes of values in flight; a single larger value is still allowed.</summary>
    public long WindowBytes { get; init; }

    /// <summary>The maximum bytes of values in transit to one node, including values that the others decide without it.</summary>
    public long UnderWayBytes => 2 * WindowBytes;

    /// <summary>
    /// Bytes of commands, and of reads, that may wait at a replica: at least the largest request, or the replica would never take it.
    /// </summary>
    public long PendingBytes => Math.Max(8 * WindowBytes, MaxRequestBytes);

    /// <summary>Commands in a full batch.</summary>
    public int BatchCommands { get; init; }

    /// <summary>Bytes of operations in a full batch.</summary>
    public long BatchBytes { get; init; }

    /// <summary>Between two heartbeats of the active leader.</summary>
    public TimeSpan HeartbeatInterval { get; init; }

    /// <summary>The silence after which another node tries to lead; the minimum adaptive timeout.</summary>
    public TimeSpan LeaderTimeout { get; init; }

    /// <summary><see cref="LeaderTimeout"/> in whole heartbeat intervals.</summary>
    internal long LeaderTimeoutTicks => (long)Math.Ceiling(LeaderTimeout / HeartbeatInterval);

    /// <summary>The node's priority as a leader: the higher one leads among equals, and 0 never does.</summary>
    public int LeaderPriority { get; init; }

    /// <summary>The maximum adaptive timeout.</summary>
    public TimeSpan LeaderTimeoutMax { get; init; }

    /// <summary>The amount by which a success shortens the timeout.</summary>
    public TimeSpan LeaderTimeoutStep { get; init; }

    /// <summary>The factor by which a preemption extends the timeout.</summary>
    public double LeaderTimeoutFactor { get; init; }

    /// <summary>The random part of the timeout, as a fraction of it.</summary>
    public double LeaderJitter { get; init; }

    /// <summary>
    /// How long acceptors that confirm a ballot refuse other leaders, so that its leader can serve reads without contacting them. Zero:
    /// each read is confirmed.
    /// </summary>
    public TimeSpan ReadLease { get; init; }

    /// <summary>The share by which a node's clock may run fast or slow; read leases rely on it.</summary>
    public double ClockDrift { get; init; }

    /// <summary>How far the wall clock may be from the members' median before the node uses that instead; zero for no limit.</summary>
    internal TimeSpan MaxClockSkew { get; init; }

    /// <summary>How long a role waits for an answer before it sends the message again.</summary>
    public TimeSpan ResendInterval { get; init; }

    /// <summary>How long a replica waits for commands that it passed to the leader's replica, before it proposes them itself.</summary>
    public TimeSpan ForwardTimeout { get; init; }

    /// <summary><see cref="ForwardTimeout"/> in whole resend intervals; at least two, as the first may end at once.</summary>
    public long ForwardTicks => Math.Max(2, (long)Math.Ceiling(ForwardTimeout / ResendInterval));

    /// <summary>Between two reports of progress to the other replicas.</summary>
    public TimeSpan ProgressInterval { get; init; }

    /// <summary>Bytes of a client's largest command or read.</summary>
    public int MaxRequestBytes { get; init; }

    /// <summary>Bytes of values or snapshot in one message.</summary>
    public long PageBytes { get; init; }

    /// <summary>The bytes of the node's memory budget.</summary>
    internal long Memory { get; init; }

    /// <summary>Slots between snapshots.</summary>
    public long SnapshotSlots { get; init; }

    /// <summary>Bytes of values between snapshots.</summary>
    public long SnapshotBytes { get; init; }

    /// <summary>Decisions kept in memory behind the last snapshot.</summary>
    public long SnapshotKeepSlots { get; init; }

    /// <summary>Whether a journal may have lost acknowledged entries.</summary>
    internal bool IsDurabilityRelaxed { get; init; }

    /// <summary>Whether a restarted replica stops if replaying the log produces other answers or another state than before.</summary>
    internal bool VerifyReplay { get; init; }

    /// <summary>Whether the group keeps its version until an operator finalizes the upgrade.</summary>
    internal bool HoldsUpgrades { get; init; }

    /// <summary>Whether the typed calls and upgrades that this node submits fail if a value would not read back as written.</summary>
    internal bool VerifyValues { get; init; }

    /// <summary>Whether messages follow a receiver whose groups have another name than before.</summary>
    internal bool AllowRenamedReceivers { get; init; }

    /// <summary>The operations that a replica must not start.</summary>
    internal IReadOnlyList<StopPoint> StopAt { get; init; } = [];

    /// <summary>Client sessions remembered.</summary>
    public int Sessions { get; init; }

    /// <summary>Whether roles publish sent messages on the event stream.</summary>
    public bool Trace { get; init; }
}
