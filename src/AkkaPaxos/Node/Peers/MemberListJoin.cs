using Akka.Actor;
using Akka.Cluster;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>Which Akka cluster a node is in. It is repeated to the members that are not in the same one.</summary>
/// <param name="From">The node.</param>
/// <param name="Incarnation">The uid of its actor system, which differs after each start.</param>
/// <param name="Sees">The incarnations of the members in its gossip, its own among them; empty where it is in no Akka cluster.</param>
/// <param name="Favours">The node that it wants to found an Akka cluster, where it is in none and has made up its mind.</param>
internal sealed record ClusterView(NodeId From, int Incarnation, IReadOnlyList<int> Sees, NodeId Favours) : IPaxosMessage;

/// <summary>Tells the node that only a new actor system can join the others' Akka cluster.</summary>
internal sealed record StartAgain(string Reason) : INodeMessage;

/// <summary>Finds the Akka cluster among the members of all groups, which exchange their <see cref="ClusterView"/>s.</summary>
/// <remarks>
/// A node joins a member that is in an Akka cluster. If it reaches none, it votes for one of the reachable nodes, and the node with a
/// majority bootstraps the cluster. A partition may still divide the members, if a majority restarts while an old member is cut off. Akka
/// never merges clusters, so a node restarts its actor system if another cluster has a majority of every group, which goes on serving.
/// </remarks>
/// <param name="settings">The node's settings.</param>
/// <param name="find">Finds this actor's counterpart on another node.</param>
internal sealed class MemberListJoin(NodeSettings settings, Func<NodeId, IActorRef> find) : ClusterJoin
{
    // An older view is stale.
    private const int FreshTicks = 4;
    // A split vote is repeated after this many ticks. Until then a node keeps its vote, or two nodes could have a majority.
    private const int VoteTicks = 20;
    // Views that are disjoint for this long are of two clusters.
    private const int ApartTicks = 20;

    private readonly SortedDictionary<NodeId, (ClusterView View, long At)> _views = [];
    private NodeId _favours;
    private int _favouredFor;
    private int _apart;

    protected override void OnReceive(object message)
    {
        if (message is not ClusterView view) base.OnReceive(message);
        else if (view.From != settings.NodeId && settings.Members.Any(m => m.Id == view.From)) _views[view.From] = (view, Ticks);
    }

    protected override IReadOnlyList<string> OnTick()
    {
        var others = _views.Values.Where(v => Ticks - v.At <= FreshTicks).Select(v => v.View).ToList();
        var own = Own();
        if (own.Sees.Count == 0) own = own with { Favours = Vote([settings.NodeId, .. others.Select(o => o.From)]) };
        foreach (var member in settings.Members.Where(m => m.Id != settings.NodeId && !IsJoined(m, own, others)))
            find(member.Id).Tell(own, Self);
        if (own.Sees.Count == 0) return [.. FindCluster(others).Join(settings.Members, node => node, m => m.Id, (_, m) => m.Address)];
        LeaveIfApart(own, others);
        return [];
    }

    private List<NodeId> FindCluster(List<ClusterView> others)
    {
        var joined = others.Where(o => o.Sees.Count > 0).OrderByDescending(o => o.Sees.Count).Select(o => o.From).ToList();
        if (joined.Count > 0 || _favours != settings.NodeId) return joined;
        return IsMajority([_favours, .. others.Where(o => o.Favours == _favours).Select(o => o.From)]) ? [_favours] : [];
    }

    private void LeaveIfApart(ClusterView own, List<ClusterView> others)
    {
        if (!others.Exists(o => AreApart(own, o))) _apart = 0;
        else if (++_apart >= ApartTicks && OtherMajority(own, others, IsMajority) is { } side)
            Context.Parent.Tell(
                new StartAgain($"this node was in a separate Akka cluster, and will join that of {NodeNames.Of(side)}"), Self);
    }

    // A restarted member is still in the gossip as its earlier incarnation, but then it sends its view.
    private bool IsJoined(Consensus.Member member, ClusterView own, List<ClusterView> others) => own.Sees.Count > 0
        && others.TrueForAll(other => other.From != member.Id || AreTogether(own, other))
        && Cluster.State.Members.Except(Cluster.State.Unreachable).Any(up => $"{up.Address}" == member.Address);

    private ClusterView Own()
    {
        var members = Cluster.State.Members.Where(m => m.Status is not (MemberStatus.Down or MemberStatus.Exiting or MemberStatus.Removed))
            .ToList();
        var self = Cluster.SelfUniqueAddress;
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

    // Two majorities of a group have a node in common, so nodes that share a group never bootstrap two Akka clusters.
    private bool IsMajority(HashSet<NodeId> nodes) => settings.Groups.All(group => group.Membership.Latest.IsKeptBy(nodes));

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
