using System.Net;
using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Node;

namespace AkkaPaxos.Gateway.Tests;

/// <summary><c>/livez</c> in front of a real node.</summary>
public sealed class LivenessTests
{
    [Fact]
    public async Task Livez_fails_once_the_node_has_stopped_and_a_restart_would_heal_it()
    {
        var port = Ports.Free();
        var config = ConfigurationFactory.ParseString($$"""
            {{TestLogs.Hocon("node")}}
            akka { actor.provider = remote, remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}} } }
            akkapaxos {
              node-id = 1
              members = [{ id = 1, address = "akka.tcp://akkapaxos@127.0.0.1:{{port}}" }]
              state-machine = "AkkaPaxos.Kv.KvStateMachine, AkkaPaxos.Kv"
              durability = memory
              gateway.port = 0
            }
            """).WithFallback(PaxosSettings.DefaultConfig());
        using var system = ActorSystem.Create("akkapaxos", config);
        var paxos = Paxos.Get(system);
        await using var backend = new PaxosBackend(paxos);
        await using var gateway = await HttpGateway.StartAsync(backend, new GatewaySettings(config));
        using var http = new HttpClient { BaseAddress = new Uri(gateway.Address) };
        Assert.Equal("ok\n", await http.GetStringAsync("/livez"));

        // A node is live before its actors exist, and a message to a missing path is dropped.
        await Eventually.Holds(async () => (await paxos.Status()).NotReady is null);
        var supervisor = await system.ActorSelection("/user/paxos/default").ResolveOne(TimeSpan.FromSeconds(30));
        supervisor.Tell(Kill.Instance);
        await paxos.Failed.WaitAsync(TimeSpan.FromSeconds(30));
        using var response = await http.GetAsync("/livez");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, response.StatusCode);
        Assert.StartsWith("[-]process failed: group default failed", await response.Content.ReadAsStringAsync());
    }
}
