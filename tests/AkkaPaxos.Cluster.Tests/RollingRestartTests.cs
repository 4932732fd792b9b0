using Xunit.Abstractions;

namespace AkkaPaxos.Cluster.Tests;

[Collection(Alone.Name)]
[Trait("Cost", "process"), Trait("Area", "upgrade")]
public sealed class RollingRestartTests(ITestOutputHelper output) : RollingRun(output)
{
    [Fact]
    [Trait("Area", "remoting"), Trait("Area", "native"), Trait("Cost", "smoke")]
    public async Task No_client_gets_an_error_while_every_node_is_restarted()
    {
        using var cluster = Cluster(3);
        cluster.StartAll();
        foreach (var node in cluster.Nodes) await IsReady(node);
        await Roll(cluster, rounds: Suite.IsFull ? 2 : 1);
    }
}
