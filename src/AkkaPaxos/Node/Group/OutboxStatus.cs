namespace AkkaPaxos;

/// <summary>The messages, effects and parked work of one group.</summary>
/// <param name="Group">The group that sent or emitted them.</param>
/// <param name="Backlogs">The messages that are not acknowledged yet, for each receiver that has any.</param>
/// <param name="FailedMessages">How many messages have ever failed without an onFailure command that succeeded.</param>
/// <param name="PendingEffects">The effects that have not succeeded yet.</param>
/// <param name="FailingEffects">The pending effects that have failed at least once.</param>
/// <param name="FailedAnswers">How many commands that effects answered with have ever failed.</param>
public sealed record OutboxStatus(string Group, IReadOnlyList<MessageBacklog> Backlogs, long FailedMessages, long PendingEffects,
    long FailingEffects, long FailedAnswers)
{
    /// <summary>Why the group could not be read, so that all numbers are 0; otherwise null.</summary>
    public string? Problem { get; init; }

    /// <summary>How many messages have ever failed, and were compensated by their onFailure commands.</summary>
    public long CompensatedMessages { get; init; }

    /// <summary>The types that have parked work or are paused.</summary>
    public IReadOnlyList<ParkedBacklog> Parked { get => field ?? []; init; } // the JSON of release 9942fe50 lacks it

    /// <summary>How many parked items releases up to 1.3.0 have deleted for their age or size.</summary>
    public long Expired { get; init; }
}

/// <summary>The parked work of one type in one group.</summary>
/// <param name="Name">The wire name of the command or effect.</param>
/// <param name="Count">The number of items.</param>
/// <param name="IsPaused">Whether the group has paused the type.</param>
public sealed record ParkedBacklog(string Name, long Count, bool IsPaused);

/// <summary>The messages from one group that another has not acknowledged yet.</summary>
/// <param name="Receiver">The receiving group, or its class if the group is not known yet.</param>
/// <param name="Messages">Their number.</param>
/// <param name="Bytes">Their stored size.</param>
/// <param name="OldestAge">The time since the first of them was sent.</param>
public sealed record MessageBacklog(string Receiver, long Messages, long Bytes, TimeSpan OldestAge)
{
    /// <summary>The upgrade or release that the first message or its reply waits for; otherwise null.</summary>
    public string? WaitsFor { get; init; }
}
