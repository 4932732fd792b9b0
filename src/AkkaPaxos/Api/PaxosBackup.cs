using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using AkkaPaxos.Node;

namespace AkkaPaxos;

/// <summary>Saves all groups of a cluster in one file, and starts a new cluster from such a file or from one surviving disk.</summary>
/// <remarks>
/// A backup has the node's own groups, and every group with <c>replicas</c>, whichever nodes hold it. Groups that exchange messages are
/// captured as a consistent cut, with their messages in flight, unless <see cref="BackupInfo.Warnings"/> reports otherwise. Other groups
/// are captured one after another.
/// </remarks>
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
    /// A group did not answer within <c>akkapaxos.call-timeout</c>, has stopped on this node, or could not encode its state. Or the
    /// selected groups exchange messages with others.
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
        Task.Run(() => new BackupWriter(destination, consistency, cancellationToken).WriteAsync(NodeExtension.Of(system).Node, groups),
            cancellationToken);

    /// <summary>
    /// Streams a backup of the groups that have a majority, and names the others in <see cref="BackupInfo.MissingGroups"/>. A restore takes
    /// those from <see cref="RestoreOptions.Backup"/>, so keep the last complete backup.
    /// </summary>
    /// <param name="system">The actor system of a running node.</param>
    /// <param name="destination">Receives the backup. It is only written asynchronously, and is left open.</param>
    /// <param name="cancellationToken">Stops the backup.</param>
    /// <exception cref="BackupException">No group answered in time, or one failed while it was being saved.</exception>
    public static Task<BackupInfo> SaveAvailableAsync(ActorSystem system, Stream destination, CancellationToken cancellationToken = default)
    {
        var writer = new BackupWriter(destination, BackupConsistency.Linearizable, cancellationToken) { AllowsPartial = true };
        return Task.Run(() => writer.WriteAsync(NodeExtension.Of(system).Node, null), cancellationToken);
    }

    /// <summary>
    /// Saves a backup to a file that only its owner can read. An existing file is replaced once the new one is synced and verified; if
    /// it may have data that the new one lacks, such as another cluster's, it is kept with the suffix <c>.previous</c> and a number if
    /// that name is taken, and the node logs a warning.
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
        BackupFile.CreateAsync(path, file => SaveAsync(system, file, groups, consistency, cancellationToken), cancellationToken,
            warning => system.Log.Warning("{0}", warning));

    /// <summary>Reads a whole backup file, verifies its checksums, and summarizes it. It needs none of your classes.</summary>
    /// <param name="path">A backup, a snapshot of the key-value store, or the bytes of <see cref="Paxos.Snapshot"/>.</param>
    /// <param name="cancellationToken">Stops reading.</param>
    /// <exception cref="BackupException">The file cannot be read, is not a backup, or is truncated or corrupt.</exception>
    public static Task<BackupInfo> InspectAsync(string path, CancellationToken cancellationToken = default) => Task.Run(() =>
    {
        using var file = BackupFile.Open(path, cancellationToken);
        return file.Info;
    }, cancellationToken);

    /// <summary>
    /// Fills the empty data directory of one node of a new cluster from a backup. Call it for every node, with the same file and options,
    /// before the node starts. If it fails or is interrupted, nodes refuse the directory until a later call succeeds. Groups with
    /// <c>replicas</c> are spread over <c>akkapaxos.members</c>, or else over the seed nodes, and each node gets only its share.
    /// </summary>
    /// <param name="path">A backup, a snapshot of the key-value store, or the bytes of <see cref="Paxos.Snapshot"/>.</param>
    /// <param name="config">The configuration that the node will start with. Its members need not be those of the old cluster.</param>
    /// <param name="options">Null for the defaults.</param>
    /// <param name="cancellationToken">Interrupts the restore.</param>
    /// <returns>What was restored. Show its warnings to the operator.</returns>
    /// <exception cref="BackupException">The file is damaged, a state does not load, or the directory is not empty or fails.</exception>
    /// <exception cref="ConfigurationException">A setting is missing or invalid. The message names the key.</exception>
    public static Task<RestoreResult> RestoreAsync(string path, Config config, RestoreOptions? options = null,
        CancellationToken cancellationToken = default) => OnOwnThread(() =>
    {
        var restorer = new Restorer(InitialPlacement.WithSeedsAsMembers(config), options ?? new RestoreOptions(), cancellationToken);
        using var file = BackupFile.Open(path, cancellationToken);
        return restorer.Run(file);
    }, cancellationToken);

    /// <summary>
    /// Fills the empty data directory of one node of a new cluster from a surviving data directory, after the old cluster has permanently
    /// lost its majority. It keeps the source's snapshots and the values that it had accepted after them. The other nodes start empty and
    /// join, unless <see cref="RestoreResult.RequiredNodes"/> names them. No node of the old cluster may be running. Entities with
    /// <c>replicas</c> need a replica of every group, so name the other surviving disks in <see cref="RestoreOptions.OtherDirectories"/>.
    /// </summary>
    /// <remarks>
    /// A journal in a database is recovered in place, by one node. The call stops and reads all old nodes that the configured stores have,
    /// writes the new cluster next to their rows, and leaves the other nodes empty.
    /// </remarks>
    /// <param name="fromDirectory">
    /// The data directory of a stopped node. It is only read. For a journal in a database, pass the configured one, which need not exist.
    /// </param>
    /// <param name="config">The configuration that the node will start with. Its members need not be those of the old cluster.</param>
    /// <param name="options">Null for the defaults.</param>
    /// <param name="cancellationToken">Interrupts the recovery.</param>
    /// <returns>What was recovered. Show its warnings to the operator.</returns>
    /// <exception cref="BackupException">The source is in use or damaged, or the new directory is not empty or fails.</exception>
    /// <exception cref="ConfigurationException">A setting is missing or invalid. The message names the key.</exception>
    public static Task<RestoreResult> RecoverAsync(string fromDirectory, Config config, RestoreOptions? options = null,
        CancellationToken cancellationToken = default) => OnOwnThread(() =>
    {
        var restorer = new Restorer(config, options ?? new RestoreOptions(), cancellationToken);
        return restorer.Recover([fromDirectory, .. options?.OtherDirectories ?? []]);
    }, cancellationToken);

    // State machines and their files are synchronous, so a restore blocks its thread from start to end.
    private static Task<RestoreResult> OnOwnThread(Func<RestoreResult> restore, CancellationToken cancellationToken) =>
        Task.Factory.StartNew(restore, cancellationToken, TaskCreationOptions.LongRunning, TaskScheduler.Default);
}
