using Xunit.Abstractions;

namespace AkkaPaxos.Cluster.Tests;

[Collection(Alone.Name)]
public sealed class RollingRestartTests(ITestOutputHelper output) : RollingRun(output)
{
    [Fact]
    [Trait("Repeat", "remoting"), Trait("Repeat", "native")]
    public async Task No_client_gets_an_error_while_every_node_is_restarted()
    {
        using var cluster = Cluster(3);
        cluster.StartAll();
        foreach (var node in cluster.Nodes) await IsReady(node);
        await Roll(cluster, rounds: Circles.AreAll ? 2 : 1);
    }
}
