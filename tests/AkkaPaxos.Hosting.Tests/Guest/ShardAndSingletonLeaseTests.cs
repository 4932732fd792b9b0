using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Coordination;
using Akka.Hosting;
using Akka.Hosting.Coordination;
using AkkaPaxos.Coordination;
using AkkaPaxos.Hosting.Tests.Builder;
using AkkaPaxos.Hosting.Tests.Placement;
using AkkaPaxos.Node;
using Microsoft.Extensions.Hosting;

namespace AkkaPaxos.Hosting.Tests.Guest;

/// <summary>Akka's own users of leases. Member 1 stores the leases, and the other members run the actors.</summary>
[Trait("Area", "akka")]
public sealed class ShardAndSingletonLeaseTests : AkkaClusterTestBase
{
    private const string ChiefLease = "shop-singleton-akka://shop/user/chief";
    private const long NoToken = -1;

    private readonly ConcurrentDictionary<string, (IActorRef Actor, long Token)> _running = [];

    /// <summary>Ignores the message that should end it as a singleton.</summary>
    private sealed class Worker(ConcurrentDictionary<string, (IActorRef, long)> running, string name) : UntypedActor
    {
        private bool _shouldStop;

        protected override void PreStart()
        {
            try
            {
                running[name] = (Self, PaxosLease.TokenOf(Context));
            }
            catch (LeaseException)
            {
                running[name] = (Self, NoToken);
            }
        }

        protected override void OnReceive(object message)
        {
            _shouldStop |= message is "stop";
            if (message is "should you stop?") Sender.Tell(_shouldStop);
        }

        protected override void PostStop() => running.TryRemove(name, out _);
    }

    [Fact, Trait("Cost", "slow")]
    public async Task A_singleton_keeps_its_lease_until_it_has_stopped_and_another_role_has_its_own()
    {
        var store = await StartStore();
        var leaving = await StartWorker(2, "east", akka => AddChief(akka, "first", "east"));
        var token = await TokenOf("first");
        await Task.WhenAll(StartWorker(3, "east", akka => AddChief(akka, "second", "east")),
            StartWorker(4, "west", akka => AddChief(akka, "western", "west")));
        Assert.True(await TokenOf("western") > token);

        var stopped = leaving.StopAsync();
        await Eventually.Holds(() => _running["first"].Actor.Ask<bool>("should you stop?"));
        Assert.False(await EmbeddedLeaseTests.LeaseOf(store, "intruder", ChiefLease).Acquire());
        Assert.False(_running.ContainsKey("second"));

        _running["first"].Actor.Tell(PoisonPill.Instance);
        Assert.True(await TokenOf("second") > token);
        await stopped;
        await Task.WhenAll(_running.Values.Select(worker => worker.Actor.GracefulStop(PlacedCluster.Timeout)));
    }

    [Fact, Trait("Cost", "full")]
    public async Task Without_the_store_shards_stop_without_waiting_and_a_singleton_is_stopped_by_force()
    {
        var store = await StartStore();
        var host = await StartWorker(2, "east", akka => AddGuests(AddChief(akka, "chief", "east")),
            "heartbeat-timeout = 4s, heartbeat-interval = 1s, lease-operation-timeout = 1h");
        for (var guest = 0; guest < 100; guest++) RegionOf(host).Tell($"{guest}");
        await Eventually.Holds(() => _running.Count == 101);

        await NodeExtension.Of(SystemOf(store)).Node.Placement!.PrepareStopAsync(TimeSpan.Zero);
        await store.StopAsync();

        await Eventually.Holds(() => _running.IsEmpty);
        await RegionOf(host).GracefulStop(PlacedCluster.Timeout, GracefulShutdown.Instance);
    }

    [Fact, Trait("Cost", "full")]
    public async Task A_node_that_stops_has_released_the_leases_of_its_shards_and_daemons()
    {
        var store = await StartStore();
        var host = await StartWorker(2, "east", akka => AddGuests(akka).WithShardedDaemonProcess<Worker>("daemons", 1,
            (_, _, _) => _ => PropsOf("daemon"), new() { Role = "east" }));
        RegionOf(host).Tell("ann");
        Assert.All([await TokenOf("ann"), await TokenOf("daemon")], token => Assert.True(token > 0));

        await host.StopAsync();

        foreach (var shard in (string[])["guests-ann", "sharded-daemon-process-daemons-0"])
            Assert.True(await EmbeddedLeaseTests.LeaseOf(store, "next", $"shop-shard-{shard}").Acquire());
    }

    [Theory, InlineData(LeaseScope.All), InlineData(LeaseScope.Chosen), Trait("Cost", "full")]
    public async Task Actors_without_a_lease_run_before_the_store_does(LeaseScope scope)
    {
        var (without, with) = scope == LeaseScope.All ? (PaxosLeaseOption.None, null) : ((LeaseOptionBase?)null, PaxosLeaseOption.Embedded);
        Configure = akka => AddGuests(AddChief(akka, "chief", null, without), null, without)
            .WithSingleton<string>("leased", PropsOf("leased"), new() { LeaseImplementation = with });
        var host = await StartMember(1, seed: 1, paxos => paxos.AddLeases(options => (options.Replicas, options.Scope) = (1, scope)),
            ["AkkaPaxos:Placement:Replicas=1"]);
        RegionOf(host).Tell("ann");
        Assert.Equal((NoToken, NoToken), (await TokenOf("chief"), await TokenOf("ann")));
        Assert.False(_running.ContainsKey("leased"));

        await PaxosPlacement.Get(SystemOf(host)).InitializeAsync();

        Assert.True(await TokenOf("leased") > 0);
        _running["chief"].Actor.Tell(PoisonPill.Instance);
    }

    [Fact, Trait("Cost", "full")]
    public async Task Without_AddLeases_an_actor_can_still_opt_out_and_the_embedded_lease_names_that_call()
    {
        Configure = akka => AddChief(akka, "chief", null, PaxosLeaseOption.None);
        var host = await StartMember(1, seed: 1, paxos => paxos.AddStateMachine<Tally>(), ["AkkaPaxos:SeparateState=true"]);

        Assert.Equal(NoToken, await TokenOf("chief"));
        Assert.Contains("call AddLeases", Record.Exception(() => EmbeddedLeaseTests.LeaseOf(host, "ann")).GetBaseException().Message);
        _running["chief"].Actor.Tell(PoisonPill.Instance);
    }

    private static IActorRef RegionOf(IHost host) => ActorRegistry.For(SystemOf(host)).Get<ShardRegion>();

    private Props PropsOf(string name) => Props.Create(typeof(Worker), _running, name);

    private AkkaConfigurationBuilder AddChief(AkkaConfigurationBuilder akka, string name, string? role, LeaseOptionBase? lease = null) =>
        akka.WithSingleton<Worker>("chief", PropsOf(name), new() { Role = role, TerminationMessage = "stop", LeaseImplementation = lease });

    private AkkaConfigurationBuilder AddGuests(AkkaConfigurationBuilder akka, string? role = "east", LeaseOptionBase? lease = null) =>
        akka.WithShardRegion<ShardRegion>("guests", PropsOf, new OnePerShard(),
            new() { Role = role, StateStoreMode = StateStoreMode.DData, LeaseImplementation = lease });

    private async Task<long> TokenOf(string worker)
    {
        await Eventually.Holds(() => _running.ContainsKey(worker), () => string.Join('\n', Log.TakeLast(50)));
        return _running[worker].Token;
    }

    private Task<IHost> StartStore() => StartWorker(1, "store", _ => { });

    private Task<IHost> StartWorker(int member, string role, Action<AkkaConfigurationBuilder> configure, string lease = "")
    {
        Configure = configure;
        return StartMember(member, seed: 1, paxos => paxos.AddLeases(replicas: 1),
            ["AkkaPaxos:Placement:Replicas=1", "AkkaPaxos:Placement:Role=store", "AkkaPaxos:Placement:Bootstrap=true"],
            $"akka.cluster.roles = [{role}]\n{PaxosLease.EmbeddedConfigPath} {{ {lease} }}");
    }

    private sealed class OnePerShard : IMessageExtractor
    {
        public string? EntityId(object message) => message as string;

        public object EntityMessage(object message) => message;

        public string? ShardId(object message) => message as string;

        public string ShardId(string entityId, object? messageHint = null) => entityId;
    }
}
