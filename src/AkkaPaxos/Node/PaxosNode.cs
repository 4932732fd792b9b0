using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using AkkaPaxos.Consensus;
using AkkaPaxos.Hocon;
using AkkaPaxos.Links;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Tls;
using AkkaPaxos.Wire;

namespace AkkaPaxos.Node;

/// <summary>Supplies the state machine factory of a host whose services are reachable only through the running actor system.</summary>
/// <param name="prepare">Called before the node reads its settings. An exception prevents the node's start.</param>
internal sealed class NodeHostSetup(Func<ActorSystem, StateMachineSetup> prepare) : Setup
{
    public StateMachineSetup Prepare(ActorSystem system) => prepare(system);
}

/// <summary>
/// The node that an actor system runs. It owns what all groups share: the disk, the links to other nodes, and, through
/// <see cref="NodeSupervisor"/>, membership in the Akka cluster and recovery from a lost disk. Each group is a log with its own members,
/// leader and state machine, and none is special.
/// </summary>
internal sealed class PaxosNode : IExtension
{
    private sealed class Id : ExtensionIdProvider<PaxosNode>
    {
        public override PaxosNode CreateExtension(ExtendedActorSystem system) => new(system);
    }

    private readonly string _defaultGroup;
    private readonly Dictionary<string, Paxos> _byName;
    private readonly IActorRef _supervisor;
    private readonly TaskCompletionSource<NodeFailedException> _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private PaxosNode(ExtendedActorSystem system)
    {
        system.Settings.InjectTopLevelFallback(PaxosSettings.DefaultConfig());
        var config = PlacementDefaults.WithIdentity(system.Settings.Config, system.Provider.DefaultAddress);
        _defaultGroup = config.GetString("akkapaxos.group");
        var hosts = system.Settings.Setup.Get<NodeHostSetup>() is { HasValue: true } host ? host.Value.Prepare(system) : null;
        Settings = new NodeSettings(PaxosSettings.OfGroups(config, system.Settings.Setup.Get<StateMachineSetup>().GetOrElse(hosts!)));
        PaxosSession.RequireSerializer(system);
        if (Settings.HasPlacement) NodePlacement.RequireCluster(system);
        if (Settings.Groups.Any(group => group.Roles.Any(role => group.Registry.OtherClass(role) is not null))) RoleJson.Install(system);
        NodeTls.RequireRemoting(config);
        RequireAddress(system.Provider.DefaultAddress);
        if (NodeTls.Of(system) is { } tls)
        {
            foreach (var member in Settings.Groups.SelectMany(group => group.Membership.Members))
                tls.Names.Remember(Address.Parse(member.Address).Host);
            system.RegisterOnTermination(new CertificateMeter(Settings.NodeId.Value, "peer", () => tls.Files.Current.Expiries).Dispose);
        }
        Storage = NodeStorage.Of(system, Settings);
        if (Storage.Stores.Durability.Level != DurabilityLevel.Full)
            system.Log.Warning("node {0}: durability is {1}", Settings.NodeId, Storage.Stores.Durability);
        if (Settings.Groups.Select(group => group.FrameProblem(config)).FirstOrDefault(problem => problem is not null) is { } tooSmall)
            system.Log.Warning("node {0}: {1}", Settings.NodeId, tooSmall);
        if (Settings.Links.IsDirect)
        {
            Direct = new LinkHub(system, Settings.NodeId.Value, Settings.Links);
            LinkFinder = system.ActorOf(Props.Create(typeof(LinkFinder), Direct), "paxos-links");
        }
        ServingPeers = new ServingPeers(Settings.FixedGroups.Select(group => group.Group));
        AllGroups = [.. Settings.Groups.Select(group => new Paxos(system, group, this))];
        _byName = AllGroups.ToDictionary(group => group.Settings.Group);
        Entities = AllGroups.Where(group => group.Settings.PartOf is not null).GroupBy(group => group.Settings.PartOf!)
            .ToDictionary(parts => parts.Key, parts => new PaxosEntities(parts.Key, [.. parts], system.Log));
        Direct?.PeerLost += address =>
        {
            foreach (var group in AllGroups) group.Peers.ReportLost(address);
        };
        LivePeers = new LivePeers(WakeGroupsOf,
            node => AllGroups.Any(group => group.IsHeld && group.Settings.Membership.Latest.Find(node) is not null));
        system.RegisterOnTermination(new PaxosMeter(this).Dispose);
        _supervisor = system.ActorOf(Props.Create(typeof(NodeSupervisor), this), "paxos");
        system.ActorOf(Props.Create(typeof(PeerMonitor), new NodeHeartbeat(Settings.NodeId, Random.Shared.Next()),
            (Func<IEnumerable<IActorRef>>)OtherMonitors, LivePeers).WithDispatcher(ProtocolSettings.Dispatcher), PeerMonitor.Name);
        if (Settings.HasPlacement) Placement = new NodePlacement(system, this, _supervisor);
    }

    /// <summary>Stops all groups for one reason.</summary>
    public void Stop(NodeFailedException why)
    {
        if (_stopped.TrySetResult(why)) _supervisor.Tell(new StopGroup(why));
    }

    private void WakeGroupsOf(NodeId member)
    {
        foreach (var group in Groups)
            if (group.Settings.Membership.Latest.Find(member) is not null) group.Ticks.Wake();
    }

    private IEnumerable<IActorRef> OtherMonitors()
    {
        HashSet<NodeId> found = [Settings.NodeId];
        foreach (var group in Groups)
            foreach (var member in group.Settings.Membership.Members)
                if (found.Add(member.Id)) yield return group.Peers.Find(member.Id, PeerMonitor.Name);
    }

    /// <summary>The node of an actor system. The first call starts it.</summary>
    public static PaxosNode Of(ActorSystem system) => system.WithExtension<PaxosNode, Id>();

    public NodeSettings Settings { get; }

    public NodeStorage Storage { get; }

    /// <summary>The direct links; null if messages use only Akka remoting.</summary>
    public LinkHub? Direct { get; }

    /// <summary>Connects the direct links.</summary>
    public IActorRef LinkFinder { get; } = ActorRefs.Nobody;

    /// <summary>The node's <see cref="Node.ClusterJoin"/>, once it runs.</summary>
    public IActorRef ClusterJoin { get; set; } = ActorRefs.Nobody;

    /// <summary>The other nodes that are running and reachable.</summary>
    public LivePeers LivePeers { get; }

    /// <summary>Whether the other nodes can do without this node's data.</summary>
    public ServingPeers ServingPeers { get; }

    /// <summary>See <see cref="Paxos.RestartNeeded"/>.</summary>
    public TaskCompletionSource<NodeFailedException> RestartNeeded { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>See <see cref="Paxos.DiskLost"/>.</summary>
    public TaskCompletionSource<string> DiskLost { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Why the node has not replaced its lost disk itself; null until it has found that it cannot.</summary>
    public string? WhyRecoveryIsManual { get; set; }

    /// <summary>Completes after <see cref="Stop"/>.</summary>
    public Task<NodeFailedException> Stopped => _stopped.Task;

    /// <summary>The placement of groups with <c>replicas</c>; null if there are none.</summary>
    public NodePlacement? Placement { get; }

    /// <summary>All configured groups. A placed one that is on other nodes only routes calls.</summary>
    public IReadOnlyList<Paxos> AllGroups { get; } = [];

    /// <summary>The groups that run on this node now.</summary>
    public IReadOnlyList<Paxos> Groups => [.. AllGroups.Where(group => group.IsHeld)];

    /// <summary>The entities of each name that stands for several groups.</summary>
    public IReadOnlyDictionary<string, PaxosEntities> Entities { get; }

    /// <summary>The group of <c>akkapaxos.state-machine</c>, for callers that name none.</summary>
    /// <exception cref="ConfigurationException">The node has only named groups.</exception>
    public Paxos DefaultGroup => this[_defaultGroup];

    /// <exception cref="ConfigurationException">There is no such group.</exception>
    public Paxos this[string group] => _byName.GetValueOrDefault(group)
        ?? throw new SettingException("akkapaxos.groups", $"this node has no group \"{group}\": it has "
            + string.Join(", ", AllGroups.Select(paxos => paxos.Settings.Group))
            + (group == _defaultGroup ? "; name one of them, or set akkapaxos.state-machine" : ""));

    private void RequireAddress(Address own)
    {
        // A cluster of one needs no network address, even if its actor system has one.
        if (Settings.Members is [var only] && Address.Parse(only.Address) == new Address("akka", own.System)) return;
        if (Settings.Groups.FirstOrDefault(group => own != Address.Parse(group.Address)) is { } other)
            throw new SettingException("akkapaxos.members",
                $"akkapaxos.members has node {other.NodeId} at {other.Address}, but this actor system is at {own}; "
                + "make akka.remote.dot-netty.tcp and the member's address agree");
    }
}
