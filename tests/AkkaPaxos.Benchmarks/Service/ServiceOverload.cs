namespace AkkaPaxos.Benchmarks.Service;

/// <summary>Offers one group multiples of its capacity (invariant B2).</summary>
internal static class ServiceOverload
{
    private const int Seconds = 60;

    /// <summary>Prints a table with a row for each multiple.</summary>
    public static async Task RunAsync(string program, string folder, CancellationToken cancel)
    {
        using var cluster = new ServiceCluster(program, folder, null);
        await cluster.StartAsync(cancel);
        var (node, plan) = (cluster.Nodes[0], new LoadPlan(Operation.Compute) { Accounts = 1, Callers = 128, Seconds = 10 });
        await node.LoadAsync(plan, cancel); // warm-up
        var capacity = (await node.LoadAsync(plan, cancel)).PerSecond;
        Console.WriteLine(
            $"| offered / capacity ({capacity:N0}/s) | acknowledged / capacity | p99, ms | longest, ms | refused | other errors |");
        Console.WriteLine("|---:|---:|---:|---:|---:|---:|");
        foreach (var multiple in (int[])[1, 2, 5])
        {
            await Task.Delay(TimeSpan.FromSeconds(5), cancel); // the group forgets the previous overload
            var load = await node.LoadAsync(plan with { Rate = multiple * capacity, Seconds = Seconds }, cancel);
            Console.WriteLine($"| {multiple} | {load.PerSecond / capacity:N2} | {load.P99Ms:N0} | {load.MaxMs:N0} "
                + $"| {load.Refused:N0} | {load.Failed:N0} |");
        }
    }
}
