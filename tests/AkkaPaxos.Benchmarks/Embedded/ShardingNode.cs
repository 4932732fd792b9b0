using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Sharding;
using Akka.Persistence;
using AkkaPaxos.Hocon;

namespace AkkaPaxos.Benchmarks;

/// <summary>
/// A node of Akka.Cluster.Sharding, where each key is a persistent actor. All nodes write to one PostgreSQL server, which is not
/// replicated. The first node has the callers and the coordinator.
/// </summary>
internal sealed class ShardingNode : EmbeddedNode
{
    private const int Shards = 30;
    private static readonly TimeSpan AskAgainAfter = TimeSpan.FromSeconds(2);
    private readonly Akka.Cluster.Cluster _cluster;
    private readonly IActorRef _region;
    private readonly (int Own, int Of) _nodes;

    // The actor persists a value, and answers an empty message with the latest one.
    private sealed class Register(string id) : UntypedPersistentActor
    {
        private byte[] _value = [];

        public override string PersistenceId => id;

        public override Recovery Recovery { get; } = new(SnapshotSelectionCriteria.None);

        protected override void OnRecover(object message) => _value = message as byte[] ?? _value;

        protected override void OnCommand(object message)
        {
            if (message is not byte[] { Length: > 0 } value) Sender.Tell(_value);
            else
                Persist(value, written =>
                {
                    _value = written;
                    Sender.Tell(Array.Empty<byte>());
                });
        }
    }

    /// <param name="ports">The ports of all nodes.</param>
    /// <param name="own">The place of this node's among them.</param>
    public ShardingNode(int[] ports, int own)
    {
        // By default a dead node's shards would wait for twice 20 s.
        var system = EntitiesNode.StartSystem(ports[own], ClusterSharding.DefaultConfig(), $$"""
            akka.actor.provider = cluster
            akka.cluster {
              seed-nodes = ["{{EntitiesNode.AddressAt(ports[0])}}"]
              min-nr-of-members = {{ports.Length}}
              split-brain-resolver.stable-after = 5s
              sharding { state-store-mode = ddata, passivate-idle-entity-after = off }
            }
            akka.persistence.snapshot-store.plugin = "akka.persistence.snapshot-store.inmem"
            akka.persistence.journal.plugin = "akka.persistence.journal.sql"
            akka.persistence.journal.sql {
              class = "Akka.Persistence.Sql.Journal.SqlWriteJournal, Akka.Persistence.Sql"
              provider-name = "PostgreSQL.15"
              connection-string = {{HoconText.Quote($"{Database};Maximum Pool Size=20")}}
            }
            """);
        (_cluster, _nodes) = (Akka.Cluster.Cluster.Get(system), (own, ports.Length));
        // The port keeps the entities of one run from those of another.
        _region = ClusterSharding.Get(system).Start("registers", id => Props.Create(() => new Register($"{ports[0]}-{id}")),
            ClusterShardingSettings.Create(system), HashCodeMessageExtractor.Create(Shards, _ => null));
    }

    /// <summary>The connection string of the server; null where none is named.</summary>
    public static string? Database => Environment.GetEnvironmentVariable("AKKAPAXOS_POSTGRES");

    /// <inheritdoc/>
    public override Task<bool> Leads(CancellationToken cancel) =>
        Task.FromResult(_nodes.Own == 0 && _cluster.State.Members.Count(m => m.Status == MemberStatus.Up) == _nodes.Of);

    /// <inheritdoc/>
    protected override async Task Put(string key, ReadOnlyMemory<byte> value, CancellationToken cancel)
    {
        while (true)
            try
            {
                await _region.Ask(new ShardingEnvelope(key, value.ToArray()), AskAgainAfter, cancel);
                return;
            }
            catch (AskTimeoutException)
            {
                // A message to a node that has died is lost. To send it again may execute it twice.
            }
    }

    /// <inheritdoc/>
    protected override Task Get(string key, CancellationToken cancel) => Put(key, default, cancel);
}
