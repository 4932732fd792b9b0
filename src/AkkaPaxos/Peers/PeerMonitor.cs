using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Timing;

namespace AkkaPaxos.Node;

/// <summary>A node is running. It stands in for the heartbeats, hellos and progress reports of all its quiescent groups.</summary>
/// <param name="From">The node.</param>
/// <param name="Incarnation">Differs after each start of the node.</param>
/// <param name="Suspect">A node that may have failed. It answers at once, and any other receiver checks it too.</param>
internal sealed record NodeHeartbeat(NodeId From, int Incarnation, NodeId Suspect = default) : IPaxosMessage;

/// <summary>Replica to its node's monitor: a call is waiting for this node, which leads a quiescent group.</summary>
internal sealed record CheckPeer(NodeId Node) : INodeMessage;

/// <summary>The groups of a node, as its <see cref="PeerMonitor"/> sees them.</summary>
internal interface IMonitoredGroups
{
    LivePeers LivePeers { get; }

    /// <summary>The other members of all groups, each with its monitor.</summary>
    IEnumerable<(NodeId Node, IActorRef Monitor)> Peers { get; }

    /// <summary>Treats a node like one whose connection was lost: the local leaders get <see cref="PeerLost"/>.</summary>
    void ReportSilent(NodeId node);

    /// <summary>Wakes the idle groups whose replica or journal has not responded for this long, and so cannot do that itself.</summary>
    void WakeBlocked(TimeSpan delay);
}

/// <summary>
/// Exchanges one heartbeat per pair of nodes, however many groups they share. A group may be quiescent (<see cref="TickSource"/>) because
/// this actor wakes it when one of its members falls silent, comes back or restarts.
/// </summary>
/// <remarks>
/// Earlier releases send no such heartbeats, so groups with such members never quiesce. Silence is counted in ticks, because a pause of
/// this process says nothing about the others.
/// <para>
/// That takes more than a second, which is too long for a caller. So if a call is late, the monitor pings the leader's node at the pace of
/// a leader's heartbeats. If the first ping gets no answer, the other nodes ping too, because an election needs a quorum that has lost the
/// leader. A node that answers keeps its leaderships, however long its queues are. It counts as busy then (<see cref="LivePeers"/>).
/// </para>
/// </remarks>
/// <param name="own">This node's heartbeat.</param>
/// <param name="groups">This node's groups.</param>
/// <param name="settings">Those of the group with the longest leader timeout.</param>
internal sealed class PeerMonitor(NodeHeartbeat own, IMonitoredGroups groups, ProtocolSettings settings) : UntypedActor, IWithTimers
{
    public const string Name = "paxos-monitor";

    private const int SilentAfterTicks = 3; // 1 to 1.5 s
    private const int TimeoutsIfBusy = 3;

    private sealed record Unanswered(NodeId Node, int Pings);

    private readonly SortedDictionary<NodeId, long> _heardAt = [];
    private long _tick;

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() => Self.Tell(Tick.Instance);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Tick: OnTick(); break;
            case NodeHeartbeat m: OnHeartbeat(m); break;
            case CheckPeer m: BeginCheck(m.Node, unanswered: 0); break;
            case Unanswered m: OnUnanswered(m); break;
            default: Unhandled(message); break;
        }
    }

    private void OnTick()
    {
        Timers.TickAfter(Context.System.Scheduler.UntilMultipleOf(Introduction.Interval));
        _tick = groups.LivePeers.CountTick();
        Broadcast(own);
        foreach (var (node, _) in _heardAt.Where(heard => _tick - heard.Value >= SilentAfterTicks).ToList())
        {
            _heardAt.Remove(node);
            groups.LivePeers.Remove(node);
        }
        groups.WakeBlocked(Introduction.Interval / 2);
    }

    private void OnHeartbeat(NodeHeartbeat heartbeat)
    {
        // This node may have missed the addition of the sender, whose quiescent groups would then not learn that it is back.
        var isStranger = _heardAt.GetValueOrDefault(heartbeat.From) < _tick && groups.LivePeers.IsStranger(heartbeat.From);
        if (isStranger || heartbeat.Suspect == own.From) Sender.Tell(own, Self);
        else if (heartbeat.Suspect != NodeId.None) BeginCheck(heartbeat.Suspect, unanswered: 1);
        if (Timers.IsTimerActive(heartbeat.From)) groups.LivePeers.MarkBusy(heartbeat.From);
        Timers.Cancel(heartbeat.From);
        _heardAt[heartbeat.From] = _tick;
        groups.LivePeers.Add(heartbeat.From, heartbeat.Incarnation);
    }

    private void BeginCheck(NodeId node, int unanswered)
    {
        if (!Timers.IsTimerActive(node)) Ping(node, unanswered);
    }

    // The call had waited for one interval before the first ping.
    private void OnUnanswered(Unanswered check)
    {
        if (check.Pings == 1) Broadcast(own with { Suspect = check.Node });
        var timeouts = groups.LivePeers.IsBusy(check.Node) ? TimeoutsIfBusy : 1;
        if (check.Pings < Math.Max(2, (timeouts * settings.LeaderTimeoutTicks) - 1)) Ping(check.Node, check.Pings);
        else groups.ReportSilent(check.Node);
    }

    private void Ping(NodeId node, int unanswered)
    {
        if (groups.Peers.FirstOrDefault(peer => peer.Node == node).Monitor is not { } monitor) return;
        monitor.Tell(own with { Suspect = node }, Self);
        Timers.StartSingleTimer(node, new Unanswered(node, unanswered + 1), settings.HeartbeatInterval);
    }

    private void Broadcast(NodeHeartbeat heartbeat)
    {
        foreach (var (_, monitor) in groups.Peers) monitor.Tell(heartbeat, Self);
    }
}
