namespace AkkaPaxos.Node;

/// <summary>What a <see cref="StoreGuard"/> has found out about its stores. It writes this, and the node's groups read it.</summary>
internal sealed class StoreHealth
{
    private static readonly TimeSpan MaxAuditAge = TimeSpan.FromSeconds(3);

    private readonly TaskCompletionSource<string> _lost = new();
    private long _auditedAtTicks;

    /// <inheritdoc cref="Rollback.IsTolerated"/>
    public bool ToleratesLoss { get; init; }

    /// <summary>Completes, with the evidence, if the stores lack an acknowledged write.</summary>
    public Task<string> Lost => _lost.Task;

    /// <summary>That loss; null until then.</summary>
    public Rollback? Rollback => Lost.IsCompleted ? new(Lost.Result, ToleratesLoss) : null;

    /// <summary>That loss as the node's problem; null until then.</summary>
    public string? Problem => Rollback?.Problem;

    /// <summary>Whether the stores had everything a moment ago. A database that does not answer may be failing over.</summary>
    public bool IsVerified(TimeSpan now) => !Lost.IsCompleted && now.Ticks - Volatile.Read(ref _auditedAtTicks) < MaxAuditAge.Ticks;

    public void ReportAudited(TimeSpan now) => Volatile.Write(ref _auditedAtTicks, now.Ticks);

    public void ReportLoss(string evidence) => _lost.TrySetResult(evidence);
}
