using System.CommandLine;

namespace AkkaPaxos.Benchmarks;

/// <summary>
/// <c>scripts/bench entities</c>: placed entities and Akka.Cluster.Sharding on PostgreSQL in turn, with the same numbers of processes,
/// entities, callers, and groups or shards.
/// </summary>
internal sealed record EntityComparison(int Count, int Nodes, int Groups, int Seconds)
{
    private const int Callers = 256, ValueBytes = 256;
    // Unlike /tmp, /var/tmp is on a disk; unlike a home directory, the user postgres can reach it.
    private const string Parent = "/var/tmp";

    private sealed record Result(Figures Steady, Figures Killed);

    // By default, long enough for Akka.Cluster.Sharding to fail over.
    private int KillSeconds => 3 * Seconds;

    /// <summary>Adds the command.</summary>
    public static void AddTo(Command root)
    {
        var count = Options.Number("--count", "Number of entities.", 100_000, 1, 10_000_000);
        var nodes = Options.Number("--nodes", "Number of processes of each system.", 5, PlacedNode.Replicas, 12);
        var groups = Options.Number("--groups", "Number of groups, and of shards.", 64, 12, 1024);
        var seconds = Options.Number("--seconds", "Duration of the steady load. The warm-up takes twice as long, and the load with a kill "
            + "three times.", 10, 1, 600);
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
            var ours = await MeasureAsync("placed", directory, cancel);
            using var postgres = ShardingNode.Database is not null ? null
                : Postgres.TryStart(directory, reason => Report($"skipping Akka.Cluster.Sharding: {reason}"));
            ShardingNode.Database ??= postgres?.ConnectionString;
            Print(ours, ShardingNode.Database is null ? null : await MeasureAsync("sharding", directory, cancel));
        }
        catch (Exception) when (cancel.IsCancellationRequested)
        {
            Directory.Delete(directory, recursive: true);
            throw new OperationCanceledException(cancel);
        }
        Directory.Delete(directory, recursive: true);
    }

    private async Task<Result> MeasureAsync(string kind, string directory, CancellationToken cancel)
    {
        await using var cluster = EmbeddedContender.Entities(kind, Groups);
        var folder = Directory.CreateDirectory(Path.Combine(directory, kind)).FullName;
        Report($"{kind}: starting {Nodes} nodes in {folder}");
        await cluster.Start(folder, Nodes, cancel);
        Report($"{kind}: creating {Count:N0} entities");
        await cluster.Fill(Count, ValueBytes, cancel);
        Report($"{kind}: measuring");
        var work = new Work("put", Callers, Seconds, WarmUp: 2 * Seconds, ValueBytes, Count);
        var steady = await cluster.Measure(work, cancel);
        if (steady.Errors > 0) throw new InvalidOperationException($"{kind}: {steady.Errors} writes failed; first: {steady.FirstError}");
        Report($"{kind}: killing a node");
        var killed = await cluster.MeasureOverKill(work with { Seconds = KillSeconds }, cancel);
        if (killed.Errors > 0) Report($"{kind}: {killed.Errors} writes failed after the kill; first: {killed.FirstError}");
        return new Result(steady, killed);
    }

    private void Print(Result ours, Result? theirs)
    {
        Console.WriteLine($"{Count:N0} entities in {Groups} groups or shards on {Nodes} processes; {Callers} callers; "
            + $"{Environment.ProcessorCount} cores. The ratio is AkkaPaxos's figure divided by Sharding's.\n");
        Console.WriteLine($"| | AkkaPaxos, {PlacedNode.Replicas} replicas | Akka.Cluster.Sharding, PostgreSQL | ratio |");
        Console.WriteLine("|---|---:|---:|---:|");
        Row("writes per second", "N0", result => result.Steady.PerSecond);
        Row("p50 latency, ms", "N1", result => result.Steady.P50Ms);
        Row("p99 latency, ms", "N1", result => result.Steady.P99Ms);
        Row($"writes per second in the {KillSeconds} s around a kill", "N0", result => result.Killed.PerSecond);
        // A write that failed has no latency, so the longest one would understate the gap.
        Row("longest gap after the kill, s", "N2", result => result.Killed.Errors == 0 ? result.Killed.MaxMs / 1000 : null);
        Row("writes that failed or never completed", "N0", result => result.Killed.Errors);

        void Row(string name, string format, Func<Result, double?> figure)
        {
            var (our, their) = (figure(ours), theirs is null ? null : figure(theirs));
            var ratio = their > 0 ? our / their : null;
            Console.WriteLine($"| {name} | {our?.ToString(format)} | {their?.ToString(format)} | {ratio:0.00#} |");
        }
    }
}
