using System.Globalization;
using AkkaPaxos.Cli;
using OxyPlot.Axes;
using Spectre.Console;
using static AkkaPaxos.Benchmarks.Plot;

namespace AkkaPaxos.Benchmarks;

/// <summary>What becomes of the writes as one thing grows and all else stays as it is: a table, and a plot for each.</summary>
internal static class Growth
{
    private const int Clients = 64;
    private const int ValueBytesAtOnce = 16 << 20; // more than that of large values would be refused, or wait for each other

    /// <summary>A thing that grows.</summary>
    /// <param name="File">The name of its plot.</param>
    /// <param name="What">What is counted, for people.</param>
    /// <param name="Runs">What is compared; each run has one step, or all of them.</param>
    private sealed record Thing(string File, string What, Func<Options, IEnumerable<(string Step, Options Options)>> Runs);

    private static readonly Thing[] Things =
    [
        new("nodes", "nodes", o => ((int[])[3, 5, 7]).Select(n => ($"{n}", o with { Nodes = n, Clients = [Clients] }))),
        new("value-size", "value size in bytes", o => ((int[])[16, 256, 4 << 10, 64 << 10, 1_000_000]).Select(
            bytes => (Text(bytes), o with { ValueSize = bytes, Clients = [Math.Min(Clients, ValueBytesAtOnce / bytes)] }))),
        new("keys", "keys", o => ((int[])[1_000, 10_000, 100_000, 1_000_000])
            .Select(keys => (Text(keys), o with { Keys = keys, Clients = [Clients] }))),
        new("clients", "clients", o => [("", o with { Clients = [.. Enumerable.Range(0, 11).Select(i => 1 << i)] })]),
    ];

    internal sealed record Point(string Step, string Contender, double PerSecond, double P50Ms, double P99Ms, long Errors);

    /// <summary>Measures all, and draws.</summary>
    /// <param name="options">What is measured beside what grows.</param>
    /// <param name="entries">The contenders for some options.</param>
    /// <param name="folder">Where the plots go.</param>
    /// <param name="to">Where the table goes.</param>
    public static async Task Run(Options options, Func<Options, IReadOnlyList<Entry>> entries, string folder,
        TextWriter to, CancellationToken cancel)
    {
        var table = new Table().Border(TableBorder.Ascii).AddColumns("parameter", "", "", "puts/s", "p50 ms", "p99 ms", "errors");
        foreach (var thing in Things)
        {
            var points = new List<Point>();
            foreach (var (step, run) in thing.Runs(options))
            {
                var results = await new Comparison(run, line => Console.Error.WriteLine($"{thing.What} {step}: {line}"), cancel)
                    .Run(entries(run));
                foreach (var (i, cell) in results[0].Rounds[0].Warm.Index())
                    foreach (var result in results)
                        points.Add(new Point(
                            step.Length > 0 ? step : Text(cell.Clients), result.Name, Median(result, i, f => f.PerSecond),
                            Median(result, i, f => f.P50Ms),
                            Median(result, i, f => f.P99Ms), result.Rounds.Sum(r => r.Warm[i].Errors)));
            }
            foreach (var p in points)
                table.AddRow(thing.What, p.Step, p.Contender, Text(p.PerSecond),
                    $"{p.P50Ms.ToString("0.00", CultureInfo.InvariantCulture)}",
                    $"{p.P99Ms.ToString("0.0", CultureInfo.InvariantCulture)}", $"{p.Errors}");
            Draw(thing.What, points, Path.Combine(folder, $"{thing.File}.svg"));
        }
        Report.Console(to).Write(table);
    }

    private static string Text(double number) => number.ToString("#,0", CultureInfo.InvariantCulture);

    internal static void Draw(string what, List<Point> points, string file)
    {
        var steps = points.Select(p => p.Step).Distinct().ToList();
        var plot = new LinePlot($"put: {what}", new CategoryAxis { Title = what, ItemsSource = steps, IsTickCentered = true },
            LabeledLogAxis("operations per second"));
        foreach (var line in points.GroupBy(p => p.Contender))
            plot.AddLabeled(line.Key, [.. line.Select(p => ((double)steps.IndexOf(p.Step), Math.Max(1, p.PerSecond), Text(p.PerSecond)))]);
        plot.Save(file);
    }
}
