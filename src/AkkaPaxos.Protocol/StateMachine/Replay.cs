namespace AkkaPaxos.StateMachine;

/// <summary>Tells code that a state machine calls, such as a logger, whether the node has executed this operation before.</summary>
internal static class Replay
{
    /// <summary>Whether this thread is executing a slot that the node executed before a restart.</summary>
    [field: ThreadStatic]
    public static bool IsActive { get; private set; }

    /// <summary>Runs an action with <see cref="IsActive"/> set.</summary>
    public static void Run(Action execute)
    {
        using var scope = BeginIf(true);
        execute();
    }

    /// <summary>If the condition holds, sets <see cref="IsActive"/> until the result is disposed.</summary>
    public static Scope BeginIf(bool condition)
    {
        var scope = new Scope(IsActive);
        IsActive |= condition;
        return scope;
    }

    /// <summary>Restores the previous value of <see cref="IsActive"/>.</summary>
    internal readonly ref struct Scope(bool wasActive)
    {
        public void Dispose() => IsActive = wasActive;
    }
}
