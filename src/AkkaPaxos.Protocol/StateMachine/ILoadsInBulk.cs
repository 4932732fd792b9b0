namespace AkkaPaxos.StateMachine;

/// <summary>A state machine that defers work while it restores a snapshot and replays the log.</summary>
internal interface ILoadsInBulk
{
    /// <summary>Does any deferred work, so that no later operation has to. It may be called repeatedly, and changes no result.</summary>
    void EndLoading();
}
