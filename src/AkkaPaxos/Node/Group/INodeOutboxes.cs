namespace AkkaPaxos.Node;

/// <summary>What backups, hosts and the status need to know of the messages and effects of a node's typed groups.</summary>
internal interface INodeOutboxes
{
    /// <summary>The sets of two or more groups that messages connect.</summary>
    IReadOnlyList<IReadOnlyList<string>> ConnectedGroups { get; }

    /// <summary>Runs <paramref name="capture"/>, possibly several times, until none of the groups has delivered during it.</summary>
    Task CaptureCutAsync(IEnumerable<string> groups, Func<Task> capture);

    /// <summary>Starts no more effects, and waits for those that are running. A later call returns at once.</summary>
    /// <param name="cancellationToken">Ends the wait, without an exception.</param>
    Task DrainEffectsAsync(CancellationToken cancellationToken);

    /// <summary>A recent status of the local replica's outbox; null if there is none. It does not wake the group.</summary>
    OutboxStatus? LocalStatusOf(string group);
}
