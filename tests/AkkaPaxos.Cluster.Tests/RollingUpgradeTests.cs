using AkkaPaxos.Cli;
using Xunit.Abstractions;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>Clusters of the last release are upgraded node by node under load.</summary>
[Collection(Alone.Name)]
[Trait("Cost", "full"), Trait("Area", "upgrade")]
public sealed class RollingUpgradeTests(ITestOutputHelper output) : RollingRun(output)
{
    [TheoryWithHistory]
    [InlineData("03dd34c0", "log")]
    [InlineData("03dd34c0", "sql")]
    public async Task No_client_gets_an_error_while_nodes_of_a_release_are_upgraded(string release, string journal)
    {
        using var cluster = Cluster(3, [.. journal == "sql" ? LocalCluster.Sql : LocalCluster.Fast]);
        var current = cluster.ProgramFolder;
        cluster.ProgramFolder = await Releases.Build(release, "program");
        cluster.StartAll();
        foreach (var node in cluster.Nodes) await IsReady(node);
        cluster.ProgramFolder = current;
        await Roll(cluster, rounds: 1);
    }
}
