using System.Diagnostics;
using Akka.Actor;

namespace AkkaPaxos.Node;

/// <summary>Blocking calls to an external journal that wait while it is unavailable. A database often starts with its service.</summary>
/// <param name="System">Has the journal's plugin.</param>
/// <param name="Node">The node's settings.</param>
/// <param name="Warn">Writes a warning to the node's log.</param>
/// <param name="Stopping">Ends the wait.</param>
internal sealed record JournalAccess(ExtendedActorSystem System, NodeSettings Node, Action<string> Warn, CancellationToken Stopping)
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(2), CallTimeout = TimeSpan.FromMinutes(1);

    /// <summary>How long the journal may be unavailable; null for no limit.</summary>
    public TimeSpan? Timeout { get; init; } = CallTimeout;

    /// <summary>By default the application's snapshot store is not started, because it may create a directory.</summary>
    public (string Journal, string Snapshots) Plugins { get; init; } = ("", "akka.persistence.no-snapshot-store");

    /// <summary>The stores, for calls that are not retried.</summary>
    public OfflineStores Open() => new(System, Stopping) { Timeout = Timeout ?? CallTimeout, Plugins = Plugins };

    public StorageRecords RecordsIn(OfflineStores stores) => new(stores, Node.NodeId, StorageRecords.GroupsOf(Node));

    /// <summary>Reads the node's records, changes them, and returns them.</summary>
    public StorageRecords Update(Action<StorageRecords> change) => Retry(stores =>
    {
        var records = RecordsIn(stores);
        change(records);
        return records;
    });

    /// <exception cref="Hocon.SettingException">The journal is unavailable.</exception>
    public T Retry<T>(Func<OfflineStores, T> call)
    {
        var elapsed = Stopwatch.StartNew();
        using var stores = Open();
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return call(stores);
            }
            catch (IOException e)
            {
                if (elapsed.Elapsed + RetryInterval >= Timeout)
                    throw StorageChoice.Refuse($"node {Node.NodeId} cannot check the application's journal for its data ({e.Message}); "
                        + "fix that journal, or set own if the node has never used it", e);
                if (attempt == 1) Warn($"node {Node.NodeId} is waiting for its database: {e.Message}");
                Stopping.WaitHandle.WaitOne(RetryInterval);
            }
        }
    }
}
