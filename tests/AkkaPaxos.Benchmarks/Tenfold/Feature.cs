using System.Diagnostics;

namespace AkkaPaxos.Benchmarks.Tenfold;

/// <summary>Something that users do, at a size that can grow.</summary>
/// <param name="Size">N, at which the work costs clearly more than the noise.</param>
internal sealed record Feature(string Name, int Size, Func<Trial, Task<Increase>> MeasureAsync);

/// <summary>The measurement of one feature.</summary>
/// <param name="Folder">An empty folder.</param>
internal sealed record Trial(int Size, string Folder, CancellationToken Cancel)
{
    public const int Factor = 10;

    /// <summary>Measures work that has a new process at each size. The cost at size 1 is that of starting, and is subtracted.</summary>
    public async Task<Increase> InNewProcessesAsync(Func<int, Task<Usage>> run)
    {
        // One slow start would take too much off the cost at N.
        Usage[] starts = [await run(1), await run(1)];
        var start = starts.MinBy(usage => usage.CpuSeconds);
        return new(await run(Size) - start, await run(Factor * Size) - start);
    }

    /// <summary>Measures work in a node that has just started. A first round of size N warms it up.</summary>
    /// <param name="prepare">Prepares a round, and returns its measured work. Preparing counts for memory, but not for CPU time.</param>
    public async Task<Increase> InNodeAsync(Process node, Func<int, Task<Func<Task>>> prepare)
    {
        var idle = Usage.Of(node);
        await RunRoundAsync(Size);
        return new(await RunRoundAsync(Size), await RunRoundAsync(Factor * Size));

        async Task<Usage> RunRoundAsync(int size)
        {
            var work = await prepare(size);
            await SettleAsync(node);
            var before = Usage.Of(node) with { MiB = idle.MiB };
            await work();
            await SettleAsync(node);
            return Usage.Of(node) - before;
        }
    }

    /// <summary>Polls until a condition holds, or the trial is canceled.</summary>
    public async Task WaitUntilAsync(Func<Task<bool>> isDone)
    {
        while (!await isDone()) await Task.Delay(200, Cancel);
    }

    private Task SettleAsync(Process node) => ProcessClock.SettleAsync([node], TimeSpan.FromMinutes(1), Cancel);
}

/// <summary>What a feature has used at N and at 10 N.</summary>
internal sealed record Increase(Usage Small, Usage Large)
{
    public const int Limit = 15;

    // Less is noise: the node's background work, and whether the collector has already filled its first generation.
    private static readonly Usage Least = new(CpuSeconds: 0.05, MiB: 32);

    public double Cpu => Large.CpuSeconds / Math.Max(Small.CpuSeconds, Least.CpuSeconds);

    public double Memory => Large.MiB / Math.Max(Small.MiB, Least.MiB);

    public bool IsTooSteep => Cpu > Limit || Memory > Limit;
}
