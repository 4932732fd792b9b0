using Akka.Actor;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.MultiPaxos;

/// <summary>Long polls: reads that wait for a result. The replica retries each whenever it has executed something.</summary>
internal sealed class HeldReads
{
    private readonly List<(PendingRead Read, Func<bool, ReadOnlyMemory<byte>?> Answer)> _held = [];

    /// <summary>Bytes of all of them.</summary>
    public long Bytes { get; private set; }

    /// <summary>Holds a read, unless it already has a result.</summary>
    /// <param name="read">The read.</param>
    /// <param name="answer">The state machine's <see cref="IStateMachine.HeldQuery"/> for it.</param>
    /// <returns>The answer; null if the read is held.</returns>
    public ReadOnlyMemory<byte>? Add(PendingRead read, Func<bool, ReadOnlyMemory<byte>?> answer)
    {
        if (answer(false) is { } now) return now;
        _held.Add((read, answer));
        Bytes += read.Bytes;
        return null;
    }

    /// <summary>Takes the reads that have an answer.</summary>
    /// <param name="before">Reads that came at this tick or before get one in any case.</param>
    /// <param name="failed">Called for the reads that the state machine fails to answer, which are dropped.</param>
    public List<(PendingRead Read, ReadOnlyMemory<byte> Answer)> TakeReady(long before, Action<PendingRead, Exception> failed)
    {
        List<(PendingRead, ReadOnlyMemory<byte>)> ready = [];
        Remove(held =>
        {
            try
            {
                if (held.Answer(held.Read.Since <= before) is not { } answer) return false;
                ready.Add((held.Read, answer));
            }
            catch (Exception e)
            {
                failed(held.Read, e);
            }
            return true;
        });
        return ready;
    }

    /// <summary>Drops reads that their client has abandoned.</summary>
    public void Withdraw(IActorRef client, IReadOnlySet<long> ids) => Remove(held => held.Read.IsOneOf(client, ids));

    private void Remove(Predicate<(PendingRead Read, Func<bool, ReadOnlyMemory<byte>?> Answer)> isOver) => _held.RemoveAll(held =>
    {
        if (!isOver(held)) return false;
        Bytes -= held.Read.Bytes;
        return true;
    });
}
