using AkkaPaxos.Placement;
using static AkkaPaxos.Tests.DeployedMap;

namespace AkkaPaxos.Tests;

/// <summary>Four nodes have two groups of accounts at version 1, and get a release with version 2.</summary>
public sealed class SetUpgradeTests
{
    private readonly DeployedMap _cluster = new(nodes: 4, Accounts);

    [Fact]
    public void A_rolling_restart_upgrades_all_groups_only_once_the_last_node_is_back_and_ready()
    {
        Restart(2, 4, 3, 2);
        _cluster.Stop(1);
        _cluster.Run();
        Assert.Equal([1, 1], _cluster.Versions);
        Assert.Matches(@"^node 1 \(.+\) to return", _cluster.Upgrade.Obstacle);

        _cluster.Start(1, 2, Accounts);
        _cluster.ReleaseOf(1).IsPending = true;
        _cluster.Run();
        Assert.Equal([1, 1], _cluster.Versions);

        _cluster.ReleaseOf(1).IsPending = false;
        _cluster.Run();
        Assert.Equal([2, 2], _cluster.Versions);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void A_rollout_on_new_disks_upgrades_at_its_last_step_also_right_after_another(bool startsFirst)
    {
        foreach (var (old, version) in Enumerable.Range(1, 8).Select(old => (old, old <= 4 ? 1 : 2)))
            foreach (var isStart in (bool[])[startsFirst, !startsFirst])
            {
                Assert.Equal([1, 1], _cluster.Versions);
                if (isStart) _cluster.Arrive(old + 4, version, Accounts);
                else _cluster.Stop(old);
                _cluster.Run();
            }

        Assert.Equal([2, 2], _cluster.Versions);
        Assert.All(_cluster.Map.Groups.Values, group => Assert.Equal(3, group.Voters.Count(_cluster.Answers.ContainsKey)));
    }

    [Fact]
    public void A_canary_does_not_stand_in_for_a_node_that_restarts()
    {
        _cluster.Arrive(5, 2, Accounts);
        foreach (var node in (int[])[4, 3, 2]) _cluster.Start(node, 2, Accounts); // too quickly for the master to notice
        _cluster.Stop(1);
        _cluster.Run();

        Assert.Equal([1, 1], _cluster.Versions);
        Assert.Contains(_cluster.Map.Groups.Values, group => group.HasMember(new(1))); // and its groups wait for it
    }

    [Fact]
    public void Nor_does_a_node_by_which_the_cluster_has_grown_earlier()
    {
        _cluster.Arrive(5, 1, Accounts);
        _cluster.Run(RepairAfter);
        for (var old = 1; old <= 5; old++)
        {
            _cluster.Stop(old);
            _cluster.Run();
            Assert.Equal([1, 1], _cluster.Versions);
            _cluster.Arrive(old + 5, 2, Accounts);
        }

        Assert.Equal([2, 2], _cluster.Versions);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void An_absent_node_holds_the_upgrade_up_until_it_is_drained_or_lost(bool isDrained)
    {
        _cluster.Stop(4);
        foreach (var node in (int[])[1, 2, 3]) _cluster.Start(node, 2, Accounts);
        _cluster.Run();
        Assert.Equal([1, 1], _cluster.Versions);

        if (isDrained) _cluster.Apply(new() { Drain = 4 });
        _cluster.Run(isDrained ? default : RepairAfter);
        Assert.Equal([2, 2], _cluster.Versions);
    }

    [Fact]
    public void An_older_release_takes_groups_from_newer_ones_until_those_have_upgraded()
    {
        _cluster.HoldsUpgrades = true;
        Restart(2, 1, 2, 3, 4);
        _cluster.Start(5, 1, Accounts);
        Assert.True(MayReceive());

        _cluster.Apply(new() { Upgrade = new() { Set = "accounts", Version = 2 } });
        Assert.False(MayReceive());
        Assert.False(new NodeFitness(_cluster.Map, _cluster.Answers).MayReceive(new(5), _cluster.Map.Groups[ClusterMap.PlacementGroup]));

        bool MayReceive() => new NodeFitness(_cluster.Map, _cluster.Answers).MayReceive(new(5), _cluster.Map.Groups["accounts-1"]);
    }

    [Fact]
    public void A_held_upgrade_is_finalized_for_one_group_and_then_for_all()
    {
        _cluster.HoldsUpgrades = true;
        Restart(2, 1);
        _cluster.HoldsUpgrades = false;
        Restart(2, 2, 3, 4);
        Assert.Equal([1, 1], _cluster.Versions);
        Assert.Null(_cluster.Upgrade.Obstacle);

        _cluster.Apply(_cluster.Upgrade.Finalize("accounts-2")!);
        _cluster.ReleaseOf(2).InForce = 2;
        _cluster.Run();
        _cluster.Apply(new() { Upgrade = new() { Set = "accounts", Version = 2, IsFound = true } }); // from a master with an old map
        Assert.Equal([1, 2], _cluster.Versions);

        _cluster.Apply(_cluster.Upgrade.Finalize()!);
        Assert.Equal([2, 2], _cluster.Versions);
        Assert.Null(_cluster.Upgrade.Finalize());
    }

    [Fact]
    public void A_version_that_a_replica_has_brought_is_recorded_and_makes_an_older_host_unready()
    {
        _cluster.HoldsUpgrades = true;
        Restart(2, 1);
        Assert.Null(Refusal(isHost: true));
        _cluster.ReleaseOf(1).InForce = 2;
        _cluster.Run();

        Assert.Equal("accounts has been upgraded to version 2, but this release supports only version 1; the data is intact, so deploy a "
            + "release with version 2 or higher", Refusal(isHost: true));
        Assert.Null(Refusal(isHost: false));

        string? Refusal(bool isHost) => new RouteScreening(_cluster.Map, NodeLocations.None,
            new Dictionary<string, Node.Release> { ["accounts"] = new(1, []) }, null, isHost).Refusal;
    }

    [Fact]
    public void A_new_type_starts_at_the_version_of_its_nodes_although_upgrades_are_held()
    {
        _cluster.HoldsUpgrades = true;
        foreach (var node in (int[])[1, 2, 3]) _cluster.Restart(node, 2, Accounts, Vouchers);

        Assert.Equal(2, _cluster.Map.Groups["vouchers-1"].Version);
    }

    [Theory]
    [InlineData(1, 1, true, null, "is held until you run `akkapaxos finalize`; this type still allows a rollback to version 1")]
    [InlineData(1, 1, false, "x", "waits for x; this type still allows a rollback to version 1")]
    [InlineData(1, 2, true, "x", "is held, and waits for x; 1 of 2 groups have left version 1, so a rollback is no longer possible")]
    [InlineData(2, 2, true, "x", "is being applied; a rollback is no longer possible")]
    public void The_status_says_whether_a_rollback_is_possible(int first, int second, bool isHeld, string? obstacle, string expected)
    {
        var status = UpgradeStatus.Of("accounts", [(1, first), (1, second)], 2, isHeld, obstacle)!;

        Assert.Equal(($"version 2 of accounts {expected}", second == 1), (status.Message, status.CanRollBack));
        Assert.Null(UpgradeStatus.Of("accounts", [(2, 2), (2, 2)], 2, isHeld, obstacle));
    }

    private void Restart(int version, params int[] nodes) => Array.ForEach(nodes, node => _cluster.Restart(node, version, Accounts));
}
