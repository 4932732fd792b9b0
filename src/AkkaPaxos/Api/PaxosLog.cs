using System.Runtime.CompilerServices;
using Akka;
using Akka.Actor;
using Akka.Streams.Dsl;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Node;

/// <summary>An operation as the state machine executed it.</summary>
/// <param name="At">Its slot, epoch and time.</param>
/// <param name="Operation">The submitted operation.</param>
/// <param name="EndsSlot">Whether it is the last operation of its slot, so that a reader can resume from the next slot.</param>
public sealed record LoggedOperation(AppliedAt At, ReadOnlyMemory<byte> Operation, bool EndsSlot);

/// <summary>A log reader needs a slot that this node has truncated after a snapshot.</summary>
/// <param name="slot">The slot that the reader needs.</param>
/// <param name="firstKept">The lowest slot that the node keeps.</param>
public sealed class LogTruncatedException(long slot, long firstKept) : PaxosException(
    $"slot {slot} has been truncated: this node's log starts at slot {firstKept}; restart from the current state, and raise "
    + "akkapaxos.snapshot.keep-slots and snapshot.bytes if readers lag this far behind")
{
    /// <summary>The slot that the reader needs.</summary>
    public long Slot { get; } = slot;

    /// <summary>The lowest slot that the node keeps.</summary>
    public long FirstKept { get; } = firstKept;
}

/// <summary>
/// A group's log as executed by this node: each operation once, in the same order on every node. Readers fetch one page at a time, so a
/// slow reader blocks nothing and needs no buffering.
/// </summary>
public sealed class PaxosLog
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);
    private readonly Func<IActorRef> _replica;
    private readonly Func<Task<NodeFailedException>> _failed;
    private readonly Task _terminated;
    private readonly LogArchive _archive;

    internal PaxosLog(Func<IActorRef> replica, Func<Task<NodeFailedException>> failed, Task terminated, LogArchive archive) =>
        (_replica, _failed, _terminated, _archive) = (replica, failed, terminated, archive);

    /// <summary>Streams the executed operations from a slot, then each new one, until the node stops.</summary>
    /// <param name="fromSlot">The first slot, from 1.</param>
    /// <param name="cancellation">Cancels the read.</param>
    /// <exception cref="LogTruncatedException">The next slot has been truncated. Slots are never skipped.</exception>
    /// <exception cref="NodeFailedException">The group's replica has stopped.</exception>
    /// <exception cref="IOException">The slots from before the last clean stop cannot be read from disk.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The slot is not positive.</exception>
    public async IAsyncEnumerable<LoggedOperation> ReadAsync(long fromSlot,
        [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(fromSlot);
        while (await Page(fromSlot, cancellation).ConfigureAwait(false) is { } page)
        {
            var slots = fromSlot < page.FirstKept ? await _archive.ReadAsync(fromSlot, cancellation).ConfigureAwait(false) : page.Slots;
            if (fromSlot < page.FirstKept && slots.Count == 0) throw new LogTruncatedException(fromSlot, page.FirstKept);
            foreach (var slot in slots)
            {
                var operations = slot.Operations();
                foreach (var (i, operation) in operations.Index()) yield return new(slot.At, operation, i == operations.Count - 1);
            }
            fromSlot += slots.Count;
        }
    }

    /// <summary>The same as <see cref="ReadAsync"/>, as an Akka.Streams source.</summary>
    /// <param name="fromSlot">The first slot, from 1.</param>
    public Source<LoggedOperation, NotUsed> Source(long fromSlot) => Akka.Streams.Dsl.Source.From(() => ReadAsync(fromSlot));

    // The result is null once the node has ended. A replica that starts, or loads a snapshot, is waited for.
    private async Task<LogPage?> Page(long fromSlot, CancellationToken cancellation)
    {
        var failed = _failed();
        while (!failed.IsCompleted && !_terminated.IsCompleted)
        {
            cancellation.ThrowIfCancellationRequested();
            var asked = Waiter.RealTime.Ask<LogPage>(_replica(), new ReadLog(fromSlot), cancellation);
            if (await Task.WhenAny(asked, failed, _terminated).ConfigureAwait(false) != asked) break;
            if (await asked.ConfigureAwait(false) is { } page) return page;
            await Task.Delay(Pause, cancellation).ConfigureAwait(false);
        }
        cancellation.ThrowIfCancellationRequested();
        return failed is { IsCompleted: true, Result: { ReplicaFailure: not null } or { IsElsewhere: true } } ? throw failed.Result : null;
    }
}
