using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Placed;

/// <summary>One group on one node, from its start to its stop there. It finds roles as <see cref="PeerDirectory"/> does.</summary>
internal sealed class HeldGroup(PlacedNode host, PaxosSettings settings) : IPeerDirectory
{
    // The fence takes any address without a host for its own node's, so this sender shows which messages need no handshake.
    private static readonly IActorRef Stranger = new SimulatedLink(ActorPath.Parse("akka.tcp://stranger@host:1/user/paxos/g/role"), null!);

    private readonly Dictionary<string, IActorRef> _own = [];
    private readonly Dictionary<(string Address, string Role), IActorRef> _remote = [];

    public string Name => settings.Group;

    public PlacedNode Host => host;

    public PaxosSettings Settings => settings;

    public TickSource Ticks { get; } = new();

    public PeerFence Fence { get; } = new();

    public IActorRef Acceptor(NodeId node) => Find(node, "acceptor");

    public IActorRef Leader(NodeId node) => Find(node, "leader");

    public IActorRef Replica(NodeId node) => Find(node, "replica");

    public IActorRef Snapshotter(NodeId node) => Find(node, "snapshotter");

    public IActorRef Fetcher(NodeId node) => Find(node, "fetcher");

    public IActorRef Find(NodeId node, string role)
    {
        if (node == host.Id) return _own.GetValueOrDefault(role, ActorRefs.Nobody);
        if (settings.Membership.History.FindLast(node) is not { } member || settings.AddressOf(member) is not { } address)
            return ActorRefs.Nobody;
        if (_remote.TryGetValue((address, role), out var known)) return known;
        var link = host.LinkTo(address, $"{Name}/{role}");
        return _remote[(address, role)] = role == Gatekeeper.Role ? link : Fence.Guard(address, link);
    }

    public void SetOwn(string role, IActorRef actor) => _own[role] = actor;

    public bool Admits(Frame frame) =>
        frame.Sender is null || Fence.Admits(frame.Message, Stranger) || Fence.Admits(host.Cluster[frame.From.Name].Address);
}

/// <summary>Stands in for <see cref="GroupSupervisor"/>: it runs the handshake, the mover and, behind the gate, the roles.</summary>
internal sealed class GroupRunner(HeldGroup group) : UntypedActor
{
    private readonly PaxosSettings _settings = group.Settings;
    private readonly Dictionary<string, StoreWatch> _stores = group.Settings.Roles.ToDictionary(role => role, _ => new StoreWatch());
    private readonly PlacementObserver _observer = group.Host.Cluster.Observer;
    private readonly RoleContext _context = new(group.Host.Id, group.Name, group.Settings.Membership, group, group.Settings.Protocol,
        () => group.Host.Cluster.Observer.NewStateMachine(group.Host.Machine, group.Name), 0)
    {
        Ticks = group.Ticks,
        LivePeers = group.Host.LivePeers,
        Versions = group.Host.Cluster.Versions,
        ReusesChildren = true,
        IsErasable = true,
    };

    protected override void PreStart()
    {
        Func<NodeId, IActorRef> others = node => group.Find(node, Gatekeeper.Role);
        Func<ulong> draw = group.Host.Draw;
        // The placement stops a removed member. No disk is rolled back here, so the node must have no other reason to give up.
        Action<Gatekeeper.Unfitness> unfit = why => _observer.Check("handshake", why == Gatekeeper.Unfitness.Dismissed,
            () => $"{group.Host.Machine} cannot continue in group {group.Name}: {why}");
        Context.ActorOf(Props.Create(typeof(Gatekeeper), _settings, _context, others, _stores.Values.ToList(), false, draw, false, unfit,
            group.Fence), Gatekeeper.Role);
        Context.ActorOf(Props.Create(typeof(Mover), _context, _settings.Placed), Mover.Name);
    }

    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(_ => Directive.Escalate);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Gatekeeper.Gate gate:
                foreach (var role in _settings.Roles)
                {
                    if (!gate.IsOpen) Context.Stop(Context.Child(role));
                    group.SetOwn(role, gate.IsOpen ? Start(role) : ActorRefs.Nobody);
                }
                group.Host.Reroute(group.Name);
                break;
            case RecoveryFailed failed: _observer.Violated("failure", $"{Sender.Path} cannot recover: {failed.Cause}"); break;
            default: Unhandled(message); break;
        }
    }

    private IActorRef Start(string role)
    {
        var disk = _observer.DiskOf(group.Host.Machine, group.Name);
        return Context.ActorOf(_settings.Registry.Props(role, _context with
        {
            Seed = (int)group.Host.Draw(),
            Store = _stores[role],
            Disk = disk.Own!.Disk,
            ElectsAtStart = disk is { IsFounded: true, Own.Number: 1 } || _settings.Membership.Latest.Voters.SequenceEqual([group.Host.Id]),
        }), role);
    }
}
