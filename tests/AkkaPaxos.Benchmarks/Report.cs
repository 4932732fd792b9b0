using System.Text.Json;
using Spectre.Console;

namespace AkkaPaxos.Benchmarks;

/// <summary>What a comparison found, for people and for programs.</summary>
internal static class Report
{
    private const int Width = 190;

    /// <summary>Prints what is durable, a table of rates for each operation, and one of the other figures.</summary>
    /// <param name="results">Of all contenders.</param>
    /// <param name="beside">The contender whose figures the others' are divided by. If it did not run, the last one is.</param>
    /// <param name="folder">Where all had their data.</param>
    /// <param name="summary">The <see cref="Alternation.Summary"/>.</param>
    /// <param name="to">Where to.</param>
    public static void Print(IReadOnlyList<Result> results, string beside, string folder, string summary, TextWriter to)
    {
        List<string> names = [.. results.Select(r => r.Name)];
        var baseline = names.Contains(beside) ? beside : names[^1];
        to.WriteLine(string.Join("; ", results.Select(r => r.Durability + (r.Evidence is null ? "" : $" ({r.Evidence})"))));
        to.WriteLine($"{results[0].Rounds.Count} rounds on this machine, with data in {folder}. Ratios are to {baseline}. {summary}");
        foreach (var op in Cells(results[0]).Select(cell => cell.Op).Distinct())
        {
            to.WriteLine($"\n{op}, per second:");
            Rates(results, op, ScoreTable.Against(baseline, names, "clients")).Print(names, to);
        }
        Details(results, ScoreTable.Against(baseline, names)).Print(names, to);
        to.WriteLine($"\nAllocations are those of: {string.Join("; ", results.Select(r => $"{r.Name}: {r.Allocations}"))}");
        foreach (var line in results.SelectMany(BesideWatchers)) to.WriteLine(line);
        foreach (var result in results)
            if (result.Rounds.SelectMany(round => round.Warm).Where(f => f.Errors > 0).ToList() is [var first, ..] failed)
                to.WriteLine($"{result.Name}: {failed.Sum(f => f.Errors)} errors; first: {first.FirstError}");
    }

    /// <summary>Where tables are written: without colours, and as wide as they are.</summary>
    public static IAnsiConsole Console(TextWriter to)
    {
        var console = AnsiConsole.Create(new AnsiConsoleSettings
        {
            Ansi = AnsiSupport.No,
            ColorSystem = ColorSystemSupport.NoColors,
            Out = new AnsiConsoleOutput(to)
        });
        console.Profile.Width = Width;
        return console;
    }

    /// <summary>Everything, as JSON.</summary>
    public static string Json(IReadOnlyList<Result> results, string beside, Options options) => JsonSerializer.Serialize(new
    {
        at = DateTime.UtcNow,
        cores = Environment.ProcessorCount,
        os = System.Runtime.InteropServices.RuntimeInformation.OSDescription,
        runtime = System.Runtime.InteropServices.RuntimeInformation.FrameworkDescription,
        options,
        beside,
        contenders = results,
        summary = results.Select(r => new
        {
            r.Name,
            warm = Cells(r).Select((c, i) => new
            {
                c.Op,
                c.Clients,
                perSecond = Of(r, i, f => f.PerSecond),
                p50Ms = Of(r, i, f => f.P50Ms),
                p99Ms = Of(r, i, f => f.P99Ms),
                ratios = Other(results, r, beside) is { } other
                    ? new
                    {
                        perSecond = Ratio(r, other, i, f => f.PerSecond),
                        p50 = Ratio(r, other, i, f => f.P50Ms),
                        p99 = Ratio(r, other, i, f => f.P99Ms)
                    }
                    : null,
            }),
        }),
    }, new JsonSerializerOptions(JsonSerializerOptions.Web) { WriteIndented = true });

    private static ScoreTable Rates(IReadOnlyList<Result> results, string op, ScoreTable table)
    {
        foreach (var result in results)
            foreach (var (number, round) in result.Rounds.Index())
                foreach (var figures in round.Warm.Where(figures => figures.Op == op))
                    table.Add($"{figures.Clients:N0}", result.Name, number, figures.PerSecond);
        return table;
    }

    private static ScoreTable Details(IReadOnlyList<Result> results, ScoreTable table)
    {
        foreach (var (i, cell) in Cells(results[0]).Index())
        {
            var section = $"{cell.Op}, {cell.Clients:N0} {(cell.Clients == 1 ? "client" : "clients")}";
            Add(new("p50, ms", section), round => round.Warm[i].P50Ms);
            Add(new("p99, ms", section), round => round.Warm[i].P99Ms);
            Add(new("node CPU per operation, µs", section), round => round.Warm[i].NodeMicros);
            Add(new("allocated per operation, kB", section), round => round.Warm[i].AllocatedBytes / 1000);
        }
        Add("cold puts/s, 64 clients", round => round.Cold?.PerSecond);
        Add("cold / warm", round => round.Cold?.PerSecond / round.Warm.FirstOrDefault(f => f is { Op: "put", Clients: 64 })?.PerSecond);
        Add("idle CPU per node, % of a core", round => 100 * round.IdleShare);
        Add("longest gap of 16 writers after SIGKILL of the leader, ms", round => round.GapMs);
        return table;

        void Add(ScoreRow row, Func<Round, double?> figure)
        {
            foreach (var result in results)
                foreach (var (number, round) in result.Rounds.Index())
                    table.Add(row, result.Name, number, figure(round));
        }
    }

    // What watchers cost: the same puts with them, and in the same round without.
    private static IEnumerable<string> BesideWatchers(Result result)
    {
        var cells = Cells(result).Index().ToList();
        foreach (var (i, cell) in cells.Where(c => c.Item.Op.StartsWith("put-", StringComparison.Ordinal)))
        {
            if (cells.Where(c => c.Item.Op == "put" && c.Item.Clients == cell.Clients).Select(c => (int?)c.Index)
                .FirstOrDefault() is not { } alone) continue;
            var ratio = Spread.OfRatios(result.Rounds.Select(r => (double?)r.Warm[i].PerSecond),
                result.Rounds.Select(r => (double?)r.Warm[alone].PerSecond));
            yield return $"{result.Name}, {cell.Clients} clients: {cell.Op} reaches {ScoreTable.Range(ratio)} of put throughput";
        }
    }

    private static IReadOnlyList<Figures> Cells(Result result) => result.Rounds[0].Warm;

    private static Result? Other(IReadOnlyList<Result> results, Result result, string beside) =>
        result.Name == beside ? null : results.FirstOrDefault(r => r.Name == beside);

    private static Spread? Of(Result result, int cell, Func<Figures, double> figure) =>
        Spread.Of(result.Rounds.Select(r => figure(r.Warm[cell])));

    private static Spread? Ratio(Result result, Result other, int cell, Func<Figures, double> figure) =>
        Spread.OfRatios(result.Rounds.Select(r => (double?)figure(r.Warm[cell])), other.Rounds.Select(r => (double?)figure(r.Warm[cell])));
}
