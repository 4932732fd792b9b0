using System.Net.Http.Json;
using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Cli;
using AkkaPaxos.Client;
using AkkaPaxos.Gateway;
using AkkaPaxos.Kv;
using Google.Protobuf;

namespace AkkaPaxos.Benchmarks;

/// <summary>Nodes of the akkapaxos program, and <see cref="PaxosClient"/>.</summary>
/// <param name="settings">HOCON settings of every node, over the program's defaults.</param>
/// <param name="hosts">Where each node runs; null: all on the loopback address.</param>
internal sealed class AkkaPaxosContender(IReadOnlyList<string> settings, IReadOnlyList<LocalHost>? hosts = null) : ClientContender
{
    // Fewer than a session has in flight at once, so that no client waits for another.
    private const int ClientsPerSession = 512;

    private readonly List<PaxosClient> _sessions = [];
    private LocalCluster? _cluster;
    private ActorSystem? _system;
    private string[] _addresses = [];

    /// <summary>The nodes.</summary>
    public LocalCluster Cluster => _cluster ?? throw new InvalidOperationException("the cluster has not been started");

    /// <inheritdoc/>
    public override async Task Start(string folder, int nodes, CancellationToken cancel)
    {
        _cluster = new LocalCluster(hosts ?? [.. Enumerable.Repeat(LocalHost.Loopback, nodes)], folder, [.. settings]);
        foreach (var node in _cluster.Nodes) StartNode(node);
        (var leader, var report, Durability) = await Inspect(_cluster, cancel);
        _addresses = [leader.Address, .. _cluster.Nodes.Where(n => n != leader).Select(n => n.Address)];
        _system = ActorSystem.Create("bench",
            ConfigurationFactory.ParseString($"akka {{ loglevel = OFF, stdout-loglevel = OFF }}\nakkapaxos.links = {report.Links}")
            .WithFallback(PaxosClient.DefaultConfig()));
        await Connect(1, cancel);
        await UntilDone("AkkaPaxos accepted no write", stop => Put(0, ByteString.CopyFromUtf8("ready"), ByteString.Empty, stop), cancel);
    }

    /// <summary>Starts a node that is new or was killed.</summary>
    public void StartNode(LocalNode node)
    {
        Cluster.Start(node);
        Own(node.Process!);
    }

    /// <inheritdoc/>
    public override string Allocations => "client and nodes";

    /// <inheritdoc/>
    protected override async Task<long> AllocatedByNodes(CancellationToken cancel) => (await Resources(cancel)).Sum(r => r.AllocatedBytes);

    /// <summary>What each node has used so far.</summary>
    public async Task<IReadOnlyList<ResourceReport>> Resources(CancellationToken cancel) =>
        [.. (await Task.WhenAll(Cluster.Nodes.Select(n => n.Http.GetFromJsonAsync<ResourceReport>("/resources", cancel))))
            .OfType<ResourceReport>()];

    /// <inheritdoc/>
    protected override Task Connect(int clients, CancellationToken cancel)
    {
        while (_sessions.Count * ClientsPerSession < clients) _sessions.Add(new PaxosClient(_system!, _addresses));
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    protected override Task Put(int client, ByteString key, ByteString value, CancellationToken cancel) =>
        _sessions[client % _sessions.Count].PutAsync(new PutRequest { Key = key, Value = value }, cancel);

    /// <inheritdoc/>
    protected override Task Get(int client, ByteString key, CancellationToken cancel) =>
        _sessions[client % _sessions.Count].RangeAsync(new RangeRequest { Key = key }, cancel);

    /// <inheritdoc/>
    protected override async Task KillLeader(CancellationToken cancel) =>
        Kill((await Cluster.WaitForLeader(Patience, cancel)).Process!);

    public override async ValueTask DisposeAsync()
    {
        if (_system is not null) await _system.Terminate();
        await base.DisposeAsync();
        _cluster?.Dispose();
    }
}
