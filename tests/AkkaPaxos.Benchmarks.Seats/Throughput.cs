using AkkaPaxos.Cli;

namespace AkkaPaxos.Benchmarks;

/// <summary>Measures the contenders' writes in turn, while all their clusters keep running.</summary>
internal static class Throughput
{
    public const string Typed = "typed", Bytes = "bytes", OrleansHall = "orleans-hall", OrleansSeats = "orleans-seats";
    public static readonly string[] Contenders = [Typed, Bytes, OrleansHall, OrleansSeats];

    private const int Nodes = 3;

    /// <summary>Prints the results, and returns the number of calls that failed.</summary>
    public static async Task<long> RunAsync(Options options, string directory, CancellationToken cancellationToken)
    {
        List<string> names = [.. Contenders.Concat(Transfers.Contenders).Where(options.Only.Contains)];
        using var postgres = names.Any(IsOrleans) ? StartPostgres(directory) : null;
        if (postgres is null) names.RemoveAll(IsOrleans);
        if (names.Count == 0) return 0;
        try
        {
            Dictionary<string, NodeProcess[]> clusters = [];
            foreach (var kind in names.Select(KindOf).Distinct())
            {
                Console.Error.WriteLine($"starting {kind}");
                clusters[kind] = await NodeProcess.StartClusterAsync(kind, LocalPorts.Free(Nodes),
                    id => IsOrleans(kind) ? postgres!.ConnectionString : Path.Combine(directory, $"{kind}-{id}"),
                    cancellationToken);
            }
            var (warmUps, results) = await MeasureAsync(options, names, clusters, cancellationToken);
            Print(options, names, results, postgres);
            var failed = warmUps.Concat(results).Where(figures => figures.Errors > 0).ToList();
            foreach (var ofOne in failed.GroupBy(figures => figures.Op))
                Program.Report($"{ofOne.Key}: {ofOne.Sum(f => f.Errors)} errors, with the warm-up; first: {ofOne.First().FirstError}");
            return failed.Sum(figures => figures.Errors);
        }
        finally
        {
            Started.KillAll();
        }
    }

    private static Postgres? StartPostgres(string directory) => Postgres.TryStart(directory,
        reason => Program.Report($"skipping Orleans: {reason}"),
        File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "Contenders", "orleans.sql")));

    private static bool IsOrleans(string name) => KindOf(name) is OrleansNode.Kind or Transfers.Transactions;

    private static string KindOf(string contender) => contender is OrleansHall or OrleansSeats ? OrleansNode.Kind : contender;

    private static async Task<(List<Figures> WarmUps, List<Figures> Results)> MeasureAsync(
        Options options, List<string> names, Dictionary<string, NodeProcess[]> clusters, CancellationToken cancellationToken)
    {
        List<Figures> warmUps = [], results = [];
        foreach (var name in names.Where(_ => options.WarmUp > 0))
        {
            Console.Error.WriteLine($"warming up {name}");
            foreach (var clients in options.Clients.OrderDescending())
                warmUps.Add(await LoadAsync(name, clients, options.WarmUp / options.Clients.Length));
        }
        for (var round = 0; round < options.Rounds; round++)
        {
            Console.Error.WriteLine($"round {round + 1} of {options.Rounds}");
            foreach (var clients in options.Clients)
                // The order alternates, so that no contender always pays for the same predecessor's background work.
                foreach (var name in round % 2 == 0 ? names : Enumerable.Reverse(names))
                    results.Add(await LoadAsync(name, clients, options.Seconds));
        }
        return (warmUps, results);

        async Task<Figures> LoadAsync(string name, int clients, double seconds)
        {
            var caller = await FindCallerAsync(name, clusters[KindOf(name)], cancellationToken);
            return await caller.AskAsync<Figures>(new Request.Load(name, clients, seconds), cancellationToken);
        }
    }

    private static async Task<NodeProcess> FindCallerAsync(string name, NodeProcess[] cluster, CancellationToken cancellationToken)
    {
        for (var attempt = 0; attempt < 300; attempt++)
        {
            foreach (var node in cluster)
                if (await node.AskAsync<bool>(new Request.IsCaller(), cancellationToken)) return node;
            await Task.Delay(100, cancellationToken);
        }
        throw new TimeoutException($"the {name} cluster has had no leader for 30 s; retry on a less busy machine");
    }

    private static void Print(Options options, List<string> names, List<Figures> results, Postgres? postgres)
    {
        var isTransfers = names.Intersect(Transfers.Contenders).Any();
        var (subject, baseline) = isTransfers ? ("Completed transfers", Transfers.Transactions) : ("Writes", Bytes);
        Console.WriteLine($"\n{subject} on {Nodes} processes: the median and range of {options.Rounds} rounds of {options.Seconds} s. "
            + "Ratios compare within a round.\n");
        Row("contender", "clients", "per second", $"ratio to {baseline}", "p50 ms", "p99 ms", "errors");
        foreach (var clients in options.Clients)
        {
            var rounds = results.Where(figures => figures.Clients == clients).ToLookup(figures => figures.Op);
            foreach (var name in names)
            {
                var ratio = name == baseline ? null : Spread.OfRatios(Rates(name), Rates(baseline));
                Row(name, $"{clients}", Format(Spread.Of(rounds[name].Select(f => f.PerSecond)), "N0"), Format(ratio, "0.00#"),
                    Median(name, f => f.P50Ms), Median(name, f => f.P99Ms), $"{rounds[name].Sum(f => f.Errors)}");
            }

            IEnumerable<double?> Rates(string name) => rounds[name].Select(figures => (double?)figures.PerSecond);
            string Median(string name, Func<Figures, double> figure) => $"{Spread.Of(rounds[name].Select(figure))!.Median:N2}";
        }
        if (isTransfers)
            Console.WriteLine($"""

                There are {Transfers.Wallets:N0} wallets. AkkaPaxos stores three copies, in {EntityWallets.Groups} groups.
                Its rate includes the wait for the last credit and a sum over all wallets; its latency is that of the debit alone.
                Orleans stores one copy, in PostgreSQL with fsync and synchronous_commit, through its ADO.NET grain storage.
                Its transactions are also isolated, which messages are not. Aborted ones are retried.
                """);
        else if (postgres is not null)
            Console.WriteLine($"""

                Orleans stores one copy, in PostgreSQL {postgres.Version} with fsync and synchronous_commit; AkkaPaxos stores three.
                Its grains are in the callers' silo. They check a hold's expiry when called, and register no reminders.
                {OrleansHall} is one grain that writes all bookings per call. {OrleansSeats} is one grain per seat, so it has
                no booking numbers across seats and no consistent list.
                """);

        static void Row(params string[] cells) =>
            Console.WriteLine("{0,-14}{1,8}{2,28}{3,24}{4,10}{5,10}{6,8}", cells);

        static string Format(Spread? spread, string format) =>
            spread is null ? "" : $"{spread.Median.ToString(format)} ({spread.Min.ToString(format)}-{spread.Max.ToString(format)})";
    }
}
