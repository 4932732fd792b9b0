using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using Change = AkkaPaxos.Placement.Proto.Change;

namespace AkkaPaxos.Tests;

/// <summary>How the map records the recovery of one group, and what each of its former nodes does then.</summary>
public sealed class RecoveredGroupTests
{
    private static readonly long Epoch = new Ballot(1_000_000, NodeId.None).Epoch;

    private readonly TestMap _map = TestMap.Settled(groups: 1, nodes: 3);

    public RecoveredGroupTests() => _map.Upgrade(ClusterMap.NamingRules);

    [Fact]
    public void A_recovery_cancels_a_regrouping_that_has_not_switched()
    {
        _map.Upgrade(ClusterMap.RegroupingRules);
        Assert.Null(_map.Apply(new() { Regroup = new() { Set = "accounts", Id = 7, Begin = 9 } }));

        Assert.Null(_map.Apply(Recover()));

        Assert.Equal(RegroupingStage.Canceling, _map.Map.Sets["accounts"].Regrouping?.Stage);
    }

    // On node 1, while node 3 is absent.
    private Change Recover() => new()
    {
        Recover = new()
        {
            Group = "accounts-1",
            Replaced = _map.First.Identity,
            Identity = 77,
            Recovery = new GroupRecovery(Epoch, new(1), new([new Member(new(1), "akka://n1", Disk: new(5))]), [new(3)]).ToProto(),
        },
    };

    private static TestAgent Holder(int id, long foundingEpoch = 0)
    {
        var node = new TestAgent { Id = id };
        node.Context.Held.OnStored(new Dictionary<string, long> { ["accounts-1"] = foundingEpoch });
        return node;
    }

    private List<string> Follow(TestAgent node)
    {
        node.Context.Held.Follow(_map.Map.ToProto().ToMap(), isConfirmed: true, ActorRefs.Nobody);
        return node.Calls;
    }

    private void ReportLeader() => _map.Apply(new() { Report = TestMap.ReportOf(_map.First, 1) });

    [Fact]
    public void Recovery_is_recorded_once_ignores_the_old_leader_and_is_followed_by_a_repair()
    {
        var (change, stale) = (Recover(), TestMap.ReportOf(_map.First, 2, 3));
        Assert.Null(_map.Apply(change));
        Assert.Contains("meanwhile", _map.Apply(change));
        _map.AssertIgnored(new() { Report = stale });
        _map.Join();
        _map.Settle();
        Assert.Equal((77UL, 3), (_map.First.Identity, _map.First.Voters.Count));

        _map.Upgrade(rules: 2);
        Assert.Contains("does not know this change", _map.Apply(Recover()));
    }

    [Fact]
    public void First_voter_installs_the_state_once_also_across_a_restart()
    {
        var node = Holder(1);
        Follow(node);
        _map.Apply(Recover());
        Follow(node);
        Assert.Equal(["start", "stop", "replace"], Follow(node));
        node.Context.Held.OnReplaced("accounts-1", Epoch);
        Assert.Equal("start", Follow(node)[^1]);
        Assert.Equal(["replace"], Follow(new() { Id = 1 }));
        Assert.Equal(["start"], Follow(Holder(1, Epoch)));
    }

    [Fact]
    public void Compared_replica_is_erased_only_once_the_recovered_group_has_a_leader()
    {
        var node = Holder(2);
        _map.Apply(Recover());
        Assert.Empty(Follow(node));
        ReportLeader();
        Assert.Equal(["erase"], Follow(node));
        Assert.Equal(["accounts-1"], node.Context.Held.Replacing);
        node.Context.Held.OnErased("accounts-1");
        Follow(node);
        Assert.Empty(node.Context.Held.Replacing);
    }

    [Fact]
    public void Absent_replica_never_runs_and_is_kept_until_it_is_discarded()
    {
        var node = Holder(3);
        _map.Apply(Recover());
        ReportLeader();
        _map.Join();
        Assert.Null(_map.Apply(new() { Drain = 3 }));
        _map.Apply(new() { Discard = 2 });
        Assert.Empty(Follow(node));
        Assert.Equal(["accounts-1"], node.Context.Held.Kept);
        _map.Apply(new() { Discard = 3 });
        Assert.Equal(["erase"], Follow(node));
    }

    [Theory]
    [InlineData(10, 5, 5, false)]
    [InlineData(11, 5, 5, true)]
    [InlineData(9, 6, 5, true)] // of a later recovery from an older state
    [InlineData(99, 4, 5, false)] // from before the restore that the disk belongs to
    public void Backup_is_newer_than_a_disk_only_within_or_after_its_history(long slot, long epoch, long founding, bool isNewer) =>
        Assert.Equal(isNewer, new SourcePosition(0, slot, epoch, null).IsNewerThan(new(founding, 10, 5, null)));
}
