using System.Diagnostics;
using AkkaPaxos.Benchmarks.Service;

namespace AkkaPaxos.Benchmarks;

/// <summary>Writes many times the heap into a service with default settings, whose state does not grow (invariant B1).</summary>
/// <remarks>
/// The first node has the callers and is never restarted, so that a leak shows in its memory. In every fifth of the run one of the others
/// is killed under load.
/// </remarks>
internal sealed class ServiceSoak(ServiceCluster cluster, long commandBytes)
{
    public const int DefaultHeapMiB = 256;

    /// <summary>How many times its value after the first fifth a figure may be at the end.</summary>
    public const double Limit = 1.3;

    private const int Accounts = 500, DocumentBytes = 40 << 10, Phases = 5;

    private readonly int _commandsPerPhase = (int)(commandBytes / DocumentBytes * 4 / 3 / Phases);

    private ServiceNode Caller => cluster.Nodes[0];

    /// <summary>Returns the footprints after the first fifth and at the end.</summary>
    /// <param name="heaps">How many times the heap's size the commands have in all.</param>
    /// <exception cref="InvalidOperationException">A node has exited, or has failed a command for too long.</exception>
    /// <exception cref="TimeoutException">Work was lost or repeated, or a node does not become ready.</exception>
    public static async Task<(Footprint Early, Footprint End)> RunAsync(
        string program, string folder, int heapMiB, int heaps, CancellationToken cancel)
    {
        var heapBytes = (long)heapMiB << 20;
        using var cluster = new ServiceCluster(program, folder, heapBytes);
        await cluster.StartAsync(cancel);
        var soak = new ServiceSoak(cluster, heaps * heapBytes);
        await soak.Caller.PostAsync($"/watch?accounts={Accounts}", cancel);
        var early = await soak.MeasureAsync(await soak.WriteAsync(0, cancel), cancel);
        for (var phase = 1; phase < Phases - 1; phase++) await soak.WriteAsync(phase, cancel);
        return (early, await soak.MeasureAsync(await soak.WriteAsync(Phases - 1, cancel), cancel));
    }

    // Disk and resident memory rise and fall with snapshots and collections, so their peaks are compared.
    private async Task<Phase> WriteAsync(int phase, CancellationToken cancel)
    {
        var clock = Stopwatch.StartNew();
        var plan = new LoadPlan(Operation.Mixed)
        {
            From = phase * _commandsPerPhase,
            Count = _commandsPerPhase,
            Accounts = Accounts,
            Bytes = DocumentBytes,
            Callers = 256,
        };
        var load = Caller.LoadAsync(plan, cancel);
        var restart = RestartSoonAsync(cluster.Nodes[1 + (phase % 2)], cancel);
        var (disk, resident) = (0L, 0L);
        do (disk, resident) = (Math.Max(disk, Caller.DiskBytes), Math.Max(resident, Caller.ResidentBytes));
        while (await Task.WhenAny(load, Task.Delay(TimeSpan.FromSeconds(1), CancellationToken.None)) != load);
        await Task.WhenAll(load, restart);
        var (result, commands) = (await load, plan.From + plan.Count);
        await AuditAsync(commands, cancel);
        Console.Error.WriteLine($"service: {commands:N0} of {Phases * _commandsPerPhase:N0} commands; the last {plan.Count:N0} took "
            + $"{clock.Elapsed.TotalSeconds:N0} s, the slowest {result.MaxMs:N0} ms, with {result.Refused + result.Failed:N0} retries");
        return new Phase(commands, result.PerSecond, disk, resident);
    }

    private async Task RestartSoonAsync(ServiceNode node, CancellationToken cancel)
    {
        await Task.Delay(TimeSpan.FromSeconds(10), cancel);
        await cluster.RestartAsync([node], cancel);
    }

    private Task AuditAsync(int commands, CancellationToken cancel) => cluster.WaitAsync(async () =>
    {
        var (totals, watched) = (await Caller.GetAsync<Totals>("/totals", cancel), await Caller.GetAsync<long>("/watched", cancel));
        return totals.Commands != commands ? $"{totals.Commands:N0} commands were executed instead of {commands:N0}"
            : totals.Balance != 0 ? $"messages, effects and timers leave a balance of {totals.Balance:N0}"
            : watched != commands ? $"the watchers have seen {watched:N0} of {commands:N0} commands"
            : null;
    }, cancel);

    private async Task<Footprint> MeasureAsync(Phase phase, CancellationToken cancel)
    {
        var heap = await Caller.GetAsync<long>("/heap", cancel);
        List<(TimeSpan Elapsed, TimeSpan Cpu)> restarts = [];
        // Elections and other programs only ever delay a restart, so the fastest one counts.
        foreach (var node in (int[])[1, 2, 1]) restarts.Add(await cluster.RestartAsync([cluster.Nodes[node]], cancel));
        return new Footprint(phase.Commands, phase.PerSecond, phase.Disk, phase.Resident,
            restarts.Min(restart => restart.Elapsed.TotalSeconds), restarts.Min(restart => restart.Cpu.TotalSeconds), heap);
    }

    private sealed record Phase(int Commands, double PerSecond, long Disk, long Resident);
}
