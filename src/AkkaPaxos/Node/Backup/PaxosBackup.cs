using Akka.Actor;
using AkkaPaxos.Node;

namespace AkkaPaxos;

/// <summary>Saves all groups of a node in one file, and starts a new cluster from such a file or from one surviving disk.</summary>
public static class PaxosBackup
{
    /// <summary>
    /// Streams a backup. Each group includes every write that was acknowledged before the call. Nothing is written until every group has
    /// reached a majority; if the call fails later, the partial backup fails its checksum.
    /// </summary>
    /// <param name="system">The actor system of a running node.</param>
    /// <param name="destination">Receives the backup. It is only written asynchronously, and is left open.</param>
    /// <param name="groups">The groups to save; null for all. A name with a <c>count</c> stands for all its groups.</param>
    /// <param name="cancellationToken">Stops the backup.</param>
    /// <exception cref="ArgumentException">The node has no group of one of the names.</exception>
    /// <exception cref="BackupException">
    /// A group did not answer within <c>akkapaxos.call-timeout</c>, has stopped on this node, or could not encode its state.
    /// </exception>
    public static Task<BackupInfo> SaveAsync(ActorSystem system, Stream destination, IReadOnlyCollection<string>? groups = null,
        CancellationToken cancellationToken = default) =>
        SaveAsync(system, destination, groups, BackupConsistency.Linearizable, cancellationToken);

    /// <summary>Streams a backup, optionally of a running node that has lost its majority.</summary>
    /// <param name="system">The actor system of a running node.</param>
    /// <param name="destination">Receives the backup. It is only written asynchronously, and is left open.</param>
    /// <param name="groups">The groups to save; null for all. A name with a <c>count</c> stands for all its groups.</param>
    /// <param name="consistency">Which writes the backup must include. The backup records it.</param>
    /// <param name="cancellationToken">Stops the backup.</param>
    /// <inheritdoc cref="SaveAsync(ActorSystem, Stream, IReadOnlyCollection{string}, CancellationToken)" path="/exception"/>
    public static Task<BackupInfo> SaveAsync(ActorSystem system, Stream destination, IReadOnlyCollection<string>? groups,
        BackupConsistency consistency, CancellationToken cancellationToken = default) =>
        // State machines encode their state on the thread that reads it, which must not be the caller's.
        Task.Run(() => new BackupWriter(destination, consistency, cancellationToken).WriteAsync(Paxos.GetAll(system), groups),
            cancellationToken);

    /// <summary>
    /// Saves a backup to a file that only its owner can read. An existing file is replaced once the new one is synced and verified.
    /// </summary>
    /// <param name="system">The actor system of a running node.</param>
    /// <param name="path">The file.</param>
    /// <param name="groups">The groups to save; null for all. A name with a <c>count</c> stands for all its groups.</param>
    /// <param name="consistency">Which writes the backup must include. The backup records it.</param>
    /// <param name="cancellationToken">Stops the backup.</param>
    /// <exception cref="ArgumentException">The node has no group of one of the names.</exception>
    /// <exception cref="BackupException">A group cannot be saved, or the file cannot be written.</exception>
    public static Task<BackupInfo> SaveToFileAsync(ActorSystem system, string path, IReadOnlyCollection<string>? groups = null,
        BackupConsistency consistency = BackupConsistency.Linearizable, CancellationToken cancellationToken = default) =>
        BackupFile.CreateAsync(path, file => SaveAsync(system, file, groups, consistency, cancellationToken), cancellationToken);

    /// <summary>Reads a whole backup file, verifies its checksums, and summarizes it. It needs none of your classes.</summary>
    /// <param name="path">A backup, a snapshot of the key-value store, or the bytes of <see cref="Paxos.Snapshot"/>.</param>
    /// <param name="cancellationToken">Stops reading.</param>
    /// <exception cref="BackupException">The file cannot be read, is not a backup, or is truncated or corrupt.</exception>
    public static Task<BackupInfo> InspectAsync(string path, CancellationToken cancellationToken = default) => Task.Run(() =>
    {
        using var file = BackupFile.Open(path, cancellationToken);
        return file.Info;
    }, cancellationToken);
}
