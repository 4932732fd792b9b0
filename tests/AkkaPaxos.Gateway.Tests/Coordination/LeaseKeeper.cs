using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Gateway;
using AkkaPaxos.Node;

namespace AkkaPaxos.Coordination.Tests;

/// <summary>A cluster of one node that keeps leases, over TCP, and programs that ask it for them.</summary>
public abstract class LeaseKeeper : IAsyncLifetime
{
    protected static readonly TimeSpan InTime = TimeSpan.FromSeconds(60);
    private readonly ActorSystem _node;
    private readonly PaxosBackend _backend;
    private HttpGateway? _gateway;
    private readonly List<ActorSystem> _programs = [];

    protected LeaseKeeper()
    {
        var port = Ports.Free();
        Address = $"akka.tcp://akkapaxos@127.0.0.1:{port}";
        var config = ConfigurationFactory.ParseString($$"""
            {{TestLogs.Hocon("node")}}
            akka {
              actor.provider = remote
              remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}} }
            }
            akkapaxos {
              node-id = 1
              members = [{ id = 1, address = "{{Address}}" }]
              state-machine = "AkkaPaxos.Kv.KvStateMachine, AkkaPaxos.Kv"
              gateway.port = 0
              durability = memory
            }
            """).WithFallback(PaxosSettings.DefaultConfig());
        _node = ActorSystem.Create("akkapaxos", config);
        _backend = new PaxosBackend(Paxos.Get(_node));
    }

    /// <summary>The node's.</summary>
    protected string Address { get; }

    /// <summary>An actor system that knows the node, and gives leases up after five seconds.</summary>
    protected ActorSystem Program(string more = "")
    {
        var config = ConfigurationFactory.ParseString(more).WithFallback(ConfigurationFactory.ParseString($$"""
            {{TestLogs.Hocon("program")}}
            akka {
              actor.provider = remote
              remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
              coordination.lease {
                heartbeat-timeout = 5s
                heartbeat-interval = 500ms
                lease-operation-timeout = 30s
                paxos.contact-points = ["{{Address}}"]
              }
            }
            """)).WithFallback(PaxosLease.DefaultConfig());
        var program = ActorSystem.Create("program", config);
        _programs.Add(program);
        return program;
    }

    protected Task StopNode() => _node.Terminate();

    public async Task InitializeAsync()
    {
        _gateway = await HttpGateway.StartAsync(_backend, new GatewaySettings(_node.Settings.Config));
        _gateway.ServeIn(_node, "default");
    }

    public async Task DisposeAsync()
    {
        if (_gateway is not null) await _gateway.DisposeAsync();
        await _backend.DisposeAsync();
        await Task.WhenAll(_programs.Append(_node).Select(system => system.Terminate()));
    }
}
