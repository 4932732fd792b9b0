using Akka.Actor;
using Akka.Cluster;
using Akka.Remote;
using AkkaPaxos.Links;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Placement;
using AkkaPaxos.Timing;
using AkkaPaxos.Tls;

namespace AkkaPaxos.Node;

/// <summary>
/// Passes Akka.Cluster's members and their reachability to the <see cref="PlacementAgent"/>, and keeps direct links to the nodes with
/// which this node exchanges calls.
/// </summary>
internal sealed class ClusterWatch(PaxosNode node, NodePlacement placement, IActorRef agent) : UntypedActor, IWithTimers
{
    public const string Name = "paxos-cluster";

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan MaxQuarantine = TimeSpan.FromSeconds(30);

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly HashSet<string> _linked = [];
    private HashSet<string> _known = [];
    private ClusterMembers _members = ClusterMembers.None;
    private HashSet<string> _siblings = []; // the other members that may be instances of this application
    private (object? Nodes, object? Members, int Peers) _inputs; // of _known
    private (TimeSpan Since, TimeSpan Last)? _quarantine;

    public ITimerScheduler Timers { get; set; } = null!;

    private static TimeSpan Now => Context.System.Scheduler.MonotonicClock;

    protected override void PreStart()
    {
        _cluster.Subscribe(Self, typeof(ClusterEvent.IMemberEvent), typeof(ClusterEvent.IReachabilityEvent));
        Context.System.EventStream.Subscribe(Self, typeof(ThisActorSystemQuarantinedEvent));
        Self.Tell(Tick.Instance);
    }

    protected override void PostStop() => _cluster.Unsubscribe(Self);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Tick:
                Timers.TickAfter(Context.System.Scheduler.UntilMultipleOf(Interval));
                if (_cluster.IsTerminated && !_members.IsRemoved)
                    agent.Tell(_members = ClusterMembers.None with { IsRemoved = true }, Self);
                if (MarkOldMembers(_members) is var marked && !marked.All.SequenceEqual(_members.All)) agent.Tell(_members = marked, Self);
                UpdateLinks();
                break;
            case ClusterEvent.CurrentClusterState state: OnState(state); break;
            // The extension's own copy of the state may not include this event yet.
            case ClusterEvent.IClusterDomainEvent: _cluster.SendCurrentClusterState(Self); break;
            case ThisActorSystemQuarantinedEvent quarantine:
                if (_known.Contains($"{quarantine.RemoteAddress}")) OnQuarantined();
                break;
            case FindLink find:
                if (node.Direct is not { } direct || !_known.Contains($"{Sender.Path.Address}")) break;
                Link($"{Sender.Path.Address}");
                Sender.Tell(new LinkAt(direct.Port), Self);
                if (find.Port != 0) Context.System.EventStream.Publish(new LinkOffered($"{Sender.Path.Address}", find.Port));
                break;
            default: Unhandled(message); break;
        }
    }

    private void OnState(ClusterEvent.CurrentClusterState state)
    {
        var role = placement.Settings.Role;
        var members = state.Members
            .Where(member => member.Status is not (MemberStatus.Down or MemberStatus.Exiting or MemberStatus.Removed))
            .Order(Member.AgeOrdering).Select(member => new ClusterMember($"{member.Address}", role == "" || member.HasRole(role),
                member.UniqueAddress == _cluster.SelfUniqueAddress || !state.Unreachable.Contains(member))
            {
                Uid = member.UniqueAddress.Uid,
            });
        _siblings = [.. state.Members.Where(IsSibling).Select(member => $"{member.Address}")];
        agent.Tell(_members = MarkOldMembers(new([.. members])), Self);
        UpdateLinks();
    }

    // A member with other roles, such as a Lighthouse, is another program, which no deployment of this one replaces. But the release that
    // adds AkkaPaxos may add the placement's role too.
    private bool IsSibling(Member member)
    {
        if (member.UniqueAddress == _cluster.SelfUniqueAddress) return false;
        if (placement.Settings.Role is not { Length: > 0 } role) return member.Roles.IsEmpty || member.Roles.Overlaps(_cluster.SelfRoles);
        return member.HasRole(role) || (!member.Roles.IsEmpty && member.Roles.IsSubsetOf(_cluster.SelfRoles));
    }

    // A complete cluster has no use for the answer, and sends no probes.
    private ClusterMembers MarkOldMembers(ClusterMembers members)
    {
        var isIncomplete = placement.State is { Map: null } or { Locations.Unreachable.IsEmpty: false };
        return members with { All = [.. members.All.Select(member => member with { LacksNode = isIncomplete && LacksNode(member) })] };

        bool LacksNode(ClusterMember member) =>
            _siblings.Contains(member.Address) && node.Discovery?.Probe(Address.Parse(member.Address)) == false;
    }

    // Nodes lift a quarantine if they manage their actor systems. Otherwise it lasts for days, and only a new actor system ends it.
    private void OnQuarantined()
    {
        var since = _quarantine is { } earlier && Now - earlier.Last < MaxQuarantine / 2 ? earlier.Since : Now;
        _quarantine = (since, Now);
        if (Now - since >= MaxQuarantine && placement.State is { Locations: var seen } && 2 * seen.Answers.Count <= seen.Nodes.Count)
            node.Stop(new NodeFailedException("Akka has quarantined it, so it cannot reach the other nodes; restart it", startAgain: true));
    }

    private void UpdateLinks()
    {
        var (state, before) = (placement.State, _known);
        var inputs = (state.Locations.Nodes, _members, state.Peers.Count);
        if (inputs == _inputs && state.Peers.All(peer => before.Contains(peer.Node.Address))) return;
        _inputs = inputs;
        var hosts = state.Locations.Nodes.Values.Select(host => host.Address)
            .Concat(_members.All.Where(member => member.IsHost).Select(member => member.Address)).ToList();
        _known = [.. hosts, .. _members.All.Select(member => member.Address), .. state.Peers.Select(peer => peer.Node.Address)];
        foreach (var address in _known.Except(before))
            if (Address.Parse(address).Host is { } host) NodeTls.Of(Context.System)?.Names.Remember(host);
        hosts.ForEach(Link);
        foreach (var gone in _linked.Except(_known).ToList())
        {
            _linked.Remove(gone);
            node.LinkFinder.Tell(new LinkFinder.Abandon(node.Direct!.Node(gone)));
        }
    }

    private void Link(string address)
    {
        if (node.Direct is { } direct && address != node.Settings.Address && _linked.Add(address))
            node.LinkFinder.Tell(new LinkFinder.Seek(direct.Node(address), $"/user/{Name}"));
    }
}
