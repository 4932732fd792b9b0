namespace AkkaPaxos.MultiPaxos;

/// <summary>How much of <see cref="MemoryBudget.State"/> is in use.</summary>
internal enum StateLevel
{
    Normal,

    /// <summary>More than three quarters of the limit.</summary>
    High,

    /// <summary>More than the limit.</summary>
    Full,

    /// <summary>More than five quarters of the limit.</summary>
    Critical,
}
