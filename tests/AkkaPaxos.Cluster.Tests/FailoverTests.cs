using AkkaPaxos.Cli;
using Xunit.Abstractions;

namespace AkkaPaxos.Cluster.Tests;

[Trait("Cost", "full"), Trait("Area", "network")]
public sealed class FailoverTests(ITestOutputHelper output) : RealProcesses
{
    // The election timeout outlasts the test, so every ballot here is due to the start of the cluster or to a lost peer.
    [Theory]
    [InlineData("auto")]
    [InlineData("akka")]
    public async Task A_start_and_a_killed_leader_cost_one_ballot_each_and_a_restart_costs_none(string links)
    {
        using var cluster = Cluster(3, "akkapaxos.leader.timeout=1h", "akkapaxos.leader.timeout-max=1h", $"akkapaxos.links={links}");
        cluster.StartAll();
        var leader = await cluster.WaitForLeader(Patience);
        var follower = cluster.Nodes.Last(n => n != leader);
        await using var load = new Load(cluster, writers: 4, only: follower);
        await load.WaitForMore(300, Patience);
        Assert.Equal(1, cluster.Ballots());

        var killedAt = load.Now;
        LocalCluster.Kill(leader);
        await load.WaitForMore(300, Patience);
        output.WriteLine($"writes stalled for {load.LongestStall(killedAt).TotalMilliseconds:0} ms");
        cluster.Start(leader);
        await cluster.WaitForLeader(Patience);
        await load.Stop();
        await cluster.WaitForAgreement(Patience);

        Assert.Equal(2, cluster.Ballots());
        Assert.Empty(await Kv.Missing(leader.Http, load.Acknowledged));
    }
}
