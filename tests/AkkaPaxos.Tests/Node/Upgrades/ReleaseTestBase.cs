using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using AkkaPaxos.Hocon;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Tests;

/// <summary>Nodes with real data directories, each of which runs the release of the state machine that a test gives it.</summary>
public abstract class ReleaseTestBase : IAsyncLifetime
{
    /// <summary>With this setting a stop is like a crash: the node saves no final snapshot.</summary>
    protected const string Unclean = "akka.coordinated-shutdown.run-by-actor-system-terminate = off";

    private readonly Dictionary<int, ActorSystem> _systems = [];
    private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos-").FullName;
    private readonly int[] _ports = Ports.Free(3);
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromMinutes(4));

    protected CancellationToken Soon => _deadline.Token;

    /// <summary>The number of members.</summary>
    protected int Size { get; set; } = 3;

    protected Paxos this[int node] => Paxos.Get(_systems[node]);

    protected ActorSystem SystemOf(int node) => _systems[node];

    /// <summary>Starts a node, after stopping it if it is running.</summary>
    protected async Task<Paxos> Start(int node, Func<IStateMachine> release, string more = "")
    {
        await Stop(node);
        var members = Enumerable.Range(1, Size).Select(n => $"{{ id = {n}, address = \"akka.tcp://app@127.0.0.1:{_ports[n - 1]}\" }}");
        var config = ConfigurationFactory.ParseString($$"""
            akka.actor.provider = remote
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{_ports[node - 1]}}, maximum-frame-size = 4 MiB }
            akka.remote.retry-gate-closed-for = 100ms
            {{TestLogs.Hocon($"node-{node}")}}
            akkapaxos {
              node-id = {{node}}
              members = [{{string.Join(", ", members)}}]
              state-machine = "{{typeof(Tally).AssemblyQualifiedName}}"
              data-directory = {{HoconText.Quote(Path.Combine(_folder, $"{node}"))}}
              journal-log.segment-bytes = 1 MiB
              call-timeout = 60s
            }
            {{more}}
            """).WithFallback(PaxosSettings.DefaultConfig());
        _systems[node] = ActorSystem.Create("app",
            ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(config), new StateMachineSetup(_ => release())));
        return this[node];
    }

    protected async Task StartAll(Func<IStateMachine> release, string more = "")
    {
        await Task.WhenAll(_systems.Values.Select(system => system.Terminate()));
        for (var node = 1; node <= Size; node++) await Start(node, release, more);
    }

    protected async Task Stop(int node)
    {
        if (_systems.Remove(node, out var system)) await system.Terminate();
    }

    /// <summary>Waits until all nodes serve from equal states.</summary>
    protected Task AllAgree() => Eventually.Holds(async () =>
    {
        var all = await Task.WhenAll(_systems.Keys.Select(node => this[node].Status(Soon)));
        return all.All(status => status.Problem is null && (status.SlotOut, status.Checksum) == (all[0].SlotOut, all[0].Checksum));
    });

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_systems.Values.Select(system => system.Terminate()));
        Directory.Delete(_folder, recursive: true);
    }
}
