using AkkaPaxos.Cli;
using Xunit.Abstractions;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>Clusters of a released program are upgraded node by node under load.</summary>
[Collection(Alone.Name)]
[Trait("Cost", "full"), Trait("Area", "upgrade")]
public sealed class RollingUpgradeTests(ITestOutputHelper output) : RollingRun(output)
{
    [TheoryWithHistory]
    [InlineData("a534204", "sql")]
    [InlineData("a534204", "log")]
    [InlineData("350cb5b", "log")]
    [InlineData("6e401e89", "log")]
    [InlineData("9942fe50", "log")]
    [InlineData("0efa1ac4", "log")]
    [InlineData("9bb421a8", "log")]
    public async Task No_client_gets_an_error_while_nodes_of_a_release_are_upgraded(string release, string journal)
    {
        using var cluster = Cluster(3, [.. journal == "sql" ? LocalCluster.Sql : LocalCluster.Fast]);
        var current = cluster.ProgramFolder;
        cluster.ProgramFolder = await Releases.Build(release, "program");
        cluster.StartAll();
        foreach (var node in cluster.Nodes) await IsHealthy(node); // the oldest release has no /readyz
        cluster.ProgramFolder = current;
        await Roll(cluster, rounds: 1);
    }
}
