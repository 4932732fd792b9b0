using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Tests;

/// <summary>Simulated clusters with several groups on the same disks and links.</summary>
public sealed class GroupsTests
{
    [Fact]
    [Trait("Cost", "full")]
    public void Three_groups_stand_every_fault()
    {
        var campaign = Campaign.Run(Enumerable.Range(1, Suite.IsFull ? 60 : 6).Select(seed => new SimulationCase(seed)
        {
            Profile = seed % 3 == 0 ? SimulationProfile.All : SimulationProfile.Swarm,
            Groups = 3,
            Journal = JournalModel.Log,
        }), 2);
        Assert.True(campaign.Failed is null, $"{campaign.Failed?.Violation}: {campaign.Failed?.Case}");
    }

    [Fact]
    public void Every_group_is_reconfigured() => RunUntilAllGroups(
        new SimulationSettings { Reconfigurations = TimeSpan.FromMilliseconds(100) }, group => group.Observer.Members.Version > 0);

    [Fact]
    public void Every_group_replaces_a_rolled_back_disk() => RunUntilAllGroups(
        new SimulationSettings
        {
            RolledBackDisks = TimeSpan.FromMilliseconds(200),
            Crashes = TimeSpan.FromSeconds(2),
            Downtime = TimeSpan.FromMilliseconds(100),
            Protocol = MultiPaxosNode.Settings("snapshot.slots = 5"),
            HasFiles = true,
        },
        group => group.Observer.Members.Members.Any(m => m.Disk != group.Founding.Find(m.Id)!.Disk));

    private static void RunUntilAllGroups(SimulationSettings settings, Func<SimulatedGroup, bool> condition)
    {
        var world = new MemberCluster(1, 3, settings with { Groups = 3, Clients = 1, Think = TimeSpan.FromMilliseconds(200) }, false);
        world.Start();
        using var _ = world.Driver.Enter();
        for (var second = 1; second <= 60 && !world.Groups.All(condition); second++) world.RunTo(TimeSpan.FromSeconds(second));
        Assert.Empty(world.Observer.Violations);
        Assert.All(world.Groups, group => Assert.True(condition(group), group.Name));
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

    [Fact, Trait("Cost", "slow")]
    public void Sixteen_idle_groups_send_hardly_more_than_one() => Assert.InRange(IdleMessages(16) / IdleMessages(1), 1, 1.3);

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_group_whose_leader_died_during_a_rest_has_another_within_half_a_second_of_the_next_command(int seed)
    {
        var cluster = Resting(seed, 2);
        cluster.Partition("n2");
        cluster.RunFor(TimeSpan.FromSeconds(0.5));
        var before = Second(cluster);
        Assert.Equal((2, true), (before.Ballot.Leader.Value, before.IsLed));
        cluster.Ask("n3", "g2.replica", new Request([new Command(0, 7, 0, default)]));
        Assert.True(cluster.RunUntil(() => Second(cluster).SlotOut > before.SlotOut, TimeSpan.FromSeconds(0.5)));
    }

    [Fact]
    public void A_leader_that_rests_stays_over_a_restart_of_another_node_and_is_missed_in_the_end_without_any_command()
    {
        var cluster = Resting(1, 2);
        var ballot = Second(cluster).Ballot;
        cluster.Crash("n1");
        cluster.Restart("n1");
        cluster.RunFor(TimeSpan.FromSeconds(10));
        var write = cluster.Submit("a"u8.ToArray(), 2);
        cluster.RunFor(TimeSpan.FromSeconds(10));
        Assert.Equal((true, ballot), (write.IsDone, Second(cluster).Ballot));
        cluster.Crash("n2");
        Assert.True(cluster.RunUntil(() => Second(cluster) is { IsLed: true } now && now.Ballot > ballot, TimeSpan.FromSeconds(6)));
    }

    private static SimulatedCluster Resting(int seed, int groups)
    {
        var cluster = SimulatedCluster.Start(seed, 3, new SimulationSettings
        {
            Groups = groups,
            GroupSize = 3,
            StateMachine = () => new AppendMachine(),
        });
        // Only a leader that has executed something is taken over from.
        for (var group = 1; group <= groups; group++) cluster.Submit("a"u8.ToArray(), group);
        cluster.RunFor(TimeSpan.FromSeconds(10));
        return cluster;
    }

    private static ReplicaStatus Second(SimulatedCluster cluster) =>
        (ReplicaStatus)cluster.Ask("n3", "g2.replica", GetReplicaStatus.Instance).Single();

    private static double IdleMessages(int groups)
    {
        var cluster = Resting(1, groups);
        var before = cluster.Messages;
        cluster.RunFor(TimeSpan.FromSeconds(12));
        Assert.Empty(cluster.Violations);
        return cluster.Messages - before;
    }
}
