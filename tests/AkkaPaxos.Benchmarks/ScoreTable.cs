using System.Globalization;

namespace AkkaPaxos.Benchmarks;

/// <summary>A row of a <see cref="ScoreTable"/>.</summary>
/// <param name="Section">What consecutive rows share, such as a workload. It is printed in bold before the first of them.</param>
/// <param name="Format">The .NET format of its figures; null for that of <see cref="ScoreTable.Format"/>.</param>
internal sealed record ScoreRow(string Label, string? Section = null, string? Format = null)
{
    public static implicit operator ScoreRow(string label) => new(label);

    public override string ToString() => Section is null ? Label : $"{Section}: {Label}";
}

/// <summary>Collects figures by row, system and round, and formats their medians and ratios as a Markdown table.</summary>
/// <param name="ratios">Pairs of systems. Each gets a column that divides the first one's figures by the second one's.</param>
internal sealed class ScoreTable(params (string System, string Baseline)[] ratios)
{
    private readonly OrderedDictionary<ScoreRow, Dictionary<(string System, int Round), double>> _rows = [];

    /// <summary>The title of the rows' labels.</summary>
    public string? Corner { get; init; }

    private string? RatioTitle { get; init; }

    /// <summary>A table in which each other system has a column <c>ratio</c>, which divides its figures by the baseline's.</summary>
    public static ScoreTable Against(string baseline, IEnumerable<string> systems, string? corner = null) =>
        new([.. systems.Except([baseline]).Select(system => (system, baseline))]) { RatioTitle = "ratio", Corner = corner };

    /// <summary>Records a figure, unless it is null. Rows keep the order in which they first appear.</summary>
    public void Add(ScoreRow row, string system, int round, double? figure)
    {
        if (figure is null) return;
        _rows.TryAdd(row, []);
        _rows[row][(system, round)] = figure.Value;
    }

    /// <summary>Writes the table with a blank line before it, leaving out columns without figures.</summary>
    /// <param name="systems">The order of the columns. A ratio follows its system, or both if there are only two.</param>
    public void Print(IReadOnlyList<string> systems, TextWriter to)
    {
        if (_rows.Count == 0) return;
        var rounds = _rows.Values.SelectMany(row => row.Keys).Select(key => key.Round).Distinct().ToList();
        List<(string Title, List<string> Cells)> columns = systems.Count == 2
            ? [.. systems.Select(Medians), .. systems.SelectMany(Ratios)]
            : [.. systems.SelectMany(system => Ratios(system).Prepend(Medians(system)))];
        columns.RemoveAll(column => column.Cells.All(cell => cell.Length == 0));
        to.WriteLine();
        to.WriteLine($"|{(Corner is null ? "" : $" {Corner}")} | {string.Join(" | ", columns.Select(column => column.Title))} |");
        to.WriteLine($"|---{(Corner is null ? "" : ":")}|{string.Concat(columns.Select(_ => "---:|"))}");
        string? section = null;
        foreach (var (i, row) in _rows.Keys.Index())
        {
            var label = row.Section is null || row.Section == section ? row.Label : $"**{row.Section}**: {row.Label}";
            to.WriteLine($"| {label} | {string.Join(" | ", columns.Select(column => column.Cells[i]))} |");
            section = row.Section;
        }

        (string, List<string>) Medians(string system) => (system, [.. _rows.Keys.Select(row =>
            Spread.Of(Figures(row, system).OfType<double>()) is { } spread ? Format(spread.Median, row.Format) : "")]);

        IEnumerable<(string, List<string>)> Ratios(string system) =>
            from ratio in ratios
            where ratio.System == system
            select (RatioTitle ?? $"{system} / {ratio.Baseline}",
                _rows.Keys.Select(row => Range(Spread.OfRatios(Figures(row, system), Figures(row, ratio.Baseline)))).ToList());

        IEnumerable<double?> Figures(ScoreRow row, string system) =>
            rounds.Select(round => _rows[row].TryGetValue((system, round), out var figure) ? figure : (double?)null);
    }

    /// <summary>Formats a figure, by default with three significant digits or as a whole number.</summary>
    public static string Format(double figure, string? format = null) =>
        figure.ToString(format ?? Math.Abs(figure) switch { >= 100 => "N0", >= 10 => "N1", _ => "N2" }, CultureInfo.InvariantCulture);

    /// <summary>Formats a median, with the range in parentheses.</summary>
    public static string Range(Spread? spread) => spread switch
    {
        null => "",
        _ when spread.Min == spread.Max => Format(spread.Median),
        _ => $"{Format(spread.Median)} ({Format(spread.Min)}-{Format(spread.Max)})",
    };
}
