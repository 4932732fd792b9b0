using AkkaPaxos.Placement;
using Proto = AkkaPaxos.Placement.Proto;

namespace AkkaPaxos.Tests;

/// <summary>How the master plans around nodes that are reachable but cannot work.</summary>
public sealed class NodeFitnessTests
{
    private readonly TestMap _map = TestMap.Settled(groups: 4, nodes: 3);

    public NodeFitnessTests() => _map.Join();

    private int Moving => _map.Groups.Count(group => group.IsMoving);

    [Fact]
    public void A_state_machine_is_created_only_once_every_node_has_reported_that_it_does_not_run_it()
    {
        var map = new TestMap(groups: 0, "", "", "");
        map.Presence(1).Condition = null;
        Assert.Empty(map.Plan());

        map.Presence(1).Condition = new() { Unplaced = { "accounts" } };
        Assert.Empty(map.Plan());

        map.Presence(1).Condition = new();
        Assert.Equal("accounts", Assert.Single(map.Plan()).Create.Group);
    }

    [Fact]
    public void A_type_is_not_created_while_a_node_that_omits_it_may_have_its_data()
    {
        var map = new TestMap(groups: 1, "", "", "");
        map.Presence(2).Condition = new() { Omitted = { "accounts" } };
        Assert.Empty(map.Plan());
        Assert.Contains("because node 2 may have its data", Assert.Single(map.Alerts()));

        map.Presence(2).Condition = new() { Omitted = { "orders" } };
        Assert.NotNull(Assert.Single(map.Plan()).Create);
    }

    [Fact]
    public void A_restored_type_is_not_created_even_if_no_node_with_its_data_answers()
    {
        var map = new TestMap(groups: 1, "", "", "");
        map.Restored("accounts");
        Assert.Empty(map.Plan());
        Assert.Contains("its data was restored on a node that has not run it yet", Assert.Single(map.Alerts()));

        map.Restored("orders");
        Assert.NotNull(Assert.Single(map.Plan()).Create);
    }

    [Theory]
    [InlineData(4, false)]
    [InlineData(NodeRecord.MinGeneratedId, true)]
    public void A_new_type_waits_for_a_node_that_is_down_only_if_it_may_have_had_a_member_list_and_is_not_lost(int id, bool isCreated)
    {
        var map = new TestMap(groups: 1, "", "", "");
        Assert.Null(map.Apply(new() { Register = new() { Node = new NodeRecord(new(id), "akka://other", "", ["orders"]).ToProto() } }));

        map.SetHealth(NodeHealth.Unreachable, id);
        Assert.Equal(isCreated, map.Plan().Any(change => change.Create is not null));
        Assert.Equal(!isCreated, map.Alerts().Exists(alert => alert.Contains("is down and may have its data")));

        map.SetHealth(NodeHealth.Lost, id);
        Assert.Contains(map.Plan(), change => change.Create is not null);
    }

    [Fact]
    public void A_type_that_the_cluster_has_created_waits_for_no_data()
    {
        var map = new TestMap(groups: 2, "", "", "");
        Assert.Null(map.Apply(new() { Create = TestMap.PlanOf(map.First, 1, 2, 3) }));
        map.Restored("accounts");
        map.Presence(2).Condition = new() { Omitted = { "accounts" } };

        Assert.Contains(map.Plan(), change => change.Create?.Group == "accounts-2");
    }

    [Fact]
    public void Move_to_a_full_disk_is_cancelled_and_reported_and_tried_again_after_a_restart()
    {
        Report(4, fault: "disk full");
        Tick(5);
        Assert.Equal(3, Moving);
        Tick(10);
        Assert.Equal(0, Moving);
        Assert.Contains("to it failed: disk full", Assert.Single(_map.Alerts()));
        Report(4);
        Tick(60);
        Assert.Equal(0, Moving);
        _map.Presence(4).Incarnation++;
        Assert.Equal(3, _map.Settle());
    }

    [Fact]
    public void Move_is_cancelled_only_without_progress_and_gets_longer_next_time()
    {
        for (var page = 1; page <= 4; page++)
        {
            Report(4, fetched: page);
            Tick(100);
            Assert.Equal(3, Moving);
        }
        Tick(30);
        Assert.Equal(0, Moving);
        Assert.Contains("made no progress for 2 minutes", Assert.Single(_map.Alerts()));
        Tick(120 + 200);
        Assert.Equal(3, Moving);
    }

    [Theory]
    [InlineData(1_999, 0)]
    [InlineData(4_000, 2)]
    public void Moves_must_fit_the_free_space_together(long free, int moves)
    {
        Report(1, bytes: 1_000);
        _map.Presence(4).Condition.FreeBytes = free;
        Tick(3);
        Assert.Equal(moves, Moving);
        Assert.Equal(moves == 0, _map.Alerts().Exists(alert => alert.Contains("too little disk space")));
    }

    [Theory]
    [InlineData(0, 3)] // the limit is unknown
    [InlineData(1_000, 0)]
    [InlineData(3_000, 2)]
    [InlineData(4_000, 3)]
    public void Balancing_fills_three_quarters_of_the_memory_although_the_report_is_older_than_the_moves(long limit, int moves)
    {
        Report(1, memory: 1_000);
        _map.Presence(4).Condition.MemoryLimit = limit;
        Assert.Equal(moves, _map.Settle());
        Assert.Empty(_map.Alerts());
    }

    [Theory]
    [InlineData(4_400, 3)]
    [InlineData(4_500, 4)]
    public void A_repair_without_memory_waits_and_says_why(long limit, int moves)
    {
        Report(1, memory: 1_000);
        _map.Presence(4).Condition.MemoryLimit = limit;
        _map.SetHealth(NodeHealth.Lost, 3);
        Assert.Equal(moves, _map.Settle());
        Assert.Equal(moves < 4, _map.Alerts().Exists(alert => alert.Contains("too little memory")));
    }

    [Theory]
    [InlineData(1, new ulong[] { 10 }, 0)]
    [InlineData(2, new ulong[] { 21, 10 }, 0)]
    [InlineData(3, new ulong[] { 30, 20, 10 }, 3)]
    public void Only_a_release_that_can_run_a_group_receives_it(int version, ulong[] contracts, int copies)
    {
        for (var node = 1; node <= 3; node++)
            _map.Presence(node).Releases.Add(new Proto.SetRelease { Set = "accounts", Version = 2, Contracts = { 20, 10 } });
        _map.Presence(4).Releases.Add(new Proto.SetRelease { Set = "accounts", Version = version, Contracts = { contracts } });
        Assert.Equal(copies, _map.Settle());
    }

    [Fact]
    public void The_placements_version_rises_with_the_protocols() =>
        Assert.Equal((14, 7), (Consensus.ClusterVersion.Current, ClusterMap.LatestRules));

    [Theory, InlineData(5, 0), InlineData(ClusterMap.LatestRules, 3)]
    public void Only_a_release_that_supports_their_records_receives_groups_of_upgraded_nodes(int version, int copies)
    {
        var registration = _map.Registration(1);
        registration.Sets.Add(new GroupSet(ClusterMap.PlacementGroup, 1, 3, "Placement").ToProto());
        Assert.Null(_map.Apply(new() { Register = registration }));
        for (var node = 1; node <= 4; node++)
            _map.Presence(node).Releases.Add(new Proto.SetRelease
            {
                Set = ClusterMap.PlacementGroup,
                Version = node < 4 ? new PlacementStateMachine().Version : version,
            });
        Assert.Equal(copies, _map.Settle());
    }

    [Fact]
    public void Drain_that_waits_for_a_newer_release_is_reported()
    {
        for (var node = 1; node <= 4; node++)
            _map.Presence(node).Releases.Add(new Proto.SetRelease { Set = "accounts", Version = node < 4 ? 2 : 1 });
        Assert.Empty(_map.Alerts());
        _map.Apply(new() { Drain = 1 });
        Assert.Contains("runs an older release", Assert.Single(_map.Alerts()));
    }

    [Theory]
    [InlineData(1, new[] { 0, 4, 4, 4 })]
    [InlineData(2, new[] { 4, 4, 4, 0 })]
    public void Failed_voter_is_replaced_only_if_a_majority_works(int failed, int[] loads)
    {
        for (var node = 1; node <= failed; node++) Report(node, fault: "the replica has stopped");
        Assert.Equal(0, _map.Settle());
        _map.Now += TimeSpan.FromMinutes(5);
        _map.Settle();
        Assert.Equal(loads, _map.Loads);
    }

    [Fact]
    public void Repair_takes_the_place_of_a_balancing_move()
    {
        Tick(1, maxMoves: 1);
        var lost = _map.Groups.Single(group => group.IsMoving).Target[0];
        _map.SetHealth(NodeHealth.Lost, lost.Value);
        Tick(2, maxMoves: 1);
        Assert.DoesNotContain(lost, _map.Groups.Single(group => group.IsMoving).Target);
    }

    [Theory]
    [InlineData(Proto.Moves.Pause, 1)]
    [InlineData(Proto.Moves.Cancel, 0)]
    public void No_move_starts_during_a_pause_even_if_it_was_planned_before(object moves, int left)
    {
        _map.Upgrade();
        Tick(1, maxMoves: 1);
        var late = _map.Plan();
        Assert.NotEmpty(late);
        Assert.Null(_map.Apply(new() { Moves = (Proto.Moves)moves }));
        Assert.All(late, _map.AssertIgnored);
        Assert.Empty(_map.Plan());
        Assert.Equal(left, Moving);
        _map.Apply(new() { Moves = Proto.Moves.Resume });
        Assert.Equal(3, _map.Settle());
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(3, true)]
    public void Node_is_lost_only_if_most_others_cannot_reach_it_either(int witnesses, bool isRepaired)
    {
        var master = new PlacementMaster(new("", "", 3, TimeSpan.FromSeconds(1), 4, true), Akka.Event.NoLogger.Instance);
        _map.SetHealth(NodeHealth.Unreachable, 1);
        foreach (var node in Enumerable.Range(2, witnesses)) _map.Presence(node).Condition.Unreachable.Add(1);
        var locations = new NodeLocations(_map.Map.Nodes, _map.Answers, []);
        master.Plan(_map.Map, locations, TimeSpan.Zero);
        Assert.Equal(isRepaired, master.Plan(_map.Map, locations, TimeSpan.FromSeconds(2)).Any(change => change.Retarget is not null));
    }

    private void Report(int node, string fault = "", long bytes = 0, long fetched = 0, long memory = 0) =>
        _map.Presence(node).Condition = new()
        {
            Replicas =
            {
                from held in _map.Groups
                select new Proto.ReplicaCondition { Group = held.Name, Fault = fault, Bytes = bytes, Fetched = fetched, Memory = memory },
            },
        };

    private void Tick(int seconds, int maxMoves = 4)
    {
        for (var second = 0; second < seconds; second++, _map.Now += TimeSpan.FromSeconds(1))
            foreach (var change in _map.Plan(maxMoves)) _map.Apply(change);
    }
}
