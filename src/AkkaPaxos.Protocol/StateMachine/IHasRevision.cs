namespace AkkaPaxos.StateMachine;

/// <summary>A state machine with etcd's revisions, which a restore raises because clients may have seen later ones.</summary>
internal interface IHasRevision
{
    long Revision { get; }

    /// <summary>Raises the revision, and discards the history.</summary>
    void GoOnAbove(long by);
}
