using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;
using AkkaPaxos.TestKit.Runner;

namespace AkkaPaxos.Experiments.Tests;

/// <summary>What docs/extending/own-roles.md promises to roles that derive from none of the standard ones.</summary>
public sealed class OwnRolesTests : IAsyncLifetime
{
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromMinutes(2));
    private readonly string _folder = Directory.CreateTempSubdirectory("own-roles").FullName;
    private ActorSystem? _system;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        _deadline.Dispose();
        if (_system is not null) await _system.Terminate();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task A_plain_persistent_actor_is_durable_in_a_host_without_a_journal()
    {
        await Start(typeof(Solo)).Submit(new byte[] { 7 }, _deadline.Token);
        await _system!.Terminate();

        var paxos = Start(typeof(Solo));

        Assert.Equal([7], (await paxos.Query(new byte[1], cancellation: _deadline.Token)).ToArray());
        await Assert.ThrowsAsync<SnapshotFailedException>(() => paxos.Snapshot(_deadline.Token));
        await Assert.ThrowsAsync<ArgumentException>(() => paxos.MoveLeader(new NodeId(1), _deadline.Token));
    }

    [Fact, Trait("Cost", "full")]
    public async Task Requests_that_the_roles_ignore_are_refused()
    {
        var paxos = Start(typeof(Silent), leader: NameOf(typeof(Silent)));

        var snapshot = Assert.ThrowsAsync<SnapshotFailedException>(() => paxos.Snapshot(_deadline.Token));
        var saved = Assert.ThrowsAsync<SnapshotFailedException>(() => paxos.SaveSnapshotAsync(_deadline.Token));
        var moved = Assert.ThrowsAsync<ArgumentException>(() => paxos.MoveLeader(new NodeId(1), _deadline.Token));

        Assert.Contains("Silent does not answer", (await snapshot).Message);
        Assert.Contains("Silent does not answer", (await saved).Message);
        Assert.Contains("must campaign on Lead", (await moved).Message);
    }

    [Fact]
    public void The_standard_replica_is_refused_without_a_snapshotter()
    {
        var config = ConfigurationFactory.ParseString("akkapaxos.role.snapshotter = none").WithFallback(ConfigOf(typeof(Replica), "none"));

        Assert.Contains("needs a snapshotter", Assert.ThrowsAny<ConfigurationException>(() => new PaxosSettings(config)).Message);
    }

    [Fact]
    public void A_replica_without_a_status_is_told_so_and_need_not_handle_standard_messages()
    {
        var run = new SimulationCase(1)
        {
            Profile = SimulationProfile.Calm,
            Nodes = 1,
            Clients = 0,
            Time = TimeSpan.FromSeconds(1),
            Roles = new Dictionary<string, Type> { ["replica"] = typeof(Silent) },
        };

        Assert.Contains("does not answer GetReplicaStatus", $"{run.Run().Violation}");
    }

    private static string NameOf(Type type) => $"{type.FullName}, {type.Assembly.GetName().Name}";

    private Config ConfigOf(Type replica, string leader) => ConfigurationFactory.ParseString($$"""
        {{TestLogs.Hocon("node")}}
        akkapaxos {
          node-id = 1, data-directory = "{{_folder}}", state-machine = "{{NameOf(typeof(Register))}}"
          members = [{ id = 1, address = "akka://own" }]
          role { replica = "{{NameOf(replica)}}", leader = "{{leader}}", acceptor = none }
        }
        """).WithFallback(PaxosSettings.DefaultConfig());

    private Paxos Start(Type replica, string leader = "none")
    {
        _system = ActorSystem.Create("own", ConfigOf(replica, leader));
        return Paxos.Get(_system);
    }

    public sealed record Appended(Value Value) : ICustomRecord;

    public sealed class Solo : ReceivePersistentActor, ILogReplica
    {
        private readonly ReplicaFrontend _frontend;

        public Solo(RoleContext node)
        {
            PersistenceId = node.PersistenceId("replica");
            _frontend = new ReplicaFrontend(this, Context, node) { Leader = new Ballot(1, node.Self) };
            Recover<Appended>(e => _frontend.Execute(e.Value));
            Command<object>(_frontend.Handle);
        }

        public override string PersistenceId { get; }

        public void OnRequest(Value value) => Persist(new Appended(value), e => _frontend.Execute(e.Value));
    }

    public sealed class Silent : ReceiveActor
    {
        public Silent(RoleContext node) => ArgumentNullException.ThrowIfNull(node);
    }

    public sealed class Register : IStateMachine
    {
        private byte[] _value = [0];

        public ulong Checksum => _value[0];

        public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) => _value = operation.ToArray();

        public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => _value;

        public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot() => throw new NotSupportedException();

        public void Restore(ReadOnlyMemory<byte> part) => throw new NotSupportedException();
    }
}
