using Akka.Actor;

namespace AkkaPaxos.MultiPaxos;

/// <summary>Reads that take long: the <see cref="LongReader"/> answers one, and others wait for it.</summary>
internal sealed class LongReads
{
    private readonly ReadQueue _waiting = new();
    private PendingRead? _running;
    private CancellationTokenSource? _cancel;

    /// <summary>Whether the reader is answering one.</summary>
    public bool IsBusy => _running is not null;

    /// <summary>Bytes of the reads that wait.</summary>
    public long Bytes => _waiting.Bytes;

    /// <summary>The reader is given this read.</summary>
    /// <returns>Canceled when the read is withdrawn.</returns>
    public CancellationToken Start(PendingRead read)
    {
        (_running, _cancel) = (read, new CancellationTokenSource());
        return _cancel.Token;
    }

    /// <summary>Queues a read, unless it is a retry.</summary>
    public void Enqueue(PendingRead read)
    {
        if (_running?.IsSame(read) != true) _waiting.Enqueue(read);
    }

    /// <summary>The reader is done.</summary>
    /// <returns>The next read; null if none waits.</returns>
    public PendingRead? Next()
    {
        _cancel?.Dispose();
        (_running, _cancel) = (null, null);
        return _waiting.Dequeue();
    }

    /// <summary>Drops reads that their client has abandoned.</summary>
    public void Withdraw(IActorRef client, IReadOnlySet<long> ids)
    {
        if (_running is { } running && running.IsOneOf(client, ids)) _cancel!.Cancel();
        _waiting.Withdraw(client, ids);
    }
}

/// <summary>The replica's child that answers long reads, one at a time, while the replica keeps executing.</summary>
internal sealed class LongReader : UntypedActor
{
    /// <inheritdoc/>
    protected override void OnReceive(object message)
    {
        if (message is AnswerLong read) Sender.Tell(Answer(read), Self);
        else Unhandled(message);
    }

    private static LongAnswer Answer(AnswerLong read)
    {
        try
        {
            return new LongAnswer(read.Asked, read.Work(read.Cancel), null);
        }
        catch (OperationCanceledException) when (read.Cancel.IsCancellationRequested)
        {
            return new LongAnswer(read.Asked, null, null);
        }
        catch (Exception e)
        {
            return new LongAnswer(read.Asked, null, e);
        }
    }
}

/// <summary>Replica to its reader: answer this read. The reader replies with a <see cref="LongAnswer"/>.</summary>
/// <param name="Asked">The read.</param>
/// <param name="Work">Makes the answer.</param>
/// <param name="Cancel">Canceled when the read is withdrawn.</param>
internal sealed record AnswerLong(PendingRead Asked, Func<CancellationToken, ReadOnlyMemory<byte>> Work, CancellationToken Cancel)
    : INodeMessage;

/// <summary>The reader to its replica: what became of a read.</summary>
/// <param name="Asked">The read.</param>
/// <param name="Result">The answer; null if the work was canceled or failed.</param>
/// <param name="Failure">Why it failed.</param>
internal sealed record LongAnswer(PendingRead Asked, ReadOnlyMemory<byte>? Result, Exception? Failure) : INodeMessage;
