namespace AkkaPaxos.StateMachine;

/// <summary>
/// The application that is replicated. Every replica has one and feeds it the same operations in the same order, so it must be
/// deterministic: no clock, no random number, no I/O, nothing that follows the order of a hash table. It is called by one thread at a
/// time. An operation that makes no sense is answered with a result that says so; an exception is a bug and stops the replica.
/// </summary>
public interface IStateMachine : IStateInOnePart
{
    /// <summary>Executes an operation that may change the state.</summary>
    /// <param name="operation">What the client sent. It may be a part of something larger: what is to stay is best copied.</param>
    /// <returns>The answer for the client.</returns>
    ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation);

    /// <summary>
    /// Executes an operation that may change the state. This is what replicas call; a state machine has this method only where it wants to
    /// know more than the operation.
    /// </summary>
    /// <param name="operation">What the client sent. It may be a part of something larger: what is to stay is best copied.</param>
    /// <param name="at">Slot, epoch and time, which are the same on every node.</param>
    /// <returns>The answer for the client.</returns>
    ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation, AppliedAt at) => Apply(operation);

    /// <summary>Answers a read, which changes nothing and is not in the log.</summary>
    /// <param name="query">What the client sent.</param>
    ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query);

    /// <summary>
    /// Gives a read that takes long as work for another thread. So the log does not wait for it, and it ends when nobody wants the answer
    /// any more.
    /// </summary>
    /// <param name="query">What the client sent.</param>
    /// <returns>
    /// Answers from the state as it is now, on another thread, not touched by what is applied meanwhile; called at most once, and may end
    /// with an <see cref="OperationCanceledException"/> when its token is canceled. Null where <see cref="Query"/> answers in no time.
    /// </returns>
    Func<CancellationToken, ReadOnlyMemory<byte>>? LongQuery(ReadOnlyMemory<byte> query) => null;

    /// <summary>Gives a read that is to be answered once there is something to tell, such as what has changed since.</summary>
    /// <param name="query">What the client sent.</param>
    /// <returns>
    /// Called at once, and again whenever operations have been applied: gives the answer, or null where there is nothing to tell yet; with
    /// true it gives one in any case, as the client has waited long enough to want a sign of life. Null: <see cref="Query"/> answers it at
    /// once.
    /// </returns>
    /// <remarks>
    /// For the store's watches the node goes on calling the function after an answer, and expects what has happened since. A state machine
    /// that wraps the store passes each call on, and keeps no answer.
    /// </remarks>
    Func<bool, ReadOnlyMemory<byte>?>? HeldQuery(ReadOnlyMemory<byte> query) => null;

    /// <summary>
    /// Takes hold of the whole state as it is now, and encodes it later: so that a large state is encoded while the state machine goes on.
    /// </summary>
    /// <returns>
    /// Encodes what was taken hold of, in parts, each when it is asked for; equal parts for equal states, and at least one. A small state
    /// is a single part; a large one is best made of parts below 85,000 bytes, so that it never stands in memory twice and what is encoded
    /// is soon collected. Called at most once, on another thread, and not touched by what is applied meanwhile. A part may be overwritten
    /// once the next one is asked for.
    /// </returns>
    /// <remarks>
    /// A state machine has this method, or a <c>public Func&lt;byte[]&gt; Snapshot()</c> that encodes a small state as a whole.
    /// </remarks>
    new Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot()
    {
        var whole = ((IStateInOnePart)this).Snapshot();
        return () => [whole()];
    }

    /// <summary>
    /// Takes a part of a state that <see cref="Snapshot"/> returned. Called on a new state machine, with each part in order, before
    /// anything is applied.
    /// </summary>
    /// <param name="part">It is overwritten afterwards: what is to stay is to be copied.</param>
    /// <exception cref="FormatException">The bytes are not such a part.</exception>
    void Restore(ReadOnlyMemory<byte> part);

    /// <summary>
    /// A checksum of the whole state, equal for equal states, in constant time: replicas compare it while they run (invariant R3).
    /// </summary>
    ulong Checksum { get; }
}

/// <summary>What becomes of a read: it is answered, or it is work for another thread.</summary>
/// <param name="Answer">The answer of <see cref="IStateMachine.Query"/>, where there is no work.</param>
/// <param name="Work">What <see cref="IStateMachine.LongQuery"/> gives.</param>
internal readonly record struct ReadOutcome(ReadOnlyMemory<byte> Answer, Func<CancellationToken, ReadOnlyMemory<byte>>? Work = null);

/// <summary>A state machine that has to parse a read to know whether it takes long, and so answers a short one in the same step.</summary>
internal interface IReadsInOneStep
{
    /// <summary>Does what <see cref="IStateMachine.LongQuery"/> and then <see cref="IStateMachine.Query"/> do.</summary>
    ReadOutcome Read(ReadOnlyMemory<byte> query);
}
