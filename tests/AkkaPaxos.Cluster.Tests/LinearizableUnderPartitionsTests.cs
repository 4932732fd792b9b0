using AkkaPaxos.Cli;
using Xunit.Abstractions;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>
/// Links between three nodes are cut in every way, one after the other, while clients read and write. Each cut lasts until both ends have
/// noticed it: longer than a connection survives, and than the cluster takes a silent node for reachable.
/// </summary>
[Trait("Cost", "process"), Trait("Area", "network")]
public sealed class LinearizableUnderPartitionsTests(ITestOutputHelper output) : PartitionedRun(output)
{
    private readonly ITestOutputHelper _output = output;

    [FactWhereNamespacesArePermitted]
    [Trait("Area", "remoting")]
    public async Task Whatever_is_cut_clients_of_a_majority_are_served_and_see_one_history()
    {
        using var network = new NetworkNamespaces(3);
        using var cluster = await Started(network);
        await using var clients = new RecordingClients(cluster, clients: 6, seed: 4);

        async Task While(string cut, Func<LocalNode, Task> isCut)
        {
            _output.WriteLine(cut);
            await clients.WaitForMore(100, Patience);
            await isCut(await cluster.WaitForLeader(Patience));
            network.Heal();
            await AllSeeEachOther(cluster);
            foreach (var node in cluster.Nodes) await clients.WaitForMore(20, Patience, node);
        }

        await While("the leader is cut off from the majority", async leader =>
        {
            LocalNode[] others = [.. cluster.Nodes.Where(n => n != leader)];
            network.Isolate(leader, others);
            await clients.WaitForMore(200, Patience, others);
            foreach (var node in others) Assert.NotEqual(leader.Id, (await node.Status())?.Leader);
            foreach (var node in others) await BothLoseSight(leader, node);
        });
        if (!Suite.IsFull)
        {
            await EndsWell(cluster, clients);
            return;
        }
        await While("a node hears the leader no more, but is heard", async leader =>
        {
            var deaf = cluster.Nodes.First(n => n != leader);
            network.CutOneWay(leader, deaf);
            await clients.WaitForMore(200, Patience);
            await BothLoseSight(leader, deaf);
            await clients.WaitForMore(50, Patience);
        });
        await While("the leader and another only reach the third", async leader =>
        {
            var other = cluster.Nodes.Last(n => n != leader);
            network.Cut(leader, other);
            await clients.WaitForMore(200, Patience);
            await BothLoseSight(leader, other);
            await clients.WaitForMore(50, Patience);
        });
        await While("a node is started while it is cut off", async _ =>
        {
            var first = cluster.Nodes[0];
            network.Isolate(first, cluster.Nodes);
            LocalCluster.Kill(first);
            cluster.Start(first);
            await Until("the node that was started while it is cut off does not answer", async () => await first.Status() is not null);
            await clients.WaitForMore(50, Patience);
        });
        await EndsWell(cluster, clients);
    }
}
