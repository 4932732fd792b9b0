using System.Runtime.CompilerServices;
using Akka;
using Akka.Actor;
using Akka.Streams.Dsl;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Node;

/// <summary>An operation as the state machine executed it.</summary>
/// <param name="At">Its slot, epoch and time.</param>
/// <param name="Operation">What the caller submitted.</param>
/// <param name="EndsSlot">Whether it is the last one of its slot: a reader that stops here goes on from the next slot.</param>
public sealed record LoggedOperation(AppliedAt At, ReadOnlyMemory<byte> Operation, bool EndsSlot);

/// <summary>A reader of the log needs a slot that this node keeps no more, as a snapshot has taken its place.</summary>
/// <param name="slot">The slot that the reader needs.</param>
/// <param name="firstKept">The lowest slot that the node keeps.</param>
public sealed class LogTruncatedException(long slot, long firstKept) : Exception(
    $"slot {slot} is no longer kept: this node's log begins with slot {firstKept}; begin anew from the state, and raise "
    + "akkapaxos.snapshot.keep-slots and snapshot.bytes for readers that are so far behind")
{
    /// <summary>The slot that the reader needs.</summary>
    public long Slot { get; } = slot;

    /// <summary>The lowest slot that the node keeps.</summary>
    public long FirstKept { get; } = firstKept;
}

/// <summary>
/// The log of a group as this node has executed it: each operation once and in order, and the same on every node. A reader asks for a page
/// at a time, so a slow one holds up nobody and takes no memory.
/// </summary>
public sealed class PaxosLog
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);
    private readonly Func<IActorRef> _replica;
    private readonly CancellationTokenSource _ended = new();
    private readonly Task<NodeFailedException> _failed;

    internal PaxosLog(Func<IActorRef> replica, Task<NodeFailedException> failed, Task terminated)
    {
        (_replica, _failed) = (replica, failed);
        _ = Task.WhenAny(failed, terminated).ContinueWith(_ => _ended.Cancel(), TaskScheduler.Default);
    }

    /// <summary>The operations from a slot on: those that are executed, and then each new one. They end when the node does.</summary>
    /// <param name="fromSlot">The first slot, from 1.</param>
    /// <param name="cancellation">Stops the reading.</param>
    /// <exception cref="LogTruncatedException">The next slot is no longer kept. Nothing is ever left out.</exception>
    /// <exception cref="NodeFailedException">The group's replica has stopped.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The slot is not positive.</exception>
    public async IAsyncEnumerable<LoggedOperation> ReadAsync(long fromSlot,
        [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(fromSlot);
        while (await Page(fromSlot, cancellation).ConfigureAwait(false) is { } page)
        {
            if (fromSlot < page.FirstKept) throw new LogTruncatedException(fromSlot, page.FirstKept);
            foreach (var slot in page.Slots)
            {
                var operations = slot.Operations();
                foreach (var (i, operation) in operations.Index()) yield return new(slot.At, operation, i == operations.Count - 1);
            }
            fromSlot += page.Slots.Count;
        }
    }

    /// <summary>The same as <see cref="ReadAsync"/>, as a source of Akka.Streams.</summary>
    /// <param name="fromSlot">The first slot, from 1.</param>
    public Source<LoggedOperation, NotUsed> Source(long fromSlot) => Akka.Streams.Dsl.Source.From(() => ReadAsync(fromSlot));

    // The result is null once the node has ended. A replica that starts, or loads a snapshot, is waited for.
    private async Task<LogPage?> Page(long fromSlot, CancellationToken cancellation)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _ended.Token);
        try
        {
            while (true)
            {
                either.Token.ThrowIfCancellationRequested();
                if (await Paxos.Ask<LogPage>(_replica(), new ReadLog(fromSlot), either.Token).ConfigureAwait(false) is { } page)
                    return page;
                await Task.Delay(Pause, either.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return _failed is { IsCompleted: true, Result: { ReplicaFailure: not null } stopped } ? throw stopped : null;
        }
    }
}
