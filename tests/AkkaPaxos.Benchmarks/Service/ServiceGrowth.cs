using System.Diagnostics;

namespace AkkaPaxos.Benchmarks.Service;

/// <summary>Measures a service while one quantity grows from a usual size to ten times that.</summary>
internal static class ServiceGrowth
{
    private const double MiB = 1 << 20;
    private const int BusyAccounts = 1000;
    private const int WarmUpSeconds = 30, MeasuredSeconds = 15;

    /// <param name="Grow">Takes the quantity from the first size to the second, through the given node.</param>
    /// <param name="Load">The measured commands at a size.</param>
    private sealed record Quantity(
        string Name, int Usual, Func<ServiceNode, int, int, CancellationToken, Task> Grow, Func<int, LoadPlan> Load)
    {
        public Func<int, string[]> Arguments { get; init; } = _ => ["--Groups=64"];
    }

    private static readonly LoadPlan BusySaves = new(Operation.Save) { Accounts = BusyAccounts };

    private static readonly Quantity[] Quantities =
    [
        new("entities", 20_000, CreateAsync, SaveAny),
        new("entities-on-disk", 20_000, CreateAsync, SaveAny) { Arguments = _ => ["--Groups=64", "--OnDisk=true"] },
        new("rows", 100_000, AddRowsAsync, rows => new LoadPlan(Operation.SetRow) { Accounts = 1, Rows = rows }),
        new("groups", 64, (_, _, _, _) => Task.CompletedTask, _ => BusySaves) { Arguments = groups => [$"--Groups={groups}"] },
        new("timers", 10_000, SetTimersAsync, _ => BusySaves),
        new("watchers", BusyAccounts, (node, _, to, cancel) => node.PostAsync($"/watch?accounts={to}", cancel), _ => BusySaves),
    ];

    public static IEnumerable<string> Names => Quantities.Select(quantity => quantity.Name);

    /// <summary>Prints a table with two rows for each named quantity.</summary>
    public static async Task RunAsync(string program, string folder, IReadOnlyCollection<string> names, CancellationToken cancel)
    {
        Console.WriteLine("| quantity | size | live heap, MiB | disk, MiB | CPU per command, µs | written per command, KiB "
            + "| longest pause, ms | restart, s |");
        Console.WriteLine("|---|---:|---:|---:|---:|---:|---:|---:|");
        foreach (var quantity in Quantities.Where(quantity => names.Contains(quantity.Name)))
        {
            // Sizes with the same arguments share a cluster.
            foreach (var sizes in ((int[])[quantity.Usual, 10 * quantity.Usual]).GroupBy(size => string.Concat(quantity.Arguments(size))))
            {
                using var cluster = new ServiceCluster(program, folder, null, quantity.Arguments(sizes.First()));
                await cluster.StartAsync(cancel);
                var reached = 0;
                foreach (var size in sizes)
                {
                    await quantity.Grow(cluster.Nodes[0], reached, size, cancel);
                    await MeasureAsync(cluster, quantity, size, cancel);
                    reached = size;
                }
                if (quantity.Name == "rows") await DeleteAsync(cluster.Nodes[0], reached, cancel);
            }
        }
    }

    private static async Task MeasureAsync(ServiceCluster cluster, Quantity quantity, int size, CancellationToken cancel)
    {
        var caller = cluster.Nodes[0];
        await caller.LoadAsync(quantity.Load(size) with { Seconds = WarmUpSeconds }, cancel);
        var (cpu, written) = (CpuMicroseconds(), WrittenBytes());
        var load = await caller.LoadAsync(quantity.Load(size) with { Seconds = MeasuredSeconds }, cancel);
        (cpu, written) = (CpuMicroseconds() - cpu, WrittenBytes() - written);
        var (heap, disk) = (await caller.GetAsync<long>("/heap", cancel), caller.DiskBytes);
        var restart = await cluster.RestartAsync([cluster.Nodes[2]], cancel);
        Console.WriteLine($"| {quantity.Name.Replace('-', ' ')} | {size:N0} | {heap / MiB:N0} | {disk / MiB:N0} "
            + $"| {cpu / load.Acknowledged:N0} | {written / 1024 / load.Acknowledged:N1} | {load.MaxMs:N0} "
            + $"| {restart.Elapsed.TotalSeconds:N1} |");

        double CpuMicroseconds() => cluster.Nodes.Sum(node => node.CpuTime.TotalMicroseconds);
        double WrittenBytes() => cluster.Nodes.Average(node => node.WrittenBytes);
    }

    private static async Task DeleteAsync(ServiceNode node, int rows, CancellationToken cancel)
    {
        var clock = Stopwatch.StartNew();
        await node.LoadAsync(new LoadPlan(Operation.Delete) { Accounts = 1, Count = 1 }, cancel);
        var deleted = clock.Elapsed;
        var after = await node.LoadAsync(new LoadPlan(Operation.Save) { Accounts = 1, Callers = 1, Seconds = MeasuredSeconds }, cancel);
        Console.Error.WriteLine($"deleting the entity with {rows:N0} rows took {deleted.TotalMilliseconds:N0} ms, "
            + $"and the longest command in the next {MeasuredSeconds} s took {after.MaxMs:N0} ms");
    }

    private static LoadPlan SaveAny(int accounts) => new(Operation.Save) { Accounts = accounts };

    private static Task CreateAsync(ServiceNode node, int from, int to, CancellationToken cancel) =>
        node.LoadAsync(new LoadPlan(Operation.Save) { From = from, Count = to - from, Callers = 2048 }, cancel);

    private static Task AddRowsAsync(ServiceNode node, int from, int to, CancellationToken cancel) => node.LoadAsync(
        new LoadPlan(Operation.AddRows)
        {
            From = from / LoadPlan.RowsPerCommand,
            Count = (to - from) / LoadPlan.RowsPerCommand,
            Accounts = 1,
            Callers = 1,
        }, cancel);

    private static Task SetTimersAsync(ServiceNode node, int from, int to, CancellationToken cancel) =>
        node.LoadAsync(new LoadPlan(Operation.Remind) { From = from, Count = to - from, Accounts = BusyAccounts, Callers = 2048 }, cancel);
}
