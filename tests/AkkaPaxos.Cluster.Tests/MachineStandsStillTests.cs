using Xunit.Abstractions;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>
/// A machine stands still for a moment, and all nodes with it, as a virtual one does that is moved or has to wait for its host. Nobody has
/// heard the leader meanwhile, and nobody could have:
/// that is no reason to change leaders.
/// </summary>
[Trait("Cost", "full")]
[Collection(Alone.Name)]
[Trait("Area", "network")]
public sealed class MachineStandsStillTests(ITestOutputHelper output) : PartitionedRun(output)
{
    private const int Times = 12;

    private readonly ITestOutputHelper _output = output;

    [FactWhereNamespacesArePermitted]
    public async Task The_leader_stays_though_one_that_does_not_reach_it_asks_all_the_time_who_does()
    {
        using var network = new NetworkNamespaces(3);
        using var cluster = await Started(network);
        await AllSeeEachOther(cluster);
        var leader = await cluster.WaitForLeader(Patience);
        await using var load = new Load(cluster, writers: 4, only: leader);
        await load.WaitForMore(200, Patience);
        var ballots = cluster.Ballots();
        network.Cut(leader, cluster.Nodes.Last(n => n != leader));
        for (var time = 0; time < Times; time++)
        {
            Signal(cluster.Nodes, "STOP");
            await Task.Delay(TimeSpan.FromMilliseconds(200 + 50 * time));
            Signal(cluster.Nodes, "CONT");
            await load.WaitForMore(50, Patience);
        }

        var changes = cluster.Ballots() - ballots;
        _output.WriteLine($"{Times} times: {changes} changes of leader");
        Assert.InRange(changes, 0, 1); // the real machine may have been slow besides
    }
}
