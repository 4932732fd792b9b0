using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using AkkaPaxos.StateMachine;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Placed;

/// <summary>One process of a <see cref="PlacedCluster"/>. It hosts the real agent, as <see cref="NodePlacement"/> does.</summary>
internal sealed class PlacedNode(PlacedCluster cluster, Machine machine, Incarnation life)
    : SimulatedProcess(cluster, life, SettingsOf(cluster, machine)), IPlacementHost
{
    private readonly Random _random = PlacedCluster.RandomFor(cluster.Seed, $"start {life.Number} of {machine}");
    private readonly Dictionary<(string Address, string Path), IActorRef> _links = [];
    private ClusterMembers _members = ClusterMembers.None;
    private IActorRef _agent = ActorRefs.Nobody;
    private Action? _onMayStop;
    private int _scans;

    public PlacedCluster Cluster { get; } = cluster;

    public Machine Machine { get; } = machine;

    public bool HasChangedContract { get; } = machine.HasChangedContract;

    /// <inheritdoc cref="Machine.Service"/>
    public IServiceRelease? Service { get; } = machine.Service;

    private Site Site => Machine.Site;

    private bool IsDiskFull => Cluster.Now < Machine.DiskFullUntil;

    /// <summary>The names of the groups that it runs now.</summary>
    public IEnumerable<string> Held => Groups.Select(group => group.Settings.Group);

    /// <summary>The agent's latest map; null if it has none.</summary>
    public ClusterMap? Map { get; private set; }

    /// <summary>What its agent has last published; null before that.</summary>
    public AgentState? Agent { get; private set; }

    /// <summary>Its health check. The agent must have started.</summary>
    public PlacementReadiness Readiness => field ??= new(this, () => Agent!, _ => SurveyAsync());

    private static IEnumerable<PaxosSettings> SettingsOf(PlacedCluster cluster, Machine machine) =>
        from set in cluster.Shape.Sets.Concat(machine.Service?.Sets ?? [])
        from name in set.GroupNames
        let self = new Member(machine.Id, machine.Address)
        let protocol = cluster.Shape.Memory is { } memory ? cluster.Protocol with { Memory = memory } : cluster.Protocol
        select Template.CopyFor(name, self, new([self], window: protocol.Window), protocol, null,
            cluster.Mutant?.Group?.Invoke(name, set) ?? new PlacedGroup(name, set));

    public void Start()
    {
        if (Machine.SavedMaps is [.., var saved]) Settings.FollowLayouts(saved.Sets, saved.Lineage);
        foreach (var group in Settings.Groups) Complete(group);
        OpenGroups(group => ReleaseOf(group.Placed!.Set.Name));
        StartGroups();
        var (shape, groups) = (Cluster.Shape, Settings.Groups.Select(group => group.Placed!).ToList());
        var self = new NodeRecord(Id, Machine.Address, shape.ZoneOf(Id), [.. groups.Select(group => group.Set.Name).Distinct()])
        {
            ClusterName = Site.Name,
        };
        var settings = new PlacementSettings("", self.Zone, shape.PlacementReplicas, shape.RepairAfter, shape.MaxMoves,
            Cluster.MayBootstrap);
        var held = Cluster.Mutant?.Held?.Invoke(self, groups, this) ?? new HeldGroups(self, groups, this);
        var context = new AgentContext(self, shape.IsHost(Id), settings, groups, [.. Site.Origin?.Members ?? []],
            this[ClusterMap.PlacementGroup].Session, this, held, Draw, OnPublished)
        {
            Seeds = Site.Seeds ?? [.. Cluster.Seeds.Select(seed => seed.Address)],
            Origin = Site.Origin,
            NewOmittedSets = Cluster.Mutant?.Omitted ?? ((map, answers, host, pool) => new(map, answers, host, pool)),
            QuiescentSlot = this[ClusterMap.PlacementGroup].QuiescentSlot,
            Releases = groups.DistinctBy(group => group.Set.Name).ToDictionary(group => group.Set.Name, group => this[group.Name].Release),
        };
        var now = System.Scheduler.MonotonicClock;
        _agent = System.ActorOf(Props.Create(typeof(PlacementAgent), context,
            Cluster.Mutant?.Joining?.Invoke(context, now) ?? new(context, now),
            Cluster.Mutant?.Successors?.Invoke(context) ?? new(context),
            Cluster.Mutant?.Arrival?.Invoke(context) ?? new(context), Cluster.Mutant?.Stop?.Invoke(Id) ?? new(Id)), "agent");
        System.ActorOf(Props.Create(typeof(StoredGroupsScan), groups.ConvertAll(group => group.Name), Id, _agent), "scan");
    }

    public override ulong Draw() => (ulong)_random.NextInt64(1, long.MaxValue);

    protected override IStateMachine NewStateMachine(string group)
    {
        if (group == ClusterMap.PlacementGroup) return new PlacementStateMachine();
        if ((GroupRange.SetOf(group) ?? group) is var set && IsOfService(set)) return Service!.Create(Machine, set, group);
        return Cluster.NewEntities?.Invoke(Machine, group) ?? Cluster.NewStore(group, Name);
    }

    private bool IsOfService(string set) => Service?.Sets.Any(own => own.Name == set) == true;

    // The simulator's own store has no contract, so the entities report that of the release which the machine stands for.
    private Release ReleaseOf(string set)
    {
        if (set == ClusterMap.PlacementGroup) return Release.Of(new PlacementStateMachine());
        if (IsOfService(set)) return Service!.ReleaseOf(set);
        if (HasChangedContract) return new(1, [2]);
        return Machine.HasNewRelease ? new(2, [3, 1]) : new(1, [1]);
    }

    public override IActorRef LinkTo(string address, string path) =>
        _links.GetValueOrDefault((address, path)) ?? (_links[(address, path)] = new AddressLink(this, address, path));

    public override bool Admits(Frame frame) =>
        frame.Message is Locate ? Cluster.Mutant?.IgnoresProbe?.Invoke(this, Cluster[frame.From.Name]) != true : base.Admits(frame);

    public bool HasAkkaMember(Machine other) => _members.All.Any(member => member.Address == other.Address);

    public void See(ClusterMembers members)
    {
        if (!members.All.SequenceEqual(_members.All)) _agent.Tell(_members = members, ActorRefs.NoSender);
    }

    public override void ReportLost(string address)
    {
        _agent.Tell(new ConnectionLost(address), ActorRefs.NoSender);
        base.ReportLost(address);
    }

    /// <summary>Does what <see cref="NodePlacement.PrepareStopAsync"/> does, and then calls back once.</summary>
    public void PrepareStop(TimeSpan timeout, Action prepared)
    {
        var hasEnded = false;
        _onMayStop = () => Cluster.Faults.After(TimeSpan.Zero, End);
        Cluster.Faults.After(timeout, End);
        _agent.Tell(new AnnounceStop(), ActorRefs.NoSender);

        void End()
        {
            if (hasEnded || !IsAlive) return;
            hasEnded = true;
            prepared();
        }
    }

    public void RequestBootstrap() => _agent.Tell(new AllowBootstrap(), ActorRefs.NoSender);

    /// <summary>The replicas are read in place, because only the nodes that the agent reaches are asked.</summary>
    public async Task<PlacementSurvey> SurveyAsync()
    {
        var state = Agent!;
        var nodes = Cluster.Running.Where(node => state.Locations.Answers.ContainsKey(node.Id)).ToList();
        var replicas = await Task.WhenAll(nodes.Select(ReplicaInspector.ReadAsync)).ConfigureAwait(false);
        return new(state, nodes.Zip(replicas).ToDictionary(node => node.First.Id, node =>
            new LiveReplicas(node.Second) { Releases = [.. node.First.Agent?.Releases() ?? []] }));
    }

    private void OnPublished(AgentState state)
    {
        Agent = state;
        if (state.Stop?.MayStop == true) _onMayStop?.Invoke();
        if (state.Map is { } map && !ReferenceEquals(map, Map)) Site.Observer.OnMap(Machine, Map = map);
        if (Site is { Neighbor: not null, IsReplaced: false })
            Site.Observer.Check("P3", state.Refusal is null, () => $"the other cluster has stopped {Machine}: {state.Refusal}");
    }

    // ---- what the agent asks for ----

    public ClusterMap? Load() => Machine.SavedMaps.LastOrDefault()?.ToProto().ToMap();

    public void Save(ClusterMap map)
    {
        if (!IsAlive) return;
        Site.Observer.OnMap(Machine, Map = map);
        if (IsDiskFull) throw new IOException("No space left on device");
        Machine.SavedMaps.Add(map);
    }

    public IReadOnlyList<PlacedGroup>? FollowLayouts(ClusterMap map, IActorRef replyTo)
    {
        var before = Settings.Groups;
        if (!Settings.FollowLayouts(map.Sets, map.Lineage)) return null;
        foreach (var group in Settings.Groups.Except(before)) Complete(group);
        ReopenGroups();
        if (Settings.Groups.Except(before).Select(group => group.Group).ToList() is [_, ..] added)
        {
            Cluster.AddGroups(added);
            System.ActorOf(Props.Create(typeof(StoredGroupsScan), added, Id, replyTo), $"scan-{++_scans}");
        }

        return [.. Settings.Groups.Select(group => group.Placed!)];
    }

    public bool IsNewcomer
    {
        get => Machine.IsNewcomer;
        set
        {
            if (IsAlive) Machine.IsNewcomer = value;
        }
    }

    public Placement.Proto.Successors LoadSuccessors() => Machine.Successors.Clone();

    public void Save(Placement.Proto.Successors successors)
    {
        if (IsAlive) Machine.Successors = successors.Clone();
    }

    public void Start(PlacedGroup group, IReadOnlyList<Member>? members) => Supervisor.Tell(new HoldGroup(group.Name, members));

    public void Stop(PlacedGroup group) => Supervisor.Tell(new ReleaseGroup(group.Name, null));

    public void Erase(string group, IActorRef replyTo)
    {
        if (IsAlive) Site.Observer.OnErasing(Machine, group);
        Supervisor.Tell(new ReleaseGroup(group, replyTo));
    }

    public void Replace(string group, GroupRecovery recovery, IActorRef replyTo) =>
        throw new NotSupportedException("no simulated operator recovers single groups");

    public IActorRef AgentAt(string address) => LinkTo(address, "/user/agent");

    public long? FreeBytes => IsDiskFull ? 0 : null;

    // Without its map, a node that the cluster has forgotten cannot prove where its data comes from. An operator deletes that data.
    public void Refuse(string reason)
    {
        Site.Observer.Check("P2", Machine.HasLostMap && reason.Contains("did not give it", StringComparison.Ordinal),
            () => $"the cluster refused {Machine}: {reason}");
        Cluster.Note($"the cluster refuses {Machine}: {reason}");
        Cluster.Faults.After(TimeSpan.Zero, () =>
        {
            if (!IsAlive) return;
            Cluster.LoseDisk(Machine);
            Cluster.Start(Machine);
        });
    }

    /// <summary>Sends to an actor of the machine that has an address at that moment. The message is lost if none has.</summary>
    private sealed class AddressLink(PlacedNode from, string address, string path) : ActorRefBase
    {
        private Machine? _machine;
        private IActorRef _link = ActorRefs.Nobody;

        public override ActorPath Path => field ??= ActorPath.Parse(address + path);

        protected override void TellInternal(object message, IActorRef sender)
        {
            if (_machine?.Address != address || _machine == from.Machine)
            {
                _machine = from.Cluster.Machines.FirstOrDefault(machine => machine.Address == address);
                _link = _machine is null ? ActorRefs.Nobody : from.System.Provider.ResolveActorRef($"akka://{_machine}{path}");
            }
            _link.Tell(message, sender);
        }
    }
}
