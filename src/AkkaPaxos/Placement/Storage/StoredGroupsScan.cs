using Akka.Actor;
using Akka.Event;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Placement;

namespace AkkaPaxos.Node;

/// <summary>Finds out which placed groups have data on this node. It sends <see cref="StoredGroups"/> to the agent, and stops.</summary>
/// <param name="groups">The groups to look for.</param>
/// <param name="openSets">The sets that may have further groups, whose numbers follow.</param>
/// <param name="node">This node.</param>
/// <param name="agent">Its agent.</param>
internal sealed class StoredGroupsScan(IReadOnlyList<string> groups, IReadOnlyList<string> openSets, NodeId node, IActorRef agent)
    : UntypedActor, IWithTimers
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(2);

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly SortedSet<string> _unread = new(groups, StringComparer.Ordinal);
    private readonly SortedDictionary<string, long> _stored = new(StringComparer.Ordinal);
    private int _pending;
    private bool _hasFailed;

    public StoredGroupsScan(IReadOnlyList<string> groups, NodeId node, IActorRef agent) : this(groups, [], node, agent)
    {
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() => Self.Tell(Tick.Instance);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Tick:
                foreach (var group in _unread) Visit(group);
                break;
            case JournalVisit.Done done: OnVisited(done); break;
            default: Unhandled(message); break;
        }
    }

    private void Visit(string group)
    {
        _pending++;
        Context.LocalActorOf(JournalVisit.Props(group, node, "disk", JournalVisit.Purpose.ReadDiskRecords));
    }

    private void VisitSuccessor(string group)
    {
        if (GroupRange.SetOf(group) is not { } set || !openSets.Contains(set)) return;
        var next = GroupRange.Spanning(set, [group]).NextNameIn(set);
        if (!groups.Contains(next) && _unread.Add(next)) Visit(next);
    }

    private void OnVisited(JournalVisit.Done done)
    {
        if (done.Failure is null) _unread.Remove(done.Group);
        else if (!_hasFailed)
            _log.Error("node {0} cannot read its journal, and gets no groups until it can: {1}", node, done.Failure.OneLine());
        _hasFailed |= done.Failure is not null;
        if (done.Disk is { IsMember: true } or { Founding: not null })
        {
            _stored[done.Group] = done.Disk.FoundingEpoch;
            VisitSuccessor(done.Group);
        }
        if (--_pending > 0) return;
        if (_unread.Count > 0) Timers.TickAfter(RetryInterval);
        else
        {
            agent.Tell(new StoredGroups(_stored, groups), Self);
            Context.Stop(Self);
        }
    }
}
