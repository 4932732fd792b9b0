using AkkaPaxos.Cli;
using Xunit.Abstractions;

namespace AkkaPaxos.Cluster.Tests;

/// <summary><c>akkapaxos bench</c> against nodes on other machines, which have to find the way back to it.</summary>
[Trait("Cost", "full"), Trait("Area", "etcd")]
public sealed class BenchElsewhereTests(ITestOutputHelper output) : PartitionedRun(output)
{
    [FactWhereNamespacesArePermitted]
    public async Task It_measures_nodes_on_other_machines()
    {
        using var network = new NetworkNamespaces(3);
        using var cluster = await Started(network);
        string[] arguments =
            [typeof(LocalCluster).Assembly.Location, "bench", "--endpoints", cluster.Endpoints, "--clients",
                "4", "--seconds", "1", "--warm-up", "0"];
        using var bench = Programs.Start(Folder, ["dotnet", .. arguments]);
        var (code, printed, error) = await bench.ReadToEndAsync();
        Assert.True(code == 0, $"{printed}{error}");
    }
}
