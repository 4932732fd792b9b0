using Akka.Actor.Setup;
using Akka.Configuration;
using AkkaPaxos.Consensus;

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

    /// <summary>Generation 0, which also has the claims and the <see cref="StorageRecords"/>.</summary>
    public OfflineStores Root { get; } = new(config.WithFallback(RemotingStrings), setup, cancellationToken);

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
        return ActorSystemSetup.Empty;
    }

    public StorageRecords ReadRecords(NodeId owner) => new(Root, owner, StorageRecords.GroupsOf(node));

    /// <summary>The data that a node has, or will have, in a generation.</summary>
    public OfflineStores Open(NodeId owner, long generation) => Root.In(generation);

    /// <summary>The persistence ids of a node's <see cref="JournalClaim"/>.</summary>
    public IEnumerable<string> ClaimsOf(NodeId owner) =>
        StorageRecords.GroupsOf(node).Select(group => MultiPaxos.RoleContext.PersistenceId(group, owner, "owner"));

    public void Dispose() => Root.Dispose();
}
