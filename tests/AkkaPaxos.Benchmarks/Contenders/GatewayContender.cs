using System.Diagnostics;
using AkkaPaxos.Cli;
using AkkaPaxos.Kv;

namespace AkkaPaxos.Benchmarks;

/// <summary>Nodes of the akkapaxos program, asked as etcd is.</summary>
/// <param name="settings">HOCON settings of every node, over the program's defaults.</param>
/// <param name="program">The program's directory or native executable; null: this checkout's JIT build.</param>
internal sealed class GatewayContender(IReadOnlyList<string> settings, string? program = null) : GrpcContender
{
    private LocalCluster? _cluster;

    /// <summary>Waits until every node reports that all its groups serve.</summary>
    public async Task WaitUntilReady(TimeSpan deadline, CancellationToken cancel)
    {
        var clock = Stopwatch.StartNew();
        foreach (var node in _cluster!.Nodes)
            while (!await Restart.IsReady(node.Http, cancel))
            {
                if (!node.IsRunning || clock.Elapsed > deadline)
                    throw new TimeoutException($"node {node.Id} is not ready: {node.LastLogLine()}");
                await Task.Delay(TimeSpan.FromSeconds(1), cancel);
            }
    }

    /// <inheritdoc/>
    protected override IEnumerable<string> Configure(string folder, int nodes)
    {
        _cluster = new LocalCluster(nodes, folder, [.. settings]);
        if (program is not null) _cluster.ProgramFolder = program;
        return _cluster.Nodes.Select(n => $"http://{n.Endpoint}");
    }

    /// <inheritdoc/>
    protected override Process StartNode(int node)
    {
        _cluster!.Start(_cluster.Nodes[node]);
        return _cluster.Nodes[node].Process!;
    }

    /// <inheritdoc/>
    protected override async Task<string> DescribeDurability(StatusResponse leader, CancellationToken cancel) =>
        (await Inspect(_cluster!, cancel)).Durability;

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        _cluster?.Dispose();
    }
}
