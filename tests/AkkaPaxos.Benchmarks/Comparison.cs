using System.Diagnostics;

namespace AkkaPaxos.Benchmarks;

/// <summary>What one contender did in one round.</summary>
/// <param name="Warm">A figure for each operation and number of clients.</param>
/// <param name="Cold">The first seconds after the start.</param>
/// <param name="IdleShare">The share of a core that a node takes idle.</param>
/// <param name="GapMs">How long no writer was answered when the leader got SIGKILL.</param>
internal sealed record Round(IReadOnlyList<Figures> Warm, Figures? Cold, double? IdleShare, double? GapMs);

/// <summary>What one contender did in all rounds.</summary>
internal sealed record Result(string Name, IReadOnlyList<Round> Rounds, string Durability, string? Evidence, string Allocations);

/// <summary>The comparison of <c>scripts/bench</c> itself. All contenders run, and take turns at each measurement.</summary>
/// <param name="log">Receives a line for each step.</param>
internal sealed class Comparison(Options options, Action<string> log, CancellationToken cancel)
{
    private const int ColdClients = 64, GapClients = 16;
    private const double LeadInSeconds = 1;

    /// <summary>A cluster of a contender, and its figures by round.</summary>
    private sealed class Runner(Entry entry) : IRunningSystem
    {
        public string Name => entry.Name;

        public Contender Contender { get; } = entry.Create();

        public SortedDictionary<int, Round> Rounds { get; } = [];

        public void Record(int round, Func<Round, Round> change) =>
            Rounds[round] = change(Rounds.GetValueOrDefault(round, new([], null, null, null)));

        public TimeSpan Cpu() => Contender.Cpu();
    }

    public Alternation Alternation { get; } = new();

    /// <summary>Makes a folder, in the place of one that is there.</summary>
    public static string EmptyFolder(string folder)
    {
        if (Directory.Exists(folder)) Directory.Delete(folder, recursive: true);
        Directory.CreateDirectory(folder);
        return folder;
    }

    /// <summary>Measures. The cold rate and the failover need new clusters in each round; without them, all rounds share one.</summary>
    public async Task<IReadOnlyList<Result>> Run(IReadOnlyList<Entry> entries)
    {
        List<Runner> all = [];
        for (var round = 1; round <= (options.WarmOnly ? 1 : options.Rounds); round++)
        {
            List<Runner> runners = [.. Alternation.Order(entries, round).Select(entry => new Runner(entry))];
            all.AddRange(runners);
            try
            {
                await Alternation.OnceAsync(runners, runner => Start(runner, round), cancel);
                await MeasureWarm(runners, round, options.WarmOnly ? options.Rounds : 1);
                foreach (var runner in runners) await runner.Contender.Look(cancel);
                if (!options.WarmOnly) await MeasureIdleAndFailover(runners, round);
            }
            finally
            {
                foreach (var runner in runners) await runner.Contender.DisposeAsync();
            }
            runners.ForEach(runner => EmptyFolder(runner));
        }
        return
        [
            .. from runner in all
               group runner by runner.Name into same
               let last = same.Last().Contender
               select new Result(same.Key, [.. same.SelectMany(r => r.Rounds.Values)], last.Durability, last.Evidence, last.Allocations),
        ];
    }

    private async Task Start(Runner runner, int round)
    {
        Log(runner, round, "starting");
        var clock = Stopwatch.StartNew();
        await runner.Contender.Start(EmptyFolder(runner), options.Nodes, cancel);
        if (options.WarmOnly) return;
        Log(runner, round, $"started in {clock.Elapsed.TotalSeconds:0.0} s; cold, {ColdClients} clients");
        var cold = await runner.Contender.Measure(WorkOf("put", ColdClients, options.ColdSeconds, 0), cancel);
        runner.Record(round, found => found with { Cold = cold });
    }

    private async Task MeasureWarm(List<Runner> runners, int firstRound, int rounds)
    {
        foreach (var op in options.Ops)
            foreach (var clients in options.Clients)
                await Alternation.RunAsync(runners, rounds, async (runner, turn) =>
                {
                    var warmUp = turn == 1 ? options.WarmUp : Math.Min(LeadInSeconds, options.WarmUp);
                    var figures = await runner.Contender.Measure(WorkOf(op, clients, options.Seconds, warmUp), cancel);
                    var round = firstRound + turn - 1;
                    runner.Record(round, found => found with { Warm = [.. found.Warm, figures] });
                    Log(runner, round, $"{op}, {clients} clients: {figures.PerSecond:0}/s");
                }, cancel);
    }

    private async Task MeasureIdleAndFailover(List<Runner> runners, int round)
    {
        await Task.Delay(TimeSpan.FromSeconds(options.IdleSeconds / 4), cancel); // for the work that the load has left
        var shares = await Alternation.IdleSharesAsync(runners, TimeSpan.FromSeconds(options.IdleSeconds), cancel);
        foreach (var (runner, share) in runners.Zip(shares))
            runner.Record(round, found => found with { IdleShare = share / options.Nodes });
        await Alternation.OnceAsync(runners, async runner =>
        {
            Log(runner, round, "killing the leader");
            var gap = await runner.Contender.LongestGap(WorkOf("put", GapClients, options.GapSeconds, 0), cancel);
            runner.Record(round, found => found with { GapMs = gap?.TotalMilliseconds });
        }, cancel);
    }

    private void Log(Runner runner, int round, string step) => log($"round {round} of {options.Rounds}: {runner.Name}: {step}");

    private Work WorkOf(string op, int clients, double seconds, double warmUp) =>
        new(op, clients, seconds, warmUp, options.ValueSize, options.Keys, options.ByH2Load);

    private string EmptyFolder(Runner runner) => EmptyFolder(Path.Combine(options.Directory, runner.Name));
}
