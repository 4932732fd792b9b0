using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Tests;

/// <summary>Simulated clusters with several groups on the same disks and links.</summary>
public sealed class GroupsTests
{
    [Fact]
    public void Three_groups_stand_every_fault()
    {
        var campaign = Campaign.Run(Enumerable.Range(1, Circles.AreAll ? 60 : 6).Select(seed => new SimulationCase(seed)
        {
            Profile = seed % 3 == 0 ? SimulationProfile.Liveness : SimulationProfile.Swarm,
            Groups = 3,
            Journal = JournalModel.Log,
        }), 2);
        Assert.True(campaign.Failed is null, $"{campaign.Failed?.Violation}: {campaign.Failed?.Case}");
    }

    [Fact]
    public void A_group_goes_on_while_another_has_lost_its_majority()
    {
        var cluster = SimulatedCluster.Start(1, 5, new SimulationSettings
        {
            Groups = 3,
            GroupSize = 3,
            HasMasters = true,
            Protocol = MultiPaxosNode.Settings("leader.read-lease = 200ms"),
            StateMachine = () => new AppendMachine(),
        });
        cluster.Partition("n1");
        cluster.Partition("n2");
        var writes = Enumerable.Range(1, 3).Select(group => cluster.Submit("a"u8.ToArray(), group)).ToList();
        cluster.RunFor(TimeSpan.FromSeconds(10));
        Assert.Equal([false, true, true], writes.Select(w => w.IsDone));
        cluster.Quiet();
        Assert.Empty(cluster.Violations);
        Assert.True(writes[0].IsDone && cluster.Checks["E3"] > 0);
    }
}
