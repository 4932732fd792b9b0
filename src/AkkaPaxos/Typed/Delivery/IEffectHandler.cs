namespace AkkaPaxos;

/// <summary>Performs an effect outside the cluster, on the leader of the group that emitted it. It need not be deterministic.</summary>
/// <typeparam name="TEffect">What a command passed to <see cref="CommandContext.Emit"/>.</typeparam>
public interface IEffectHandler<in TEffect>
{
    /// <summary>Runs at least once. If it throws, it is retried as its <see cref="EffectPolicy"/> says.</summary>
    /// <param name="effect">The effect.</param>
    /// <param name="context">Its id, with which the outside system can ignore a repetition.</param>
    /// <param name="cancellationToken">Canceled after the policy's timeout, or if a stopping node can wait no longer.</param>
    /// <returns>A command that the emitting entity executes exactly once; null for none.</returns>
    Task<ICommand?> HandleAsync(TEffect effect, EffectContext context, CancellationToken cancellationToken);
}

/// <summary>Identifies an effect, and an attempt to perform it.</summary>
public sealed class EffectContext
{
    /// <summary>
    /// An id that is the same in every attempt, on every node, and differs for other content. It can serve as an idempotency key, but only
    /// a key from your business, such as an invoice number, is right after every restore.
    /// </summary>
    public required Guid Id { get; init; }

    /// <summary>The entity that emitted the effect; empty if the state machine has no entities.</summary>
    public string EntityId { get; init; } = "";

    /// <summary>
    /// A number that increases with each effect of the entity, also across a restore. A repetition by a former leader can arrive after a
    /// later effect, so a projection should ignore numbers that are not above the last one.
    /// </summary>
    public long Sequence { get; init; }

    /// <summary>The log's time when the effect was emitted.</summary>
    public DateTimeOffset EmittedAt { get; init; }

    /// <summary>The number of attempts that have failed. One that a crash interrupted is not counted, so 0 may be a repetition.</summary>
    public int Failures { get; init; }
}
