using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Consensus;
using AkkaPaxos.Hocon;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using Google.Protobuf;

namespace AkkaPaxos;

/// <summary>Shows which nodes hold the groups that have <c>replicas</c>, and changes that. It works on any node of the cluster.</summary>
public sealed class PaxosPlacement
{
    // A node's own status takes a second at most.
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan AbsentTimeout = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    private readonly ExtendedActorSystem _system;
    private readonly NodePlacement _placement;
    private readonly PaxosSession _session;
    private readonly IActorRef _inspector;

    internal PaxosPlacement(ExtendedActorSystem system, PaxosNode node, NodePlacement placement)
    {
        (_system, Node, _placement, _session) = (system, node, placement, node[ClusterMap.PlacementGroup].Session);
        _inspector = system.LocalActorOf(Props.Create(typeof(ReplicaInspector), node), ReplicaInspector.Name);
        system.LocalActorOf(BackupSource.Props(node), BackupSource.Name);
        placement.Replacer.SetResult(system.LocalActorOf(Props.Create(typeof(RecoveryWorker), node), RecoveryWorker.Name));
        Readiness = new PlacementReadiness(node, () => placement.State, SurveyAsync);
        system.RegisterOnTermination(new PlacementMeter(MeterOwner.Of(node), GetStatusAsync).Dispose);
    }

    /// <summary>The placement of an actor system's node. The first call starts the node.</summary>
    /// <exception cref="ConfigurationException">No group has <c>replicas</c>, or a setting is missing or invalid.</exception>
    public static PaxosPlacement Get(ActorSystem system) => NodeExtension.Of(system).Placement
        ?? throw new SettingException("akkapaxos.groups", "this node has no placement, because none of its groups has replicas");

    internal PaxosNode Node { get; }

    internal PlacementReadiness Readiness { get; }

    /// <summary>
    /// Combines this node's copy of the placement with the live state of every replica. It needs no majority, wakes no idle group, and
    /// waits two seconds at most for other nodes.
    /// </summary>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="NodeFailedException">This node has stopped.</exception>
    public async Task<PlacementStatus> GetStatusAsync(CancellationToken cancellationToken = default)
    {
        if (Node.Stopped.IsCompletedSuccessfully) throw new NodeFailedException(Node.Stopped.Result.Message);
        if (_system.WhenTerminated.IsCompleted) throw new NodeFailedException("the node's actor system has terminated");
        return (await SurveyAsync(cancellationToken).ConfigureAwait(false)).ToStatus(Node.Settings.NodeId);
    }

    internal async Task<PlacementSurvey> SurveyAsync(CancellationToken cancellationToken)
    {
        var (state, self) = (_placement.State, Node.Settings.NodeId);
        bool IsExpected(NodeRecord node) => node.Id == self || state.Locations.Answers.ContainsKey(node.Id);
        var answers = await Task.WhenAll(state.Locations.Nodes.Values.Where(node => !state.Foreign.Contains(node.Address))
            .Select(async node => (node.Id, Replicas:
                await InspectAsync(node, IsExpected(node) ? AnswerTimeout : AbsentTimeout, cancellationToken).ConfigureAwait(false))))
            .ConfigureAwait(false);
        return new PlacementSurvey(state, answers.Where(a => a.Replicas is not null).ToDictionary(a => a.Id, a => a.Replicas!));
    }

    /// <summary>
    /// Moves all placed groups off a node, so that it can be removed. The node keeps routing calls, and gets no groups until
    /// <see cref="UndrainAsync"/>. After an interruption, repeat the call.
    /// </summary>
    /// <param name="node">The node's ID, or its Akka address as <c>host:port</c>. It may be this node, or one that is down.</param>
    /// <param name="progress">Receives the number of groups that are left.</param>
    /// <param name="timeout">How long to wait for the groups to move. The default is 30 minutes.</param>
    /// <param name="cancellationToken">Stops waiting. The drain continues.</param>
    /// <returns>Completes when no group needs the node and, unless it is unreachable, it has deleted their data.</returns>
    /// <exception cref="DrainRefusedException">
    /// The node is unknown, its groups have nowhere to go, or the placement group does not answer. Nothing was changed.
    /// </exception>
    /// <exception cref="OutcomeUnknownException">The placement group stopped answering, and the drain may still begin.</exception>
    /// <exception cref="DrainIncompleteException">The timeout has passed, or the drain was undone.</exception>
    /// <exception cref="NodeFailedException">This node has stopped.</exception>
    public async Task DrainAsync(string node, IProgress<DrainProgress>? progress = null, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default)
    {
        if (timeout < TimeSpan.Zero && timeout != Timeout.InfiniteTimeSpan) throw new ArgumentOutOfRangeException(nameof(timeout));
        var drain = await StartDrainAsync(node, cancellationToken).ConfigureAwait(false);
        await new DrainWatch(drain, async cancel => (await GetStatusAsync(cancel).ConfigureAwait(false), null), p => progress?.Report(p))
            .WaitAsync(timeout ?? DrainWatch.DefaultTimeout, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Lets a draining or drained node hold groups again. They move to it in the background.</summary>
    /// <param name="node">The node's ID, or its Akka address as <c>host:port</c>.</param>
    /// <param name="cancellationToken">Stops waiting. The drain may still be undone.</param>
    /// <exception cref="DrainRefusedException">The node is unknown, or the placement group does not answer.</exception>
    /// <exception cref="OutcomeUnknownException">The placement group stopped answering, and the drain may still be undone.</exception>
    /// <exception cref="NodeFailedException">This node has stopped.</exception>
    public Task UndrainAsync(string node, CancellationToken cancellationToken = default) => UndoDrainAsync(node, cancellationToken);

    /// <summary>
    /// Requests the bootstrap of a new, empty cluster, unless the nodes find one. The nodes remember the request until they have a cluster,
    /// so it may come before all of them have been deployed. It also covers their groups with a member list.
    /// </summary>
    /// <param name="cancellationToken">Stops waiting. The cluster may still be bootstrapped.</param>
    /// <returns>
    /// False if this node already belonged to a cluster. True once the cluster exists, or if it waits only for a rolling deployment.
    /// </returns>
    /// <exception cref="OutcomeUnknownException">There is no cluster after 20 seconds. The message has the reason.</exception>
    public async Task<bool> InitializeAsync(CancellationToken cancellationToken = default) =>
        await new ClusterInitialization(NodeExtension.Of(_system)).RequestAsync(cancellationToken).ConfigureAwait(false)
            != ClusterInitialization.Outcome.AlreadyInitialized;

    /// <summary>Starts no more moves, including repairs and drains, until <see cref="ResumeMovesAsync"/>.</summary>
    /// <param name="cancellationToken">Stops waiting. The change may still be made.</param>
    /// <exception cref="PlacementRefusedException">Nothing was changed. The message has the reason.</exception>
    /// <exception cref="OutcomeUnknownException">The placement group stopped answering, and may still make the change.</exception>
    public Task PauseMovesAsync(CancellationToken cancellationToken = default) =>
        OperateAsync(new() { Moves = Placement.Proto.Moves.Pause }, cancellationToken);

    /// <summary>Pauses moves, and cancels those in progress, except in groups that have too few voters.</summary>
    /// <inheritdoc cref="PauseMovesAsync"/>
    public Task CancelMovesAsync(CancellationToken cancellationToken = default) =>
        OperateAsync(new() { Moves = Placement.Proto.Moves.Cancel }, cancellationToken);

    /// <summary>Lets groups move again.</summary>
    /// <inheritdoc cref="PauseMovesAsync"/>
    public Task ResumeMovesAsync(CancellationToken cancellationToken = default) =>
        OperateAsync(new() { Moves = Placement.Proto.Moves.Resume }, cancellationToken);

    /// <summary>Changes the number of replicas of an entity type, overriding the settings. The groups follow in the background.</summary>
    /// <param name="name">The name of the entity type, or <c>paxos-placement</c>.</param>
    /// <param name="replicas">From 1 to 9; for the placement group 1, 3 or 5.</param>
    /// <param name="cancellationToken">Stops waiting. The change may still be made.</param>
    /// <inheritdoc cref="PauseMovesAsync" path="/exception"/>
    public Task SetReplicasAsync(string name, int replicas, CancellationToken cancellationToken = default) =>
        OperateAsync(new() { Resize = new() { Set = name, Replicas = replicas } }, cancellationToken);

    /// <summary>
    /// Permanently deletes the data of an entity type, with its pending timers, messages and effects. The nodes do so in the background.
    /// A release without the type must be running, on at least one node.
    /// </summary>
    /// <param name="name">The name of the entity type.</param>
    /// <param name="cancellationToken">Stops waiting. The data may still be deleted.</param>
    /// <inheritdoc cref="PauseMovesAsync" path="/exception"/>
    public Task DropEntitiesAsync(string name, CancellationToken cancellationToken = default) =>
        OperateAsync(new() { Drop = name }, cancellationToken);

    /// <summary>Shows what <see cref="RegroupAsync"/> would need, and how long writes would pause. It changes nothing.</summary>
    /// <param name="name">The name of the entity type.</param>
    /// <param name="groups">The new number of groups, from 1 to 1024.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="PlacementRefusedException">The type cannot be regrouped now. The message has the reason.</exception>
    public async Task<RegroupingPlan> PlanRegroupingAsync(string name, int groups, CancellationToken cancellationToken = default)
    {
        var (map, set, inspector) = await FindRegroupableAsync(name, cancellationToken).ConfigureAwait(false);
        var state = _placement.State;
        var begin = new Placement.Proto.Change { Regroup = new() { Set = name, Begin = groups } };
        if ((state.Refusal ?? RegroupingPlanner.WhyOutdated(map) ?? MapChanges.WhyRefused(map, begin)) is { } why) throw Refuse(why);
        if (RegroupChanges.NextRange(map, set, groups).NamesIn(name).Intersect(Node.Settings.FixedGroups.Select(group => group.Group))
            .FirstOrDefault() is { } taken)
            throw Refuse($"a new group of {name} would be named {taken}, like one in akkapaxos.groups; rename that one");
        var planner = (await SurveyAsync(cancellationToken).ConfigureAwait(false)).ToRegroupingPlanner(Node.Settings.NodeId);
        if (planner.WhyUnhealthy(set) is { } unhealthy) throw Refuse(unhealthy);
        try
        {
            var views = await inspector.InspectAsync(set.GroupNames).WaitAsync(cancellationToken).ConfigureAwait(false);
            var plan = planner.Plan(map, set, groups, views, Node[ClusterMap.PlacementGroup].Now);
            var limits = await inspector.CheckLimitsAsync(set.GroupNames, groups).WaitAsync(cancellationToken).ConfigureAwait(false);
            return plan with { Limits = limits };
        }
        catch (PaxosException e) when (e is not PlacementRefusedException)
        {
            throw Refuse(e.Message);
        }
    }

    /// <summary>
    /// Changes the number of groups of a running entity type, overriding the settings. Its writes wait while its entities are copied,
    /// and other types keep serving. It continues if this call or its node ends; repeat the call to wait for it again.
    /// </summary>
    /// <param name="name">The name of the entity type.</param>
    /// <param name="groups">The new number of groups, from 1 to 1024.</param>
    /// <param name="progress">Receives each step.</param>
    /// <param name="cancellationToken">Stops waiting. To stop the regrouping, call <see cref="CancelRegroupingAsync"/>.</param>
    /// <returns>Completes when the type has that many groups, and the nodes are erasing the old ones.</returns>
    /// <exception cref="PlacementRefusedException">It was refused or canceled, and the type keeps its groups.</exception>
    /// <exception cref="OutcomeUnknownException">The placement group stopped answering, and the regrouping may still begin.</exception>
    public async Task RegroupAsync(string name, int groups, IProgress<RegroupingStatus>? progress = null,
        CancellationToken cancellationToken = default)
    {
        await StartRegroupingAsync(name, groups, cancellationToken).ConfigureAwait(false);
        var last = await WaitForRegroupingAsync(name, progress, cancellationToken).ConfigureAwait(false);
        if (last.Groups != groups) throw Refuse(last.Message);
    }

    /// <summary>Cancels the regrouping of an entity type, if there is one, and waits until its old groups take writes again.</summary>
    /// <param name="name">The name of the entity type.</param>
    /// <param name="cancellationToken">Stops waiting. The regrouping may still be canceled.</param>
    /// <exception cref="PlacementRefusedException">It has switched to the new groups already, and continues.</exception>
    /// <exception cref="OutcomeUnknownException">The placement group stopped answering, and may still cancel it.</exception>
    public async Task CancelRegroupingAsync(string name, CancellationToken cancellationToken = default)
    {
        await StartCancelingRegroupingAsync(name, cancellationToken).ConfigureAwait(false);
        await WaitForRegroupingAsync(name, null, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Shows an entity type's number of groups, and how far its regrouping is.</summary>
    /// <param name="name">The name of the entity type.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="PlacementRefusedException">This node lacks the type, or the placement group does not answer.</exception>
    public async Task<RegroupingStatus> GetRegroupingAsync(string name, CancellationToken cancellationToken = default)
    {
        var (map, set, inspector) = await FindRegroupableAsync(name, cancellationToken).ConfigureAwait(false);
        return await RegroupingWatch.ReadAsync(map, set, inspector, _placement.State.Locations.Unreachable)
            .WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Shows what <see cref="RecoverGroupsAsync"/> would take each group from, and what may be lost. It changes nothing.</summary>
    /// <param name="options">Null for all groups that have no majority, from their surviving replicas.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="PlacementRefusedException">The groups cannot be recovered. The message has the reason.</exception>
    public async Task<GroupRecoveryPlan> PlanRecoveryAsync(GroupRecoveryOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        using var recovery = new RecoveryCoordinator(Node, options ?? new(), GetStatusAsync, cancellationToken);
        return await recovery.PlanAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// Starts groups again that have permanently lost their majority, each from its most recent surviving replica or from a backup, while
    /// the other groups keep serving. Acknowledged writes may be lost. Replicas on nodes that return are fenced.
    /// </summary>
    /// <param name="options">Null for all groups that have no majority, from their surviving replicas.</param>
    /// <param name="cancellationToken">Stops waiting. The groups may still be recovered.</param>
    /// <returns>What was done, once each group serves. It has one replica then, and gets the others in the background.</returns>
    /// <exception cref="PlacementRefusedException">No group of entities was changed. The message has the reason.</exception>
    /// <exception cref="OutcomeUnknownException">A group has not started in ten minutes, or the placement group has failed.</exception>
    public async Task<GroupRecoveryPlan> RecoverGroupsAsync(GroupRecoveryOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        using var recovery = new RecoveryCoordinator(Node, options ?? new(), GetStatusAsync, cancellationToken);
        await recovery.PlanAsync().ConfigureAwait(false);
        return await recovery.RecoverAsync(changes => ChangeAsync(_placement.State.Map!, changes, Refuse, cancellationToken))
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Permanently deletes the fenced replicas of a node that has returned after a recovery, with any writes that only they have. The node
    /// does so in the background, and can then hold those groups again.
    /// </summary>
    /// <param name="node">The node's ID, or its Akka address as <c>host:port</c>.</param>
    /// <param name="cancellationToken">Stops waiting. The replicas may still be deleted.</param>
    /// <inheritdoc cref="PauseMovesAsync" path="/exception"/>
    public async Task DiscardFencedReplicasAsync(string node, CancellationToken cancellationToken = default)
    {
        var (map, id) = await FindAsync(node, Refuse, cancellationToken).ConfigureAwait(false);
        await ChangeAsync(map, [new() { Discard = id.Value }], Refuse, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>The first step of <see cref="RegroupAsync"/>. It does nothing if the type has or is getting that many groups.</summary>
    internal async Task StartRegroupingAsync(string name, int groups, CancellationToken cancellationToken)
    {
        var (map, set, _) = await FindRegroupableAsync(name, cancellationToken).ConfigureAwait(false);
        if (HasOrGets(set)) return;
        try
        {
            await PlanRegroupingAsync(name, groups, cancellationToken).ConfigureAwait(false);
            await ChangeAsync(map, [new() { Regroup = new() { Set = name, Id = Node.Draw(), Begin = groups } }], Refuse, cancellationToken)
                .ConfigureAwait(false);
        }
        catch (PlacementRefusedException)
        {
            // Another caller may have just asked for the same.
            if (!HasOrGets((await FindRegroupableAsync(name, cancellationToken).ConfigureAwait(false)).Set)) throw;
        }

        bool HasOrGets(GroupSet now) =>
            (now.Regrouping is { Stage: RegroupingStage.Copying } copying ? copying.Other.Count : now.Count) == groups;
    }

    /// <summary>The first step of <see cref="CancelRegroupingAsync"/>.</summary>
    internal async Task StartCancelingRegroupingAsync(string name, CancellationToken cancellationToken)
    {
        var (map, set, _) = await FindRegroupableAsync(name, cancellationToken).ConfigureAwait(false);
        if (set.Regrouping is not { Id: var id }) return;
        var cancel = new Placement.Proto.Regroup { Set = name, Id = id, Cancel = "an operator asked for that" };
        await ChangeAsync(map, [new() { Regroup = cancel }], Refuse, cancellationToken).ConfigureAwait(false);
    }

    private Task<RegroupingStatus> WaitForRegroupingAsync(string name, IProgress<RegroupingStatus>? progress,
        CancellationToken cancellationToken) => RegroupingWatch.WaitAsync(async cancel =>
    {
        try
        {
            return await GetRegroupingAsync(name, cancel).ConfigureAwait(false);
        }
        catch (PlacementRefusedException)
        {
            return null; // the placement group does not answer
        }
    }, status => progress?.Report(status), cancellationToken);

    private async Task<(ClusterMap Map, GroupSet Set, IRegroupingInspector Inspector)> FindRegroupableAsync(string name,
        CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(name);
        var map = await ReadForChangeAsync(Refuse, cancellationToken).ConfigureAwait(false);
        var own = NodeExtension.Of(_system).Entities.GetValueOrDefault(name)?.Groups[0];
        if (own is { Settings.Placed: null })
            throw Refuse($"{name} has a member list instead of replicas, so only a restore can regroup it; use `restore --regroup`");
        if (map.Sets.GetValueOrDefault(name) is not { } set) throw Refuse(OperatorChanges.Unknown(map, name));
        if (set.Count == 0) throw Refuse($"{name} cannot be regrouped, because it has no entities");
        if (own is null) throw Refuse($"node {Node.Settings.NodeId} does not have the entity type {name}; use a node that has it");
        if ((own.Upkeep as IConnectsGroups)?.Regrouping is not { } inspector)
            throw Refuse($"{name} cannot be regrouped, because its class is not a ReplicatedEntity");
        // This node opens new groups only once its agent has them.
        var isKnown = await Deadline.TryAsync(async cancel =>
        {
            while (!(_placement.State.Map?.Version >= map.Version)) await Task.Delay(PollInterval / 4, cancel).ConfigureAwait(false);
        }, ChangeTimeout, cancellationToken).ConfigureAwait(false);
        return isKnown ? (map, set, inspector) : throw Refuse($"node {Node.Settings.NodeId} lacks the latest placement; use another node");
    }

    /// <summary>The first step of <see cref="DrainAsync"/>, which does not wait for any move.</summary>
    internal async Task<DrainRecorded> StartDrainAsync(string node, CancellationToken cancellationToken)
    {
        var (map, id) = await FindAsync(node, RefuseDrain, cancellationToken).ConfigureAwait(false);
        if (map.IsPaused) throw new DrainRefusedException($"node {id} cannot be drained: {Capacity.Paused}");
        if (map.Sets.Values.Except(map.UsedSets)
            .FirstOrDefault(set => !set.IsUnwritten && map.GroupsOf(set).Any(group => group.HasMember(id))) is { } unused)
            throw new DrainRefusedException($"node {id} cannot be drained: it has data of {unused.Name}, which no node runs; deploy a "
                + $"release with that {unused.Kind}, or delete it with `akkapaxos placement drop {unused.Name}`");
        // The placement group checks this too, but its state machine cannot know which nodes are reachable.
        var reachable = _placement.State.Locations.Answers;
        if (Capacity.Of(map, reachable).WhyNotDrained(id) is not { } refusal)
            return new(id.Value,
                await ChangeAsync(map, [new() { Drain = id.Value }], RefuseDrain, cancellationToken).ConfigureAwait(false));
        var down = map.Nodes.Values.Where(other => other.Id != id && !other.IsDraining && !reachable.ContainsKey(other.Id)).ToList();
        throw new DrainRefusedException(down.Count == 0 ? refusal : $"{refusal} (unreachable: {string.Join(", ", down)})");
    }

    /// <inheritdoc cref="UndrainAsync"/>
    internal async Task<DrainRecorded> UndoDrainAsync(string node, CancellationToken cancellationToken)
    {
        var (map, id) = await FindAsync(node, RefuseDrain, cancellationToken).ConfigureAwait(false);
        return new(id.Value, await ChangeAsync(map, [new() { Undrain = id.Value }], RefuseDrain, cancellationToken).ConfigureAwait(false));
    }

    private static DrainRefusedException RefuseDrain(string reason) => new(reason);

    private static PlacementRefusedException Refuse(string reason) => new(reason);

    private async Task OperateAsync(Placement.Proto.Change change, CancellationToken cancellationToken)
    {
        var map = await ReadForChangeAsync(Refuse, cancellationToken).ConfigureAwait(false);
        var state = _placement.State;
        if (MapChanges.WhyRefused(map, change) is { } refusal) throw Refuse(refusal);
        if (change.HasDrop && OperatorChanges.WhyInUse(map, map.Sets[change.Drop], state.Locations.Answers,
            [.. state.Peers, .. state.Locations.Answers.Values]) is { } inUse) throw Refuse(inUse);
        await ChangeAsync(map, [change], Refuse, cancellationToken).ConfigureAwait(false);
    }

    private async Task<LiveReplicas?> InspectAsync(NodeRecord node, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var inspector = node.Id == Node.Settings.NodeId
            ? _inspector : _system.Provider.ResolveActorRef($"{node.Address}/user/{ReplicaInspector.Name}");
        try
        {
            var live = await inspector.Ask<LiveReplicas>(new GetLiveReplicas(), timeout, cancellationToken).ConfigureAwait(false);
            // Another node may have taken the address.
            return live.Node == node.Id && (live.Cluster == 0 || live.Cluster == _placement.State.Map?.Cluster) ? live : null;
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }

    private async Task<(ClusterMap Map, NodeId Node)> FindAsync(string node, Func<string, Exception> refuse,
        CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(node);
        var map = await ReadForChangeAsync(refuse, cancellationToken).ConfigureAwait(false);
        var matches = map.Nodes.Values.Where(host => node == $"{host.Id}" || Is(host.Address) || Is(HostAndPort(host))).ToList();
        // A node that has lost its disk stays in the map for a while, after its successor at that address has taken its groups.
        if (matches.Count > 1) matches.RemoveAll(IsReplaced);
        if (matches.Count > 1)
            throw refuse($"nodes {string.Join(" and ", matches.Select(host => host.Id))} were both last at {node}; use an ID");
        var found = matches.FirstOrDefault();
        return found is not null ? (map, found.Id) : throw refuse($"\"{node}\" is not the ID or host:port of a node "
            + $"that hosts groups; those are {string.Join(", ", map.Nodes.Values.Select(host => $"{host.Id} ({HostAndPort(host)})"))}");

        bool IsReplaced(NodeRecord host) =>
            _placement.State.Locations.Displaced.Contains(host.Id) && !map.Groups.Values.Any(group => group.HasMember(host.Id));

        bool Is(string name) => node.Equals(name, StringComparison.OrdinalIgnoreCase);

        static string HostAndPort(NodeRecord host) => host.Address[(host.Address.IndexOf('@') + 1)..];
    }

    internal async Task<ClusterMap> ReadForChangeAsync(Func<string, Exception> refuse, CancellationToken cancellationToken)
    {
        if (_placement.State is { Map: null } state) throw refuse($"this node has no placement yet: {state.Problem ?? "it is starting"}");
        return await Deadline.RunAsync<ClusterMap>(ReadAsync, ChangeTimeout, () => throw refuse(
            $"nothing was changed, because the placement group {ClusterMap.PlacementGroup} did not answer within "
            + $"{ChangeTimeout.TotalSeconds} s; start a majority of its nodes"), cancellationToken).ConfigureAwait(false);
    }

    /// <returns>A version of the map that includes the change.</returns>
    internal async Task<long> ChangeAsync(ClusterMap map, IReadOnlyList<Placement.Proto.Change> all, Func<string, Exception> refuse,
        CancellationToken cancellationToken)
    {
        var changed = await Deadline.RunAsync<ClusterMap?>(async cancel =>
        {
            var changes = new Placement.Proto.Changes { Cluster = map.Cluster, Changes_ = { all } };
            var outcome = await _session.SubmitIndependent(changes.ToByteArray(), cancel).ConfigureAwait(false);
            var refusals = Placement.Proto.Outcome.Parser.ParseFrom(outcome.Span).Refusals.Where(refusal => refusal != "").ToList();
            if (refusals.Count > 0)
                throw refusals.Count == all.Count ? refuse(refusals[0])
                    : new OutcomeUnknownException($"some changes were made, but {refusals[0]}");
            return await ReadAsync(cancel).ConfigureAwait(false);
        }, ChangeTimeout, () => null, cancellationToken).ConfigureAwait(false);
        return changed?.Version ?? throw new OutcomeUnknownException($"the placement group {ClusterMap.PlacementGroup} stopped answering, "
            + "and may still record the change; check the status, and try again");
    }

    private async Task<ClusterMap> ReadAsync(CancellationToken cancellationToken)
    {
        var query = new Placement.Proto.Read { Since = -1 }.ToByteArray();
        var answer = await _session.Query(query, serializable: false, cancellationToken).ConfigureAwait(false);
        return Placement.Proto.Map.Parser.ParseFrom(answer.Span).ToMap();
    }
}
