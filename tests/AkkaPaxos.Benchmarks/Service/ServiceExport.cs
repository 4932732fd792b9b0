using System.Diagnostics;

namespace AkkaPaxos.Benchmarks.Service;

/// <summary>Measures the latency of commands with and without a concurrent <c>akkapaxos entity export</c>.</summary>
internal static class ServiceExport
{
    private const int Entities = 1_000_000;
    private const int RequestsPerSecond = 100;
    private const int Rounds = 6;
    private const long ExportHeapBytes = 64 << 20;

    /// <summary>Prints a table with a row for each case.</summary>
    public static async Task RunAsync(string program, string folder, CancellationToken cancel)
    {
        var tool = await Build.Run(null, "scripts/build", ["--program"], "the program's build failed", cancel);
        using var cluster = new ServiceCluster(program, folder, null);
        await cluster.StartAsync(cancel);
        var node = cluster.Nodes[0];
        await node.LoadAsync(new(Operation.Save) { Count = Entities, Bytes = 100, Callers = 4096 }, cancel);
        await CallAsync(node, Task.Delay(TimeSpan.FromSeconds(40), cancel), cancel); // the load's snapshots and elections end
        var (alone, during, duration) = (new List<TimeSpan>(), new List<TimeSpan>(), TimeSpan.Zero);
        for (var round = 0; round < Rounds; round++)
        {
            var export = ExportAsync(tool, node, cancel);
            during.AddRange(await CallAsync(node, export, cancel));
            duration += await export / Rounds;
            alone.AddRange(await CallAsync(node, Task.Delay(await export, cancel), cancel));
        }
        Console.WriteLine("| | requests | p50, ms | p99, ms |");
        Console.WriteLine("|---|---:|---:|---:|");
        Print("without an export", [.. alone.Order()]);
        Print($"during an export of {duration.TotalSeconds:N0} s", [.. during.Order()]);

        static void Print(string name, TimeSpan[] sorted) => Console.WriteLine($"| {name} | {sorted.Length:N0} "
            + $"| {sorted[sorted.Length / 2].TotalMilliseconds:N1} | {sorted[sorted.Length * 99 / 100].TotalMilliseconds:N1} |");
    }

    private static async Task<List<TimeSpan>> CallAsync(ServiceNode node, Task until, CancellationToken cancel)
    {
        List<TimeSpan> all = [];
        while (!until.IsCompleted)
        {
            var (latencies, failed) = await OpenLoop.RunAsync(Deposit, RequestsPerSecond, TimeSpan.FromSeconds(1), Random.Shared, cancel);
            all.AddRange(failed == 0 ? latencies : throw new InvalidOperationException($"{failed} requests failed: see {node.LogFile}"));
        }
        return all;

        Task<bool> Deposit() =>
            node.TryPostAsync($"/accounts/{LoadRun<InMemory>.Id(Random.Shared.Next(Entities))}/deposits?amount=1", cancel);
    }

    // The program would usually run on another machine, so it has a low priority, and its temporary file is not on the nodes' disk.
    private static async Task<TimeSpan> ExportAsync(string tool, ServiceNode node, CancellationToken cancel)
    {
        var (clock, temporary) = (Stopwatch.StartNew(), Directory.Exists("/dev/shm") ? "TMPDIR=/dev/shm" : "");
        var script = $"{temporary} DOTNET_GCHeapHardLimit={ExportHeapBytes:x} dotnet \"$0\" entity export \"$@\" | wc -l";
        var lines = await Build.Run(null, "nice",
            ["-n", "19", "sh", "-c", script, Path.Combine(tool, "AkkaPaxos.Cli.dll"), "--endpoints", $"{node.Url}paxos"],
            "the export failed", cancel);
        return lines == $"{Entities}" ? clock.Elapsed : throw new InvalidOperationException($"the export has {lines} lines");
    }
}
