using Akka.Actor.Setup;
using Akka.Configuration;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>The external journal and snapshot store of a node, opened by a command. They may have the data of other nodes too.</summary>
internal sealed class ConfiguredStores(Config config, NodeSettings node, ActorSystemSetup setup, CancellationToken cancellationToken)
    : IDisposable
{
    // A node with remoting serializes its claims with this, and the local provider does not register it.
    private const string RemotingStrings = """
        akka.actor {
          serializers.primitive = "Akka.Remote.Serialization.PrimitiveSerializers, Akka.Remote"
          serialization-identifiers { "Akka.Remote.Serialization.PrimitiveSerializers, Akka.Remote" = 17 }
          serialization-settings.primitive.use-legacy-behavior = on
        }
        """;

    /// <summary>The journal in generation 0, which also has the claims and the <see cref="StorageRecords"/>.</summary>
    public OfflineStores Root { get; } =
        new(config.WithFallback(RemotingStrings).WithFallback(JournalSnapshotStore.SettingsFor("")), setup, cancellationToken)
        {
            Plugins = ("", "akka.persistence.no-snapshot-store"),
        };

    public NodeSettings Node => node;

    /// <summary>The journal's name in messages. Its connection string may contain a password.</summary>
    public string Name => Durability.PluginOf(config, "journal");

    /// <summary>Whether the node of a restore or recovery has generations, if it uses the configured plugins.</summary>
    public static bool AreExternal(Config config, NodeSettings node, RestoreOptions options)
    {
        var isEmbedded = options.OpenStores is null;
        if (node.IsInMemory || (isEmbedded && node.Storage == StorageMode.Own)) return false;
        return NodeStorage.IsExternal(config, node) || (isEmbedded && new StorageChoice(config, node).IsJournalShareable);
    }

    /// <summary>Verifies any stores before a restore or recovery writes to them, and returns what their plugins need.</summary>
    public static ActorSystemSetup Verify(Config config, NodeSettings node, RestoreOptions options)
    {
        if (options.OpenStores is { } open) return open(config, node);
        new StoreCheck(config, node, server: null).Run(hasPredecessor: false);
        return options.Setup;
    }

    public StorageRecords ReadRecords(NodeId owner) => new(Root, owner, StorageRecords.GroupsOf(node));

    /// <summary>The data that a node has, or will have, in a generation.</summary>
    public OfflineStores Open(NodeId owner, long generation)
    {
        var usesJournal = JournalSnapshotStore.IsNeeded(config) || node.Groups.Any(group => JournalSnapshotStore.HasEverSaved(Root,
            StorageRecords.IdIn(generation, RoleContext.PersistenceId(group.Group, owner, "disk-mark"))));
        var snapshots = usesJournal ? JournalSnapshotStore.PluginId : "";
        return new OfflineStores(Root.System, cancellationToken) { Plugins = ("", snapshots) }.In(generation);
    }

    /// <summary>Does for generation 0 what the node's first start with this release would do.</summary>
    public void ImportSnapshotFiles(IEnumerable<string> dataDirectories, Action<string> warn)
    {
        if (!JournalSnapshotStore.IsNeeded(config)) return;
        var copies = dataDirectories.Select(folder => Path.Combine(folder, DataFolder.SnapshotCopyName));
        new SnapshotFileImport(Root.System, node, Root, warn).ImportFrom([.. copies, JournalSnapshotStore.DefaultFolder]);
    }

    /// <summary>Refuses data that the node could not claim at its start.</summary>
    /// <param name="service">See <see cref="RestoreOptions.Service"/>.</param>
    public void RequireOwner(string? service)
    {
        if (config.GetString("akkapaxos.placement.cluster-name") is { Length: > 0 } name && service is not null) service = name;
        if (service is null || node.Storage == StorageMode.TakeOver) return;
        if (new JournalClaim(new JournalAccess(Root.System, node, _ => { }, cancellationToken), service).Read() == JournalUse.Foreign)
            throw BackupException.Usage($"node {node.NodeId} in {Name} belongs to another service than {service}, or still runs in "
                + $"another directory; stop it, and if the service was renamed, set {StorageChoice.Key} = take-over");
    }

    /// <summary>The persistence ids of a node's <see cref="JournalClaim"/>.</summary>
    public IEnumerable<string> ClaimsOf(NodeId owner) =>
        StorageRecords.GroupsOf(node).Select(group => RoleContext.PersistenceId(group, owner, "owner"));

    public void Dispose() => Root.Dispose();
}
