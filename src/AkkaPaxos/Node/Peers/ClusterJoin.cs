using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Timing;

namespace AkkaPaxos.Node;

/// <summary>Which Akka cluster a node is in. It is repeated to the members that are not in the same one.</summary>
/// <param name="From">The node.</param>
/// <param name="Incarnation">The uid of its actor system, which differs after each start.</param>
/// <param name="Sees">The incarnations of the members in its gossip, its own among them; empty where it is in no Akka cluster.</param>
/// <param name="Favours">The node that it wants to found an Akka cluster, where it is in none and has made up its mind.</param>
internal sealed record ClusterView(NodeId From, int Incarnation, IReadOnlyList<int> Sees, NodeId Favours) : IPaxosMessage;

/// <summary>Tells the node that only a new actor system can join the others' Akka cluster.</summary>
internal sealed record StartAgain(string Reason) : INodeMessage;

/// <summary>
/// Brings the members of all groups into one Akka cluster, in whatever order they start, and keeps them there. The Akka cluster is only an
/// address book: roles find each other by the members' addresses.
/// </summary>
/// <remarks>
/// A node joins a member that is in an Akka cluster. If it reaches none, it votes for one of the reachable nodes, and the node with a
/// majority bootstraps the cluster. A partition may still divide the members, if a majority restarts while an old member is cut off. Akka
/// never merges clusters, so a node restarts its actor system if another cluster has a majority of every group, which goes on serving.
/// </remarks>
/// <param name="settings">The node's settings.</param>
/// <param name="find">Finds this actor's counterpart on another node.</param>
internal sealed class ClusterJoin(NodeSettings settings, Func<NodeId, IActorRef> find) : UntypedActor, IWithTimers
{
    internal const string Name = "cluster";
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);
    // A view that is older says nothing about the present.
    private const int FreshTicks = 4;
    // Divided votes are given anew after so many ticks. Until then a node keeps its vote, or two nodes could have a majority.
    private const int VoteTicks = 20;
    // A join is repeated, as a member that started again is let in only once its former incarnation has been taken out.
    private const int JoinTicks = 2;
    // Views that are disjoint for this long are of two clusters.
    private const int ApartTicks = 20;

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly SortedDictionary<NodeId, (ClusterView View, long At)> _views = [];
    private long _tick;
    private NodeId _favours;
    private int _favouredFor;
    private int _tries;
    private int _apart;
    private string _said = "";

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() => Self.Tell(Tick.Instance);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Tick:
                Timers.TickAfter(Context.System.Scheduler.UntilMultipleOf(Interval));
                _tick++;
                Look();
                break;
            case ClusterView view:
                if (view.From != settings.NodeId && settings.Members.Any(m => m.Id == view.From))
                    _views[view.From] = (view, _tick);
                break;
            default: Unhandled(message); break;
        }
    }

    private void Look()
    {
        // The actor system is about to end.
        if (_cluster.IsTerminated) return;
        var others = _views.Values.Where(v => _tick - v.At <= FreshTicks).Select(v => v.View).ToList();
        var own = Own();
        if (own.Sees.Count == 0) own = own with { Favours = Vote([settings.NodeId, .. others.Select(o => o.From)]) };
        foreach (var member in settings.Members.Where(m => m.Id != settings.NodeId && !IsJoined(m, own, others)))
            find(member.Id).Tell(own, Self);
        if (own.Sees.Count == 0) Join(others);
        else
        {
            Say(own, others);
            if (!others.Exists(o => AreApart(own, o))) _apart = 0;
            else if (++_apart >= ApartTicks && OtherMajority(own, others, IsMajority) is { } side)
                Context.Parent.Tell(
                    new StartAgain($"this node was in a separate Akka cluster, and will join that of node{(side.Count > 1 ? "s" : "")} "
                        + $"{string.Join(", ", side)}"), Self);
        }
    }

    // A restarted member is still in the gossip as its earlier incarnation, but then it sends its view.
    private bool IsJoined(Consensus.Member member, ClusterView own, List<ClusterView> others) => own.Sees.Count > 0
        && others.TrueForAll(other => other.From != member.Id || AreTogether(own, other))
        && _cluster.State.Members.Except(_cluster.State.Unreachable).Any(up => $"{up.Address}" == member.Address);

    private ClusterView Own()
    {
        var members = _cluster.State.Members.Where(m => m.Status is not (MemberStatus.Down or MemberStatus.Exiting or MemberStatus.Removed))
            .ToList();
        var self = _cluster.SelfUniqueAddress;
        if (!members.Exists(m => m.UniqueAddress == self)) return new ClusterView(settings.NodeId, self.Uid, [], NodeId.None);
        var addresses = settings.Members.Select(m => m.Address).ToHashSet();
        return new ClusterView(settings.NodeId, self.Uid,
            [.. members.Where(m => addresses.Contains($"{m.Address}")).Select(m => m.UniqueAddress.Uid)], NodeId.None);
    }

    /// <summary>
    /// The node that this one favours: the lowest of those that it hears, once they are a majority. The node keeps its vote for as long as
    /// it hears that one.
    /// </summary>
    private NodeId Vote(HashSet<NodeId> heard)
    {
        if (heard.Contains(_favours) && ++_favouredFor < VoteTicks) return _favours;
        (_favours, _favouredFor) = (IsMajority(heard) ? heard.Min() : NodeId.None, 0);
        return _favours;
    }

    private void Join(List<ClusterView> others)
    {
        var joined = others.Where(o => o.Sees.Count > 0).OrderByDescending(o => o.Sees.Count).ToList();
        // Each try asks another node, as one that is about to leave lets nobody in.
        if (joined.Count == 0) Found(others);
        else if (_tick % JoinTicks == 0) Join(joined[_tries++ % joined.Count].From);
    }

    private void Found(List<ClusterView> others)
    {
        if (_favours == settings.NodeId && IsMajority([_favours, .. others.Where(o => o.Favours == _favours).Select(o => o.From)]))
            Join(_favours);
    }

    // Two majorities of a group have a node in common, so nodes that share a group never bootstrap two Akka clusters.
    private bool IsMajority(HashSet<NodeId> nodes) => settings.Groups.All(group => group.Membership.Latest.IsKeptBy(nodes));

    private void Join(NodeId node) => _cluster.Join(Address.Parse(settings.Members.Single(m => m.Id == node).Address));

    private void Say(ClusterView own, List<ClusterView> others)
    {
        var with = string.Join(", ", others.Where(o => AreTogether(own, o)).Select(o => o.From).Append(settings.NodeId).Order());
        if (with == _said) return;
        _said = with;
        _log.Debug("in an Akka cluster with nodes {0}", with);
    }

    private static bool AreTogether(ClusterView one, ClusterView other) =>
        one.Sees.Contains(other.Incarnation) && other.Sees.Contains(one.Incarnation);

    // Late gossip makes the views of one cluster differ, but they share the member through which the later node joined.
    private static bool AreApart(ClusterView one, ClusterView other) =>
        one.Sees.Count > 0 && other.Sees.Count > 0 && !one.Sees.Intersect(other.Sees).Any();

    /// <summary>The nodes of another Akka cluster that are a majority of every group; null if there are none.</summary>
    internal static List<NodeId>? OtherMajority(ClusterView own, List<ClusterView> others, Func<HashSet<NodeId>, bool> isMajority)
    {
        var apart = others.FindAll(o => AreApart(own, o));
        return apart.Select(o => Side(o, apart)).FirstOrDefault(side => isMajority([.. side]));
    }

    private static List<NodeId> Side(ClusterView one, List<ClusterView> others) =>
        [.. others.Where(o => o != one && AreTogether(one, o)).Append(one).Select(o => o.From).Order()];
}
