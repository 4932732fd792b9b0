using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using AkkaPaxos.Hocon;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Placement;
using Member = AkkaPaxos.Consensus.Member;
using Proto = AkkaPaxos.Placement.Proto;

namespace AkkaPaxos.Node;

/// <summary>Runs the <see cref="PlacementAgent"/> of a real node, and carries out its decisions.</summary>
internal sealed class NodePlacement : IPlacementHost
{
    private static readonly AgentState Starting = new(null, ClusterMembers.None, "the node is starting");

    private readonly ExtendedActorSystem _system;
    private readonly PaxosNode _node;
    private readonly IActorRef _supervisor;
    private readonly MapFile? _file;
    private readonly IActorRef _agent;
    private readonly Dictionary<string, Release> _releases = []; // by set; only the agent uses it after the start
    private readonly DiskSample _freeBytes = new();
    private readonly TaskCompletionSource _mayStop = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _stopLock = new();
    private Task? _stopPrepared;
    private volatile AgentState _state = Starting;
    private ClusterMap? _saved;

    public NodePlacement(ExtendedActorSystem system, PaxosNode node, IActorRef supervisor, NodeHost? host)
    {
        (_system, _node, _supervisor) = (system, node, supervisor);
        Settings = PlacementSettings.Read(system.Settings.Config, host?.IsDevelopment == true);
        var defaultName = host?.DefaultName;
        var (group, cluster) = (node[ClusterMap.PlacementGroup], Cluster.Get(system));
        _file = group.Settings.IsInMemory ? null : new MapFile(group.Settings.DataDirectory);
        var groups = PlacedGroups;
        NoteReleases();
        string[] members = [.. node.Settings.Members.Select(member => member.Address)];
        var self = new NodeRecord(group.Settings.NodeId, group.Settings.Address, Settings.Zone,
            [.. groups.Select(g => g.Set.Name).Distinct()])
        {
            ClusterName = Name = Settings.Name ?? defaultName,
        };
        var origin = TryLoad(file => file.LoadOrigin(), "ignores where its data was restored from");
        IsHost = PlacementSettings.IsHost(system.Settings.Config);

        var config = system.Settings.Config;
        var seedsAreMembers = AkkaMembership.SeedsIn(config) is [] && (members.Length > 1 || group.Settings.JoinCluster);
        var mayJoin = AkkaMembership.IsManaged(config) || group.Settings.JoinCluster;
        var seeds = seedsAreMembers ? members : AkkaMembership.SeedsIn(config);
        var mayHaveMoved = _file is not null && NodeRecord.IsGenerated(self.Id) && origin is null && !node.Settings.HasExplicitDirectory;
        // The only node of a restore may start at another address than the command had.
        IReadOnlyList<string> initial = members.Length == 1 && origin is { Members.Count: > 1 } ? origin.Members : members;
        var context = new AgentContext(self, IsHost, Settings, groups, initial, group.Session, this, new HeldGroups(self, groups, this),
            NodeDisk.Draw, OnPublished)
        {
            Seeds = seeds,
            MayLackAkkaCluster = seedsAreMembers && !mayJoin,
            Origin = origin,
            Environment = defaultName?.Environment ?? "",
            Pool = new(Settings.Name is null ? "" : defaultName?.Text ?? "", [.. cluster.SelfRoles.Order(StringComparer.Ordinal)]),
            QuiescentSlot = group.QuiescentSlot,
            Releases = _releases,
            Unplaced = [.. node.Settings.FixedGroups.Select(settings => settings.PartOf ?? settings.Group).Distinct()],
            // Any other node has only ever had placed groups, which the map knows.
            Omitted = NodeRecord.IsGenerated(self.Id) && origin is null ? []
                : [.. node.Storage.OmittedGroups.SelectMany(GroupRange.PossibleSetsOf).Distinct()],
            HasLostDirectory = node.Storage.HasLostDirectory,
            MayAdopt = !NodeRecord.IsGenerated(self.Id),
            UnusedDirectory = !mayHaveMoved ? null
                : NodeIdentity.DirectoriesIn(DataLocation.DefaultParent, self.Sets).Find(other => other.Id != self.Id)?.Path,
        };
        var openSets = self.Sets.Where(node.Settings.IsLayoutProvisional).ToList();
        _agent = system.LocalActorOf(Props.Create(typeof(PlacementAgent), context, new JoinGuard(context, system.Scheduler.MonotonicClock),
            new SuccessorWatch(context), new Arrival(context), new GracefulStop(self.Id)), PlacementAgent.Name);
        node.Direct?.PeerLost += address => _agent.Tell(new ConnectionLost(address), ActorRefs.NoSender);
        system.LocalActorOf(Props.Create(typeof(StoredGroupsScan), groups.Select(g => g.Name).ToList(), openSets, self.Id, _agent));
        system.LocalActorOf(Props.Create(typeof(ClusterWatch), node, this, _agent), ClusterWatch.Name);
        // The only node of a restore needs no seed nodes, because the others join it.
        var joined = seeds.Count == 0 && origin is not null && initial.Count == 1 ? initial : seeds;
        if (AkkaMembership.IsManaged(config)) system.LocalActorOf(Props.Create(typeof(PlacedJoin), this, self, joined));
        else if (seedsAreMembers && mayJoin) cluster.JoinSeedNodes(members.Select(Address.Parse));
    }

    private PlacedGroup[] PlacedGroups => [.. _node.Settings.Groups.Select(settings => settings.Placed).OfType<PlacedGroup>()];

    public PlacementSettings Settings { get; }

    /// <summary>The name that this node gives its cluster; null if it gives none.</summary>
    public ClusterName? Name { get; }

    /// <summary>The actor that takes <see cref="ReplaceGroup"/>. It is created right after the node has started.</summary>
    public TaskCompletionSource<IActorRef> Replacer { get; } = new();

    /// <summary>Whether this node holds groups. Otherwise it only routes.</summary>
    public bool IsHost { get; }

    public AgentState State => _state;

    /// <summary>Whether <see cref="State"/> has the saved map, if there is one.</summary>
    public bool HasStarted => !ReferenceEquals(_state, Starting);

    public long? FreeBytes => _freeBytes.Read(() => DiskSpace.Measure(_node.Settings)?.Free);

    public SharedBytes StateMemory => _node.Memory.State;

    /// <summary>Sends the agent an <see cref="AllowBootstrap"/>, a <see cref="SuspendGroup"/> or a <see cref="RecoveredMap"/>.</summary>
    public void Tell(INodeMessage message) => _agent.Tell(message, ActorRefs.NoSender);

    /// <summary>Announces a <see cref="GracefulStop"/>, and waits until the node may stop. Later calls share that wait.</summary>
    /// <param name="timeout">How long to wait at most.</param>
    /// <param name="cancellationToken">Ends the wait early, without an exception.</param>
    public Task PrepareStopAsync(TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        lock (_stopLock) return _stopPrepared ??= WaitForGroupsAsync(timeout, cancellationToken);
    }

    private async Task WaitForGroupsAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (_node.Stopped.IsCompleted || timeout == TimeSpan.Zero) return;
        Tell(new AnnounceStop());
        Task ended = Task.WhenAny(_mayStop.Task, _node.Stopped, _system.WhenTerminated).WaitAsync(timeout, cancellationToken);
        await ended.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_state.Stop is not { Endangered: [var first, ..] groups } verdict) return;
        var names = $"group {first}{(groups.Count > 1 ? $" and {groups.Count - 1} more" : "")}";
        var id = _node.Settings.NodeId;
        if (verdict.MayStop) _node.Logger.Info("no other node can replace node {0} in {1}, so keep its data directory", id, names);
        else
            _node.Logger.Warning("node {0} stops before {1} could be repaired, so keep its data directory and start it again; with many or "
                + "large groups, stop one node at a time, drain it first, or raise the shutdown timeout and the grace period", id, names);
    }

    private void OnPublished(AgentState state)
    {
        _node.OnPlacementPublished(_state = state);
        if (state.Stop?.MayStop == true) _mayStop.TrySetResult();
    }

    /// <exception cref="SettingException">The actor system is not clustered.</exception>
    public static void RequireCluster(ActorSystem system)
    {
        if (!system.Settings.HasCluster)
            throw new SettingException("akka.actor.provider", "groups with replicas need Akka.Cluster; set akka.actor.provider = cluster");
    }

    public ClusterMap? Load() => _saved = TryLoad(file => file.Load(), "will get the placement from other nodes");

    public bool IsNewcomer
    {
        get => _file?.IsNewcomer == true;
        set => _file?.IsNewcomer = value;
    }

    public Proto.Successors LoadSuccessors() =>
        TryLoad(file => file.LoadSuccessors(), "is fenced again only once it meets the recovered cluster") ?? new();

    public void Save(ClusterMap map)
    {
        _file?.Save(map, _saved);
        _saved = map;
    }

    public IReadOnlyList<PlacedGroup>? FollowLayouts(ClusterMap map, IActorRef replyTo)
    {
        var before = _node.Settings.Groups;
        if (!_node.FollowLayouts(map)) return null;
        if (_node.Settings.Groups.Except(before).Select(group => group.Group).ToList() is [_, ..] added)
            _system.LocalActorOf(Props.Create(typeof(StoredGroupsScan), added, _node.Settings.NodeId, replyTo));
        NoteReleases();
        return PlacedGroups;
    }

    private void NoteReleases()
    {
        foreach (var group in PlacedGroups) _releases.TryAdd(group.Set.Name, _node[group.Name].Release);
    }

    public void Save(Proto.Successors successors) => _file?.Save(successors);

    private T? TryLoad<T>(Func<MapFile, T?> load, string consequence) where T : class
    {
        try
        {
            return _file is null ? null : load(_file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _system.Log.Warning("node {0} {1}, because it cannot read its own copy: {2}", _node.Settings.NodeId, consequence, e.OneLine());
            return null;
        }
    }

    public void Start(PlacedGroup group, IReadOnlyList<Member>? members) => _supervisor.Tell(new HoldGroup(group.Name, members));

    public void Stop(PlacedGroup group) => _supervisor.Tell(new ReleaseGroup(group.Name, null));

    public void Erase(string group, IActorRef replyTo) => _supervisor.Tell(new ReleaseGroup(group, replyTo));

    public void Replace(string group, GroupRecovery recovery, IActorRef replyTo) =>
        Replacer.Task.ContinueWith(replacer => replacer.Result.Tell(new ReplaceGroup(group, recovery), replyTo), TaskScheduler.Default);

    public IActorRef AgentAt(string address) => _node.Screen(_system.Provider.ResolveActorRef($"{address}/user/{PlacementAgent.Name}"));

    public void Refuse(string reason) => _node.Stop(new NodeFailedException($"the cluster refused this node: {reason}"));
}
