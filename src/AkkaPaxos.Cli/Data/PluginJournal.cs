using System.CommandLine;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Serialization;
using AkkaPaxos.Journal;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;

namespace AkkaPaxos.Cli;

/// <summary>The current generation of a node's external journal, read through its Akka.Persistence plugin. It writes nothing.</summary>
/// <remarks>A plugin returns events, so entries are serialized again. It cannot list ids, so only configured roles are found.</remarks>
internal sealed class PluginJournal : IJournalContents
{
    public PluginJournal(ConfiguredStores stores)
    {
        Stores = stores;
        Records = stores.ReadRecords(stores.Node.NodeId);
        Current = stores.Open(stores.Node.NodeId, Records.Generation);
        PersistenceIds = [.. stores.Node.Groups.SelectMany(IdsOf).Where(Current.HasEntries).Order(StringComparer.Ordinal)];
    }

    public ConfiguredStores Stores { get; }

    public StorageRecords Records { get; }

    public OfflineStores Current { get; }

    public IReadOnlyList<string> PersistenceIds { get; }

    public string Description => $"node {Stores.Node.NodeId} in {Stores.Name}, generation {Records.Generation}";

    /// <summary>The configuration of the node that the options describe; null unless its stores are external.</summary>
    public static Config? FindConfig(NodeOptions options, ParseResult parsed) =>
        options.Read(parsed, (config, _) => NodeStorage.IsExternal(config, new NodeSettings([new PaxosSettings(config)])) ? config : null);

    /// <summary>Opens the journal for the duration of a report.</summary>
    /// <exception cref="CliException">The node is running, or the journal cannot be read or has none of its data.</exception>
    public static void Read(Config config, Action<PluginJournal> report)
    {
        JitBuild.RequireForStores(config);
        var node = new NodeSettings(PaxosSettings.OfGroups(config)).WithSavedLayouts();
        var readOnly = ConfigurationFactory.ParseString($"""
            {Durability.PluginOf(config, "journal")}.auto-initialize = off
            {Durability.PluginOf(config, "snapshot-store")}.auto-initialize = off
            """).WithFallback(NodeConfig.Quiet(config));
        using var stores = new ConfiguredStores(readOnly, node, ActorSystemSetup.Empty, CancellationToken.None);
        try
        {
            GenerationChange.RequireStopped(node.DataDirectory);
            var journal = new PluginJournal(stores);
            if (journal is { PersistenceIds: [], Records.Loss: null })
                throw new CliException($"there is no journal of {journal.Description}: check the connection string, the node id and the "
                    + "group names", 1);
            report(journal);
        }
        catch (BackupException e)
        {
            throw new CliException(e.Message, e.IsUsageError ? 2 : 1);
        }
        catch (Exception e) when (e is IOException or InvalidOperationException)
        {
            throw new CliException($"node {node.NodeId} in {stores.Name} cannot be read: {e.OneLine()}; check that database", 1);
        }
    }

    public long Highest(string persistenceId) => Current.ReadHighest(persistenceId);

    public IEnumerable<LogEntry> Entries(string persistenceId)
    {
        var entries = new List<LogEntry>();
        Current.Replay(persistenceId, (record, sequenceNr) =>
        {
            var serializer = Current.System.Serialization.FindSerializerFor(record);
            entries.Add(new LogEntry(persistenceId, sequenceNr, Timestamp: 0, serializer.Identifier,
                Serialization.ManifestFor(serializer, record), EventManifest: "", Writer: "", serializer.ToBinary(record)));
        });
        return entries;
    }

    private static IEnumerable<string> IdsOf(PaxosSettings group) =>
        group.Roles.Union(["disk", "acceptor", "leader"]).Select(role => RoleContext.PersistenceId(group.Group, group.NodeId, role));
}
