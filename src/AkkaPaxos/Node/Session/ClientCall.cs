using Akka.Actor;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

internal enum CallKind
{
    Command,
    Read,
    SerializableRead,
    HeldRead,
}

/// <summary>One call of <see cref="PaxosSession"/>: the caller's task, and what the session's actor has to know of it.</summary>
internal sealed class ClientCall(ReadOnlyMemory<byte> operation, CallKind kind)
    : TaskCompletionSource<ReadOnlyMemory<byte>>(TaskCreationOptions.RunContinuationsAsynchronously)
{
    private const int Overhead = 1024; // its tasks, deadline and bookkeeping
    private const int MaxSmallBytes = 4 << 10;

    private Stage _stage;
    private ByteBudget? _queueRoom;
    private SharedBytes.Share? _memory;

    [Flags]
    private enum Stage
    {
        Queued = 0,
        Sent = 1,
        Withdrawn = 2,
    }

    public ReadOnlyMemory<byte> Operation { get; } = operation;

    public CallKind Kind { get; } = kind;

    public CancellationTokenRegistration Cancellation { get; set; }

    /// <summary>The actor's tick at which it was last sent.</summary>
    public long SentAt { get; set; }

    /// <summary>A read's number; 0 if it has none yet.</summary>
    public long ReadId { get; set; }

    /// <summary>The replica to which it was last sent.</summary>
    public IActorRef? SentTo { get; set; }

    /// <summary>Whether it was sent to more than one node, so that one node's refusal does not settle its outcome.</summary>
    public bool WentToSeveral { get; set; }

    /// <summary>The whole size of an answer that comes in parts.</summary>
    public long Size { get; set; }

    /// <summary>The parts that have come.</summary>
    public MemoryStream? Parts { get; set; }

    /// <summary>The <see cref="Consensus.Command.Trace"/> of a command.</summary>
    public string? Trace { get; set; }

    /// <summary>The epoch in which alone a command is to be executed, or under which a read was answered; 0 for any or none.</summary>
    public long Epoch { get; set; }

    /// <summary>The slot in which a command was executed; set before its answer.</summary>
    public long Slot { get; set; }

    /// <summary>How often the command was not executed, as the cluster had forgotten its session.</summary>
    public int Refusals { get; set; }

    /// <summary>The Command or Query that was sent for the call.</summary>
    public object? Message { get; set; }

    /// <summary>See <see cref="PaxosSession.Send"/>. Such a call does not use its task.</summary>
    public Action<ReadOnlyMemory<byte>?>? Done { get; init; }

    /// <summary>
    /// A session's commands with the same key are executed in their order of arrival (R6): the id of an entity, or empty for a whole state
    /// machine. Null for a call that is independent of all others.
    /// </summary>
    public string? OrderKey { get; init; }

    /// <summary>The latest earlier command with the same key that has not ended.</summary>
    public ClientCall? Previous { get; set; }

    /// <summary>The first later command with the same key that has not ended.</summary>
    public ClientCall? Next { get; set; }

    /// <summary>Whether it has left its queue for the current session.</summary>
    public bool IsInFlight { get; set; }

    /// <summary>Until when it counts in the node's <see cref="SendingLimit"/>, and with how much; null if it does not.</summary>
    public (TimeSpan Until, int Bytes)? Lease { get; set; }

    /// <summary>What the node knows of the results of such calls; null if they have no type.</summary>
    public ResultEstimate? Estimate { get; init; }

    /// <summary>The commands that are submitted again with it if one of them is refused; null if its caller does not do that.</summary>
    public SubmissionOrder.Run? Run { get; set; }

    /// <summary>The state machine's refusal, while the session waits for the outcomes of the commands that follow it.</summary>
    public byte[]? Refusal { get; set; }

    /// <summary>Whether it continues accepted work, as a timer or a lease's renewal does. It waits under overload.</summary>
    public bool IsBackground { get; init; }

    /// <summary>Whether it overtakes the commands that wait in the session.</summary>
    public bool IsUrgent { get; init; }

    /// <summary>Whether it may take long although its operation is small, as a read of many keys does.</summary>
    public bool IsExpensive { get; init; }

    /// <summary>How long its caller waits; null if that is unknown.</summary>
    public TimeSpan? Timeout { get; init => field = value > TimeSpan.Zero ? value : null; }

    /// <summary>Its queue; null for a read that is sent at once.</summary>
    public LaneKind? Lane => Kind switch
    {
        CallKind.Command when IsBackground => LaneKind.Background,
        CallKind.Command => IsLarge ? LaneKind.LargeCommands : LaneKind.Commands,
        CallKind.Read when !IsBackground => IsLarge ? LaneKind.LargeReads : LaneKind.Reads,
        CallKind.SerializableRead when !IsBackground => IsLarge ? LaneKind.LargeLocalReads : LaneKind.LocalReads,
        _ => null,
    };

    /// <summary>What an error calls it.</summary>
    public string Noun => Kind == CallKind.Command ? "command" : "query";

    /// <summary>When the session's actor took it, on the monotonic clock.</summary>
    public TimeSpan ArrivedAt { get; set; }

    /// <summary>Its place among the calls that the session has queued.</summary>
    public long Arrival { get; set; }

    /// <summary>Its place among the calls that its lane has sent.</summary>
    public long Ordinal { get; set; }

    /// <summary>Whether a replica may have a second copy of it.</summary>
    public bool WasResent { get; set; }

    /// <summary>The part of the node's pending calls that are in its lane, from 0 to 1; 1 if they are not counted.</summary>
    public double LanesShareOfNode => _memory?.Fraction ?? 1;

    private bool IsLarge => IsExpensive || Operation.Length > MaxSmallBytes;

    /// <summary>Whether its caller may stop waiting within a time. One that has only a token may do so at any time, or never.</summary>
    public bool MayGiveUpWithin(TimeSpan time) => (Timeout ?? (Cancellation.Token.CanBeCanceled ? TimeSpan.MaxValue : null)) <= time;

    /// <summary>Whether the command may be executed, or may have been. It does not change after the call has been canceled.</summary>
    public bool WasSent => (_stage & Stage.Sent) != 0;

    /// <summary>Returns false if the caller has given up, so that the command must never be sent.</summary>
    public bool TryMarkSent() => (Interlocked.CompareExchange(ref _stage, Stage.Sent, Stage.Queued) & Stage.Withdrawn) == 0;

    /// <summary>Keeps the command from being sent, or sent again under another number.</summary>
    public void Withdraw() => Interlocked.Or(ref _stage, Stage.Withdrawn);

    /// <summary>Counts the operation's bytes while it is queued; returns false if there is no room.</summary>
    public bool TryCharge(ByteBudget queueRoom)
    {
        if (!queueRoom.TryTake(Operation.Length)) return false;
        _queueRoom = queueRoom;
        return true;
    }

    /// <summary>The call has stopped waiting: it was sent, refused or abandoned.</summary>
    public void LeaveQueue() => _queueRoom?.Return(Operation.Length);

    /// <summary>The call waits again, because it was not executed.</summary>
    public void ReturnToQueue()
    {
        Interlocked.CompareExchange(ref _stage, Stage.Queued, Stage.Sent);
        _queueRoom?.Take(Operation.Length);
    }

    /// <summary>Counts the call's memory until it is answered, fails or is dropped; returns false if there is no room.</summary>
    public bool TryCharge(SharedBytes.Share memory)
    {
        if (!memory.TryAdd(Operation.Length + Overhead)) return false;
        _memory = memory;
        return true;
    }

    public void ReleaseMemory() => Interlocked.Exchange(ref _memory, null)?.Add(-Operation.Length - Overhead);

    public void Answer(ReadOnlyMemory<byte> result)
    {
        ReleaseMemory();
        if (Done is null) TrySetResult(result);
        else Done(result);
        Cancellation.Dispose();
    }

    public void Fail(Exception why)
    {
        ReleaseMemory();
        if (Done is null) TrySetException(why);
        else Done(null);
        Cancellation.Dispose();
    }
}
