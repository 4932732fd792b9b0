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
    private const string DatabaseVariable = "AKKAPAXOS_POSTGRES";
    private static readonly TimeSpan AskAgainAfter = TimeSpan.FromSeconds(2);
    private readonly Akka.Cluster.Cluster _cluster;
    private readonly IActorRef _region;
    private readonly IActorRef? _journalProbe; // on the first node; it answers once the tables exist
    private readonly int _nodes;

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
    /// <param name="shards">The number of shards.</param>
    public ShardingNode(int[] ports, int own, int shards)
    {
        // By default a dead node's shards would wait for twice 20 s. With min-nr-of-members, any node could be the oldest and have the
        // coordinator, and its successor would wait for the dead node's region forever. Nodes that create the tables at once would collide.
        var system = EntitiesNode.StartSystem(ports[own], ClusterSharding.DefaultConfig(), $$"""
            akka.actor.provider = cluster
            akka.cluster {
              seed-nodes = ["{{EntitiesNode.AddressAt(ports[0])}}"]
              split-brain-resolver.stable-after = 5s
              sharding { state-store-mode = ddata, passivate-idle-entity-after = off }
            }
            akka.persistence.snapshot-store.plugin = "akka.persistence.snapshot-store.inmem"
            akka.persistence.journal.plugin = "akka.persistence.journal.sql"
            akka.persistence.journal.sql {
              class = "Akka.Persistence.Sql.Journal.SqlWriteJournal, Akka.Persistence.Sql"
              auto-initialize = {{(own == 0 ? "on" : "off")}}
              provider-name = "PostgreSQL.15"
              connection-string = {{HoconText.Quote($"{Database};Maximum Pool Size=20")}}
            }
            """);
        (_cluster, _nodes) = (Akka.Cluster.Cluster.Get(system), ports.Length);
        // The port keeps the entities of one run from those of another.
        _region = ClusterSharding.Get(system).Start("registers", id => Props.Create(() => new Register($"{ports[0]}-{id}")),
            ClusterShardingSettings.Create(system), HashCodeMessageExtractor.Create(shards, _ => null));
        if (own == 0) _journalProbe = system.ActorOf(Props.Create(() => new Register("probe")));
    }

    /// <summary>The server's connection string, in a variable that node processes inherit; null if it is not set.</summary>
    public static string? Database
    {
        get => Environment.GetEnvironmentVariable(DatabaseVariable);
        set => Environment.SetEnvironmentVariable(DatabaseVariable, value);
    }

    /// <inheritdoc/>
    public override async Task<bool> Leads(CancellationToken cancel)
    {
        if (_journalProbe is null || _cluster.State.Members.Count(m => m.Status == MemberStatus.Up) < _nodes) return false;
        try
        {
            await _journalProbe.Ask(Array.Empty<byte>(), AskAgainAfter, cancel);
            return (await _region.Ask<CurrentRegions>(GetCurrentRegions.Instance, AskAgainAfter, cancel)).Regions.Count == _nodes;
        }
        catch (AskTimeoutException)
        {
            return false;
        }
    }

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
