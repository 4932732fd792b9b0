using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Tests;

// Groups without calls, which have no timers.
[Trait("Cost", "full")]
public class QuiescenceTests
{
    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(5);

    private readonly SimulatedCluster _cluster = SimulatedCluster.Start(1, 3, new SimulationSettings
    {
        Groups = 2,
        GroupSize = 3,
        StateMachine = () => new AppendMachine(),
    });

    public QuiescenceTests()
    {
        for (var group = 1; group <= 2; group++) _cluster.Submit("a"u8.ToArray(), group);
        Settle();
    }

    private void Settle() => _cluster.RunFor(TimeSpan.FromSeconds(12));

    private ReplicaStatus Status(string node) => (ReplicaStatus)_cluster.Ask(node, "replica", GetReplicaStatus.Instance).Single();

    private long Sent(Type message) => _cluster.Traffic.Where(t => t.Key.Message == message).Sum(t => t.Value.Messages);

    private long GroupMessagesInFiveMinutes()
    {
        var before = _cluster.Messages - Sent(typeof(NodeHeartbeat));
        _cluster.RunFor(TimeSpan.FromMinutes(5));
        Assert.Empty(_cluster.Violations);
        return _cluster.Messages - Sent(typeof(NodeHeartbeat)) - before;
    }

    [Fact]
    public void Groups_send_less_than_a_message_a_second_and_still_compare_checksums()
    {
        var (ballot, reports) = (Status("n3").Ballot, Sent(typeof(Progress)));
        Assert.InRange(GroupMessagesInFiveMinutes(), 1, 2 * 300);
        Assert.InRange(Sent(typeof(Progress)) - reports, 2 * 12 * 2, 2 * 12 * 3);
        Assert.Equal((ballot, true), (Status("n3").Ballot, Status("n3").IsLed));
    }

    [Fact]
    public void Capturing_the_state_for_a_backup_causes_no_messages()
    {
        var withoutCapture = new QuiescenceTests().GroupMessagesInFiveMinutes(); // those of the periodic reviews
        foreach (var node in (string[])["n1", "n2", "n3"])
            Assert.IsType<CapturedState>(_cluster.Ask(node, "replica", GetSnapshot.Instance).Single());
        Assert.Equal(withoutCapture, GroupMessagesInFiveMinutes());
    }

    [Fact]
    public void A_dead_leader_is_replaced_without_a_command_and_the_groups_quiesce_again()
    {
        var ballot = Status("n3").Ballot;
        _cluster.Crash($"n{ballot.Leader}");
        Assert.True(_cluster.RunUntil(() => Status("n3") is { IsLed: true } now && now.Ballot > ballot, TimeSpan.FromSeconds(2.5)));
        Settle();
        Assert.InRange(GroupMessagesInFiveMinutes(), 1, 2 * 300);
    }

    [Theory]
    [InlineData(false, 0.3)]
    [InlineData(false, 0.9)]
    [InlineData(false, 1.9)]
    [InlineData(false, 12)]
    [InlineData(true, 12)]
    public void A_replica_that_missed_the_last_decision_catches_up_without_a_command(bool restarts, double seconds)
    {
        if (restarts) _cluster.Crash("n3");
        else _cluster.Partition("n3");
        var before = Status("n1").SlotOut;
        _cluster.Ask("n1", "replica", new Request([new Command(0, 7, 0, default)]));
        _cluster.RunFor(TimeSpan.FromSeconds(seconds));
        Assert.True(Status("n1").SlotOut > before);
        if (restarts) _cluster.Restart("n3");
        else _cluster.Heal();
        _cluster.RunFor(Soon);
        Assert.Equal(Status("n1").SlotOut, Status("n3").SlotOut);
        Assert.Empty(_cluster.Violations);
    }

    [Fact]
    public void An_isolated_leader_steps_down_without_a_command()
    {
        var leader = $"n{Status("n3").Ballot.Leader}";
        _cluster.Partition(leader);
        Assert.True(_cluster.RunUntil(() => !Status(leader).IsLed, Soon));
    }

    [Fact]
    public void A_membership_change_waits_for_the_reports_that_it_causes()
    {
        _cluster.Ask("n1", "replica", new Reconfigure([new MemberChange(MemberChangeKind.Remove, new NodeId(3))]));
        var before = Status("n1").SlotOut;
        Assert.True(_cluster.RunUntil(() => Status("n1").SlotOut > before, Soon));
    }
}
