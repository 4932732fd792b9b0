using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;
using AkkaPaxos.Typed;
using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos;

/// <summary>
/// A command's deterministic sources of time and randomness, and its timers, messages and effects. It is valid only until the handler
/// returns.
/// </summary>
public sealed class CommandContext : QueryContext
{
    private readonly Executor _executor;
    private readonly Call? _cause;
    private readonly OperationCase? _origin;
    private readonly ReadOnlyMemory<byte> _operation;
    private readonly int _ordinal;
    private long _draws;
    private Admission? _admission;
    private Lineage? _lineage;

    /// <param name="executor">The group's executor.</param>
    /// <param name="cause">The command; null in an upgrade step.</param>
    /// <param name="origin">Its case; null in an upgrade step.</param>
    /// <param name="operation">The encoded command.</param>
    /// <param name="ordinal">The command's position in its slot.</param>
    internal CommandContext(Executor executor, Call? cause, OperationCase? origin, ReadOnlyMemory<byte> operation, int ordinal)
        : base(executor.Transaction) => (_executor, _cause, _origin, _operation, _ordinal) = (executor, cause, origin, operation, ordinal);

    /// <summary>
    /// The sender of this message. In an onReply or onFailure command it is the receiver of that message. It is null in other commands.
    /// </summary>
    public MessageSender? Sender => Transaction.At.KeepsWork && _cause?.Sender is { } peer ? new(peer.Type, peer.Entity) : null;

    /// <summary>In the onFailure command of a message or an effect, why that has failed; otherwise null.</summary>
    public FailureReason? Failure =>
        Transaction.At.KeepsWork && _cause?.Outcome?.Failure is { } reason ? new(reason.ExceptionType, reason.Message) : null;

    /// <summary>
    /// In the onFailure command of an effect, whether the outside system may have performed it regardless: an attempt timed out, was
    /// interrupted, or lost its connection. Check there before you treat it as failed. It is false in other commands.
    /// </summary>
    public bool MayHaveSucceeded => _cause is { Sender: null, Outcome: { Failure: not null, IsCertain: false } };

    /// <summary>Whether ids depend on an effect's content. Older work may run again after a restore, and must repeat its ids.</summary>
    internal bool HasContentIds => Transaction.At.TracksOutcomes && (_origin is null or OperationCase.Command || _cause!.HasContentIds);

    internal Admission Admission => _admission ??= new(_executor.Contract.Limits, _origin, _cause?.Hops ?? 0, Transaction.At.KeepsWork);

    /// <summary>Null if nothing that the command has added was judged.</summary>
    internal Admission? UsedAdmission => _admission;

    internal bool HasCaller => _origin == OperationCase.Command;

    internal string TraceParent => _cause?.TraceParent ?? "";

    /// <summary>In an onReply command, the result of the message's command.</summary>
    /// <typeparam name="TResult">That command's result.</typeparam>
    /// <exception cref="InvalidOperationException">This is no onReply command, or the message's command has no result.</exception>
    public TResult GetReply<TResult>() => _cause?.Outcome switch
    {
        { Result.IsEmpty: false } outcome => _executor.Contract.Codec.Decode<TResult>(outcome.Result.Span, CodecRules.AllVersions),
        { KindCase: Outcome.KindOneofCase.Result } => throw new InvalidOperationException("the message's command has no result"),
        { KindCase: Outcome.KindOneofCase.None } =>
            throw new InvalidOperationException("the result is lost, because sender and receiver were restored from different moments"),
        _ => throw new InvalidOperationException("only a command that runs as the onReply of a message has a reply"),
    };

    /// <summary>Random numbers that are the same on every node. They are predictable, so do not use them for secrets.</summary>
    public Random Random => field ??= new Random((int)(Draw() & int.MaxValue));

    /// <summary>A unique version 7 GUID that is the same on every node. It is predictable, so do not use it as a secret.</summary>
    public Guid NewGuid()
    {
        Span<byte> bytes = stackalloc byte[16];
        BinaryPrimitives.WriteUInt128BigEndian(bytes, Draw());
        BinaryPrimitives.WriteInt64BigEndian(bytes, Time.ToUnixTimeMilliseconds() << 16 | 0x7000 | (bytes[6] & 0x0FL) << 8 | bytes[7]);
        bytes[8] = (byte)(bytes[8] & 0x3F | 0x80);
        return new Guid(bytes, bigEndian: true);
    }

    /// <summary>
    /// Starts a durable timer, which executes a command once, through the log, and never early. It replaces a timer of the same name.
    /// </summary>
    /// <param name="name">The timer's name.</param>
    /// <param name="delay">The time from <see cref="QueryContext.Time"/>.</param>
    /// <param name="command">A command of this state machine, of up to 64 KiB. If it throws, it is parked.</param>
    public void Schedule(string name, TimeSpan delay, ICommand command)
    {
        ArgumentOutOfRangeException.ThrowIfEqual(delay, Timeout.InfiniteTimeSpan); // it is negative, and would fire at once
        Schedule(name, Time + delay, command, Transaction.At.IsRevised ? Time.ToUnixTimeMilliseconds() : 0);
    }

    /// <inheritdoc cref="Schedule(string, TimeSpan, ICommand)"/>
    /// <param name="name">The timer's name.</param>
    /// <param name="dueTime">The time at which it fires. A time in the past fires at once.</param>
    /// <param name="command">A command of this state machine, of up to 64 KiB. If it throws, it is parked.</param>
    public void Schedule(string name, DateTimeOffset dueTime, ICommand command) => Schedule(name, dueTime, command, startedMs: 0);

    /// <summary>Cancels a timer, so that it never fires.</summary>
    /// <returns>False if no timer of this name was pending.</returns>
    public bool CancelTimer(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return _executor.Timers.Cancel(name);
    }

    /// <summary>
    /// Clears this entity's collections and cancels its timers, also parked ones. Its messages, effects and idempotency keys stay. A later
    /// write creates the entity again.
    /// </summary>
    /// <exception cref="InvalidOperationException">The state machine has no entities.</exception>
    public void DeleteEntity() => _executor.DeleteEntity();

    /// <summary>
    /// Sends a command to an entity. It is stored atomically with this command, and later executed exactly once, after this sender's
    /// earlier messages to that entity. Declare it with <c>Sends</c> in the constructor.
    /// </summary>
    /// <typeparam name="TReceiver">The receiver's class.</typeparam>
    /// <param name="id">The receiver's id.</param>
    /// <param name="command">A command of the receiver, of up to 64 KiB with this sender's commands for it.</param>
    /// <param name="onFailure">
    /// A command that this sender executes exactly once if the receiver throws or refuses the message; see <see cref="Failure"/>. Without
    /// one, such a message is parked.
    /// </param>
    /// <exception cref="CommandRefusedException">The backlog of messages to the receiver's group is full, and a caller waits.</exception>
    /// <exception cref="InvalidOperationException">The message is not declared.</exception>
    /// <exception cref="ArgumentException">The message is too large, or this sender has no handler for its command.</exception>
    public void Send<TReceiver>(string id, ICommand command, ICommand? onFailure = null) where TReceiver : class
    {
        ArgumentException.ThrowIfNullOrEmpty(id);
        Send(typeof(TReceiver), id, command, onReply: null, onFailure);
    }

    /// <inheritdoc cref="Send{TReceiver}(string, ICommand, ICommand?)"/>
    /// <param name="id">The receiver's id.</param>
    /// <param name="command">A command of the receiver, of up to 64 KiB with this sender's commands for it.</param>
    /// <param name="onReply">A command that this sender executes exactly once if the message succeeds; see <see cref="GetReply"/>.</param>
    /// <param name="onFailure">The same if the receiver throws or refuses the message. Without one, such a message is parked.</param>
    public void Send<TReceiver>(string id, ICommand command, ICommand onReply, ICommand? onFailure = null) where TReceiver : class
    {
        ArgumentException.ThrowIfNullOrEmpty(id);
        ArgumentNullException.ThrowIfNull(onReply);
        Send(typeof(TReceiver), id, command, onReply, onFailure);
    }

    /// <summary>Sends a command to a state machine that has no entities, with the same guarantees as to an entity.</summary>
    /// <inheritdoc cref="Send{TReceiver}(string, ICommand, ICommand?)"/>
    public void Send<TReceiver>(ICommand command, ICommand? onFailure = null) where TReceiver : class =>
        Send(typeof(TReceiver), "", command, onReply: null, onFailure);

    /// <summary>Sends a command to a state machine that has no entities, with the same guarantees as to an entity.</summary>
    /// <inheritdoc cref="Send{TReceiver}(string, ICommand, ICommand, ICommand?)"/>
    public void Send<TReceiver>(ICommand command, ICommand onReply, ICommand? onFailure = null) where TReceiver : class
    {
        ArgumentNullException.ThrowIfNull(onReply);
        Send(typeof(TReceiver), "", command, onReply, onFailure);
    }

    /// <summary>
    /// Requests work outside the cluster, such as an email. It is stored atomically with this command. Its handler runs at least once,
    /// after the earlier effects in its queue. Declare it with <c>Emits</c> in the constructor.
    /// </summary>
    /// <param name="effect">The data for its handler, of up to 64 KiB.</param>
    /// <returns>The effect's id, which is the same in every attempt.</returns>
    /// <exception cref="CommandRefusedException">The group's backlog of such effects is full, and a caller waits.</exception>
    /// <exception cref="InvalidOperationException">The effect is not declared.</exception>
    /// <exception cref="ArgumentException">The effect is too large.</exception>
    public Guid Emit(object effect)
    {
        var id = _executor.Outbox.Effects.Emit(effect, this);
        _executor.Outbox.NoteChange();
        return id;
    }

    /// <summary>Cancels an effect of this entity, so that its handler never runs.</summary>
    /// <param name="id">What <see cref="Emit"/> returned.</param>
    /// <returns>False if an attempt may have started, or no such effect is pending.</returns>
    public bool CancelEffect(Guid id)
    {
        _executor.Outbox.NoteChange();
        return _executor.Outbox.Effects.Cancel(id);
    }

    /// <summary>The id of the next message, timer or effect with a label; empty before revision 2.</summary>
    internal ByteString NextId(string label)
    {
        if (!Transaction.At.KeepsWork) return ByteString.Empty;
        _lineage ??= new((_cause is null ? null : Lineage.Of(_cause, _operation.Span)) ?? Lineage.Bytes(Hash(draw: -1)),
            $"{_executor.Contract.Name} {EntityId}");
        return _lineage.Next(label);
    }

    /// <exception cref="CommandRefusedException">The slot is executed at revision 0 or 1.</exception>
    internal void RequireKeptWork(string feature)
    {
        if (!Transaction.At.KeepsWork)
            throw new CommandRefusedException($"{feature} needs this release of AkkaPaxos on every member; finish the deployment")
            {
                IsTemporary = true,
            };
    }

    private void Schedule(string name, DateTimeOffset dueTime, ICommand command, long startedMs)
    {
        // A timer needs an id only if it can cause an effect.
        var id = _executor.Contract.Outbox.IsUsedAt(Version) ? NextId($"timer {name}") : ByteString.Empty;
        _executor.Timers.Schedule(name, dueTime, command, startedMs, id, this);
    }

    private void Send(Type receiver, string id, ICommand command, ICommand? onReply, ICommand? onFailure)
    {
        _executor.Outbox.Messages.Send(receiver, id, command, onReply, onFailure, this);
        _executor.Outbox.NoteChange();
    }

    private UInt128 Draw() => Hash(_draws++);

    private UInt128 Hash(long draw)
    {
        var operation = XxHash3.HashToUInt64(_operation.Span, (long)XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(EntityId)));
        Span<byte> input = stackalloc byte[6 * sizeof(long)];
        ReadOnlySpan<long> numbers = [Slot, Epoch, Time.ToUnixTimeMilliseconds(), _ordinal, draw, (long)operation];
        for (var i = 0; i < numbers.Length; i++) BinaryPrimitives.WriteInt64LittleEndian(input[(i * sizeof(long))..], numbers[i]);
        return XxHash128.HashToUInt128(input);
    }
}
