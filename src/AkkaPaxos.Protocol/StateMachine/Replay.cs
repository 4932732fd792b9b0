namespace AkkaPaxos.StateMachine;

/// <summary>Tells code that a state machine calls, such as a logger, whether the node has executed this operation before.</summary>
internal static class Replay
{
    /// <summary>Whether this thread is executing slots from the local journal after a restart.</summary>
    [field: ThreadStatic]
    public static bool IsActive { get; private set; }

    /// <summary>Runs an action with <see cref="IsActive"/> set.</summary>
    public static void Run(Action execute)
    {
        IsActive = true;
        try
        {
            execute();
        }
        finally
        {
            IsActive = false;
        }
    }
}
