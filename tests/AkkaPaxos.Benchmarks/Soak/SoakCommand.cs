using System.CommandLine;
using AkkaPaxos.Benchmarks.Service;
using AkkaPaxos.Cli;
using Spectre.Console;

namespace AkkaPaxos.Benchmarks;

/// <summary><c>scripts/soak</c>: runs <see cref="StoreSoak"/> and <see cref="ServiceSoak"/>, and fails if a node has grown.</summary>
internal static class SoakCommand
{
    private const double MiB = 1 << 20;

    public static void AddTo(Command root)
    {
        var commands = Options.Number("--commands", "The store: total number of puts.", 2_000_000, 10, int.MaxValue);
        var keys = Options.Number("--keys", "The store: number of distinct keys.", 1000, 1, 10_000_000);
        var clients = Options.Number("--clients", "The store: number of concurrent closed-loop clients.", 256, 1, 100_000);
        var valueSize = Options.Number("--value-size", "The store: value size in bytes.", 256, 0, 1 << 20);
        var set = new Option<string[]>("--set") { Description = "The store: key=value, a HOCON setting for every node. Repeatable." };
        var heaps = Options.Number("--heaps", "The service: total size of its commands, in multiples of its heap.", 10, 1, 10_000);
        var heap = Options.Number("--heap", "The service: the limit of each node's heap, in MiB.", ServiceSoak.DefaultHeapMiB, 64, 1 << 20);
        var only = new Option<string?>("--only")
        {
            Description = "fast: the store with default settings; sql: the store with hocon/sql.conf; service: a service that is built "
                + "from the packages. By default, runs all in turn.",
        };
        only.AcceptOnlyFromAmong("sql", "fast", "service");
        var directory = new Option<string>("--directory")
        {
            Description = "Directory for the nodes' data and logs; emptied first.",
            DefaultValueFactory = _ => ".run/soak",
        };
        var soak = new Command("soak",
            "Overwrites the same state repeatedly, and exits with 1 if a node's disk usage, memory or restart time grows: for the "
                + $"store to {StoreSoak.Limit} times its value after the first tenth, for the service to {ServiceSoak.Limit} times its "
                + "value after the first fifth.")
        {
            commands, keys, clients, valueSize, set, heap, heaps, only, directory,
        };
        soak.SetAction(async (parsed, cancel) =>
        {
            var folder = Path.GetFullPath(parsed.GetRequiredValue(directory));
            var plan = new StoreSoak.Plan(
                parsed.GetValue(commands), parsed.GetValue(keys), parsed.GetValue(clients), parsed.GetValue(valueSize), folder);
            var settings = parsed.GetValue(set) ?? [];
            var table = new Table().Border(TableBorder.Ascii).AddColumns(
                "nodes", "commands", "per second", "disk MiB", "memory MiB", "heap MiB", "restart s", "restart CPU s");
            List<string> grown = [];
            foreach (var kind in parsed.GetValue(only) is { } one ? [one] : (string[])["sql", "fast", "service"])
            {
                var (early, end) = kind == "service"
                    ? await ServiceSoak.RunAsync(await ServiceProgram.BuildAsync(Environment.CurrentDirectory, cancel),
                        Path.Combine(folder, kind), parsed.GetValue(heap), parsed.GetValue(heaps), cancel)
                    : await StoreSoak.RunAsync(plan, kind, kind == "sql" ? [.. LocalCluster.Sql, .. settings] : settings, cancel);
                foreach (var point in (Footprint[])[early, end])
                    table.AddRow(kind, $"{point.Commands:N0}", $"{point.PerSecond:N0}", $"{point.Disk / MiB:N1}",
                        $"{point.Memory / MiB:N1}", $"{point.Heap / MiB:N1}", $"{point.Restart:N1}", $"{point.RestartCpu:N1}");
                var limit = kind == "service" ? ServiceSoak.Limit : StoreSoak.Limit;
                grown.AddRange(end.GrownSince(early, limit).Select(what => $"{kind}: {what}"));
            }
            Report.Console(Console.Out).Write(table);
            foreach (var what in grown) Console.Error.WriteLine($"scripts/soak: {what}");
            return grown.Count == 0 ? 0 : 1;
        });
        root.Add(soak);
    }
}
