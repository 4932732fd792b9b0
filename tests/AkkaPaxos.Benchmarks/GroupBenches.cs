using System.CommandLine;
using System.Diagnostics;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.Benchmarks;

/// <summary>
/// <c>scripts/bench groups</c> and <c>state</c>: what a service gets from several groups, and from state on disk. Each prints a table.
/// </summary>
internal static class GroupBenches
{
    private const int Nodes = 3, Callers = 256, ValueBytes = 256;

    private static string EmptyFolder() => Comparison.EmptyFolder(Path.GetFullPath(".run/bench/groups"));

    /// <summary>Adds the commands.</summary>
    public static void AddTo(Command root)
    {
        var rounds = Options.Number("--rounds", "Number of turns of 3 s that each cluster gets.", 3, 1, 1000);
        var simulate = new Option<bool>("--simulate") { Description = "Simulates 3, 9 and 30 machines, at 20 µs per message." };
        var placement = new Option<bool>("--placement") { Description = "Simulates placed groups on 3, 30 and 100 machines, likewise." };
        var groups = new Command("groups", "Measures writes per second and idle CPU usage with 1, 4 and 16 groups.")
        {
            rounds, simulate, placement,
        };
        groups.SetAction((parsed, cancel) => parsed.GetValue(placement) ? Task.Run(() => PlacementScale.Print(cancel), cancel)
            : parsed.GetValue(simulate) ? Task.Run(() => Machines(cancel), cancel) : Groups(parsed.GetValue(rounds), cancel));

        var size = Options.Number("--mib", "The size of the state.", 10_240, 1, 1_000_000);
        var state = new Command("state", "Measures restart time and memory of a node whose entities are on disk.") { size };
        state.SetAction((parsed, cancel) => State(parsed.GetValue(size), cancel));
        foreach (var command in (Command[])[groups, state]) root.Add(command);
    }

    private static async Task Groups(int rounds, CancellationToken cancel)
    {
        var names = ((int[])[1, 4, 16]).ToDictionary(
            groups => EmbeddedContender.Entities("memory", groups), groups => groups == 1 ? "1 group" : $"{groups} groups");
        List<EmbeddedContender> clusters = [.. names.Keys];
        var table = ScoreTable.Against(names[clusters[0]], names.Values);
        var alternation = new Alternation();
        var folder = EmptyFolder();
        try
        {
            foreach (var (i, cluster) in clusters.Index())
                await cluster.Start(Comparison.EmptyFolder(Path.Combine(folder, $"{i}")), Nodes, cancel);
            await alternation.OnceAsync(clusters, cluster => Write(cluster, seconds: 30, warmUp: 0), cancel);
            await alternation.RunAsync(clusters, rounds, async (cluster, round) =>
            {
                var load = await Write(cluster, seconds: 3, warmUp: 1);
                table.Add("writes per second", names[cluster], round, load.PerSecond);
                table.Add("p99, ms", names[cluster], round, load.P99Ms);
            }, cancel);
            await Task.Delay(TimeSpan.FromSeconds(10), cancel); // the groups quiesce
            foreach (var (cluster, share) in clusters.Zip(await Alternation.IdleSharesAsync(clusters, TimeSpan.FromSeconds(4), cancel)))
                table.Add("idle CPU per node, % of a core", names[cluster], 1, 100 * share / Nodes);
        }
        finally
        {
            foreach (var cluster in clusters) await cluster.DisposeAsync();
        }
        Console.WriteLine(alternation.Summary);
        table.Print([.. names.Values], Console.Out);
        EmptyFolder();

        async Task<Figures> Write(Contender cluster, int seconds, int warmUp) =>
            Faultless(await cluster.Measure(new Work("put", Callers, seconds, warmUp, ValueBytes, 10_000), cancel));
    }

    private static void Machines(CancellationToken cancel)
    {
        Console.WriteLine("| machines | one group of three | a group per machine, on three | a group per machine, on all |");
        Console.WriteLine("|---:|---:|---:|---:|");
        var one = VirtualWrites(3, 1, 3, cancel);
        foreach (var n in (int[])[3, 9, 30])
            Console.WriteLine($"| {n} | {one:N0} | {VirtualWrites(n, n, 3, cancel):N0} | {VirtualWrites(n, n, n, cancel):N0} |");
    }

    // Each slot has one command, so that nothing but the processors limits the cluster. A cluster that is too slow for all nodes' reports
    // would only measure those, so they are rare.
    private static double VirtualWrites(int machines, int groups, int groupSize, CancellationToken cancel)
    {
        var cluster = SimulatedCluster.Start(1, machines, new SimulationSettings
        {
            Groups = groups,
            GroupSize = groupSize,
            StateMachine = () => new EntitiesNode.InMemory(),
            Protocol = MultiPaxosNode.Settings("batch.commands = 1, progress-interval = 1s"),
            MessageCost = TimeSpan.FromMicroseconds(20),
            LinkDelay = TimeSpan.FromMicroseconds(100),
            SyncDelay = TimeSpan.FromMicroseconds(100),
        });
        for (var group = 1; group <= groups; group++) cluster.Submit(default, group);
        cluster.RunFor(TimeSpan.FromSeconds(3.1)); // the leaders spread
        var open = new SimulatedOperation?[96 * groups / groupSize];
        Writes(TimeSpan.FromSeconds(0.05));
        return Writes(TimeSpan.FromSeconds(0.1));

        double Writes(TimeSpan time)
        {
            var writes = 0;
            for (var end = cluster.Now + time; cluster.Now < end; cluster.RunFor(TimeSpan.FromMicroseconds(100)))
            {
                cancel.ThrowIfCancellationRequested();
                if (cluster.Violations is [var violation, ..]) throw new InvalidOperationException($"{violation}");
                for (var i = 0; i < open.Length; i++)
                    if (open[i] is null or { IsDone: true }) (open[i], writes) = (cluster.Submit(default, 1 + i % groups), writes + 1);
            }
            return writes / time.TotalSeconds;
        }
    }

    private static async Task State(int mebibytes, CancellationToken cancel)
    {
        const int EntityBytes = 16 << 10;
        Console.WriteLine("| state, MiB | peak memory while writing, MiB | restart, s | memory after, MiB |\n|---:|---:|---:|---:|");
        foreach (var size in (int[])[1, mebibytes])
        {
            var (folder, entities) = (EmptyFolder(), size * ((1 << 20) / EntityBytes));
            await using var node = EmbeddedContender.Entities("disk", 1);
            await node.Start(folder, 1, cancel);
            await node.Fill(entities, EntityBytes, cancel);
            var peak = node.Processes[0].PeakWorkingSet64 >> 20;
            await node.DisposeAsync();
            var clock = Stopwatch.StartNew();
            await node.Start(folder, 1, cancel);
            await node.Read(entities - 1, cancel);
            Console.WriteLine($"| {size:N0} | {peak} | {clock.Elapsed.TotalSeconds:N1} | {node.Processes[0].PeakWorkingSet64 >> 20} |");
            await node.Read(0, cancel);
        }
        EmptyFolder();
    }

    private static Figures Faultless(Figures run) =>
        run.Errors == 0 ? run : throw new InvalidOperationException($"{run.Errors} writes failed; first error: {run.FirstError}");
}
