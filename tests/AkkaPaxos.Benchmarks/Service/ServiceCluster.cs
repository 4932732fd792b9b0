using System.Diagnostics;

namespace AkkaPaxos.Benchmarks.Service;

/// <summary>A new cluster of <see cref="ServiceProgram"/>, by default with three nodes at first.</summary>
/// <param name="program">The result of <see cref="ServiceProgram.BuildAsync"/>.</param>
/// <param name="folder">For the nodes' data and logs; it is emptied first.</param>
/// <param name="heapBytes">The limit of each node's managed heap; null for none.</param>
/// <param name="arguments">Further arguments of every node.</param>
internal sealed class ServiceCluster(string program, string folder, long? heapBytes, params string[] arguments) : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(5);

    private readonly List<ServiceNode> _nodes = [];

    public IReadOnlyList<ServiceNode> Nodes => _nodes;

    public Task StartAsync(CancellationToken cancel) => StartAsync(nodes: 3, cancel);

    public async Task StartAsync(int nodes, CancellationToken cancel)
    {
        Comparison.EmptyFolder(folder);
        _nodes.AddRange(Enumerable.Range(1, nodes).Select(number => new ServiceNode(number, folder)));
        _nodes.ForEach(Start);
        foreach (var node in _nodes) await WaitUntilReadyAsync(node, cancel);
        await WaitUntilHealthyAsync(cancel);
    }

    /// <summary>Moves all groups of a node to a new one, and then stops it.</summary>
    public async Task<ServiceNode> ReplaceAsync(ServiceNode old, CancellationToken cancel)
    {
        var added = new ServiceNode(_nodes.Max(node => node.Number) + 1, folder);
        _nodes.Add(added);
        Start(added);
        await WaitUntilReadyAsync(added, cancel);
        await WaitUntilHealthyAsync(cancel);
        await added.PostAsync($"/drain?node={old.Address}", cancel);
        _nodes.Remove(old);
        old.Dispose();
        return added;
    }

    /// <summary>Kills nodes and starts them again. Returns the time until all are ready, and their CPU time until then.</summary>
    public async Task<(TimeSpan Elapsed, TimeSpan Cpu)> RestartAsync(IReadOnlyList<ServiceNode> nodes, CancellationToken cancel)
    {
        _nodes.ForEach(node => node.ThrowIfExited());
        foreach (var node in nodes) node.Kill();
        var clock = Stopwatch.StartNew();
        foreach (var node in nodes) Start(node);
        foreach (var node in nodes) await WaitUntilReadyAsync(node, cancel);
        var restart = (clock.Elapsed, TimeSpan.FromTicks(nodes.Sum(node => node.CpuTime.Ticks)));
        await WaitUntilHealthyAsync(cancel);
        return restart;
    }

    /// <summary>Polls until <paramref name="findProblem"/> returns null.</summary>
    /// <exception cref="TimeoutException">The problem remains.</exception>
    /// <exception cref="InvalidOperationException">A node has exited by itself.</exception>
    public async Task WaitAsync(Func<Task<string?>> findProblem, CancellationToken cancel)
    {
        for (var waited = Stopwatch.StartNew(); await findProblem() is { } problem; await Task.Delay(200, cancel))
        {
            _nodes.ForEach(node => node.ThrowIfExited());
            if (waited.Elapsed > Timeout) throw new TimeoutException($"after {Timeout.TotalMinutes} minutes {problem}: see {folder}");
        }
    }

    public void Dispose() => _nodes.ForEach(node => node.Dispose());

    private void Start(ServiceNode node) => node.Start(program, _nodes.Take(2), arguments, heapBytes);

    private Task WaitUntilReadyAsync(ServiceNode node, CancellationToken cancel) =>
        WaitAsync(async () => await node.IsReadyAsync(cancel) ? null : $"node {node.Number} is not ready", cancel);

    private Task WaitUntilHealthyAsync(CancellationToken cancel) => WaitAsync(
        async () => await _nodes[^1].GetAsync<bool>($"/healthy?nodes={_nodes.Count}", cancel) ? null : "the cluster is not healthy",
        cancel);
}
