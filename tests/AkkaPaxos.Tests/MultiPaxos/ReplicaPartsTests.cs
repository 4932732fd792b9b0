using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Tests;

/// <summary>The plain classes behind the replica of node 1, without an actor.</summary>
public class ReplicaPartsTests
{
    private static readonly NodeId[] Nodes = [default, new(1), new(2), new(3)];

    private readonly RoleContext _context = new(Nodes[1], "default",
        new Membership(Nodes[1..].Select(n => new Member(n, $"akka.tcp://akkapaxos@10.0.0.{n}:4053"))), null!,
        new ProtocolSettings(PaxosSettings.DefaultConfig().GetConfig("akkapaxos")), () => new ListMachine(), 1);

    private readonly Leadership _leadership = new(Nodes[1]);

    private static Ballot B(long round, int leader) => new(round, Nodes[leader]);

    private DecisionLog NewLog() => new(_context, application => new ReplicatedState(application, 10, _context.Membership.Founding));

    [Fact]
    public void Leadership_reports_only_a_new_active_leader_or_a_new_route()
    {
        Assert.False(_leadership.Update(new LeaderChanged(B(1, 2), IsActive: false)));
        Assert.Equal(0, _leadership.Round);
        Assert.True(_leadership.Update(new LeaderChanged(B(1, 2), IsActive: true)));
        Assert.False(_leadership.Update(new LeaderChanged(B(2, 2), IsActive: true)));
        Assert.True(_leadership.Update(new LeaderChanged(B(2, 2), IsActive: true, Via: Nodes[3])));
        Assert.Equal((Nodes[3], 2), (_leadership.NextHop, _leadership.Round));
    }

    [Fact]
    public void Locally_accepted_pvalue_decides_nothing_until_a_decision_names_its_ballot()
    {
        var log = NewLog();
        Assert.False(log.AddAccepted(new PValue(B(1, 2), 1, Value.NoOp)));
        Assert.False(log.IsDecided(1));
        Assert.False(log.Decide(new Decision(1, B(2, 3), null)));
        Assert.True(log.AddAccepted(new PValue(B(2, 3), 1, Value.NoOp)));
    }

    [Fact]
    public void Group_becomes_idle_only_with_a_leader_and_without_work_or_recovery()
    {
        var (log, requests) = (NewLog(), new Requests(_context.Settings, _context.Memory.Commands));
        var clock = new Clock();
        var activity = new ReplicaActivity(_context, ActorRefs.Nobody, clock, log, _leadership, requests,
            new Proposals(_context, null!, _leadership),
            new VersionUpgrade(_context, log, _leadership, requests, Akka.Event.NoLogger.Instance));
        _context.Membership.Version.FixAtLeast(ProtocolVersion.Stamps);
        Assert.False(IsIdleAfter(Tick.Instance, 100));
        _leadership.Update(new LeaderChanged(B(1, 2), IsActive: true));
        Assert.False(IsIdleAfter(Tick.Instance, 200, isRecovering: true));
        Assert.False(IsIdleAfter(Tick.Instance, 201));
        Assert.True(IsIdleAfter(Tick.Instance, 300));
        Assert.False(IsIdleAfter(new Request([]), 300));

        bool IsIdleAfter(object message, int seconds, bool isRecovering = false)
        {
            clock.MonotonicClock = TimeSpan.FromSeconds(seconds);
            activity.Update(message, ActorRefs.Nobody, isRecovering ? ReplicaTasks.Recovery : ReplicaTasks.None);
            return _context.Ticks.TryJoinIdle(ActorRefs.Nobody);
        }
    }

    [Theory]
    [InlineData(true, true, true)]
    [InlineData(false, true, false)]
    [InlineData(true, false, false)]
    public void A_request_wakes_a_quiescent_group_that_has_an_older_member_or_custom_roles(bool isUpgraded, bool isStandard, bool staysIdle)
    {
        var (context, log, clock) = (_context with { CheckPeer = isStandard ? _ => { } : null }, NewLog(), new Clock());
        var requests = new Requests(context.Settings, context.Memory.Commands);
        var activity = new ReplicaActivity(context, ActorRefs.Nobody, clock, log, _leadership, requests,
            new Proposals(context, null!, _leadership),
            new VersionUpgrade(context, log, _leadership, requests, Akka.Event.NoLogger.Instance));
        context.Membership.Version.FixAtLeast(isUpgraded ? ProtocolVersion.PeerChecks : ProtocolVersion.TypedRevision);
        _leadership.Update(new LeaderChanged(B(1, 2), IsActive: true));
        foreach (var seconds in (int[])[0, 100])
        {
            clock.MonotonicClock = TimeSpan.FromSeconds(seconds);
            activity.Update(Tick.Instance, ActorRefs.Nobody, ReplicaTasks.None);
        }
        context.Ticks.MayQuiesce = true;
        Assert.True(context.Ticks.IsQuiescent);

        activity.Update(new Request([]), ActorRefs.Nobody, ReplicaTasks.None);
        Assert.Equal(staysIdle, context.Ticks.IsQuiescent);
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(3, false)]
    [InlineData(4, false)] // removed, but still running
    public void Attributes_are_proposed_only_if_no_replica_runs_an_earlier_release(int earlier, bool isProposed)
    {
        foreach (var id in Enumerable.Range(1, 4).Except([earlier]))
            _context.Membership.Version.SetSupported(new(id), ProtocolVersion.MemberAttributes);
        var changes = new Reconfigurations(_context, NewLog()) { Clock = new Clock() };
        changes.Heard(new Progress(new(4), 1, 1, 0));
        _leadership.Update(new LeaderChanged(B(1, 1), IsActive: true));
        changes.Ask(new([new(MemberChangeKind.Add, new(5), "akka.tcp://akkapaxos@e:1") { Attributes = new(PeerUrl: "http://e:1") }]),
            ActorRefs.Nobody, _leadership);
        var next = changes.TakeNext()!;
        Assert.Equal(isProposed, next.ToProto().Members.Any(member => member.Attributes is not null));
        Assert.Equal(next, Value.Reconfiguration(next).Configuration);
        Assert.Equal(isProposed, new Membership(next).Version.HasMemberAttributes);
    }

    private sealed class Clock : ITimeProvider
    {
        public DateTimeOffset Now => DateTimeOffset.UnixEpoch + MonotonicClock;
        public TimeSpan MonotonicClock { get; set; }
        public TimeSpan HighResMonotonicClock => MonotonicClock;
    }
}
