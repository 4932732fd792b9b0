using System.Diagnostics;
using AkkaPaxos.Benchmarks;
using AkkaPaxos.Benchmarks.Service;
using Xunit.Abstractions;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>A service from the packages whose state on disk is much larger than its heap (B1).</summary>
[Collection(Alone.Name)]
[Trait("Cost", "full"), Trait("Area", "large")]
public sealed class LargeStateTests(ITestOutputHelper output) : RealProcesses
{
    private const long HeapBytes = ServiceSoak.DefaultHeapMiB << 20, StateBytes = 4 * HeapBytes;
    private const int DocumentBytes = 16 << 10, Accounts = (int)(StateBytes / DocumentBytes);

    [Fact]
    public async Task Four_times_the_heap_is_written_listed_backed_up_moved_and_restarted()
    {
        var program = await ServiceProgram.BuildAsync(Repository.Folder, default);
        using var cluster = new ServiceCluster(program, Folder, HeapBytes, "--OnDisk=true");
        await cluster.StartAsync(default);
        var (first, backup, clock) = (cluster.Nodes[0], Path.Combine(Folder, "backup"), Stopwatch.StartNew());

        await first.LoadAsync(new LoadPlan(Operation.Save) { Count = Accounts, Bytes = DocumentBytes, Callers = 256 }, default);
        Report($"written, {first.DiskBytes >> 20} MiB on disk");
        Assert.Equal(Accounts, await first.GetAsync<int>("/count", default));
        Report("listed");
        await first.PostAsync($"/backup?path={Uri.EscapeDataString(backup)}", default);
        Assert.InRange(new FileInfo(backup).Length, StateBytes, 2 * StateBytes);
        Report("backed up");
        var added = await cluster.ReplaceAsync(cluster.Nodes[2], default);
        Assert.InRange(added.DiskBytes, StateBytes, 2 * StateBytes);
        Report("moved");
        await cluster.RestartAsync(cluster.Nodes, default);
        Report("restarted");

        var totals = await added.GetAsync<Totals>("/totals", default);
        Assert.Equal((Accounts, StateBytes), (totals.Accounts, totals.DocumentBytes));

        void Report(string step) => output.WriteLine($"{clock.Elapsed.TotalSeconds:N0} s: {step}");
    }

    [Fact]
    public async Task Values_up_to_the_largest_request_and_kills_during_their_import_end_no_node()
    {
        const int largest = (2 << 20) - 1024;
        var program = await ServiceProgram.BuildAsync(Repository.Folder, default);
        using var cluster = new ServiceCluster(program, Folder, HeapBytes, "--OnDisk=true");
        await cluster.StartAsync(default);
        var (first, second, third) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);

        foreach (var bytes in new[] { 1 << 10, 40 << 10, 1 << 20, largest })
        {
            // A caller holds its own copy of its document, which the node's budget does not count.
            var callers = Math.Min(64, (16 << 20) / bytes);
            var plan = new LoadPlan(Operation.Save) { Seconds = 12, Accounts = 128, Bytes = bytes, Callers = callers };
            var imports = Task.WhenAll(first.LoadAsync(plan, default), second.LoadAsync(plan, default));
            await Task.Delay(Random.Shared.Next(2000, 8000));
            await cluster.RestartAsync([third], default);
            var results = await imports;
            output.WriteLine($"{bytes} bytes: {string.Join(", ", results)}");
            Assert.All(results, result => Assert.True(result.Acknowledged > 0));
        }

        await cluster.RestartAsync(cluster.Nodes, default);
        var last = await third.LoadAsync(new LoadPlan(Operation.Save) { Count = 128, Bytes = largest, Callers = 4 }, default);
        Assert.Equal(128, last.Acknowledged);
    }
}
