using System.Globalization;

namespace AkkaPaxos.Benchmarks;

/// <summary>Collects figures by row, system and round, and formats their medians and ratios as a Markdown table.</summary>
/// <param name="ratios">Pairs of systems. Each gets a column that divides the first one's figures by the second one's.</param>
internal sealed class ScoreTable(params (string System, string Baseline)[] ratios)
{
    private readonly OrderedDictionary<string, Dictionary<(string System, int Round), double>> _rows = [];

    /// <summary>Records a figure. Rows keep the order in which they first appear.</summary>
    public void Add(string row, string system, int round, double figure)
    {
        _rows.TryAdd(row, []);
        _rows[row][(system, round)] = figure;
    }

    /// <summary>Writes the table with a blank line before it, leaving out columns without figures.</summary>
    /// <param name="systems">The order of the columns.</param>
    public void Print(IEnumerable<string> systems, TextWriter to)
    {
        if (_rows.Count == 0) return;
        var rounds = _rows.Values.SelectMany(row => row.Keys).Select(key => key.Round).Distinct().ToList();
        var columns = new List<(string Title, List<string> Cells)>();
        foreach (var system in systems)
        {
            columns.Add((system, [.. _rows.Keys.Select(row => Median(Spread.Of(Figures(row, system).OfType<double>())))]));
            foreach (var (_, baseline) in ratios.Where(ratio => ratio.System == system))
                columns.Add(($"{system} / {baseline}",
                    [.. _rows.Keys.Select(row => Range(Spread.OfRatios(Figures(row, system), Figures(row, baseline))))]));
        }
        columns.RemoveAll(column => column.Cells.All(cell => cell.Length == 0));
        to.WriteLine();
        to.WriteLine($"| | {string.Join(" | ", columns.Select(column => column.Title))} |");
        to.WriteLine($"|---|{string.Concat(columns.Select(_ => "---:|"))}");
        foreach (var (i, row) in _rows.Keys.Index()) to.WriteLine($"| {row} | {string.Join(" | ", columns.Select(c => c.Cells[i]))} |");

        IEnumerable<double?> Figures(string row, string system) =>
            rounds.Select(round => _rows[row].TryGetValue((system, round), out var figure) ? figure : (double?)null);
    }

    /// <summary>Formats a figure with three significant digits or as a whole number.</summary>
    public static string Format(double figure) =>
        figure.ToString(Math.Abs(figure) switch { >= 100 => "N0", >= 10 => "N1", _ => "N2" }, CultureInfo.InvariantCulture);

    private static string Median(Spread? spread) => spread is null ? "" : Format(spread.Median);

    private static string Range(Spread? spread) =>
        spread is null || spread.Min == spread.Max ? Median(spread) : $"{Median(spread)} ({Format(spread.Min)}-{Format(spread.Max)})";
}
