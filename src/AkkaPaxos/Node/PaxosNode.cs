using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using AkkaPaxos.Consensus;
using AkkaPaxos.Hocon;
using AkkaPaxos.Links;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Tls;
using AkkaPaxos.Wire;

namespace AkkaPaxos.Node;

/// <summary>
/// The node that an actor system runs. It owns what all groups share: the disk, the links to other nodes, and, through
/// <see cref="NodeSupervisor"/>, membership in the Akka cluster and recovery from a lost disk. Each group is a log with its own members,
/// leader and state machine, and none is special.
/// </summary>
internal sealed class PaxosNode : NodeRuntime
{
    /// <summary>Opens the disk and the links. The roles run after <see cref="Start"/>.</summary>
    public PaxosNode(ExtendedActorSystem system, NodeSettings settings, Func<PaxosSettings, Release> releaseOf, ILoggingAdapter logger,
        NodeHost? host) : base(system, settings, Waiter.RealTime, logger)
    {
        var config = system.Settings.Config;
        PaxosSession.RequireSerializer(system);
        if (Settings.HasPlacement) NodePlacement.RequireCluster(system);
        if (Settings.Groups.Any(group => group.Roles.Any(role => group.Registry.OtherClass(role) is not null))) RoleJson.Install(system);
        if (!Settings.IsInMemory) Memory.SpillDirectory = Settings.DataDirectory;
        NodeTls.RequireRemoting(config);
        RequireAddress(system.Provider.DefaultAddress);
        if (NodeTls.Of(system) is { } tls)
            foreach (var member in Settings.Groups.SelectMany(group => group.Membership.Members))
                tls.Names.Remember(Address.Parse(member.Address).Host);
        var name = config.GetString("akkapaxos.placement.cluster-name") is { Length: > 0 } set ? set : host?.DefaultName?.Text;
        Storage = NodeStorage.Of(system, Settings, logger, name, host?.CheckDirectory, host?.Stopping ?? default);
        if (Storage.Stores.Durability.Level != DurabilityLevel.Full)
            system.Log.Warning("node {0}: durability is {1}", Settings.NodeId, Storage.Stores.Durability);
        if (host is not null) RequireBootstrapRequest(host);
        if (Address.Parse(Settings.Address).HasGlobalScope) WatchFrames();
        if (Settings.Groups[0].Protocol.Memory is var memory && memory > Heap.Limit)
            system.Log.Warning("node {0}: akkapaxos.memory is {1} MiB, but the heap is limited to {2} MiB, so the node can run out of "
                + "memory; set it to auto", Settings.NodeId, memory >> 20, Heap.Limit >> 20);
        HeapCompactor.Start();
        system.LocalActorOf(Props.Create(typeof(MemoryFailureWatch), this), "paxos-memory");
        // With a member list and join-cluster, the Akka cluster consists of the nodes.
        if (system.Settings.HasCluster && (Settings.HasPlacement || !Settings.JoinCluster)) Discovery = new NodeDiscovery(system);
        if (Settings.Links.IsDirect)
        {
            Direct = new LinkHub(system, Settings.NodeId.Value, Settings.Links) { Screen = Screen };
            LinkFinder = system.LocalActorOf(Props.Create(typeof(LinkFinder), Direct), "paxos-links");
        }
        OpenGroups(releaseOf);
        Direct?.PeerLost += ReportLost;
    }

    public NodeStorage Storage { get; }

    /// <summary>The direct links; null if messages use only Akka remoting.</summary>
    public LinkHub? Direct { get; }

    /// <summary>Null unless its Akka cluster may have members without AkkaPaxos.</summary>
    public NodeDiscovery? Discovery { get; }

    /// <summary>Connects the direct links.</summary>
    public IActorRef LinkFinder { get; } = ActorRefs.Nobody;

    /// <summary>The placement of groups with <c>replicas</c>; null if there are none.</summary>
    public NodePlacement? Placement { get; private set; }

    /// <summary>The group of <c>akkapaxos.state-machine</c>, for callers that name none.</summary>
    /// <exception cref="ConfigurationException">The node has only named groups.</exception>
    public GroupRuntime DefaultGroup => this[DefaultGroupName];

    public override StoresSetup Stores => Storage.Stores;

    public override string? WhyDiskIsUnmanaged => Storage.WhyRecoveryIsManual;

    /// <summary>Raised when a regrouping has changed the groups, or those that get calls, with the groups that it has removed.</summary>
    public event Action<IReadOnlyList<GroupRuntime>>? GroupsChanged;

    /// <summary>Raised before that for each group that is new to this process.</summary>
    public event Action<GroupRuntime>? GroupOpened;

    /// <summary>Raised in the turn of the placement agent, whenever that has published its state.</summary>
    public event Action<Placement.AgentState>? PlacementPublished;

    public void OnPlacementPublished(Placement.AgentState state) => PlacementPublished?.Invoke(state);

    /// <inheritdoc cref="NodeSettings.FollowLayouts" path="/returns"/>
    public bool FollowLayouts(Placement.ClusterMap map)
    {
        var hasNewLayout = Settings.FollowLayouts(map.Sets, map.Lineage);
        if (!Settings.FollowLeases(map) && !hasNewLayout) return false;
        var before = AllGroups;
        ReopenGroups(GroupOpened);
        GroupsChanged?.Invoke([.. before.Except(AllGroups)]);
        return true;
    }

    /// <param name="host">Null outside a host.</param>
    public void Start(NodeHost? host)
    {
        // The placement registers a node before any of its groups runs.
        if (Settings.HasPlacement) BindDirectory();
        StartGroups();
        Storage.Failed?.ContinueWith(failed => Stop(failed.Result), TaskScheduler.Default);
        if (Settings.HasPlacement) Placement = new NodePlacement(System, this, Supervisor, host);
    }

    public override Props SupervisorOf(GroupRuntime group) =>
        Props.Create(typeof(GroupSupervisor), group, new GroupHost(this, group), new GroupFactory(group));

    protected override PeerDirectory PeersOf(PaxosSettings group) => new(System, group, Direct) { Discovery = Discovery };

    /// <inheritdoc cref="NodeDiscovery.Screen"/>
    public IActorRef Screen(IActorRef remote) => Discovery?.Screen(remote) ?? remote;

    public override void BindDirectory() => Storage.BindDirectory();

    public override bool MarkDiskLost(string reason)
    {
        Storage.MarkLost(reason);
        return Storage.CanReplaceInPlace;
    }

    public override Task ReopenStores(TimeSpan timeout) => Storage.ReopenAsync(System, timeout);

    public override void DeleteState(string group, DiskId disk) => StateFolder.Of(disk, Stores.Durability, Settings.DataDirectory).Delete();

    // A node in memory starts empty on purpose.
    private void RequireBootstrapRequest(NodeHost host)
    {
        if (Storage.Stores.Durability.Level == DurabilityLevel.InMemory
            || AkkaPaxos.Placement.PlacementSettings.RequestsBootstrap(System.Settings.Config, host.IsDevelopment)) return;
        var request = new BootstrapRequest();
        foreach (var group in Settings.FixedGroups.Where(group => group.Bootstrap is null)) group.BootstrapRequest = request;
    }

    private void WatchFrames()
    {
        if (Settings.Groups.FirstOrDefault(group => group.FrameProblem(System.Settings.Config) is not null) is { } limited)
            System.Log.Info("node {0} limits a request to {1} bytes, to fit {2}", Settings.NodeId, limited.Protocol.MaxRequestBytes,
                FrameLimits.Key);
        System.LocalActorOf(Props.Create(typeof(FrameWatch), this), "paxos-frames");
    }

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
