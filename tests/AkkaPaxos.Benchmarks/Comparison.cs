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

/// <summary>Contenders in turn, round after round: A B C A B C, so that what slows the machine for a while slows all of them.</summary>
internal static class Comparison
{
    private const int ColdClients = 64, GapClients = 16;
    private const double SettleSeconds = 1;

    /// <summary>Runs it.</summary>
    /// <param name="say">Is told what is done, a line each time.</param>
    public static Task<IReadOnlyList<Result>> Run(IReadOnlyList<Entry> entries, Options options, Action<string> say,
        CancellationToken cancel) =>
        options.WarmOnly ? SideBySide(entries, options, say, cancel) : OneByOne(entries, options, say, cancel);

    // All run at once, and what is compared is measured within seconds: a machine that is shared may be twice as fast a minute later. Only
    // one of them is asked for anything at a time.
    private static async Task<IReadOnlyList<Result>> SideBySide(IReadOnlyList<Entry> entries, Options options,
        Action<string> say, CancellationToken cancel)
    {
        var contenders = entries.Select(e => e.Create()).ToList();
        try
        {
            foreach (var (entry, contender) in entries.Zip(contenders))
            {
                say($"{entry.Name}: starting");
                await contender.Start(EmptyFolder(entry, options), options.Nodes, cancel);
            }
            var cells = options.Ops.SelectMany(op => options.Clients.Select(clients => (op, clients))).ToList();
            var figures = entries.Select(_ => cells.Select(_ => new List<Figures>()).ToList()).ToList(); // by contender, cell and round
            foreach (var (cell, (op, clients)) in cells.Index())
                for (var round = 1; round <= options.Rounds; round++)
                    foreach (var (i, contender) in contenders.Index())
                    {
                        // Once it is warm, it gives the one before it time for what that has left to do.
                        var warmUp = round == 1 ? options.WarmUp : Math.Min(SettleSeconds, options.WarmUp);
                        figures[i][cell].Add(await contender.Measure(Of(options, op, clients, options.Seconds, warmUp), cancel));
                        say($"round {round} of {options.Rounds}: {entries[i].Name}: {op}, {clients} clients: "
                            + $"{figures[i][cell][^1].PerSecond:0}/s");
                    }
            foreach (var contender in contenders) await contender.Look(cancel);
            IReadOnlyList<Round> Rounds(int of) => [.. Enumerable.Range(0, options.Rounds)
                .Select(round => new Round([.. figures[of].Select(cell => cell[round])], null, null, null))];
            return [.. entries.Select((e, i) => ResultOf(e, contenders[i], Rounds(i)))];
        }
        finally
        {
            foreach (var contender in contenders) await contender.DisposeAsync();
            foreach (var entry in entries) EmptyFolder(entry, options);
        }
    }

    private static async Task<IReadOnlyList<Result>> OneByOne(IReadOnlyList<Entry> entries, Options options,
        Action<string> say, CancellationToken cancel)
    {
        var results = new Dictionary<Entry, Result>();
        for (var round = 1; round <= options.Rounds; round++)
            foreach (var entry in entries)
            {
                var folder = EmptyFolder(entry, options);
                await using (var contender = entry.Create())
                {
                    var found = await RunOne(contender, folder, options,
                        what => say($"round {round} of {options.Rounds}: {entry.Name}: {what}"), cancel);
                    results[entry] = ResultOf(entry, contender, [.. results.GetValueOrDefault(entry)?.Rounds ?? [], found]);
                }
                EmptyFolder(entry, options);
            }
        return [.. entries.Select(e => results[e])];
    }

    // From its start to the end of its leader.
    private static async Task<Round> RunOne(Contender contender, string folder, Options options, Action<string> say,
        CancellationToken cancel)
    {
        say("starting");
        var clock = Stopwatch.StartNew();
        await contender.Start(folder, options.Nodes, cancel);
        say($"started in {clock.Elapsed.TotalSeconds:0.0} s; cold, {ColdClients} clients");
        var cold = await contender.Measure(Of(options, "put", ColdClients, options.ColdSeconds, 0), cancel);
        var warm = new List<Figures>();
        foreach (var op in options.Ops)
            foreach (var clients in options.Clients)
            {
                warm.Add(await contender.Measure(Of(options, op, clients, options.Seconds, options.WarmUp), cancel));
                say($"{op}, {clients} clients: {warm[^1].PerSecond:0}/s");
            }
        await contender.Look(cancel);
        say("idle");
        await Task.Delay(TimeSpan.FromSeconds(options.IdleSeconds / 4), cancel); // what the load left to do is done
        var idle = await contender.IdleShare(TimeSpan.FromSeconds(options.IdleSeconds), cancel);
        say("killing the leader");
        var gap = await contender.LongestGap(Of(options, "put", GapClients, options.GapSeconds, 0), cancel);
        return new Round(warm, cold, idle, gap?.TotalMilliseconds);
    }

    private static Work Of(Options options, string op, int clients, double seconds, double warmUp) =>
        new(op, clients, seconds, warmUp, options.ValueSize, options.Keys, options.ByH2Load);

    private static Result ResultOf(Entry entry, Contender contender, IReadOnlyList<Round> rounds) =>
        new(entry.Name, rounds, contender.Durability, contender.Evidence, contender.Allocations);

    private static string EmptyFolder(Entry entry, Options options) => EmptyFolder(Path.Combine(options.Directory, entry.Name));

    /// <summary>Makes a folder, in the place of one that is there.</summary>
    public static string EmptyFolder(string folder)
    {
        if (Directory.Exists(folder)) Directory.Delete(folder, recursive: true);
        Directory.CreateDirectory(folder);
        return folder;
    }
}
