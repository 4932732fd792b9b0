using System.Diagnostics;
using AkkaPaxos.Cli;
using OxyPlot.Axes;

namespace AkkaPaxos.Benchmarks.Service;

/// <summary>Compares the cost of an HTTP endpoint that submits one command with one that runs one UPDATE on PostgreSQL.</summary>
/// <param name="program">The service with the template's project file.</param>
/// <param name="folder">For the nodes' data and logs.</param>
/// <param name="rounds">The number of turns of each setup at each rate.</param>
/// <param name="warmUp">How long each setup has load before that.</param>
internal sealed class ServiceCost(string program, string folder, int rounds, TimeSpan warmUp)
{
    public const string Standbys = "standbys", OneServer = "one-server", Default = "default", Plain = "plain";
    public const int MaxGroups = 1024;

    private const int WarmUpRate = 2000, HighestRate = 50_000; // more than any setup serves
    private const int MinLeadInRate = 500; // so that the lead-in wakes the groups that have quiesced since the last turn
    private static readonly int[] Rates = [20, 200, WarmUpRate, HighestRate];
    private static readonly TimeSpan LeadIn = TimeSpan.FromSeconds(0.5), Measured = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MaxWarmUpTurn = TimeSpan.FromSeconds(5), Idle = TimeSpan.FromSeconds(10);

    /// <param name="Latencies">Those of the successful requests, in ascending order.</param>
    private sealed record Load(TimeSpan[] Latencies, int Failed, TimeSpan Elapsed, TimeSpan Cpu)
    {
        public double PerSecond => Latencies.Length / Elapsed.TotalSeconds;

        public double CpuMs => Cpu.TotalMilliseconds / Latencies.Length;

        public double P50Ms => Latencies[Latencies.Length / 2].TotalMilliseconds;

        public double P99Ms => Latencies[Latencies.Length * 99 / 100].TotalMilliseconds;

        public Load Add(Load other) =>
            new([.. Latencies.Concat(other.Latencies).Order()], Failed + other.Failed, Elapsed + other.Elapsed, Cpu + other.Cpu);
    }

    /// <summary>A setup and its figures.</summary>
    private sealed class Column(ServiceSetup setup) : IRunningSystem
    {
        public ServiceSetup Setup => setup;

        public TimeSpan StartCpu { get; set; }

        public int ElectionsAtStart { get; set; }

        public Load WarmUp { get; set; } = new([], 0, TimeSpan.Zero, TimeSpan.Zero);

        /// <summary>By rate, one for each round.</summary>
        public Dictionary<int, List<Load>> Loads { get; } = Rates.ToDictionary(rate => rate, _ => new List<Load>());

        public double IdleShare { get; set; }

        public TimeSpan Cpu() => setup.Cpu();
    }

    /// <summary>Whether <see cref="RunAsync"/> knows a column.</summary>
    public static bool IsColumn(string name) =>
        name is Standbys or OneServer or Default or Plain || (int.TryParse(name, out var groups) && groups is >= 1 and <= MaxGroups);

    /// <summary>Prints tables, with ratios to the first column of each. Only the setups of one table run at a time.</summary>
    /// <param name="tables">The columns of each table.</param>
    /// <param name="plot">The SVG file for the first table; null for none.</param>
    /// <exception cref="InvalidOperationException">PostgreSQL is not installed, or did not start.</exception>
    public async Task RunAsync(IReadOnlyList<string[]> tables, string? plot, CancellationToken cancel)
    {
        var plain = tables.Any(names => names.Contains(Plain))
            ? await ServiceProgram.BuildPlainAsync(Environment.CurrentDirectory, cancel) : null;
        foreach (var (i, names) in tables.Index())
        {
            var columns = await CompareAsync([.. names.Distinct().Select(SetupOf)], showsWarmUp: false, cancel);
            if (i == 0 && plot is not null) SavePlot(columns, plot);
        }

        ServiceSetup SetupOf(string name)
        {
            var own = Path.Combine(folder, name);
            return name switch
            {
                Standbys or OneServer => new ServiceSetup.OnPostgres(program, own, hasStandbys: name == Standbys),
                Default => new ServiceSetup.OnEntities(Default, program, own, null),
                Plain => new ServiceSetup.OnEntities($"{Default}, `dotnet new web`", plain!, own, null),
                _ => new ServiceSetup.OnEntities($"{name} groups", program, own, int.Parse(name)),
            };
        }
    }

    /// <summary>Prints a table for 4 groups and one for 64, with ratios to another build of the service.</summary>
    public async Task RunAgainstAsync(Build other, CancellationToken cancel)
    {
        var otherProgram = Path.Combine(other.Program, ServiceProgram.Assembly);
        foreach (var groups in (int[])[4, 64])
            await CompareAsync(
            [
                new ServiceSetup.OnEntities($"{other.Name}, {groups} groups", otherProgram, Path.Combine(folder, "other"), groups),
                new ServiceSetup.OnEntities($"this, {groups} groups", program, Path.Combine(folder, "this"), groups),
            ], showsWarmUp: true, cancel);
    }

    private async Task<List<Column>> CompareAsync(List<ServiceSetup> setups, bool showsWarmUp, CancellationToken cancel)
    {
        List<Column> columns = [.. setups.Select(setup => new Column(setup))];
        try
        {
            foreach (var column in columns)
            {
                await column.Setup.StartAsync(cancel);
                column.StartCpu = column.Cpu() / column.Setup.Nodes.Count;
                column.ElectionsAtStart = column.Setup.CountElections();
                Console.Error.WriteLine($"started {column.Setup.Name}");
            }
            await WarmUpAsync(columns, cancel);
            var alternation = new Alternation();
            foreach (var rate in Rates.Reverse()) await MeasureAsync(alternation, columns, rate, cancel);
            await Task.Delay(Idle, cancel);
            foreach (var (column, share) in columns.Zip(await Alternation.IdleSharesAsync(columns, Idle, cancel))) column.IdleShare = share;
            Print(columns, showsWarmUp, alternation.Summary);
            return columns;
        }
        finally
        {
            setups.ForEach(setup => setup.Dispose());
        }
    }

    private Task WarmUpAsync(List<Column> columns, CancellationToken cancel)
    {
        Console.Error.WriteLine("warming up");
        var turns = (int)Math.Ceiling(warmUp / MaxWarmUpTurn);
        return new Alternation().RunAsync(columns, turns, async (column, round) =>
            column.WarmUp = column.WarmUp.Add(await LoadAsync(column.Setup, WarmUpRate, warmUp / turns, round, cancel)), cancel);
    }

    private Task MeasureAsync(Alternation alternation, List<Column> columns, int rate, CancellationToken cancel) =>
        alternation.RunAsync(columns, rounds, async (column, round) =>
        {
            await OpenLoop.RunAsync(() => column.Setup.DepositAsync(cancel), Math.Max(rate, MinLeadInRate), LeadIn, Random.Shared, cancel);
            var load = await LoadAsync(column.Setup, rate, Measured, round, cancel);
            column.Loads[rate].Add(load);
            Console.Error.WriteLine($"{TitleOf(rate)}, round {round}, {column.Setup.Name}: {load.PerSecond:N0}/s, p50 {load.P50Ms:N1} ms");
        }, cancel);

    // All setups get the same arrival times in a round.
    private static async Task<Load> LoadAsync(ServiceSetup setup, int rate, TimeSpan duration, int round, CancellationToken cancel)
    {
        var before = setup.Cpu();
        var clock = Stopwatch.StartNew();
        var (latencies, failed) = await OpenLoop.RunAsync(() => setup.DepositAsync(cancel), rate, duration, new Random(round), cancel);
        if (latencies.Length == 0) throw new InvalidOperationException($"no request was served: see {setup.Nodes[0].LogFile}");
        return new(latencies, failed, clock.Elapsed, setup.Cpu() - before);
    }

    private static string TitleOf(int rate) => rate == HighestRate ? "highest rate" : $"{rate:N0} requests/s";

    private static void Print(List<Column> columns, bool showsWarmUp, string summary)
    {
        List<string> names = [.. columns.Select(column => column.Setup.Name)];
        var table = ScoreTable.Against(names[0], names);
        foreach (var (name, column) in names.Zip(columns))
        {
            foreach (var rate in Rates)
                foreach (var (round, load) in column.Loads[rate].Index())
                    Add(TitleOf(rate), rate, round, load);
            if (showsWarmUp) Add("warm-up", WarmUpRate, 0, column.WarmUp);
            table.Add(new("idle: % of a core", Format: "N1"), name, 0, 100 * column.IdleShare);
            table.Add(new("CPU per node to start, s", Format: "N1"), name, 0, column.StartCpu.TotalSeconds);

            void Add(string section, int rate, int round, Load load)
            {
                if (rate >= WarmUpRate) table.Add(new("requests/s reached", section, "N0"), name, round, load.PerSecond);
                table.Add(new("CPU per request, ms", section, "N2"), name, round, load.CpuMs);
                table.Add(new("p50, ms", section, "N1"), name, round, load.P50Ms);
                if (rate > Rates[0]) table.Add(new("p99, ms", section, "N1"), name, round, load.P99Ms); // or one request would decide it
            }
        }
        table.Print(names, Console.Out);
        Console.WriteLine($"\n- Ratios are to {names[0]}. {summary}");
        foreach (var column in columns)
        {
            var failed = column.WarmUp.Failed + column.Loads.Values.Sum(loads => loads.Sum(load => load.Failed));
            var elections = column.Setup.CountElections() - column.ElectionsAtStart;
            Console.WriteLine($"- {column.Setup.Name}: {failed:N0} failed requests and {elections:N0} elections, including the warm-up");
        }
    }

    private static void SavePlot(List<Column> columns, string file)
    {
        var plot = new LinePlot("Latency against throughput, with three copies of each write",
            new LinearAxis { Title = "requests per second", Minimum = 0, MaximumPadding = 0.05 }, Plot.LabeledLogAxis("latency, ms"));
        foreach (var (color, column) in columns.Index())
        {
            plot.Add(new() { Title = $"{column.Setup.Name}: p50", MarkerType = OxyPlot.MarkerType.Circle }, color,
                Points(load => load.P50Ms));
            plot.Add(new() { Title = $"{column.Setup.Name}: p99", LineStyle = OxyPlot.LineStyle.Dash }, color,
                Points(load => load.P99Ms).Skip(1)); // as in the table

            IEnumerable<(double, double)> Points(Func<Load, double> latency) =>
                Rates.Select(rate => (Median(rate, load => load.PerSecond), Median(rate, latency)));
            double Median(int rate, Func<Load, double> figure) => Spread.Of(column.Loads[rate].Select(figure))!.Median;
        }
        plot.Save(file);
    }
}
