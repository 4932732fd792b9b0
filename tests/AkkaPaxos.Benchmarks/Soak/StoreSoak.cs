using System.Diagnostics;
using System.Net.Http.Json;
using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Cli;
using AkkaPaxos.Client;
using AkkaPaxos.Gateway;
using AkkaPaxos.Kv;
using Google.Protobuf;

namespace AkkaPaxos.Benchmarks;

/// <summary>Overwrites a few keys of the store very often, and measures the nodes after a tenth of the puts and at the end.</summary>
/// <remarks>Each figure is the median of the nodes, since one may be measured just before or after a snapshot.</remarks>
internal sealed class StoreSoak
{
    /// <param name="Commands">The total number of puts.</param>
    /// <param name="Directory">The parent of the clusters' directories.</param>
    internal sealed record Plan(int Commands, int Keys, int Clients, int ValueSize, string Directory);

    /// <summary>How many times its value after the first tenth a figure may be at the end.</summary>
    public const double Limit = 1.5;

    // An eighth of what they are by default: after a tenth the journal has been shortened often already, and what keys were compacted, so
    // both hold as much as they ever will.
    private static readonly string[] Shortened = ["akkapaxos.snapshot.bytes=8 MiB", "akkapaxos.kv.max-history=8 MiB"];
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(5);

    private readonly Plan _plan;
    private readonly LocalCluster _cluster;
    private readonly ByteString[] _keys;

    private StoreSoak(Plan plan, string kind, IReadOnlyList<string> settings)
    {
        _plan = plan;
        _cluster = new LocalCluster(3, Path.Combine(plan.Directory, kind), [.. settings]);
        _keys = [.. Enumerable.Range(0, plan.Keys).Select(i => ByteString.CopyFromUtf8($"soak-{i:00000000}"))];
    }

    /// <summary>Starts a cluster, writes, and measures after a tenth and at the end.</summary>
    /// <param name="plan">How much.</param>
    /// <param name="kind">Names its folder, and what is said meanwhile.</param>
    /// <param name="settings">HOCON settings of every node.</param>
    /// <param name="cancel">Ends it.</param>
    /// <exception cref="TimeoutException">The nodes do not serve.</exception>
    public static async Task<(Footprint Early, Footprint End)> RunAsync(Plan plan, string kind, IReadOnlyList<string> settings,
        CancellationToken cancel)
    {
        var soak = new StoreSoak(plan, kind, [.. Shortened, .. settings]);
        using var cluster = soak._cluster;
        cluster.StartAll();
        await cluster.WaitForLeader(Timeout, cancel);
        var links = settings.Contains("akkapaxos.links=akka") ? "akka" : "direct";
        using var system = ActorSystem.Create("soak",
            ConfigurationFactory.ParseString($"akka {{ loglevel = OFF, stdout-loglevel = OFF }}\nakkapaxos.links = {links}")
            .WithFallback(PaxosClient.DefaultConfig()));
        var client = new PaxosClient(system, cluster.Nodes.Select(n => n.Address));
        var tenth = await soak.WriteAndMeasure(client, 0, plan.Commands / 10, cancel);
        Console.Error.WriteLine($"{kind}: {tenth.Commands:N0} of {plan.Commands:N0} puts, {tenth.PerSecond:N0} per second");
        var end = await soak.WriteAndMeasure(client, tenth.Commands, plan.Commands, cancel);
        await system.Terminate();
        cluster.StopAll(Timeout);
        return (tenth, end);
    }

    private async Task<Footprint> WriteAndMeasure(PaxosClient client, int from, int to, CancellationToken cancel)
    {
        var clock = Stopwatch.StartNew();
        await Write(client, from, to, cancel);
        var perSecond = (to - from) / clock.Elapsed.TotalSeconds;
        await _cluster.WaitForAgreement(Timeout, cancel);
        var (disk, memory) = (Middle(_cluster.Nodes.Select(Disk)), Middle(_cluster.Nodes.Select(Memory)));
        List<(double Seconds, double Work)> restarts = [];
        foreach (var node in _cluster.Nodes) restarts.Add(await Restart(node, cancel));
        return new Footprint(to, perSecond, disk, memory, Middle(restarts.Select(r => r.Seconds)), Middle(restarts.Select(r => r.Work)));
    }

    private async Task Write(PaxosClient client, int from, int to, CancellationToken cancel)
    {
        var value = new byte[_plan.ValueSize];
        new Random(1).NextBytes(value);
        var content = UnsafeByteOperations.UnsafeWrap(value);
        var next = from;
        await Task.WhenAll(Enumerable.Range(0, _plan.Clients).Select(_ => Task.Run(async () =>
        {
            for (int i; (i = Interlocked.Increment(ref next) - 1) < to;)
                await client.PutAsync(new PutRequest { Key = _keys[i % _keys.Length], Value = content }, cancel);
        }, cancel)));
    }

    private async Task<(double Seconds, double Work)> Restart(LocalNode node, CancellationToken cancel)
    {
        LocalCluster.Stop(node, Timeout);
        var clock = Stopwatch.StartNew();
        _cluster.Start(node);
        while (!await IsHealthy(node, cancel))
        {
            if (clock.Elapsed > Timeout)
                throw new TimeoutException(
                    $"node {node.Id} is not serving {Timeout.TotalSeconds:0} s after startup: {node.LastLogLine()}");
            await Task.Delay(20, cancel);
        }
        var seconds = clock.Elapsed.TotalSeconds;
        return (seconds, (await node.Http.GetFromJsonAsync<ResourceReport>("/resources", cancel))!.CpuSeconds);
    }

    private static async Task<bool> IsHealthy(LocalNode node, CancellationToken cancel)
    {
        try
        {
            using var response = await node.Http.GetAsync("/health", cancel);
            return response.IsSuccessStatusCode;
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException && !cancel.IsCancellationRequested)
        {
            return false; // it is starting
        }
    }

    private static double Memory(LocalNode node)
    {
        node.Process!.Refresh();
        return node.Process.WorkingSet64;
    }

    private static double Disk(LocalNode node) =>
        new DirectoryInfo(Path.Combine(node.Folder, "data")).EnumerateFiles("*", SearchOption.AllDirectories).Sum(f => f.Length);

    private static double Middle(IEnumerable<double> of) => of.Order().ElementAt(1); // of three
}
