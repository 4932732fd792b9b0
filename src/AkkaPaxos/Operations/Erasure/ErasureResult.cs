namespace AkkaPaxos;

/// <summary>What an erasure has reached.</summary>
/// <param name="StartedAt">It covers the data that was deleted or overwritten before this time.</param>
/// <param name="ErasedNodes">The nodes that have rewritten their files, and have no problem of their own.</param>
/// <param name="Problems">What may still hold such data, and what to do about it; one line each.</param>
/// <param name="Notes">What it does not cover, such as idempotency keys until they expire, or a drained node; one line each.</param>
public sealed record ErasureResult(
    DateTimeOffset StartedAt, IReadOnlyList<string> ErasedNodes, IReadOnlyList<string> Problems, IReadOnlyList<string> Notes)
{
    /// <summary>Whether there are no <see cref="Problems"/>.</summary>
    public bool IsComplete => Problems.Count == 0;
}
