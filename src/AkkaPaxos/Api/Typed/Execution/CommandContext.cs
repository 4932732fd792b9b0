using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;
using AkkaPaxos.Typed;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos;

/// <summary>
/// A command's deterministic sources of time and randomness, and its timers, messages and effects. It is valid only until the handler
/// returns.
/// </summary>
public sealed class CommandContext : QueryContext
{
    private readonly Executor _executor;
    private readonly Call? _cause;
    private readonly ReadOnlyMemory<byte> _operation;
    private readonly int _ordinal;
    private long _draws;

    /// <param name="executor">The group's executor.</param>
    /// <param name="cause">The command; null in an upgrade step.</param>
    /// <param name="operation">The encoded command.</param>
    /// <param name="ordinal">The command's position in its slot.</param>
    internal CommandContext(Executor executor, Call? cause, ReadOnlyMemory<byte> operation, int ordinal) : base(executor.Transaction) =>
        (_executor, _cause, _operation, _ordinal) = (executor, cause, operation, ordinal);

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
    /// <param name="command">A command of this state machine, of up to 64 KiB. If it throws, that is logged and not retried.</param>
    public void Schedule(string name, TimeSpan delay, ICommand command)
    {
        ArgumentOutOfRangeException.ThrowIfEqual(delay, Timeout.InfiniteTimeSpan); // it is negative, and would fire at once
        _executor.Timers.Schedule(name, Time + delay, command, Transaction.At.IsRevised ? Time.ToUnixTimeMilliseconds() : 0);
    }

    /// <inheritdoc cref="Schedule(string, TimeSpan, ICommand)"/>
    /// <param name="name">The timer's name.</param>
    /// <param name="dueTime">The time at which it fires. A time in the past fires at once.</param>
    /// <param name="command">A command of this state machine, of up to 64 KiB. If it throws, that is logged and not retried.</param>
    public void Schedule(string name, DateTimeOffset dueTime, ICommand command) =>
        _executor.Timers.Schedule(name, dueTime, command, startedMs: 0);

    /// <summary>Cancels a timer, so that it never fires.</summary>
    /// <returns>False if no timer of this name was pending.</returns>
    public bool CancelTimer(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return _executor.Timers.Cancel(name);
    }

    /// <summary>
    /// Clears this entity's collections and cancels its timers. Its pending messages and effects and its idempotency keys stay. A later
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
    /// <param name="command">A command of the receiver, of up to 64 KiB with <paramref name="onFailure"/>. Its result is discarded.</param>
    /// <param name="onFailure">
    /// A command that this sender executes exactly once if the receiver throws or refuses the message. Without one, that is only logged and
    /// counted.
    /// </param>
    /// <exception cref="CommandRefusedException">The backlog of messages to the receiver's group is full.</exception>
    /// <exception cref="InvalidOperationException">The message is not declared, or would be the 101st of a chain.</exception>
    /// <exception cref="ArgumentException">The message is too large, or <paramref name="onFailure"/> has no handler.</exception>
    public void Send<TReceiver>(string id, ICommand command, ICommand? onFailure = null) where TReceiver : class
    {
        ArgumentException.ThrowIfNullOrEmpty(id);
        Send(typeof(TReceiver), id, command, onFailure);
    }

    /// <summary>Sends a command to a state machine that has no entities, with the same guarantees as to an entity.</summary>
    /// <inheritdoc cref="Send{TReceiver}(string, ICommand, ICommand?)"/>
    public void Send<TReceiver>(ICommand command, ICommand? onFailure = null) where TReceiver : class =>
        Send(typeof(TReceiver), "", command, onFailure);

    /// <summary>
    /// Requests work outside the cluster, such as an email. It is stored atomically with this command. Its handler runs at least once,
    /// after this entity's earlier effects have succeeded. Declare it with <c>Emits</c> in the constructor.
    /// </summary>
    /// <param name="effect">The data for its handler, of up to 64 KiB.</param>
    /// <returns>The effect's id, which is the same in every attempt.</returns>
    /// <exception cref="CommandRefusedException">The group's backlog of effects is full.</exception>
    /// <exception cref="InvalidOperationException">The effect is not declared.</exception>
    /// <exception cref="ArgumentException">The effect is too large.</exception>
    public Guid Emit(object effect)
    {
        var id = NewGuid();
        _executor.Outbox.Effects.Emit(effect, id, _cause);
        _executor.Outbox.NoteChange();
        return id;
    }

    private void Send(Type receiver, string id, ICommand command, ICommand? onFailure)
    {
        _executor.Outbox.Messages.Send(receiver, id, command, onFailure, _cause);
        _executor.Outbox.NoteChange();
    }

    private UInt128 Draw()
    {
        var operation = XxHash3.HashToUInt64(_operation.Span, (long)XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(EntityId)));
        Span<byte> input = stackalloc byte[6 * sizeof(long)];
        ReadOnlySpan<long> numbers = [Slot, Epoch, Time.ToUnixTimeMilliseconds(), _ordinal, _draws++, (long)operation];
        for (var i = 0; i < numbers.Length; i++) BinaryPrimitives.WriteInt64LittleEndian(input[(i * sizeof(long))..], numbers[i]);
        return XxHash128.HashToUInt128(input);
    }
}
