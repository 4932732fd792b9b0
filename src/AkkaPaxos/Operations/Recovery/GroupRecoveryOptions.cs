namespace AkkaPaxos;

/// <summary>Which groups of a running cluster to recover, and from what.</summary>
public sealed record GroupRecoveryOptions
{
    /// <summary>The groups, or entity types; null for all groups that have no majority.</summary>
    public IReadOnlyCollection<string>? Groups { get; init; }

    /// <summary>The path of a backup of this cluster. It supplies the groups of which no node has as recent a replica.</summary>
    public string? Backup { get; init; }

    /// <summary>Whether to take all of <see cref="Groups"/> from <see cref="Backup"/>, even those that have a majority.</summary>
    public bool RollsBack { get; init; }
}

/// <summary>What a recovery of groups would do, or has done.</summary>
/// <param name="Groups">The groups; empty if none needs a recovery.</param>
/// <param name="Warnings">What else may be lost, or needs attention, one line each.</param>
public sealed record GroupRecoveryPlan(IReadOnlyList<PlannedRecovery> Groups, IReadOnlyList<string> Warnings);

/// <summary>The recovery of one group.</summary>
/// <param name="Name">The group.</param>
/// <param name="Node">The ID of the node on which it starts again.</param>
/// <param name="IsFromBackup">Whether it is taken from the backup, and not from that node's replica.</param>
/// <param name="LastWrite">The time of the last slot that it keeps; null if that is unknown.</param>
/// <param name="Description">Its source and what may be lost, in one line.</param>
public sealed record PlannedRecovery(string Name, int Node, bool IsFromBackup, DateTimeOffset? LastWrite, string Description);
