using Akka.Actor;
using Akka.Cluster;
using Akka.Remote;
using AkkaPaxos.Links;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Placement;
using AkkaPaxos.Tls;

namespace AkkaPaxos.Node;

/// <summary>
/// Passes Akka.Cluster's members and their reachability to the <see cref="PlacementAgent"/>, and keeps direct links to the members with
/// which this node exchanges calls.
/// </summary>
internal sealed class ClusterWatch(PaxosNode node, string hostRole, IActorRef agent) : UntypedActor
{
    public const string Name = "paxos-cluster";

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly HashSet<string> _linked = [];
    private HashSet<string> _members = [];

    protected override void PreStart()
    {
        _cluster.Subscribe(Self, typeof(ClusterEvent.IMemberEvent), typeof(ClusterEvent.IReachabilityEvent));
        Context.System.EventStream.Subscribe(Self, typeof(ThisActorSystemQuarantinedEvent));
    }

    protected override void PostStop() => _cluster.Unsubscribe(Self);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ClusterEvent.CurrentClusterState state: OnState(state); break;
            // The extension's own copy of the state may not include this event yet.
            case ClusterEvent.IClusterDomainEvent: _cluster.SendCurrentClusterState(Self); break;
            case ThisActorSystemQuarantinedEvent quarantine:
                if (_members.Contains($"{quarantine.RemoteAddress}"))
                    node.Stop(new NodeFailedException("it was removed from the Akka cluster while it was unreachable; restart it",
                        startAgain: true));
                break;
            case FindLink find:
                if (node.Direct is not { } direct || !_members.Contains($"{Sender.Path.Address}")) break;
                Link($"{Sender.Path.Address}");
                Sender.Tell(new LinkAt(direct.Port), Self);
                if (find.Port != 0) Context.System.EventStream.Publish(new LinkOffered($"{Sender.Path.Address}", find.Port));
                break;
            default: Unhandled(message); break;
        }
    }

    private void OnState(ClusterEvent.CurrentClusterState state)
    {
        var members = state.Members
            .Where(member => member.Status is not (MemberStatus.Down or MemberStatus.Exiting or MemberStatus.Removed))
            .Order(Member.AgeOrdering).Select(member => new ClusterMember($"{member.Address}", hostRole == "" || member.HasRole(hostRole),
                member.UniqueAddress == _cluster.SelfUniqueAddress || !state.Unreachable.Contains(member))).ToList();
        _members = [.. members.Select(member => member.Address)];
        foreach (var member in state.Members) NodeTls.Of(Context.System)?.Names.Remember(member.Address.Host);
        foreach (var host in members.Where(member => member.IsHost)) Link(host.Address);
        foreach (var gone in _linked.Except(_members).ToList())
        {
            _linked.Remove(gone);
            node.LinkFinder.Tell(new LinkFinder.Abandon(node.Direct!.Node(gone)));
        }
        agent.Tell(new ClusterMembers([.. members]), Self);
    }

    private void Link(string address)
    {
        if (node.Direct is { } direct && address != node.Settings.Shared.Address && _linked.Add(address))
            node.LinkFinder.Tell(new LinkFinder.Seek(direct.Node(address), $"/user/{Name}"));
    }
}
