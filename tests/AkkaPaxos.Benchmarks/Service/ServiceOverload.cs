namespace AkkaPaxos.Benchmarks.Service;

/// <summary>Offers a service five times its capacity (invariant B2).</summary>
internal static class ServiceOverload
{
    private const int Multiple = 5, Seconds = 30;

    private static readonly (string Name, LoadPlan Plan)[] Loads =
    [
        ("commands of 2 ms, one group", new(Operation.Compute) { Accounts = 1, Callers = 128 }),
        ("queries of 2 ms, one group", new(Operation.Report) { Accounts = 1, Callers = 128 }),
        ("commands of 20 ms, 64 groups", new(Operation.Compute) { Accounts = 10_000, Callers = 512, Milliseconds = 20 }),
    ];

    /// <summary>Prints a table with a row for each kind of load.</summary>
    public static async Task RunAsync(string program, string folder, CancellationToken cancel)
    {
        using var cluster = new ServiceCluster(program, folder, null, "--Groups=64");
        await cluster.StartAsync(cancel);
        var node = cluster.Nodes[0];
        Console.WriteLine("| load | capacity, calls/s | acknowledged / capacity | refused | other errors | p99 before, ms | 2 s after |");
        Console.WriteLine("|---|---:|---:|---:|---:|---:|---:|");
        foreach (var (name, plan) in Loads)
        {
            await node.LoadAsync(plan with { Seconds = 10 }, cancel); // warm-up
            var capacity = (await node.LoadAsync(plan with { Seconds = 10 }, cancel)).PerSecond;
            var probe = plan with { Rate = 50, Seconds = 1 };
            var before = await node.LoadAsync(probe, cancel);
            var offering = node.LoadAsync(plan with { Rate = Multiple * capacity, Seconds = Seconds }, cancel);
            await Task.Delay(TimeSpan.FromSeconds(Seconds + 2), cancel);
            var after = await node.LoadAsync(probe, cancel);
            var load = await offering;
            Console.WriteLine($"| {name} | {capacity:N0} | {load.PerSecond / capacity:N2} | {load.Refused:N0} "
                + $"| {load.Failed + after.Refused + after.Failed:N0} | {before.P99Ms:N0} | {after.P99Ms:N0} |");
        }
    }
}
