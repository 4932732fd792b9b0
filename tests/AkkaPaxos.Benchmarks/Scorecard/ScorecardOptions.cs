using System.CommandLine;
using System.Globalization;

namespace AkkaPaxos.Benchmarks;

/// <summary>The options of <c>scripts/bench etcd</c>.</summary>
internal sealed record ScorecardOptions(
    string[] Rows, string[] Only, int Rounds, double Seconds, double WarmUp, int Keys, int Groups, string? Against, string Directory)
{
    /// <summary>The default of <c>--seconds</c>.</summary>
    public const double DefaultSeconds = 1.5;

    private static readonly string[] AllRows =
    [
        "start", "first-puts", "idle", .. LoadRow.All.Select(row => row.Name), "failover", "restart", "groups", "idle-groups", "embedded",
        .. GoLoadRow.All.Select(row => row.Name), CheckPerf.Row,
    ];

    /// <summary>Whether any of these rows is selected.</summary>
    public bool Has(params IEnumerable<string> rows) => rows.Any(Rows.Contains);

    /// <summary>Whether a system is selected.</summary>
    public bool Runs(string system) => Only.Length == 0 || Only.Contains(system);

    /// <summary>Adds the command.</summary>
    public static void AddTo(Command root, Func<ScorecardOptions, CancellationToken, Task<int>> run)
    {
        var rows = Options.List("--rows",
            $"Rows to measure; put, get and real select all of their kind: {string.Join(", ", AllRows)}.", null);
        rows.Validators.Add(r => Options.Each(r, rows, name => Select(name).Any(), "a list of rows"));
        var only = Options.List("--only", "Systems to run: native, jit, etcd, dotnext, or the name that --against prints.", null);
        var rounds = Options.Number("--rounds", "Number of rounds. The systems run together, and take turns in each.", 3, 1, 1000);
        var seconds = Duration("--seconds", "Duration of each measurement; 3 times as long for idle nodes, and 80 times for idle groups. "
            + "The Go client's workloads take 8 to 30 s by default, in slices of at most 2.5 s, and change in proportion.",
            DefaultSeconds, 0.1);
        var warmUp = Duration("--warm-up", "Seconds of load on a new cluster; each row adds a tenth. Idle nodes settle twice as long, "
            + "and embedded nodes warm up six times as long.", 5, 0);
        var keys = Options.Number("--keys", "Number of keys in the restart row.", 1_000_000, 1, 10_000_000);
        var groups = Options.Number("--groups", "Number of groups in the idle-groups row.", 1000, 1, 1000);
        var against = new Option<string?>("--against")
        {
            Description = "Adds the JIT program of another commit, which is built once, or a directory that holds a built program. "
                + "A native executable is compared with the native build.",
            HelpName = "REV",
        };
        var directory = new Option<string>("--directory")
        {
            Description = "Directory for data and logs. Those of a cluster that fails are kept until the next run.",
            DefaultValueFactory = _ => ".run/bench",
        };
        var command = new Command("etcd", "Measures the native and the JIT build against etcd in every respect, and prints Markdown "
            + "tables. AKKAPAXOS_NATIVE names a native executable to use instead of compiling one.")
        {
            rows, only, rounds, seconds, warmUp, keys, groups, against, directory,
        };
        command.SetAction((parsed, cancel) =>
        {
            string[]? Parts(Option<string?> option) => parsed.GetValue(option)?.Split(',', StringSplitOptions.TrimEntries);
            return run(new ScorecardOptions(
                [.. Parts(rows)?.SelectMany(Select) ?? AllRows], Parts(only) ?? [], parsed.GetValue(rounds), parsed.GetValue(seconds),
                parsed.GetValue(warmUp), parsed.GetValue(keys), parsed.GetValue(groups), parsed.GetValue(against),
                Path.GetFullPath(Path.Combine(parsed.GetRequiredValue(directory), "scorecard"))), cancel);
        });
        root.Add(command);
    }

    private static IEnumerable<string> Select(string name) =>
        AllRows.Where(row => row == name || (name is "put" or "get" or "real" && row.StartsWith($"{name}-", StringComparison.Ordinal)));

    private static Option<double> Duration(string name, string description, double value, double min) => new(name)
    {
        Description = description,
        HelpName = "SECONDS",
        DefaultValueFactory = _ => value,
        CustomParser = result =>
        {
            var given = result.Tokens[0].Value;
            if (!(double.TryParse(given, CultureInfo.InvariantCulture, out var seconds) && seconds >= min && seconds <= 3600))
                result.AddError(FormattableString.Invariant($"{name}: {given} is not a number from {min} to 3600"));
            return seconds;
        },
    };
}
