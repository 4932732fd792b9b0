using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Event;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.StateMachine;
using AkkaPaxos.Tls;

namespace AkkaPaxos.Node;

/// <summary>Supplies what a node needs from a host whose services are reachable only through the running actor system.</summary>
/// <param name="prepare">Called before the node reads its settings. An exception prevents the node's start.</param>
internal sealed class NodeHostSetup(Func<ActorSystem, NodeHost> prepare) : Setup
{
    public NodeHost Prepare(ActorSystem system) => prepare(system);
}

/// <summary>The background work of a group that calls other groups of its node.</summary>
internal interface IConnectsGroups : IHasSweeper
{
    /// <summary>Called once, when all groups exist and before this one starts. An exception prevents the node's start.</summary>
    void Connect(NodeExtension node);

    /// <summary>Reads its state in a regrouping; null if its class has no entities.</summary>
    IRegroupingInspector? Regrouping { get; }
}

/// <summary>Starts the <see cref="PaxosNode"/> of an actor system, and holds its public API and its meters.</summary>
internal sealed class NodeExtension : IExtension
{
    private sealed class Id : ExtensionIdProvider<NodeExtension>
    {
        public override NodeExtension CreateExtension(ExtendedActorSystem system) => new(system);
    }

    private readonly ConcurrentDictionary<GroupRuntime, Paxos> _apis = []; // also of the groups that a regrouping has removed
    private readonly List<Paxos> _unconnected = [];

    private NodeExtension(ExtendedActorSystem system)
    {
        system.Settings.InjectTopLevelFallback(PaxosSettings.Reference());
        var config = PlacedIdentity.WithIdentity(system.Settings.Config, system.Provider.DefaultAddress);
        var hosts = system.Settings.Setup.Get<NodeHostSetup>() is { HasValue: true } host ? host.Value.Prepare(system) : null;
        var factory = system.Settings.Setup.Get<StateMachineSetup>().GetOrElse(hosts?.StateMachines!);
        var log = Logging.GetLogger(system, typeof(Paxos));
        var stopping = hosts?.Stopping ?? default;
        var settings = SavedLayouts.Read(config, factory);
        var recovery = new RestoreOptions { StateMachines = factory, Service = hosts?.DefaultName?.Text };
        if (new LossAcceptance(system, config, settings, log, stopping).TryRecover(recovery)) settings = SavedLayouts.Read(config, factory);
        Dictionary<PaxosSettings, IStateMachine> machines = [];
        Node = new(system, settings, group => Release.Of(machines[group] = group.NewStateMachine()), log, hosts);
        Rollout = new(Node);
        foreach (var group in Node.AllGroups) Open(group, machines[group.Settings]);
        Entities = CurrentGroups.Where(group => group.Settings.PartOf is not null).GroupBy(group => group.Settings.PartOf!)
            .ToDictionary(parts => parts.Key, parts => new PaxosEntities(parts.Key, [.. parts], system.Log));
        Connect();
        Node.GroupOpened += group => Open(group, group.Settings.NewStateMachine());
        Node.GroupsChanged += OnGroupsChanged;
        system.RegisterOnTermination(new PaxosMeter(Node).Dispose);
        if (NodeTls.Of(system) is { } tls)
            system.RegisterOnTermination(new CertificateMeter(MeterOwner.Of(Node), "peer", () => tls.Files.Current.Expiries).Dispose);
        Node.Start(hosts);
        var pollErasure = new NodeErasure(Node, group => (_apis[group].Upkeep as IHasSweeper)?.Sweeper).Poll;
        system.LocalActorOf(Props.Create(typeof(ActivityReporter), Node, pollErasure), ActivityReporter.Name);
        if (Node.Placement is { } placement) Placement = new PaxosPlacement(system, Node, placement);
    }

    private void Open(GroupRuntime group, IStateMachine machine) =>
        _unconnected.Add(_apis[group] = new Paxos(group, this, machine as IWithUpkeep));

    private void Connect()
    {
        foreach (var group in _unconnected) (group.Upkeep as IConnectsGroups)?.Connect(this);
        _unconnected.Clear();
    }

    private void OnGroupsChanged(IReadOnlyList<GroupRuntime> removed)
    {
        var current = CurrentGroups.ToLookup(group => group.Settings.PartOf);
        foreach (var (name, entities) in Entities) entities.Follow([.. current[name]]);
        Connect();
        // No replica will ever answer their calls. A recovered placement group may list a removed group again.
        foreach (var group in Node.AllGroups.Where(group => group.Session.Failure?.Invoke() is RegroupingException))
            group.Session.Failure = null;
        foreach (var group in removed) group.Session.Failure = () => new RegroupingException(group.Settings.Group);
    }

    /// <summary>The first call starts the node.</summary>
    public static NodeExtension Of(ActorSystem system) => system.WithExtension<NodeExtension, Id>();

    public PaxosNode Node { get; }

    public MemberListRollout Rollout { get; }

    /// <summary>Null if no group has <c>replicas</c>.</summary>
    public PaxosPlacement? Placement { get; }

    /// <inheritdoc cref="NodeRuntime.AllGroups"/>
    public IReadOnlyList<Paxos> AllGroups => [.. Node.AllGroups.Select(group => _apis[group])];

    /// <summary>Those without the other layout of a regrouping.</summary>
    public IReadOnlyList<Paxos> CurrentGroups => [.. AllGroups.Where(group => Node.Settings.IsCurrent(group.Settings))];

    /// <inheritdoc cref="NodeRuntime.Groups"/>
    public IReadOnlyList<Paxos> Groups => [.. AllGroups.Where(group => group.Runtime.IsHeld)];

    /// <summary>The sets of entities, by their name in <c>akkapaxos.groups</c>.</summary>
    public IReadOnlyDictionary<string, PaxosEntities> Entities { get; }

    public Paxos DefaultGroup => _apis[Node.DefaultGroup];

    public Paxos this[string group] => _apis[Node[group]];
}
