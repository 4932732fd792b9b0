using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

public sealed partial record SavedSnapshot
{
    /// <summary>The highest <see cref="Place"/>.</summary>
    internal const int MaxPlace = 3;

    /// <summary>
    /// What else the store holds for state transfers; null if this disk has never taken part in one. Earlier releases ignore it.
    /// </summary>
    internal SavedTransfers? Transfers { get; init; }
}

/// <summary>What a node needs to resume its state transfers after a restart. It is part of the record of the latest snapshot.</summary>
/// <remarks>
/// No invariant depends on it: the replica never starts from this data, and it does not count for truncation (A3, M3). If any of it is
/// missing from the store, the transfer starts over.
/// </remarks>
internal sealed record SavedTransfers
{
    /// <summary>The peers that this node is sending its state to.</summary>
    public IReadOnlyList<NodeId> Receivers { get; init; } = [];

    /// <summary>The snapshot that is retained for them; its size is 0 while it is being exported.</summary>
    public SavedSnapshot? Retained { get; init; }

    /// <summary>The size of the snapshot that they fetch or have fetched.</summary>
    public long StateBytes { get; init; }

    /// <summary>The first slot of the log that is retained for them, up to the latest snapshot; 0 if there is none.</summary>
    public long LogFrom { get; init; }

    /// <summary>The size of that log.</summary>
    public long LogBytes { get; init; }

    /// <summary>The peer that this node is receiving the state from, until the replica has caught up.</summary>
    public NodeId Source { get; init; }

    /// <summary>That peer's snapshot, while only its first chunks are in the store.</summary>
    public SavedSnapshot? Partial { get; init; }
}

/// <summary>In the snapshot store, numbered by its first slot: a page of the log that is retained for a state transfer.</summary>
/// <param name="Entries">Decisions of consecutive slots.</param>
internal sealed record SavedDecisions(IReadOnlyList<Decision> Entries) : IPaxosRecord
{
    /// <summary>The persistence id of the pages.</summary>
    /// <param name="replica">The replica's persistence id.</param>
    public static string PersistenceId(string replica) => $"{replica}-log";
}
