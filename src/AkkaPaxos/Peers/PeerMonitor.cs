using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Threads;

namespace AkkaPaxos.Node;

/// <summary>A node is running. It stands in for the heartbeats, hellos and progress reports of all its quiescent groups.</summary>
/// <param name="From">The node.</param>
/// <param name="Incarnation">Differs after each start of the node.</param>
internal sealed record NodeHeartbeat(NodeId From, int Incarnation) : IPaxosMessage;

/// <summary>
/// Exchanges one heartbeat per pair of nodes, however many groups they share. A group may be quiescent (<see cref="TickSource"/>) because
/// this actor wakes it when one of its members falls silent, comes back or restarts.
/// </summary>
/// <remarks>
/// Earlier releases send no such heartbeats, so groups with such members never quiesce. Silence is counted in ticks, because a pause of
/// this process says nothing about the others.
/// </remarks>
/// <param name="own">This node's heartbeat.</param>
/// <param name="others">Returns the monitors of the other members of all groups.</param>
/// <param name="live">Receives the result.</param>
internal sealed class PeerMonitor(NodeHeartbeat own, Func<IEnumerable<IActorRef>> others, LivePeers live) : UntypedActor, IWithTimers
{
    public const string Name = "paxos-monitor";

    // 1 to 1.5 s. A group stays awake for longer after its last work, so a member cannot miss that work in a cut that goes unnoticed.
    private const int SilentAfterTicks = 3;

    private readonly SortedDictionary<NodeId, long> _heardAt = [];
    private long _tick;

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() => Self.Tell(Tick.Instance);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Tick:
                Timers.TickAfter(Context.System.Scheduler.UntilMultipleOf(Introduction.Interval));
                _tick++;
                foreach (var other in others()) other.Tell(own, Self);
                foreach (var (node, _) in _heardAt.Where(heard => _tick - heard.Value >= SilentAfterTicks).ToList())
                {
                    _heardAt.Remove(node);
                    live.Remove(node);
                }
                break;
            case NodeHeartbeat heartbeat:
                // This node may have missed the addition of the sender, whose quiescent groups would then not learn that it is back.
                if (_heardAt.GetValueOrDefault(heartbeat.From) < _tick && live.IsStranger(heartbeat.From)) Sender.Tell(own, Self);
                _heardAt[heartbeat.From] = _tick;
                live.Add(heartbeat.From, heartbeat.Incarnation);
                break;
            default: Unhandled(message); break;
        }
    }
}
