using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Tests;

// Quiescent groups that serve calls. Node n1 leads the first group.
public class LightLoadTests
{
    private static readonly TimeSpan Millisecond = TimeSpan.FromMilliseconds(1);

    private readonly SimulatedCluster _cluster = SimulatedCluster.Start(1, 3, new SimulationSettings
    {
        Groups = 2,
        GroupSize = 3,
        Wiring = SimulationWiring.Production,
        StateMachine = () => new AppendMachine(),
    });

    private readonly Ballot _ballot;
    private long _token;

    public LightLoadTests()
    {
        for (var group = 1; group <= 2; group++) _cluster.Submit("a"u8.ToArray(), group);
        _cluster.RunFor(TimeSpan.FromSeconds(12));
        _ballot = Status("n1").Ballot;
        Assert.Equal((1, true), (_ballot.Leader.Value, IsQuiescent));
    }

    private bool IsQuiescent => new[] { "n1", "n2", "n3" }.All(node => Group(node).Ticks.IsQuiescent);

    private GroupRuntime Group(string node) => ((ClusterWorld)_cluster.World).Processes.Single(p => p.Name == node).AllGroups[0];

    private ReplicaStatus Status(string node) => (ReplicaStatus)_cluster.Ask(node, "replica", GetReplicaStatus.Instance).Single();

    private long Sent<T>() => _cluster.Traffic.Where(t => t.Key.Message == typeof(T)).Sum(t => t.Value.Messages);

    // A request for a session takes a slot, like any command.
    private Func<bool> Write(string node)
    {
        var before = Group(node).Ticks.SlotOut;
        _cluster.Ask(node, "replica", new Request([new Command(0, ++_token, 0, default)]));
        return () => Group(node).Ticks.SlotOut > before;
    }

    private void Read(string node) => _cluster.Ask(node, "replica", new QueryRequest([new Query(++_token, Serializable: false, default)]));

    private void AssertLeaderIsUnchanged()
    {
        _cluster.RunFor(TimeSpan.FromSeconds(5));
        Assert.All(new[] { "n1", "n2", "n3" }, node => Assert.Equal((_ballot, true), (Status(node).Ballot, Status(node).IsLed)));
        Assert.Empty(_cluster.Violations);
    }

    [Theory]
    [InlineData(30)]
    [InlineData(3000)]
    public void Calls_cause_no_heartbeats_and_at_most_one_report_per_second(int pauseMs)
    {
        var (liveness, reports) = (Sent<Heartbeat>() + Sent<Poll>() + Sent<Hello>(), Sent<Progress>());
        for (var call = 0; call < 30; call++)
        {
            var isExecuted = Write($"n{1 + (call % 3)}");
            Read($"n{1 + (call % 2)}");
            _cluster.RunFor(pauseMs * Millisecond);
            Assert.True(isExecuted() && IsQuiescent);
        }
        _cluster.RunFor(TimeSpan.FromSeconds(5));
        Assert.Equal(liveness, Sent<Heartbeat>() + Sent<Poll>() + Sent<Hello>());
        Assert.InRange(Sent<Progress>() - reports, 6, 6 * Math.Min(30, 2 + (30 * pauseMs / 1000)));
        Assert.False(Group("n2").Ticks.IsInUse);
    }

    [Fact]
    public void A_heavy_load_wakes_the_group_until_it_becomes_light()
    {
        _cluster.Submit(new byte[300 << 10], 1);
        _cluster.RunFor(TimeSpan.FromSeconds(1));
        Assert.False(IsQuiescent);
        for (var call = 0; call < 40; call++)
        {
            Write("n2");
            _cluster.RunFor(100 * Millisecond);
        }
        Assert.True(IsQuiescent);
        AssertLeaderIsUnchanged();
    }

    [Theory]
    [InlineData(10, true)]
    [InlineData(2, false)]
    public void Many_small_commands_wake_the_group(int pauseMs, bool staysQuiescent)
    {
        for (var call = 0; call < 80; call++)
        {
            Write("n1");
            _cluster.RunFor(pauseMs * Millisecond);
        }
        _cluster.RunFor(200 * Millisecond);
        Assert.Equal(staysQuiescent, Group("n1").Ticks.IsQuiescent);
    }

    [Fact]
    public void A_group_that_stays_awake_sends_few_hellos_and_still_notices_a_silent_member()
    {
        RunAwake(seconds: 4);
        var hellos = Sent<Hello>();
        RunAwake(seconds: 8);
        Assert.InRange(Sent<Hello>() - hellos, 6, 6 * 4); // a quarter of the normal pace
        Assert.Equal(3, SeenBy("n1").Nodes.Count);

        _cluster.Partition("n3");
        RunAwake(seconds: 3);
        Assert.Equal(2, SeenBy("n1").Nodes.Count);
        _cluster.Heal();
        RunAwake(seconds: 1);
        Assert.All(new[] { "n1", "n2", "n3" }, node => Assert.Equal(3, SeenBy(node).Nodes.Count));
    }

    [Fact]
    public void A_group_that_stays_awake_reports_its_problem_at_the_next_tick()
    {
        RunAwake(seconds: 5);
        for (var step = 0; step < 60; step++)
        {
            _cluster.Ask("n2", Introduction.Name, new OwnProblem("the disk is full", IsDiskSound: true)); // the supervisor would clear it
            _cluster.RunFor(10 * Millisecond);
        }
        Assert.Equal("the disk is full", SeenBy("n3").Problems[new NodeId(2)]);
    }

    private void RunAwake(int seconds)
    {
        for (var step = 0; step < 2 * seconds; step++)
        {
            using (_cluster.World.Driver.Enter())
                foreach (var node in new[] { "n1", "n2", "n3" }) Group(node).Ticks.Wake();
            _cluster.RunFor(500 * Millisecond);
        }
    }

    private Seen SeenBy(string node) => (Seen)_cluster.Ask(node, Introduction.Name, new GetSeen()).Single();

    // An acceptor takes every 64 KiB of values for a heartbeat, after which the followers would miss the next one.
    [Fact]
    public void Large_values_cause_no_election()
    {
        var polls = Sent<Poll>();
        for (var call = 0; call < 10; call++)
        {
            _cluster.Submit(new byte[20 << 10], 1);
            _cluster.RunFor(500 * Millisecond);
        }
        Assert.Equal(polls, Sent<Poll>());
        AssertLeaderIsUnchanged();
    }

    [Theory]
    [InlineData(0, "n2", false)]
    [InlineData(40, "n3", false)]
    [InlineData(80, "n2", true)]
    [InlineData(120, "n3", true)]
    public void One_call_replaces_a_silent_leader_within_two_timeouts(int phaseMs, string node, bool reads)
    {
        _cluster.RunFor(phaseMs * Millisecond);
        _cluster.Partition("n1");
        if (reads) Read(node);
        else Write(node);
        Assert.True(_cluster.RunUntil(() => Status(node) is { IsLed: true, Ballot.Leader.Value: > 1 }, 600 * Millisecond));
        Assert.Empty(_cluster.Violations);
    }

    [Theory]
    [InlineData("n1", 20)]
    [InlineData("n2", 20)]
    [InlineData("n2", 200)]
    public void A_command_survives_a_short_outage_of_the_leader_without_an_election(string node, int outageMs)
    {
        _cluster.Partition("n1");
        var isExecuted = Write(node);
        _cluster.RunFor(outageMs * Millisecond);
        _cluster.Heal();
        Assert.True(_cluster.RunUntil(isExecuted, TimeSpan.FromSeconds(1)));
        AssertLeaderIsUnchanged();
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(10, false)]
    public void A_leader_that_made_a_call_late_a_moment_ago_may_pause_for_longer(int secondsAgo, bool stays)
    {
        using (_cluster.World.Driver.Enter()) Group("n2").Node.CheckPeer(_ballot.Leader);
        _cluster.RunFor(TimeSpan.FromSeconds(secondsAgo));
        _cluster.Partition("n1");
        Write("n2");
        _cluster.RunFor(500 * Millisecond);
        _cluster.Heal();
        if (stays) AssertLeaderIsUnchanged();
        else Assert.NotEqual(_ballot, Status("n2").Ballot);
    }

    [Fact]
    public void A_leader_that_only_the_caller_has_lost_stays_and_is_reached_via_the_third_node()
    {
        _cluster.Cut("n1", "n2");
        _cluster.Cut("n2", "n1");
        Assert.True(_cluster.RunUntil(Write("n2"), TimeSpan.FromSeconds(1.5)));
        _cluster.Heal();
        AssertLeaderIsUnchanged();
    }

    [Fact]
    public void A_follower_that_misses_a_decision_and_its_report_still_catches_up()
    {
        // The outage is too short for the nodes' heartbeats to show it.
        _cluster.Partition("n3");
        Write("n1");
        _cluster.RunFor(600 * Millisecond);
        _cluster.Heal();
        Assert.True(_cluster.RunUntil(() => Group("n3").Ticks.SlotOut == Group("n1").Ticks.SlotOut, TimeSpan.FromSeconds(2)));
        AssertLeaderIsUnchanged();
    }

    [Fact]
    public void The_node_wakes_a_group_whose_replica_is_blocked()
    {
        Group("n2").Health.BusySince = Group("n2").Node.System.Scheduler.MonotonicClock;
        _cluster.RunFor(200 * Millisecond);
        Assert.True(IsQuiescent);
        Assert.True(_cluster.RunUntil(() => !Group("n2").Ticks.IsIdle, 600 * Millisecond));
    }
}
