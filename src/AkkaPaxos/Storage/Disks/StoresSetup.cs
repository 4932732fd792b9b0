using Akka.Actor.Setup;

namespace AkkaPaxos.Node;

/// <summary>
/// What is known about a node's journal and snapshot store. A host that opens the stores itself can add it to the actor system's setup;
/// the node then leaves them to the host, and reports a lost disk through <see cref="Paxos.DiskLost"/>.
/// </summary>
/// <param name="durability">The durability that the host has verified.</param>
/// <param name="isCorrupt">Whether an exception from a plugin means that the store is corrupt.</param>
/// <param name="hasPredecessor">Whether the host has moved earlier stores aside, as <see cref="Paxos.DiskLost"/> asked.</param>
/// <param name="unreadable">Why the stores cannot be read, in one line; null if no corruption is known.</param>
public sealed class StoresSetup(Durability durability, Func<Exception, bool> isCorrupt, bool hasPredecessor = false,
    string? unreadable = null) : Setup
{
    /// <summary>The durability that the host has verified.</summary>
    public Durability Durability { get; } = durability;

    /// <summary>Whether the host has moved earlier stores aside.</summary>
    public bool HasPredecessor { get; } = hasPredecessor;

    /// <summary>Why the stores cannot be read; null if no corruption is known.</summary>
    public string? Unreadable { get; } = unreadable;

    /// <summary>Null unless the stores are external.</summary>
    internal StoreHealth? Health { get; init; }

    /// <summary>Whether an exception from a plugin means that the store is corrupt.</summary>
    /// <param name="failure">The exception.</param>
    public bool IsCorrupt(Exception failure) => isCorrupt(failure);
}
