using AkkaPaxos.Consensus;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using Kind = AkkaPaxos.Placement.Proto.Lineage.Types.Kind;

namespace AkkaPaxos.Tests.Backup;

/// <summary>A restored group takes writes only once a majority of its intended replicas would have them.</summary>
public sealed class RestoreGateTests : RestoreTestBase
{
    private const int SlotsPerConfiguration = 100;

    /// <summary>Configurations that follow each other. A letter is a member: a voter, a learner, or a voter that returns.</summary>
    private static Membership MembershipOf(string configurations)
    {
        List<Governing> entries = [.. configurations.Split(' ').Select((members, version) => new Governing(
            1 + (version * SlotsPerConfiguration),
            new(members.Select((kind, index) =>
                new Member(new(index + 1), $"akka://n{index}") { Votes = kind == 'v', Returns = kind == 'r' }), version),
            QuorumsFrom: 1))];
        var membership = new Membership(entries[0].Configuration);
        membership.Learn(ConfigurationHistory.Of(entries));
        return membership;
    }

    [Theory]
    [InlineData("v", 1, true)]
    [InlineData("v vl vll", 3, false)]
    [InlineData("v vl vvl", 3, true)]
    [InlineData("v vvvll", 5, false)]
    [InlineData("v vvvvl", 5, true)]
    [InlineData("v vvvvv vvvrr", 5, true)] // it has lost disks since
    [InlineData("v", 0, true)] // it was adopted, and not restored
    [InlineData("vrr", null, false)]
    [InlineData("vrr vvr", null, true)]
    [InlineData("vrr vr", null, false)]
    [InlineData("vrr v vl", null, true)] // the others were removed, and it grows like any cluster of one
    [InlineData("vvvvv vvvrr", null, true)]
    public void Writes_wait_for_the_first_configuration_with_enough_voters(string configurations, int? replicas, bool takesWrites) =>
        Assert.Equal(takesWrites, RestoreGate.TakesWrites(MembershipOf(configurations), long.MaxValue, replicas));

    [Fact]
    public void New_voters_count_from_the_first_slot_that_they_decide()
    {
        Assert.False(RestoreGate.TakesWrites(MembershipOf("v vv"), SlotsPerConfiguration, replicas: 3));
        Assert.True(RestoreGate.TakesWrites(MembershipOf("v vv"), SlotsPerConfiguration + 1, replicas: 3));
    }

    [Theory]
    [InlineData("Init", false, 3, 0)]
    [InlineData("Init", true, 5, 5)]
    [InlineData("Restore", false, 3, 3)]
    [InlineData("Recovery", false, 1, 1)]
    [InlineData("Restore", false, 5, 3)]
    public void A_placed_group_waits_for_the_configured_replicas_unless_an_operator_lowers_them(string lineage, bool isRecovered,
        int resizedTo, int expected)
    {
        var settled = TestMap.Settled(groups: 1, nodes: 3);
        var (own, group) = (settled.Map.Sets[settled.First.Set], settled.First);
        var map = (settled.Map with { Lineage = new() { Kind = Enum.Parse<Kind>(lineage) } }).With(own with { Replicas = resizedTo })
            .With(group with { Recovery = isRecovered ? new(1, new(1), MembershipOf("v").Latest, []) : null });

        Assert.Equal(expected, RestoredGroups.ReplicasOf(own, group.Name, map, origin: null));
        Assert.Equal(0, RestoredGroups.ReplicasOf(own, ClusterMap.PlacementGroup, map, origin: null));
    }

    [Theory, InlineData(true), InlineData(false), Trait("Cost", "slow")]
    public async Task The_survivor_of_a_member_list_takes_writes_once_another_member_votes_or_the_others_are_removed(bool anotherJoins)
    {
        var list = Group<ListMachine>("a");
        var old = Start(Cluster("old", 1, list)[0]);
        await Add(old, "a", "apple");
        await Kill(old);
        var configs = Cluster("new", 3, list);
        await PaxosBackup.RecoverAsync(Data("old-1"), configs[0], cancellationToken: Soon);
        var survivor = Start(configs[0]);
        var (group, write) = (Paxos.Get(survivor, "a"), Add(survivor, "a", "new"));

        await group.Until(status => status.NotReady?.Contains("start nodes 2, 3 without data") == true);
        await group.Until(status => status.Queues.Contains(("commands", 1)));
        Assert.Equal("apple", await Words(survivor, "a"));
        Assert.False(write.IsCompleted);

        if (anotherJoins) Start(configs[1]);
        else foreach (var node in (int[])[2, 3]) await group.Reconfigure([new(MemberChangeKind.Remove, new(node))], cancellation: Soon);
        await write;
        await group.Until(status => status.NotReady is null);
    }
}
