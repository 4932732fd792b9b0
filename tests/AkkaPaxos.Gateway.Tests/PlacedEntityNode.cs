using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Node;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>A cluster of one with a gateway, placed entities and an outbox, so that it has the metrics that a store alone lacks.</summary>
public sealed class PlacedEntityNode : IAsyncLifetime
{
    private ActorSystem _system = null!;
    private HttpGateway _gateway = null!;
    private IReplicatedEntities<Cart> _carts = null!;

    public sealed record Touch : ICommand;

    public sealed class Cart : ReplicatedEntity
    {
        public Cart()
        {
            Sends<Cart, Touch>();
            Command<Touch>((_, _) => { });
        }
    }

    public HttpClient Client { get; private set; } = null!;

    public Task CallAsync() => _carts["a"].SubmitAsync(new Touch());

    public async Task InitializeAsync()
    {
        var port = Ports.Free();
        var config = ConfigurationFactory.ParseString($$"""
            {{TestLogs.Hocon("placed")}}
            akka {
              actor.provider = cluster
              remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}} }
              cluster.seed-nodes = ["akka.tcp://akkapaxos@127.0.0.1:{{port}}"]
            }
            akkapaxos {
              node-id = 21
              members = [{ id = 21, address = "akka.tcp://akkapaxos@127.0.0.1:{{port}}" }]
              durability = memory
              state-machine = "AkkaPaxos.Kv.KvStateMachine, AkkaPaxos.Kv"
              groups.carts { state-machine = "{{typeof(Cart).AssemblyQualifiedName}}", count = 1, replicas = 1 }
              placement { replicas = 1, bootstrap = on }
              call-timeout = 60s
              links-port = 0
              gateway { port = 0, request-timeout = 60s }
            }
            """).WithFallback(PaxosSettings.DefaultConfig());
        _system = ActorSystem.Create("akkapaxos", config);
        _gateway = await HttpGateway.StartAsync(new PaxosBackend(Paxos.Get(_system)), new GatewaySettings(config));
        (_carts, Client) = (Replicated.GetEntities<Cart>(_system, "carts"), new() { BaseAddress = new Uri(_gateway.Address) });
        await Eventually.Holds(async () => (await Client.GetStringAsync("/metrics")).Contains("akkapaxos_parked{"));
        await CallAsync();
    }

    public async Task DisposeAsync()
    {
        Client.Dispose();
        await _gateway.DisposeAsync();
        await _system.Terminate();
    }
}
