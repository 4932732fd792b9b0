using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Security.Cryptography;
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

    public void Answer(ReadOnlyMemory<byte> result)
    {
        if (Done is null) TrySetResult(result);
        else Done(result);
        Cancellation.Dispose();
    }

    public void Fail(Exception why)
    {
        if (Done is null) TrySetException(why);
        else Done(null);
        Cancellation.Dispose();
    }
}

/// <summary>Hands calls over from the callers' threads to the session's actor: a queue, and one message for all that waits in it.</summary>
internal sealed class ClientCalls(SessionSettings settings, Func<long>? draw = null)
{
    private readonly ConcurrentQueue<ClientCall> _queue = new();
    private readonly ConcurrentQueue<ClientCall> _canceled = new(); // reads
    private readonly ByteBudget _room = new(settings.WaitingBytes); // of the calls that wait, here and in the actor
    private int _signaled;
    private volatile bool _closed;
    private volatile Func<Exception>? _failure;
    private long _round;
    private Action<object?, CancellationToken>? _cancel; // cached, so that a call allocates no delegate

    /// <summary>See <see cref="PaxosSession.OnCrash"/>.</summary>
    public Action<Exception>? Crashed { get; set; }

    /// <summary>See <see cref="PaxosSession.Failure"/>.</summary>
    public Func<Exception>? Failure
    {
        get => _failure;
        set
        {
            _failure = value;
            Wake();
        }
    }

    /// <summary>See <see cref="PaxosSession.Round"/>.</summary>
    public long Round => Volatile.Read(ref _round);

    /// <summary>To be called by the actor alone, before it answers the calls that came with it.</summary>
    public void SawRound(long round)
    {
        Contact?.RecordReply();
        Volatile.Write(ref _round, Math.Max(_round, round));
    }

    /// <summary>Limits a remote client's calls until the first reply; null for other sessions.</summary>
    public FirstContact? Contact { get; init; }

    /// <summary>Returns a number that no other client draws.</summary>
    public long Draw() => draw?.Invoke() ?? BinaryPrimitives.ReadInt64BigEndian(RandomNumberGenerator.GetBytes(sizeof(long)));

    public Action Signal { get; set; } = () => { };

    public Task<ReadOnlyMemory<byte>> Add(ClientCall call, CancellationToken cancellation) =>
        Contact is { IsMade: false } ? AddBeforeFirstReply(call, cancellation) : Enqueue(call, cancellation);

    private Task<ReadOnlyMemory<byte>> AddBeforeFirstReply(ClientCall call, CancellationToken cancellation) =>
        Contact!.Limit(limited => Enqueue(call, limited), cancellation);

    private Task<ReadOnlyMemory<byte>> Enqueue(ClientCall call, CancellationToken cancellation)
    {
        if (ReserveOrReject(call.Operation) is { } rejection)
        {
            call.Fail(rejection);
            return call.Task;
        }
        if (cancellation.CanBeCanceled) call.Cancellation = cancellation.UnsafeRegister(_cancel ??= Cancel, call);
        _queue.Enqueue(call);
        if (_closed) Close(); // a call that came while the actor stopped must not wait for ever
        else Wake();
        return call.Task;
    }

    private Exception? ReserveOrReject(ReadOnlyMemory<byte> operation)
    {
        if (Failure is { } failure) return failure();
        if (RequestSize.Problem(operation, settings.MaxRequestBytes) is { } tooLarge) return new RequestTooLargeException(tooLarge);
        return _room.TryTake(operation.Length) ? null : new OverloadedException($"{_room.Taken} bytes of calls are already queued, "
            + $"and {operation.Length} more would exceed the limit of {settings.WaitingBytes}");
    }

    // A cancelled command stays pending, as it may have been sent. A cancelled read needs no answer.
    private void Cancel(object? state, CancellationToken token)
    {
        var call = (ClientCall)state!;
        if (!call.TrySetCanceled(token) || call.Kind == CallKind.Command) return;
        _canceled.Enqueue(call);
        Wake();
    }

    private void Wake()
    {
        if (Interlocked.Exchange(ref _signaled, 1) == 0) Signal();
    }

    public bool TryTakeCanceled(out ClientCall call) => _canceled.TryDequeue(out call!);

    public bool TryTake(out ClientCall call) => _queue.TryDequeue(out call!);

    /// <summary>A call waits once more, as it was not executed.</summary>
    public void Back(ClientCall call) => _room.Take(call.Operation.Length);

    /// <summary>A call has stopped waiting: it was sent or abandoned.</summary>
    public void Left(ClientCall call) => _room.Return(call.Operation.Length);

    /// <summary>To be called by the actor before it takes what waits, so that a call which comes later signals again.</summary>
    public void Taking() => Volatile.Write(ref _signaled, 0);

    public void Close()
    {
        _closed = true;
        while (TryTake(out var call)) call.Fail(new OperationCanceledException("the session is closed; this call was never sent"));
    }
}
