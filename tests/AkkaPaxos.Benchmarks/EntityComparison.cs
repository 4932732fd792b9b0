using System.CommandLine;

namespace AkkaPaxos.Benchmarks;

/// <summary>
/// <c>scripts/bench entities</c>: placed entities and Akka.Cluster.Sharding on PostgreSQL take turns, with the same numbers of
/// processes, entities, callers, and groups or shards.
/// </summary>
internal sealed record EntityComparison(int Count, int Nodes, int Groups, int Seconds)
{
    private const int Callers = 256, ValueBytes = 256;
    private const double MaxTurnSeconds = 2, LeadInSeconds = 0.5;
    // Unlike /tmp, /var/tmp is on a disk; unlike a home directory, the user postgres can reach it.
    private const string Parent = "/var/tmp";

    private sealed record Side(string Kind, string Name, EmbeddedContender Cluster, Postgres? Database) : IRunningSystem
    {
        public TimeSpan Cpu() => Cluster.Cpu() + (Database?.ReadCpuTime() ?? TimeSpan.Zero);
    }

    // By default, long enough for Akka.Cluster.Sharding to fail over.
    private int KillSeconds => 3 * Seconds;

    /// <summary>Adds the command.</summary>
    public static void AddTo(Command root)
    {
        var count = Options.Number("--count", "Number of entities.", 100_000, 1, 10_000_000);
        var nodes = Options.Number("--nodes", "Number of processes of each system.", 5, PlacedNode.Replicas, 12);
        var groups = Options.Number("--groups", "Number of groups, and of shards.", 64, 12, 1024);
        var seconds = Options.Number("--seconds", "Duration of the steady load, which the systems get in turns of 2 s. The warm-up takes "
            + "twice as long, and the load with a kill three times.", 10, 1, 600);
        var command = new Command("entities", "Compares placed entities with Akka.Cluster.Sharding, also while a node is killed. Starts a "
            + "PostgreSQL server, unless AKKAPAXOS_POSTGRES is the connection string of a scratch database.")
        {
            count, nodes, groups, seconds,
        };
        command.SetAction((parsed, cancel) =>
            new EntityComparison(parsed.GetValue(count), parsed.GetValue(nodes), parsed.GetValue(groups), parsed.GetValue(seconds))
                .RunAsync(cancel));
        root.Add(command);
    }

    private static void Report(string text) => Console.Error.WriteLine($"scripts/bench: {text}");

    // After a failure the directory is kept, because the error refers to its logs.
    private async Task RunAsync(CancellationToken cancel)
    {
        var directory = Directory.CreateDirectory(Path.Combine(Parent, $"akkapaxos-entities-{Guid.NewGuid().ToString()[..8]}")).FullName;
        try
        {
            using var postgres = ShardingNode.Database is not null ? null
                : Postgres.TryStart(directory, reason => Report($"skipping Akka.Cluster.Sharding: {reason}"));
            ShardingNode.Database ??= postgres?.ConnectionString;
            await using var placed = EmbeddedContender.Entities("placed", Groups);
            await using var sharding = EmbeddedContender.Entities("sharding", Groups);
            List<Side> sides = [new("placed", $"AkkaPaxos, {PlacedNode.Replicas} replicas", placed, null)];
            if (ShardingNode.Database is not null) sides.Add(new("sharding", "Akka.Cluster.Sharding, PostgreSQL", sharding, postgres));
            await CompareAsync(sides, directory, cancel);
        }
        catch (Exception) when (cancel.IsCancellationRequested)
        {
            Directory.Delete(directory, recursive: true);
            throw new OperationCanceledException(cancel);
        }
        Directory.Delete(directory, recursive: true);
    }

    private async Task CompareAsync(List<Side> sides, string directory, CancellationToken cancel)
    {
        List<string> names = [.. sides.Select(side => side.Name)];
        var table = ScoreTable.Against(names[^1], names);
        var alternation = new Alternation();
        await alternation.OnceAsync(sides, side => PrepareAsync(side, Path.Combine(directory, side.Kind), cancel), cancel);
        var rounds = (int)Math.Ceiling(Seconds / MaxTurnSeconds);
        await alternation.RunAsync(sides, rounds, async (side, round) =>
        {
            var steady = await side.Cluster.Measure(Puts((double)Seconds / rounds, LeadInSeconds), cancel);
            if (steady.Errors > 0)
                throw new InvalidOperationException($"{side.Kind}: {steady.Errors} writes failed; first: {steady.FirstError}");
            Report($"{side.Kind}: round {round} of {rounds}: {steady.PerSecond:N0} writes/s");
            table.Add("writes per second", side.Name, round, steady.PerSecond);
            table.Add(new("p50 latency, ms", Format: "N1"), side.Name, round, steady.P50Ms);
            table.Add(new("p99 latency, ms", Format: "N1"), side.Name, round, steady.P99Ms);
        }, cancel);
        await alternation.OnceAsync(sides, side => MeasureKillAsync(side, table, cancel), cancel);
        Console.WriteLine($"{Count:N0} entities in {Groups} groups or shards on {Nodes} processes; {Callers} callers. "
            + $"The ratio is AkkaPaxos's figure divided by Sharding's. {alternation.Summary}");
        table.Print(names, Console.Out);
    }

    private async Task PrepareAsync(Side side, string folder, CancellationToken cancel)
    {
        Report($"{side.Kind}: starting {Nodes} nodes in {folder}");
        await side.Cluster.Start(Comparison.EmptyFolder(folder), Nodes, cancel);
        Report($"{side.Kind}: creating {Count:N0} entities, and warming up");
        await side.Cluster.Fill(Count, ValueBytes, cancel);
        await side.Cluster.Measure(Puts(2 * Seconds), cancel);
    }

    private async Task MeasureKillAsync(Side side, ScoreTable table, CancellationToken cancel)
    {
        Report($"{side.Kind}: killing a node");
        var killed = await side.Cluster.MeasureOverKill(Puts(KillSeconds), cancel);
        await side.Cluster.DisposeAsync(); // its repairs would slow the other system
        if (killed.Errors > 0) Report($"{side.Kind}: {killed.Errors} writes failed after the kill; first: {killed.FirstError}");
        table.Add($"writes per second in the {KillSeconds} s around a kill", side.Name, 1, killed.PerSecond);
        // A write that failed has no latency, so the longest one would understate the gap.
        table.Add(new("longest gap after the kill, s", Format: "N2"), side.Name, 1, killed.Errors == 0 ? killed.MaxMs / 1000 : null);
        table.Add(new("writes that failed or never completed", Format: "N0"), side.Name, 1, killed.Errors);
    }

    private Work Puts(double seconds, double warmUp = 0) => new("put", Callers, seconds, warmUp, ValueBytes, Count);
}
