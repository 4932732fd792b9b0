using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Security.Cryptography;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>Hands calls over from the callers' threads to the session's actor: a queue, and one message for all that waits in it.</summary>
/// <param name="settings">The session's settings.</param>
/// <param name="draw">Returns a number that no other client draws; null for random ones.</param>
/// <param name="memory">The node's budget; null for a session outside a node.</param>
internal sealed class ClientCalls(SessionSettings settings, Func<long>? draw = null, MemoryBudget? memory = null)
{
    private const int MinResultLimit = 64 << 10;
    private const int SessionsPerGroup = 8; // whose results fit into a group's share at once

    private readonly ConcurrentQueue<ClientCall> _queue = new();
    private readonly ConcurrentQueue<ClientCall> _canceled = new(); // reads
    private readonly SharedBytes.Share?[] _memory = new SharedBytes.Share?[CallLanes.Count];
    private readonly ByteBudget?[] _queueRoom = new ByteBudget?[CallLanes.Count]; // for the calls that the node's memory does not limit
    private int _signaled;
    private volatile bool _closed;
    private volatile Func<Exception>? _failure;
    private long _round;
    private long _refused;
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

    /// <summary>Whether the node's calls use much of their memory.</summary>
    public bool IsMemoryScarce => memory is { Calls.IsScarce: true };

    /// <summary>The <see cref="Consensus.Command.ResultLimit"/> of the session's commands.</summary>
    public int ResultLimit => memory is null ? settings.ResultBytes
        : (int)Math.Min(settings.ResultBytes, Math.Max(MinResultLimit, memory.ResultsPerGroup / SessionsPerGroup));

    /// <summary>The session's turn among the node's sessions with large commands; null outside a node. Only the actor uses it.</summary>
    public SendingLimit.Sender? Sender => memory is null ? null : field ??= new(memory.Sending, Wake);

    /// <summary>The number of calls that were refused because of overload.</summary>
    public long Refused => Volatile.Read(ref _refused);

    /// <summary>Counts a refusal, and returns its exception.</summary>
    public OverloadedException Refuse(string why)
    {
        Interlocked.Increment(ref _refused);
        return new OverloadedException(why);
    }

    /// <summary>Returns a number that no other client draws.</summary>
    public long Draw() => draw?.Invoke() ?? BinaryPrimitives.ReadInt64BigEndian(RandomNumberGenerator.GetBytes(sizeof(long)));

    public Action Signal { get; set; } = () => { };

    public Task<ReadOnlyMemory<byte>> Add(ClientCall call, CancellationToken cancellation) =>
        Contact is { IsMade: false } ? AddBeforeFirstReply(call, cancellation) : Enqueue(call, cancellation);

    private Task<ReadOnlyMemory<byte>> AddBeforeFirstReply(ClientCall call, CancellationToken cancellation) =>
        Contact!.Limit(limited => Enqueue(call, limited), cancellation);

    private Task<ReadOnlyMemory<byte>> Enqueue(ClientCall call, CancellationToken cancellation)
    {
        if (ReserveOrReject(call) is { } rejection)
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

    private Exception? ReserveOrReject(ClientCall call)
    {
        if (Failure is { } failure) return failure();
        if (RequestSize.Problem(call.Operation, settings.MaxRequestBytes) is { } tooLarge) return new RequestTooLargeException(tooLarge);
        if (call.Lane is not { } lane) return null;
        if (memory is null || call.IsBackground)
        {
            var room = _queueRoom[(int)lane] ?? Publish(ref _queueRoom[(int)lane], new(settings.WaitingBytes));
            return call.TryCharge(room) ? null : Refuse($"{room.Taken} bytes of calls are already queued, and {call.Operation.Length} more "
                + $"would exceed the limit of {settings.WaitingBytes}");
        }
        var share = _memory[(int)lane] ?? Publish(ref _memory[(int)lane], new(memory.Calls));
        return call.TryCharge(share) ? null
            : Refuse($"the {call.Noun} was not executed: this node's pending calls fill their share of akkapaxos.memory "
                + $"({memory.Calls.Used} bytes, {share.Used} of them for such calls to this group); retry later");
    }

    private static T Publish<T>(ref T? place, T created) where T : class =>
        Interlocked.CompareExchange(ref place, created, null) ?? created;

    // A cancelled command stays pending, as it may have been sent. A cancelled read needs no answer.
    private void Cancel(object? state, CancellationToken token)
    {
        var call = (ClientCall)state!;
        call.Withdraw();
        if (!call.TrySetCanceled(token) || call.Kind == CallKind.Command) return;
        _canceled.Enqueue(call);
        Wake();
    }

    private void Wake()
    {
        if (Interlocked.Exchange(ref _signaled, 1) != 0) return;
        try
        {
            Signal();
        }
        catch (OutOfMemoryException)
        {
            Taking(); // or no later call would signal
        }
    }

    public bool TryTakeCanceled(out ClientCall call) => _canceled.TryDequeue(out call!);

    public bool TryTake(out ClientCall call) => _queue.TryDequeue(out call!);

    /// <summary>To be called by the actor before it takes what waits, so that a call which comes later signals again.</summary>
    public void Taking() => Volatile.Write(ref _signaled, 0);

    public void Close()
    {
        _closed = true;
        while (TryTake(out var call)) call.Fail(new OperationCanceledException("the session is closed; this call was never sent"));
    }
}
