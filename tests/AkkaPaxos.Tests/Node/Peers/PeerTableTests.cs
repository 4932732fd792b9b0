using AkkaPaxos.Consensus;
using AkkaPaxos.Links;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;
using AkkaPaxos.Wire;
using static AkkaPaxos.Node.PeerStep;

namespace AkkaPaxos.Tests;

/// <summary>The peer table of node 1 of three, with a leader timeout of six pings.</summary>
public class PeerTableTests
{
    private static readonly NodeId One = new(1), Two = new(2), Three = new(3);

    private readonly PeerTable _table = new(One, leaderTimeoutTicks: 6);

    public PeerTableTests()
    {
        Tick();
        foreach (var node in (NodeId[])[Two, Three]) _table.OnHeartbeat(new(node, 1));
    }

    private List<PeerStep> Tick() => _table.OnTick([Two, Three]);

    private static List<PeerStep> Verdicts(List<PeerStep> steps) => steps.FindAll(step => step is ReviewGroups or ReportLost);

    private static Progress At(long slot) => new(One, slot, 1, 0);

    private int PingsUntilLost()
    {
        var pings = 0;
        for (var steps = _table.Check(Two); !steps.Contains(new ReportLost(Two)); steps = _table.OnPingTimer(Two))
            pings += steps.Count(step => step is Send send && send.Node == Two);
        return pings;
    }

    private void AnswerAfter(int pings)
    {
        _table.Check(Two);
        for (var ping = 1; ping < pings; ping++) _table.OnPingTimer(Two);
        _table.OnHeartbeat(new(Two, 1));
        Assert.Empty(_table.OnPingTimer(Two));
    }

    [Fact]
    public void A_node_is_unreachable_after_three_missed_heartbeats_and_until_its_next()
    {
        for (var tick = 1; tick <= 3; tick++)
        {
            _table.OnHeartbeat(new(Three, 1));
            Assert.Equal(tick == 3 ? [new ReviewGroups(Two)] : [], Verdicts(Tick()));
        }
        Assert.Equal((false, true), (_table.IsReachable(Two), _table.IsReachable(Three)));
        Assert.Empty(_table.Check(Two));
        Assert.Equal([new ReviewGroups(Two)], Verdicts(_table.OnHeartbeat(new(Two, 1))));
        Assert.True(_table.IsReachable(Two));
    }

    [Fact]
    public void A_restart_loses_the_leaders_of_a_node() =>
        Assert.Equal([new ReportLost(Two), new ReviewGroups(Two)], Verdicts(_table.OnHeartbeat(new(Two, 2))));

    [Theory]
    [InlineData(1, 0, 5)]
    [InlineData(2, 0, 17)]
    [InlineData(2, 10, 5)]
    public void Only_a_node_that_has_just_answered_late_gets_more_pings(int answersAfter, int ticksAgo, int pings)
    {
        AnswerAfter(answersAfter);
        for (var tick = 0; tick < ticksAgo; tick++)
        {
            Tick();
            _table.OnHeartbeat(new(Two, 1));
        }
        Assert.Equal(pings, PingsUntilLost());
    }

    [Fact]
    public void Arriving_values_answer_a_ping()
    {
        _table.Check(Two);
        _table.Observe(Two);
        Assert.Empty(_table.OnPingTimer(Two));
    }

    [Fact]
    public void The_other_nodes_are_asked_to_check_only_after_a_ping_is_unanswered()
    {
        Assert.DoesNotContain(_table.Check(Two), step => step.Node == Three);
        Assert.Empty(_table.Check(Two));
        Assert.Equal(Two, _table.OnPingTimer(Two).OfType<Send>().Single(step => step.Node == Three).Heartbeat.Suspect);
    }

    [Fact]
    public void Heartbeats_of_many_groups_take_the_connection_of_pings_and_so_stay_in_order()
    {
        const long Slot = long.MaxValue;
        var digest = new ExecutionDigest(1, 1, Slot);
        var report = new Progress(new(int.MaxValue), Slot, Slot, 1, new(1), new(Slot, 1) { Digest = digest })
        { Digest = digest, WantedSnapshot = Slot, ExpectsNoReply = true };
        for (var group = 0; group < 1024; group++) _table.Post(Two, $"{group}".PadLeft(100, 'g'), report);

        var sizes = Tick().OfType<Send>().Select(step => PaxosSerializer.MessageCodec(typeof(NodeHeartbeat))!.ToForm(step.Heartbeat).Size);

        Assert.InRange(sizes.Max(), 1, LinkPeer.SmallBytes);
    }

    [Fact]
    public void A_heartbeat_carries_the_latest_report_of_each_group_once()
    {
        _table.Post(Two, "a", At(2));
        _table.Post(Two, "a", At(3));
        for (var group = 0; group < 100; group++) _table.Post(Three, $"{group}", At(1));

        var sent = Tick().OfType<Send>().ToLookup(step => step.Node, step => step.Heartbeat);

        Assert.Equal([("a", At(3))], sent[Two].Single().Reports);
        Assert.Equal([(0, 64), (64L, 36)], sent[Three].Select(heartbeat => (heartbeat.EarlierReports, heartbeat.Reports.Count)));
        Assert.All(Tick().OfType<Send>(), step => Assert.Empty(step.Heartbeat.Reports));
    }

    [Fact]
    public void A_lost_report_causes_one_review()
    {
        Assert.Empty(_table.OnHeartbeat(new(Two, 1) { Reports = [("a", At(2))] }));
        Assert.Empty(_table.OnHeartbeat(new(Two, 1) { EarlierReports = 1 }));
        Assert.Equal([new ReviewGroups(Two)], _table.OnHeartbeat(new(Two, 1) { EarlierReports = 2 }));
        Assert.Empty(_table.OnHeartbeat(new(Two, 1) { EarlierReports = 2 }));
    }
}
