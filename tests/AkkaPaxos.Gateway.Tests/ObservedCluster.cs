using System.Net.Http.Json;
using System.Text.Json;
using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Node;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>The tests that share an <see cref="ObservedCluster"/>.</summary>
[CollectionDefinition(nameof(ObservedCluster))]
public sealed class WithObservedCluster : ICollectionFixture<ObservedCluster>;

/// <summary>Three whole nodes in this process, each with its gateway, its log on disk and direct links to the others.</summary>
public sealed class ObservedCluster : IAsyncLifetime
{
    // Spans identify their node only by its number, and other tests run nodes 1 to 3.
    private const int First = 11;

    private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos-").FullName;
    private readonly List<(ActorSystem System, PaxosBackend Backend, HttpGateway Gateway)> _nodes = [];

    /// <summary>Clients of the nodes, by their numbers.</summary>
    public IReadOnlyDictionary<int, HttpClient> Clients { get; private set; } = new Dictionary<int, HttpClient>();

    internal MeterOwner FirstMeterOwner => ((IKvBackend)_nodes[0].Backend).MeterOwner;

    public async Task InitializeAsync()
    {
        var ports = Ports.Free(3);
        var members = string.Join(", ", ports.Select((port, i) => $$"""{ id = {{First + i}}, address = "{{Address(port)}}" }"""));
        foreach (var (i, port) in ports.Index())
        {
            var config = ConfigurationFactory.ParseString($$"""
                {{TestLogs.Hocon($"node-{First + i}")}}
                akka {
                  actor.provider = remote
                  remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}} }
                }
                akkapaxos {
                  node-id = {{First + i}}
                  members = [{{members}}]
                  data-directory = "{{_folder}}/{{i}}"
                  journal-log.segment-bytes = 1 MiB
                  state-machine = "AkkaPaxos.Kv.KvStateMachine, AkkaPaxos.Kv"
                  links-port = 0
                  gateway { port = 0, request-timeout = 60s }
                }
                """).WithFallback(PaxosSettings.DefaultConfig());
            var system = ActorSystem.Create("akkapaxos", config);
            var backend = new PaxosBackend(Paxos.Get(system));
            _nodes.Add((system, backend, await HttpGateway.StartAsync(backend, new GatewaySettings(config))));
        }
        Clients = _nodes.ToDictionary(n => n.Backend.Node, n => new HttpClient { BaseAddress = new Uri(n.Gateway.Address) });
        foreach (var client in Clients.Values)
            await Eventually.Holds(async () =>
                await Status(client) is { NotReady: null } status && status.Peers.All(p => p.Linked || p.Node == status.Node));

        static string Address(int port) => $"akka.tcp://akkapaxos@127.0.0.1:{port}";
    }

    /// <summary>How a node is.</summary>
    internal static async Task<NodeReport> Status(HttpClient client) =>
        JsonSerializer.Deserialize<NodeReport>(await client.GetStringAsync("/status"), JsonSerializerOptions.Web)!;

    /// <summary>Writes a key by a node.</summary>
    public static async Task Put(HttpClient client, string? traceparent = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, "/v3/kv/put") { Content = JsonContent.Create(new { key = "Zm9v" }) };
        if (traceparent is not null) request.Headers.Add("traceparent", traceparent);
        using var answer = await client.SendAsync(request);
        answer.EnsureSuccessStatusCode();
    }

    public async Task DisposeAsync()
    {
        foreach (var client in Clients.Values) client.Dispose();
        foreach (var (system, backend, gateway) in _nodes)
        {
            await gateway.DisposeAsync();
            await backend.DisposeAsync();
            await system.Terminate();
        }
        Directory.Delete(_folder, recursive: true);
    }
}
