using System.CommandLine;
using System.Diagnostics;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.Benchmarks;

/// <summary>
/// <c>scripts/bench groups</c> and <c>state</c>: what a service gets from several groups, and from state on disk. Each prints a table.
/// </summary>
internal static class GroupBenches
{
    private const int Callers = 256, ValueBytes = 256;

    private static string EmptyFolder() => Comparison.EmptyFolder(Path.GetFullPath(".run/bench/groups"));

    /// <summary>Adds the commands.</summary>
    public static void AddTo(Command root)
    {
        var rounds = Options.Number("--rounds", "Number of rounds; results are medians.", 3, 1, 1000);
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
        var runs = new List<(int Groups, Figures Load, double Idle)>();
        for (var round = 0; round < rounds; round++)
            foreach (var groups in (int[])[1, 4, 16])
            {
                await using var cluster = EmbeddedContender.Entities("memory", groups);
                await cluster.Start(EmptyFolder(), 3, cancel);
                var load = Faultless(await cluster.Measure(new Work("put", Callers, 4, 10, ValueBytes, 10_000), cancel));
                await Task.Delay(TimeSpan.FromSeconds(6), cancel); // what the load left to do is done, and groups rest
                runs.Add((groups, load, await cluster.IdleShare(TimeSpan.FromSeconds(4), cancel)));
            }
        Console.WriteLine("| groups | writes per second | p99, ms | idle node, % of a core |\n|---:|---:|---:|---:|");
        foreach (var same in runs.GroupBy(r => r.Groups))
            Console.WriteLine($"| {same.Key} | {Spread.Of(same.Select(r => r.Load.PerSecond))!.Median:N0} | "
                + $"{Spread.Of(same.Select(r => r.Load.P99Ms))!.Median:N0} | {Spread.Of(same.Select(r => 100 * r.Idle))!.Median:N1} |");
        EmptyFolder();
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
