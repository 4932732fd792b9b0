using System.Net.Http.Json;
using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Client;
using AkkaPaxos.Experiments;
using AkkaPaxos.Gateway;
using AkkaPaxos.Kv;
using AkkaPaxos.TestKit.Experiments;
using Google.Protobuf;

namespace AkkaPaxos.Cli;

/// <summary>Measures a variant on node processes on this machine, with closed-loop clients in this process.</summary>
internal sealed class RealLoad(LocalCluster cluster, IReadOnlyList<PaxosClient> sessions, string folder)
{
    private const int Keys = 10_000, ValueSize = 256, WarmUpSeconds = 2;

    // A session can have more operations in flight than this, so no client waits for another.
    private const int ClientsPerSession = 512;

    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(120);

    private readonly ByteString[] _keys = [.. Enumerable.Range(0, Keys).Select(i => ByteString.CopyFromUtf8($"bench-{i:00000000}"))];
    private readonly ByteString _value = ByteString.CopyFrom(new byte[ValueSize]);

    /// <summary>Starts a cluster, measures each number of clients, and kills the cluster.</summary>
    /// <exception cref="TimeoutException">The cluster elects no leader, or accepts no write.</exception>
    public static async Task<IReadOnlyList<LoadResult>> RunAsync(
        Experiment variant, ComparisonTransport transport, ComparisonOptions options, CancellationToken cancel)
    {
        using var network = options.IsImpaired ? new NodeNamespaces(options.Nodes) : null;
        network?.Impair(options.LinkDelay, options.Loss);
        var folder = Path.Combine(LastRun.Folder, variant.Name);
        using var cluster = new LocalCluster(network?.Hosts ?? [.. Enumerable.Repeat(LocalHost.Loopback, options.Nodes)], folder,
            [.. LocalCluster.Fast, .. RoleClock.SettingsFor(folder), .. variant.SettingsFor(options.Nodes), .. transport.Settings])
        {
            Assemblies = [.. options.Assemblies.Union(variant.Assemblies)],
        };
        foreach (var stale in RoleTimes.FilesIn(folder)) File.Delete(stale);
        cluster.StartAll();
        var leader = await cluster.WaitForLeader(StartTimeout, cancel);
        var links = (await leader.Http.GetFromJsonAsync<NodeReport>("/status", cancel))!.Links;
        // Errors are counted in the results. Akka would log each failed connection with a stack trace.
        using var system = ActorSystem.Create("bench", ConfigurationFactory
            .ParseString($"akka {{ loglevel = OFF, stdout-loglevel = OFF }}\nakkapaxos.links = {links}")
            .WithFallback(PaxosClient.DefaultConfig()));
        try
        {
            string[] addresses = [.. cluster.Nodes.OrderBy(node => node != leader).Select(node => node.Address)];
            var sessions = Enumerable.Range(0, ((options.Clients.Max() - 1) / ClientsPerSession) + 1);
            var run = new RealLoad(cluster, [.. sessions.Select(_ => new PaxosClient(system, addresses))], folder);
            await run.FillAsync(options.Reads ? Keys : 1, cancel);
            var results = new List<LoadResult>();
            foreach (var clients in options.Clients) results.Add(await run.MeasureAsync(variant.Name, clients, options, cancel));
            return results;
        }
        finally
        {
            await system.Terminate();
        }
    }

    private async Task FillAsync(int keys, CancellationToken cancel)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        deadline.CancelAfter(StartTimeout);
        try
        {
            var options = new ParallelOptions { MaxDegreeOfParallelism = 256, CancellationToken = deadline.Token };
            await Parallel.ForEachAsync(Enumerable.Range(0, keys), options, (key, stop) => new ValueTask(PutAsync(key, key, stop)));
        }
        catch (Exception e) when (e is OperationCanceledException or PaxosException && !cancel.IsCancellationRequested)
        {
            throw new TimeoutException($"the first writes were not acknowledged ({e.Message}); logs are in {folder}");
        }
    }

    private async Task<LoadResult> MeasureAsync(string name, int clients, ComparisonOptions options, CancellationToken cancel)
    {
        Func<int, int, CancellationToken, Task> operation = options.Reads ? GetAsync : PutAsync;
        await ClosedLoop.Run(clients, Keys, WarmUpSeconds, operation, cancel);
        var (before, roles) = (await ResourcesAsync(cancel), RoleTimes.In(folder));
        var (latencies, errors, firstError, took) = await ClosedLoop.Run(clients, Keys, options.Seconds, operation, cancel);
        var after = await ResourcesAsync(cancel);
        var role = RoleTimes.In(folder).Where(node => roles.ContainsKey(node.Key)).SelectMany(node => node.Value.Since(roles[node.Key]))
            .DefaultIfEmpty((Name: "unknown", Share: 0)).MaxBy(r => r.Share);
        return new LoadResult(name, clients, latencies.Count / took.TotalSeconds, latencies.Quantile(0.5), latencies.Quantile(0.99),
            after.Zip(before, (a, b) => a.CpuSeconds - b.CpuSeconds).Max() / took.TotalSeconds, role,
            PerOperation(r => r.LinkMessages + r.RemotingMessages), PerOperation(r => r.LinkBytes + r.RemotingBytes),
            errors > 0 ? $"{errors} errors, the first: {firstError}" : null);

        double PerOperation(Func<ResourceReport, double> of) => (after.Sum(of) - before.Sum(of)) / Math.Max(1, latencies.Count);
    }

    private Task<ResourceReport[]> ResourcesAsync(CancellationToken cancel) =>
        Task.WhenAll(cluster.Nodes.Select(async node => (await node.Http.GetFromJsonAsync<ResourceReport>("/resources", cancel))!));

    private Task PutAsync(int client, int key, CancellationToken cancel) =>
        sessions[client % sessions.Count].PutAsync(new PutRequest { Key = _keys[key], Value = _value }, cancel);

    private Task GetAsync(int client, int key, CancellationToken cancel) =>
        sessions[client % sessions.Count].RangeAsync(new RangeRequest { Key = _keys[key] }, cancel);
}
