using AkkaPaxos.Cli;
using OxyPlot.Axes;

namespace AkkaPaxos.Benchmarks;

/// <summary>Throughput against latency, a line for each contender, a point for each number of clients.</summary>
internal static class Plot
{
    /// <summary>Draws the medians of one operation to an SVG.</summary>
    public static void Save(IReadOnlyList<Result> results, string op, string file)
    {
        var rounds = results[0].Rounds;
        var plot = new LinePlot($"{op}: 1 to {rounds[0].Warm.Max(f => f.Clients):N0} clients, medians of {rounds.Count} rounds",
            new LinearAxis { Title = "operations per second", Minimum = 0, MaximumPadding = 0.05 }, LabeledLogAxis("p50, ms"));
        foreach (var result in results)
            plot.AddLabeled(result.Name,
            [
                .. from cell in result.Rounds[0].Warm.Index()
                   where cell.Item.Op == op
                   select (Median(result, cell.Index, f => f.PerSecond), Median(result, cell.Index, f => f.P50Ms), $"{cell.Item.Clients}"),
            ]);
        plot.Save(file);
    }

    /// <summary>A logarithmic axis with room for the labels of the highest points.</summary>
    public static Axis LabeledLogAxis(string title) => new LogarithmicAxis { Title = title, MinimumPadding = 0.05, MaximumPadding = 0.1 };

    /// <summary>The median of a figure of one measurement over the rounds.</summary>
    public static double Median(Result result, int cell, Func<Figures, double> figure) =>
        Spread.Of(result.Rounds.Select(r => figure(r.Warm[cell])))!.Median;
}
