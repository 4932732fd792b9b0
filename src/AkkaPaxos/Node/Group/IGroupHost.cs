using Akka.Actor;

namespace AkkaPaxos.Node;

/// <summary>The files and links of one group, which differ between a real node and a simulated one.</summary>
internal interface IGroupHost
{
    /// <summary>Whether the group was added to the node after it last replaced its disk.</summary>
    bool IsNewerThanDisk { get; }

    /// <summary>Starts the supervisor's children that serve its links.</summary>
    void Start(IActorContext supervisor);

    /// <summary>Connects to the current members, and stops calling former ones.</summary>
    void SeekLinks();

    /// <inheritdoc cref="StateFolder.MoveAside"/>
    void MoveAside(StateFolder folder, bool keepsEarlierCopy);

    /// <summary>A recent size of the state machine's files. It does not block.</summary>
    long SizeOf(StateFolder folder);
}
