namespace AkkaPaxos.Gateway;

/// <summary>The answer to <c>GET /outbox</c>.</summary>
internal sealed record OutboxReport(IReadOnlyList<OutboxStatus> Groups);

/// <summary>The answer to <c>GET /outbox/effects</c>.</summary>
/// <param name="Effects">The first failing effects.</param>
/// <param name="HasMore">Whether the limit has cut the list off.</param>
/// <param name="Problem">Why some groups are missing from the list; otherwise null.</param>
internal sealed record EffectsReport(IReadOnlyList<FailingEffect> Effects, bool HasMore, string? Problem);

/// <summary>The answer to a retry or discard.</summary>
/// <param name="Count">The number of effects that were changed.</param>
/// <param name="Problem">Why other effects may not have been; otherwise null.</param>
internal sealed record EffectsChanged(int Count, string? Problem);
