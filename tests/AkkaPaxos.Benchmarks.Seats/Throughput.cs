using AkkaPaxos.Cli;

namespace AkkaPaxos.Benchmarks;

/// <summary>Measures the contenders' writes in turn, while all their clusters keep running.</summary>
internal static class Throughput
{
    public const string Typed = "typed", Bytes = "bytes", OrleansHall = "orleans-hall", OrleansSeats = "orleans-seats";
    public static readonly string[] Contenders = [Typed, Bytes, OrleansHall, OrleansSeats];

    private const int Nodes = 3;

    private static readonly Dictionary<string, string> Titles = new()
    {
        [Typed] = "typed API",
        [Bytes] = "byte API",
        [OrleansHall] = "Orleans, one grain",
        [OrleansSeats] = "Orleans, a grain per seat",
        [Transfers.Messages] = "messages",
        [Transfers.Transactions] = "Orleans transactions",
    };

    /// <param name="Names">The contenders that it serves. Both kinds of grains share their silos.</param>
    private sealed record Cluster(string[] Names, NodeProcess[] Members, Postgres? Database) : IRunningSystem
    {
        public TimeSpan Cpu() => ProcessClock.Read(Members.Select(node => node.Process)) + (Database?.ReadCpuTime() ?? TimeSpan.Zero);
    }

    /// <summary>Prints the results, and returns the number of calls that failed.</summary>
    public static async Task<long> RunAsync(Options options, string directory, CancellationToken cancellationToken)
    {
        List<string> names = [.. Contenders.Concat(Transfers.Contenders).Where(options.Only.Contains)];
        using var postgres = names.Any(IsOrleans) ? StartPostgres(directory) : null;
        if (postgres is null) names.RemoveAll(IsOrleans);
        if (names.Count == 0) return 0;
        try
        {
            List<Cluster> clusters = [];
            foreach (var ofKind in names.GroupBy(KindOf))
            {
                Console.Error.WriteLine($"starting {ofKind.Key}");
                var database = IsOrleans(ofKind.Key) ? postgres : null;
                var members = await NodeProcess.StartClusterAsync(ofKind.Key, LocalPorts.Free(Nodes),
                    id => database?.ConnectionString ?? Path.Combine(directory, $"{ofKind.Key}-{id}"), cancellationToken);
                clusters.Add(new([.. ofKind], members, database));
            }
            var alternation = new Alternation();
            var (warmUps, results) = await MeasureAsync(options, alternation, clusters, cancellationToken);
            Print(options, names, results, alternation.Summary, postgres);
            var failed = warmUps.Concat(results.Select(result => result.Figures)).Where(figures => figures.Errors > 0).ToList();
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

    private static async Task<(List<Figures> WarmUps, List<(int Round, Figures Figures)> Results)> MeasureAsync(
        Options options, Alternation alternation, List<Cluster> clusters, CancellationToken cancellationToken)
    {
        List<Figures> warmUps = [];
        List<(int, Figures)> results = [];
        if (options.WarmUp > 0) await alternation.OnceAsync(clusters, WarmUpAsync, cancellationToken);
        foreach (var clients in options.Clients)
        {
            Console.Error.WriteLine($"measuring with {clients} callers");
            await alternation.RunAsync(clusters, options.Rounds, async (cluster, round) =>
            {
                foreach (var name in Alternation.Order(cluster.Names, round))
                    results.Add((round, await LoadAsync(cluster, name, clients, options.Seconds)));
            }, cancellationToken);
        }
        return (warmUps, results);

        async Task WarmUpAsync(Cluster cluster)
        {
            foreach (var name in cluster.Names)
            {
                Console.Error.WriteLine($"warming up {name}");
                foreach (var clients in options.Clients.OrderDescending())
                    warmUps.Add(await LoadAsync(cluster, name, clients, options.WarmUp / options.Clients.Length));
            }
        }

        async Task<Figures> LoadAsync(Cluster cluster, string name, int clients, double seconds)
        {
            var caller = await FindCallerAsync(name, cluster.Members, cancellationToken);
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

    private static void Print(
        Options options, List<string> names, List<(int Round, Figures Figures)> results, string summary, Postgres? postgres)
    {
        var isTransfers = names.Intersect(Transfers.Contenders).Any();
        var callers = isTransfers ? "callers" : "clients";
        List<string> titles = [.. names.Select(name => Titles[name])];
        var rates = isTransfers
            ? ScoreTable.Against(Titles[Transfers.Transactions], titles, callers)
            : new ScoreTable([.. titles.Skip(1).Select(other => (titles[0], other))]) { Corner = callers };
        var latencies = new ScoreTable();
        foreach (var (round, figures) in results)
        {
            rates.Add($"{figures.Clients:N0}", Titles[figures.Op], round, figures.PerSecond);
            latencies.Add(new("p50, ms", $"{callers}: {figures.Clients:N0}"), Titles[figures.Op], round, figures.P50Ms);
            latencies.Add(new("p99, ms", $"{callers}: {figures.Clients:N0}"), Titles[figures.Op], round, figures.P99Ms);
        }
        Console.WriteLine($"\n{(isTransfers ? "Completed transfers" : "Writes")} per second on {Nodes} processes, "
            + $"in {options.Rounds} rounds of {options.Seconds} s. {summary}");
        rates.Print(titles, Console.Out);
        latencies.Print(titles, Console.Out);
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
                The one grain writes all bookings per call. A grain per seat has no booking numbers across seats and no consistent list.
                """);
    }
}
