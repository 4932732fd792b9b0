namespace AkkaPaxos.Node;

/// <summary>What the <see cref="GroupSupervisor"/> reports to its <see cref="GroupLifecycle"/>, besides the messages it receives.</summary>
internal abstract record GroupEvent
{
    public sealed record Started : GroupEvent;

    /// <summary>A role threw, or sent <see cref="MultiPaxos.RecoveryFailed"/> or <see cref="MultiPaxos.WriteFailed"/>.</summary>
    public sealed record Failed(NodeRole Role, Exception Cause, bool InRecovery = false, bool InWrite = false) : GroupEvent;

    /// <summary>A role's actor has terminated. This follows all its messages and failures.</summary>
    public sealed record Ended(NodeRole Role) : GroupEvent;

    public sealed record BackoffElapsed(NodeRole Role) : GroupEvent;

    /// <summary>The result of <see cref="GroupStep.MoveStateAside"/>.</summary>
    public sealed record StateMoved(Exception? Error) : GroupEvent;
}

/// <summary>What a <see cref="GroupLifecycle"/> asks its <see cref="GroupSupervisor"/> to do.</summary>
internal abstract record GroupStep
{
    public sealed record Start(NodeRole Role, bool IsFirst, TimeSpan WritesAfter) : GroupStep;

    /// <summary>Report <see cref="GroupEvent.BackoffElapsed"/> after a pause.</summary>
    public sealed record BackOff(NodeRole Role, TimeSpan Pause) : GroupStep;

    /// <summary>Stop a role or cancel its backoff. Its end is reported only if it is awaited.</summary>
    public sealed record Stop(NodeRole Role, bool IsAwaited = true) : GroupStep;

    /// <summary>Send a message to a local role, if it runs.</summary>
    public sealed record ToRole(string Role, object Message) : GroupStep;

    public sealed record ToNode(object Message) : GroupStep;

    /// <summary>Answer every pending <see cref="DetachDisk"/> and <see cref="ReleaseGroup"/>.</summary>
    public sealed record ConfirmStop : GroupStep;

    /// <summary>The group has a new membership: connect to its members, watch it, and start the periodic check.</summary>
    public sealed record WatchMembers : GroupStep;

    public sealed record MoveStateAside(bool KeepsEarlierCopy) : GroupStep;

    /// <summary>Transfer leadership, and then deliver a message.</summary>
    public sealed record HandOver(StopGroup Then) : GroupStep;
}
