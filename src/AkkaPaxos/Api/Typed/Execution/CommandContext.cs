using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;
using AkkaPaxos.Typed;

namespace AkkaPaxos;

/// <summary>
/// A command's deterministic sources of time and randomness, and its timers. It is valid only until the handler returns.
/// </summary>
public sealed class CommandContext : QueryContext
{
    private readonly Timers _timers;
    private readonly ReadOnlyMemory<byte> _operation;
    private readonly int _ordinal;
    private long _draws;

    /// <param name="transaction">The command's transaction.</param>
    /// <param name="timers">The group's timers.</param>
    /// <param name="operation">The encoded command.</param>
    /// <param name="ordinal">The command's position in its slot.</param>
    internal CommandContext(Transaction transaction, Timers timers, ReadOnlyMemory<byte> operation, int ordinal) : base(transaction) =>
        (_timers, _operation, _ordinal) = (timers, operation, ordinal);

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
        _timers.Schedule(name, Time + delay, command, Transaction.At.IsRevised ? Time.ToUnixTimeMilliseconds() : 0);
    }

    /// <inheritdoc cref="Schedule(string, TimeSpan, ICommand)"/>
    /// <param name="name">The timer's name.</param>
    /// <param name="dueTime">The time at which it fires. A time in the past fires at once.</param>
    /// <param name="command">A command of this state machine, of up to 64 KiB. If it throws, that is logged and not retried.</param>
    public void Schedule(string name, DateTimeOffset dueTime, ICommand command) => _timers.Schedule(name, dueTime, command, startedMs: 0);

    /// <summary>Cancels a timer, so that it never fires.</summary>
    /// <returns>False if no timer of this name was pending.</returns>
    public bool CancelTimer(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return _timers.Cancel(name);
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
