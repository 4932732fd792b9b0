using System.Diagnostics;
using AkkaPaxos.Cli;
using OxyPlot.Axes;

namespace AkkaPaxos.Benchmarks.Service;

/// <summary>Compares the cost of an HTTP endpoint that submits one command with one that runs one UPDATE on PostgreSQL.</summary>
internal static class ServiceCost
{
    private const int Accounts = 10_000;
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(40), Measured = TimeSpan.FromSeconds(10);
    private const int WarmUpRate = 2000, HighestRate = 50_000; // more than any setup serves
    private static readonly int[] Rates = [20, 200, WarmUpRate, HighestRate];

    private static readonly string Schema = "CREATE TABLE accounts (id text PRIMARY KEY, balance bigint); "
        + $"INSERT INTO accounts SELECT 'a' || n, 0 FROM generate_series(0, {Accounts - 1}) n; ANALYZE";

    private sealed record Load(double PerSecond, double CpuMs, double P50Ms, double P99Ms, int Failed);

    private sealed record Result(string Name, TimeSpan StartCpu, Dictionary<int, Load> Loads, double IdleShare, int Elections);

    /// <summary>Prints a table with a column for each setup.</summary>
    /// <param name="template">The service with the template's project file.</param>
    /// <param name="plain">The same with that of <c>dotnet new web</c>.</param>
    /// <param name="plot">The SVG file for the first three setups; null for none.</param>
    /// <exception cref="InvalidOperationException">PostgreSQL is not installed, or did not start.</exception>
    public static async Task RunAsync(string template, string plain, string folder, string? plot, CancellationToken cancel)
    {
        List<Result> results =
        [
            await MeasurePostgresAsync(template, folder, hasStandbys: true, cancel),
            await MeasureClusterAsync("4 groups", template, folder, ["--Groups=4"], cancel),
            await MeasureClusterAsync("64 groups", template, folder, [], cancel),
            await MeasureClusterAsync("640 groups", template, folder, ["--Groups=640"], cancel),
            await MeasureClusterAsync("64 groups, `dotnet new web`", plain, folder, [], cancel),
            await MeasurePostgresAsync(template, folder, hasStandbys: false, cancel),
        ];
        Console.WriteLine($"| | {string.Join(" | ", results.Select(result => result.Name))} |");
        Console.WriteLine($"|---|{string.Concat(results.Select(_ => "---:|"))}");
        foreach (var rate in Rates)
        {
            var load = rate == HighestRate ? "highest rate" : $"{rate:N0} requests/s";
            if (rate >= WarmUpRate) Row($"{load}: requests/s reached", result => result.Loads[rate].PerSecond, "N0");
            Row($"{load}: CPU per request, ms", result => result.Loads[rate].CpuMs, "N2");
            Row($"{load}: p50, ms", result => result.Loads[rate].P50Ms, "N1");
            if (rate > Rates[0]) Row($"{load}: p99, ms", result => result.Loads[rate].P99Ms, "N1"); // or two requests would decide it
        }
        Row("idle: % of a core", result => 100 * result.IdleShare, "N1");
        Row("CPU per node to start, s", result => result.StartCpu.TotalSeconds, "N1");
        Row("elections", result => result.Elections, "N0");
        Row("failed requests", result => result.Loads.Values.Sum(load => load.Failed), "N0");
        if (plot is not null) SavePlot(results[..3], plot);

        void Row(string name, Func<Result, double> figure, string format) =>
            Console.WriteLine($"| {name} | {string.Join(" | ", results.Select(result => figure(result).ToString(format, null)))} |");
    }

    /// <summary>Compares the service with another build of it, in three pairs of runs that alternate which goes first.</summary>
    public static async Task CompareAsync(string program, Build other, string folder, CancellationToken cancel)
    {
        Build[] builds = [new("this", program), other with { Program = Path.Combine(other.Program, ServiceProgram.Assembly) }];
        var table = new ScoreTable((builds[0].Name, other.Name));
        foreach (var groups in (int[])[4, 64])
            for (var round = 1; round <= 3; round++)
                foreach (var build in round % 2 == 1 ? builds : builds.Reverse())
                {
                    Console.Error.WriteLine($"measuring {build.Name} with {groups} groups, round {round}");
                    using var cluster = new ServiceCluster(build.Program, folder, null, [$"--Groups={groups}"]);
                    await cluster.StartAsync(cancel);
                    var (warmUp, loads) = await LoadAsync(cluster.Nodes, Rates[1..], () => CpuOf(cluster.Nodes), cancel);
                    Add("highest rate, requests/s", loads[HighestRate].PerSecond);
                    Add("p99 at 2,000 requests/s, ms", loads[WarmUpRate].P99Ms);
                    Add("CPU per request at 200 requests/s, ms", loads[200].CpuMs);
                    Add("p99 during the warm-up, ms", warmUp.P99Ms);
                    Add("CPU per request during the warm-up, ms", warmUp.CpuMs);
                    Add("failed requests", warmUp.Failed + loads.Values.Sum(load => load.Failed));

                    void Add(string row, double figure) => table.Add($"{groups} groups: {row}", build.Name, round, figure);
                }
        table.Print(builds.Select(build => build.Name), Console.Out);
    }

    private static void SavePlot(List<Result> results, string file)
    {
        var plot = new LinePlot("Latency against throughput, with three copies of each write",
            new LinearAxis { Title = "requests per second", Minimum = 0, MaximumPadding = 0.05 }, Plot.LabeledLogAxis("latency, ms"));
        foreach (var (color, result) in results.Index())
        {
            var loads = Rates.Select(rate => result.Loads[rate]).ToList();
            plot.Add(new() { Title = $"{result.Name}: p50", MarkerType = OxyPlot.MarkerType.Circle }, color,
                loads.Select(load => (load.PerSecond, load.P50Ms)));
            plot.Add(new() { Title = $"{result.Name}: p99", LineStyle = OxyPlot.LineStyle.Dash }, color,
                loads.Skip(1).Select(load => (load.PerSecond, load.P99Ms))); // as in the table
        }
        plot.Save(file);
    }

    private static async Task<Result> MeasureClusterAsync(
        string name, string program, string folder, string[] arguments, CancellationToken cancel)
    {
        using var cluster = new ServiceCluster(program, folder, null, arguments);
        await cluster.StartAsync(cancel);
        return await MeasureAsync(name, cluster.Nodes, () => TimeSpan.Zero, cancel);
    }

    private static async Task<Result> MeasurePostgresAsync(string program, string folder, bool hasStandbys, CancellationToken cancel)
    {
        // The server's user cannot enter a checkout in root's home directory, and the path of a Unix socket must be short.
        var data = Comparison.EmptyFolder(Path.Combine("/var/tmp", $"akkapaxos-bench-{Environment.ProcessId}"));
        List<ServiceNode> nodes = [];
        try
        {
            using var server = Postgres.TryStart(data, problem => throw new InvalidOperationException(problem), Schema)!;
            if (hasStandbys) await server.AddStandbysAsync(cancel);
            Comparison.EmptyFolder(folder);
            nodes.AddRange(Enumerable.Range(1, hasStandbys ? 3 : 1).Select(number => new ServiceNode(number, folder)));
            nodes.ForEach(node => node.Start(program, [], [$"--Postgres={server.ConnectionString}"], null));
            foreach (var node in nodes) await WaitUntilServingAsync(node, cancel);
            var name = $"PostgreSQL {server.Version}, {(hasStandbys ? "two standbys" : "one server")}";
            return await MeasureAsync(name, nodes, server.ReadCpuTime, cancel);
        }
        finally
        {
            nodes.ForEach(node => node.Dispose());
            Directory.Delete(data, recursive: true);
        }
    }

    private static async Task WaitUntilServingAsync(ServiceNode node, CancellationToken cancel)
    {
        for (var waited = Stopwatch.StartNew(); !await node.TryPostAsync(PathOf(0), cancel); await Task.Delay(200, cancel))
        {
            node.ThrowIfExited();
            if (waited.Elapsed > TimeSpan.FromMinutes(1))
                throw new TimeoutException($"the service on PostgreSQL did not answer within a minute: see {node.LogFile}");
        }
    }

    private static async Task<Result> MeasureAsync(
        string name, IReadOnlyList<ServiceNode> nodes, Func<TimeSpan> databaseCpu, CancellationToken cancel)
    {
        Console.Error.WriteLine($"measuring {name}");
        var (startCpu, elections) = (Cpu() / nodes.Count, Elections());
        var (_, loads) = await LoadAsync(nodes, Rates, Cpu, cancel);
        await Task.Delay(Measured, cancel);
        var beforeIdle = Cpu();
        await Task.Delay(Measured, cancel);
        return new(name, startCpu, loads, (Cpu() - beforeIdle) / Measured, Elections() - elections);

        TimeSpan Cpu() => CpuOf(nodes) + databaseCpu();
        int Elections() => nodes.Sum(node => File.ReadLines(node.LogFile).Count(line => line.Contains(" is active with ballot ")));
    }

    private static async Task<(Load WarmUp, Dictionary<int, Load> ByRate)> LoadAsync(
        IReadOnlyList<ServiceNode> nodes, int[] rates, Func<TimeSpan> cpu, CancellationToken cancel)
    {
        var warmUp = await RunAsync(WarmUpRate, WarmUp);
        Dictionary<int, Load> loads = [];
        foreach (var rate in rates.Reverse())
        {
            await Task.Delay(TimeSpan.FromSeconds(3), cancel); // for the work that the previous load has left
            loads[rate] = await RunAsync(rate, Measured);
        }
        return (warmUp, loads);

        async Task<Load> RunAsync(int rate, TimeSpan duration)
        {
            var before = cpu();
            var (latencies, failed) = await OpenLoop.RunAsync(RequestAsync, rate, duration, cancel);
            if (latencies.Length == 0) throw new InvalidOperationException($"no request was served: see {nodes[0].LogFile}");
            return new(latencies.Length / duration.TotalSeconds, (cpu() - before).TotalMilliseconds / latencies.Length,
                latencies[latencies.Length / 2].TotalMilliseconds, latencies[latencies.Length * 99 / 100].TotalMilliseconds, failed);
        }

        Task<bool> RequestAsync() => nodes[Random.Shared.Next(nodes.Count)].TryPostAsync(PathOf(Random.Shared.Next(Accounts)), cancel);
    }

    private static TimeSpan CpuOf(IEnumerable<ServiceNode> nodes) => nodes.Aggregate(TimeSpan.Zero, (sum, node) => sum + node.CpuTime);

    private static string PathOf(int account) => $"/accounts/a{account}/deposits?amount=1";
}
