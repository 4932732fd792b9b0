using AkkaPaxos.Benchmarks;
using AkkaPaxos.Benchmarks.Service;
using Xunit.Abstractions;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>A service from the packages, with default settings and a small heap (B1).</summary>
[Collection(Alone.Name)]
[Trait("Cost", "full"), Trait("Area", "soak")]
public sealed class ServiceSoakTests(ITestOutputHelper output) : RealProcesses
{
    [Fact]
    public async Task Memory_disk_and_restart_time_do_not_grow_with_ten_times_the_heap_in_commands()
    {
        var program = await ServiceProgram.BuildAsync(Repository.Folder, default);

        var (early, end) = await ServiceSoak.RunAsync(program, Folder, ServiceSoak.DefaultHeapMiB, heaps: 10, default);

        output.WriteLine($"{early}\n{end}");
        Assert.Empty(end.GrownSince(early, ServiceSoak.Limit));
    }
}
