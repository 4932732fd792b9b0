using System.Diagnostics;
using System.Text.Json.Nodes;
using AkkaPaxos.Cli;
using Xunit.Abstractions;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>Three nodes on Akka remoting, each with its own PostgreSQL and standby.</summary>
[Trait("Cost", "full"), Trait("Area", "databases")]
public sealed class DatabaseFaultTests(ITestOutputHelper output) : LinearizableRun(output)
{
    private const int Faults = 20;
    private const string SeedVariable = "AKKAPAXOS_DATABASE_SEED"; // repeats the faults of a run, but not their timing

    private readonly ITestOutputHelper _output = output;

    private enum Fault
    {
        LaggingFailover,
        LosslessFailover,
        DatabaseRestart,
        DatabaseCrash,
        NodeKill,
        NodeKillWithLaggingFailover,
    }

    [FactWithPostgresPrograms]
    public async Task Failovers_restarts_and_kills_heal_without_an_operator_and_stay_linearizable()
    {
        var seed = int.TryParse(Environment.GetEnvironmentVariable(SeedVariable), out var given) ? given : Random.Shared.Next(100_000);
        _output.WriteLine($"{SeedVariable}={seed}");
        var random = new Random(seed);
        using PostgresPair first = new(), second = new(), third = new();
        PostgresPair[] databases = [first, second, third];
        using var cluster =
            Cluster(3, [.. LocalCluster.Sql, RequestTimeout, "akkapaxos.snapshot.slots=50", "akkapaxos.snapshot.keep-slots=10"]);
        foreach (var (database, node) in databases.Zip(cluster.Nodes)) await database.CreateForAsync(node);
        cluster.StartAll();
        await cluster.WaitForLeader(3 * Patience);
        await using var clients = new RecordingClients(cluster, clients: 4, seed);
        await WaitUntilHealed(cluster, clients);

        foreach (var fault in Schedule(random))
        {
            var victim = cluster.Nodes[random.Next(3)];
            var losesWrites = fault is Fault.LaggingFailover or Fault.NodeKillWithLaggingFailover;
            var before = await Task.WhenAll(cluster.Nodes.Select(DiskOf));
            _output.WriteLine($"{DateTime.UtcNow:HH:mm:ss} node {victim.Id}: {fault}");
            await Inject(fault, victim, databases[victim.Id - 1], calls: random.Next(30, 200));
            var elapsed = Stopwatch.StartNew();
            await Until(() => $"the node does not answer: {LogTail(victim)}", async () => await victim.Status() is not null);
            if (losesWrites)
                await Until(() => $"the stale disk is still in use: {LogTail(victim)}",
                    async () => await DiskOf(victim) is { } disk && disk != before[victim.Id - 1]);
            await WaitUntilHealed(cluster, clients);
            _output.WriteLine($"  healed after {elapsed.Elapsed.TotalSeconds:0.0} s");
            foreach (var node in cluster.Nodes.Where(node => node != victim || !losesWrites))
                Assert.True(before[node.Id - 1] == await DiskOf(node), $"an intact disk was replaced: {LogTail(node)}");
        }
        await EndsWell(cluster, clients);

        async Task Inject(Fault fault, LocalNode node, PostgresPair database, int calls)
        {
            switch (fault)
            {
                case Fault.LaggingFailover or Fault.NodeKillWithLaggingFailover:
                    await database.StopStandbyAsync();
                    await clients.WaitForMore(calls, Patience, node);
                    if (fault == Fault.NodeKillWithLaggingFailover) LocalCluster.Kill(node);
                    database.CrashPrimary();
                    await database.PromoteAsync();
                    break;
                case Fault.LosslessFailover:
                    await database.WaitForStandbyAsync();
                    database.StopPrimary();
                    await database.PromoteAsync();
                    break;
                case Fault.DatabaseRestart or Fault.DatabaseCrash:
                    if (fault == Fault.DatabaseCrash) database.CrashPrimary();
                    else database.StopPrimary();
                    await clients.WaitForMore(calls, Patience);
                    database.StartPrimary();
                    break;
                case Fault.NodeKill:
                    LocalCluster.Kill(node);
                    await clients.WaitForMore(calls, Patience);
                    break;
            }
            if (fault is Fault.NodeKill or Fault.NodeKillWithLaggingFailover) cluster.Start(node);
        }
    }

    private static Fault[] Schedule(Random random)
    {
        var kinds = Enum.GetValues<Fault>();
        Fault[] faults = [.. kinds, .. kinds, .. random.GetItems(kinds, Faults - (2 * kinds.Length))];
        random.Shuffle(faults);
        return faults;
    }

    private static async Task WaitUntilHealed(LocalCluster cluster, RecordingClients clients)
    {
        foreach (var node in cluster.Nodes)
        {
            await IsReady(node);
            await clients.WaitForMore(20, Patience, node);
            await Votes(node, by: cluster.Nodes[node.Id % 3]);
        }
    }

    private static async Task<string?> DiskOf(LocalNode node)
    {
        try
        {
            var disk = $"{JsonNode.Parse(await node.Http.GetStringAsync("/status"))!["disk"]}";
            return disk.Trim('0') == "" ? null : disk;
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
        {
            return null; // it is starting
        }
    }
}
