using System.Diagnostics;
using System.Text.Json;
using System.Text.RegularExpressions;
using AkkaPaxos.Cli;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>Processes of the Market sample.</summary>
internal sealed class MarketCluster(int size, Func<LocalHost> newHost, string folder, string program) : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(3);

    public SampleNode[] Nodes { get; } =
    [
        .. Enumerable.Range(1, size).Select(id => new SampleNode(id, newHost(), Path.Combine(folder, $"node{id}"), program)
        {
            Settings = ["--Market:Hold=00:00:03"],
        }),
    ];

    public async Task StartAsync(params SampleNode[] nodes)
    {
        foreach (var node in nodes) Start(node);
        foreach (var node in nodes) await ReadyAsync(node);
    }

    public void Start(SampleNode node) => node.Start(Nodes, repairAfter: TimeSpan.FromMinutes(5));

    public Task ReadyAsync(SampleNode node) => RetryAsync(HttpMethod.Get, "/paxos/readyz", node);

    public Task RestoreAsync(string backup) => Task.WhenAll(Nodes.Select(node =>
    {
        node.Settings =
            [.. node.Settings, $"--AkkaPaxos:NodeId={node}", .. Nodes.Select(peer => $"--AkkaPaxos:Members:{peer}={peer.Local.Address}")];
        return node.RestoreAsync(backup, Nodes);
    }));

    /// <summary>Sends one request to a random node.</summary>
    public Task<(bool IsSuccess, string Body)> TryPostAsync(string path) =>
        Nodes[Random.Shared.Next(Nodes.Length)].SendAsync(HttpMethod.Post, path);

    /// <summary>Repeats an idempotent request until it succeeds, by default at the first node.</summary>
    public Task<string> PostAsync(string path, SampleNode? node = null) => RetryAsync(HttpMethod.Post, path, node ?? Nodes[0]);

    public async Task<T> GetAsync<T>(string path, SampleNode? node = null) =>
        JsonSerializer.Deserialize<T>(await RetryAsync(HttpMethod.Get, path, node ?? Nodes[0]), JsonSerializerOptions.Web)!;

    /// <summary>Every attempt of the mailer, as the outside world has seen it.</summary>
    public IEnumerable<(string Order, Guid Id)> MailedReceipts() => Nodes
        .SelectMany(node => Regex.Matches(File.ReadAllText(node.Local.LogFile), @"Receipt (\S+) for order (\S+) to "))
        .Select(match => (match.Groups[2].Value, Guid.Parse(match.Groups[1].Value)));

    /// <summary>Polls until there is no problem. Fails at once if a process has exited by itself.</summary>
    public async Task WaitAsync(Func<Task<string?>> findProblem)
    {
        for (var waited = Stopwatch.StartNew(); await findProblem() is { } problem; await Task.Delay(300))
        {
            if (Array.Find(Nodes, node => node.UnexpectedExitCode is not null) is { } exited)
                Assert.Fail($"Node {exited} exited by itself:\n{string.Join('\n', File.ReadLines(exited.Local.LogFile).TakeLast(40))}");
            Assert.True(waited.Elapsed < Timeout, problem);
        }
    }

    public void Dispose() => Array.ForEach(Nodes, node => node.Dispose());

    private async Task<string> RetryAsync(HttpMethod method, string path, SampleNode node)
    {
        var response = (IsSuccess: false, Body: "");
        await WaitAsync(async () =>
            (response = await node.SendAsync(method, path)).IsSuccess ? null : $"{path} fails at node {node}: {response.Body}");
        return response.Body;
    }
}
