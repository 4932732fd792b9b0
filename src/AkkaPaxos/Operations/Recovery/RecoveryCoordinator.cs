using System.Diagnostics;
using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Placement;
using AkkaPaxos.StateMachine;
using Proto = AkkaPaxos.Placement.Proto;

namespace AkkaPaxos.Node;

/// <summary>
/// Recovers groups of a running cluster. It compares each group's surviving replicas and the backup, has one node prepare the best state,
/// and then records all groups in one operation of the placement group. That fences the other replicas, and the usual repair follows.
/// </summary>
/// <param name="node">This node.</param>
/// <param name="options">What to recover.</param>
/// <param name="getStatus">Returns the cluster's status.</param>
/// <param name="cancellationToken">Stops waiting.</param>
internal sealed class RecoveryCoordinator(PaxosNode node, GroupRecoveryOptions options,
    Func<CancellationToken, Task<PlacementStatus>> getStatus, CancellationToken cancellationToken) : IDisposable
{
    private const int MaxUnanswered = 3;
    private const string NoAnswer = "it does not answer";

    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan JobTimeout = TimeSpan.FromMinutes(30);
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private sealed record Survivor(NodeId Node, ulong Identity, SourcePosition At);

    private sealed record Step(GroupRecord Group, PlannedRecovery Plan, IReadOnlyList<NodeId> Absent);

    private readonly AgentState _state = node.Placement!.State;
    private readonly List<string> _warnings = [];
    private readonly List<Step> _steps = [];
    private readonly HashSet<NodeId> _responsive = [];
    private readonly HashSet<(string Group, NodeId Node)> _blocked = [];
    private BackupFile? _backup;

    private ClusterMap Map => _state.Map!;

    private GroupRecoveryPlan Result => new([.. _steps.Select(step => step.Plan)], _warnings);

    /// <exception cref="PlacementRefusedException">The groups cannot be recovered.</exception>
    public async Task<GroupRecoveryPlan> PlanAsync()
    {
        if (WhyImpossible() is { } why) throw Refuse(why);
        await OpenBackupAsync().ConfigureAwait(false);
        await FindResponsiveNodesAsync().ConfigureAwait(false);
        var status = await getStatus(cancellationToken).ConfigureAwait(false);
        // The other replicas may not have noticed the loss yet.
        var lost = status.Groups.Where(group => group.State == PlacedGroupState.NoMajority
                || (Map.Groups.GetValueOrDefault(group.Name) is { Stage: GroupStage.Established, Voters: var voters }
                    && 2 * voters.Count(_responsive.Contains) <= voters.Count))
            .Select(group => group.Name).ToHashSet();
        // No other recovery can be recorded without the placement group.
        var names = (options.Groups is { Count: > 0 } named ? named.SelectMany(name => GroupsNamed(name, lost)) : lost)
            .Union(lost.Where(name => name == ClusterMap.PlacementGroup)).ToHashSet();
        foreach (var group in status.Groups.Where(group => names.Contains(group.Name)).Select(group => Map.Groups[group.Name]))
            if (await PlanAsync(group, lost.Contains(group.Name)).ConfigureAwait(false) is { } step) _steps.Add(step);
        CheckMemory();
        var missing = _steps.SelectMany(step => step.Group.Voters).Except(_responsive).Order().Select(id => Map.Nodes[id]).ToList();
        if (missing.Count > 0) _warnings.Add($"these count as permanently lost: {string.Join(", ", missing)}");
        var recovered = _steps.ConvertAll(step => step.Group.Name);
        var restored = _steps.Where(step => step.Plan.IsFromBackup).Select(step => step.Group.Name).ToHashSet(); // a backup is a cut
        var connected = node.Outboxes?.ConnectedGroups ?? [];
        _warnings.AddRange(connected.Where(set => set.Any(recovered.Contains) && !restored.IsSupersetOf(set)).Select(set =>
            $"messages and effects of {BackupText.List(set)} may be lost or repeated along with the lost writes; reconcile their data"));
        if (Map.IsPaused && _steps.Count > 0)
            _warnings.Add($"the groups keep a single replica, and take no writes if they need more, while {Capacity.Paused}");
        return Result;
    }

    // A node that has just stalled still counts as reachable.
    private async Task FindResponsiveNodesAsync()
    {
        var (nodes, group) = (_state.Locations.Answers.Keys.ToList(), Map.Groups[ClusterMap.PlacementGroup]);
        var answers = await Task.WhenAll(nodes.Select(other => AskAsync(other, RequestFor(group)))).ConfigureAwait(false);
        _responsive.UnionWith(nodes.Where((_, index) => answers[index].Failure != NoAnswer));
    }

    private string? WhyImpossible()
    {
        if (_state.Map is null) return $"this node has no placement yet: {_state.Problem ?? "it is starting"}";
        if (_state.Refusal is { } refusal) return refusal;
        if (options.RollsBack && (options.Backup is null || options.Groups is not { Count: > 0 }))
            return "a roll-back needs a backup, and the names of groups or entity types";
        if (node.Settings.IsInMemory) return "akkapaxos.durability is memory, so this cluster has no stored replicas";
        return Map.Rules < ClusterMap.NamingRules
            ? "the placement group still has the rules of an earlier release; upgrade its nodes, or stop all nodes and recover their disks"
            : null;
    }

    private async Task OpenBackupAsync()
    {
        if (options.Backup is not { } path) return;
        try
        {
            _backup = await Task.Run(() => BackupFile.Open(path, cancellationToken), cancellationToken).ConfigureAwait(false);
        }
        catch (BackupException e)
        {
            throw Refuse(e.Message);
        }
        if (ClusterInfo.Of(Map).WhyForeign(_backup.Cluster, "the file") is { } foreign) throw Refuse(foreign);
        if (_backup.Cluster is null) _warnings.Add("the backup does not record its cluster; make sure that it is one of this cluster");
        _warnings.AddRange(_backup.Warnings);
    }

    // An entity type stands for those of its groups that need a recovery.
    private IEnumerable<string> GroupsNamed(string name, HashSet<string> lost) =>
        Map.UsedSets.SelectMany(Map.GroupsOf).Any(group => group.Name == name) ? [name]
        : Map.UsedSets.FirstOrDefault(set => set.Name == name)?.GroupNames.Where(group => options.RollsBack || lost.Contains(group))
        ?? throw Refuse($"no group or entity type is named \"{name}\"; "
            + $"the types are {string.Join(", ", Map.UsedSets.Select(set => set.Name))}");

    /// <returns>Null if the group has a majority after all.</returns>
    private async Task<Step?> PlanAsync(GroupRecord group, bool isLost)
    {
        if (group.Stage != GroupStage.Established) throw Refuse($"group {group.Name} has not been created yet");
        var rollsBack = options.RollsBack && group.Name != ClusterMap.PlacementGroup;
        var (replicas, absent) = await ExamineAsync(group).ConfigureAwait(false);
        var intact = replicas.Count(replica => group.Voters.Contains(replica.Node) && replica.Identity == group.Identity);
        if (!rollsBack && (!isLost || 2 * intact > group.Voters.Count))
        {
            if (options.Groups?.Contains(group.Name) == true)
                throw Refuse($"group {group.Name} has a majority of its replicas; to take it from a backup anyway, add --roll-back");
            _warnings.Add($"group {group.Name} is left out, because a majority of its nodes have their data; the status shows its problem");
            return null;
        }
        if (_blocked.Where(replica => replica.Group == group.Name).Select(replica => replica.Node).ToList() is [_, ..] blocked)
            _warnings.Add($"a command blocks group {group.Name}, so restart {NodeNames.Of(blocked)} afterwards, one at a time; "
                + "until then the group may not serve");
        var others = group.Voters.Except(replicas.Select(replica => replica.Node));
        var loss = others.IsEmpty ? "nothing is lost" : $"writes that had reached only {NodeNames.Of(others)} are lost";
        if (group.Name == ClusterMap.PlacementGroup)
        {
            var host = Map.Nodes.Values.Where(other => _responsive.Contains(other.Id) && other.IsRegistered)
                .OrderBy(other => other.IsDraining).FirstOrDefault() ?? throw Refuse("no node that hosts groups is reachable");
            return new(group, new(group.Name, host.Id.Value, false, null,
                $"from the placement saved on node {host.Id}; it has no entities"), []);
        }
        var best = replicas.MaxBy(replica => (replica.At.FoundingEpoch, replica.At.EndSlot, replica.At.Epoch));
        if (_backup?.HasLaterLayout(group.Set, Map.Sets[group.Set].Offset, best?.At.FoundingEpoch ?? 0) == true)
            throw Refuse($"the backup is from after a regrouping of {group.Set} that this cluster lacks; stop all nodes, and run `recover` "
                + "with their directories and --backup, or leave the backup out to keep the older state");
        if (_backup?.PositionOf(group.Name) is { } saved && (rollsBack || best is null || saved.IsNewerThan(best.At)))
        {
            RequireRestorable(Map.Sets[group.Set], group.Name);
            var savedAt = _backup.Info.Created is { } created ? BackupText.Time(created) : "it";
            return new(group, new(group.Name, node.Settings.NodeId.Value, true, saved.LastWrite,
                $"from the backup, {Describe(saved)}; all writes after {savedAt} are lost"), absent);
        }
        if (rollsBack)
            throw Refuse($"the backup lacks group {group.Name}"
                + (Map.Sets[group.Set].Offset > 0 ? $"; if it predates the regrouping of {group.Set}, restore all nodes from it" : ""));
        if (best is null)
            throw Refuse(_backup is not null ? $"the backup lacks group {group.Name}, and no node has a replica"
                : $"no reachable node has a replica of group {group.Name}; add a backup, or name only other groups");
        return new(group, new(group.Name, best.Node.Value, false, best.At.LastWrite,
            $"from node {best.Node}, {Describe(best.At)}; {loss}"), absent);

        static string Describe(SourcePosition at) => $"next slot {at.EndSlot}, {BackupText.LastWrite(at.LastWrite)}";
    }

    private async Task<(List<Survivor> Replicas, List<NodeId> Absent)> ExamineAsync(GroupRecord group)
    {
        List<Survivor> replicas = [];
        List<NodeId> absent = [];
        foreach (var holder in group.Members.Union(group.Departures.Keys))
        {
            var answer = _responsive.Contains(holder) ? await AskAsync(holder, RequestFor(group)).ConfigureAwait(false) : null;
            if (answer is { IsInstalling: true })
                throw Refuse($"node {holder} is still storing an earlier recovery of group {group.Name}; wait, or restart that node if a "
                    + "command blocks its old replica");
            if (answer is { IsBlocked: true }) _blocked.Add((group.Name, holder));
            if (answer is { Failure: not "" }) _warnings.Add($"node {holder} cannot supply group {group.Name}: {answer.Failure}");
            if (answer is not { Failure: "" } && group.HasMember(holder)) absent.Add(holder);
            if (answer is not { EndSlot: > 0 }) continue;
            var time = answer.LastWriteMs > 0 ? DateTimeOffset.FromUnixTimeMilliseconds(answer.LastWriteMs) : (DateTimeOffset?)null;
            replicas.Add(new(holder, answer.Identity, new(answer.FoundingEpoch, answer.EndSlot, answer.Epoch, time)));
        }
        return (replicas, absent);
    }

    // All groups from the backup start on this node, and move only afterwards.
    private void CheckMemory()
    {
        var restored = _steps.Where(step => step.Plan.IsFromBackup).Select(step => node[step.Group.Name]).Where(IsInMemory).ToList();
        var added = restored.Sum(group =>
            _backup!.Info.Groups.First(saved => saved.Name == group.Settings.Group).Bytes - group.Memory.State.Used);
        if (MemoryWarning(node.Memory.State, added) is { } warning) _warnings.Add(warning);

        static bool IsInMemory(GroupRuntime group) => group.Settings.NewStateMachine() is IHasContract and not IDurableStateMachine;
    }

    /// <summary>Null unless restored state exceeds the node's limit.</summary>
    /// <exception cref="PlacementRefusedException">It would exhaust the heap, which is about twice that limit.</exception>
    internal static string? MemoryWarning(SharedBytes state, long added)
    {
        if (added <= 0 || state.Used + added <= state.Limit) return null;
        var excess = $"the groups from the backup would bring this node's state to {(state.Used + added) >> 20} MiB, and its limit is "
            + $"{state.Limit >> 20} MiB";
        return state.Used + added > 2 * state.Limit
            ? throw Refuse($"{excess}; name fewer groups and recover the others on another node, or add memory")
            : $"{excess}, so its groups refuse to grow until some have moved";
    }

    private void RequireRestorable(GroupSet set, string group)
    {
        // A node with a new disk cannot register while the placement group has no majority.
        var hosts = Capacity.Of(Map, _state.Locations.Answers).HostsOf(set).FindAll(host => _responsive.Contains(host.Id));
        if (!hosts.Exists(host => host.Id == node.Settings.NodeId))
            throw Refuse($"a group is restored on the node that has the backup, but this one holds no groups of {set.Name}; "
                + $"use another node{(hosts is [var first, ..] ? $", such as {first}" : "")}");
        // The number of groups decides which one an entity belongs to.
        var listed = _backup!.Groups.Concat(_backup.GroupsElsewhere).ToHashSet();
        if (set.Count > 0
            && (!listed.IsSupersetOf(set.GroupNames) || listed.Contains(new GroupRange(set.Offset, set.Count).NextNameIn(set.Name))))
            throw Refuse($"the backup does not list the {set.Count} groups of {set.Name}; use a backup of all of them"
                + (set.Offset > 0 ? " from after its last regrouping, or restore a new cluster" : ""));
        if (_backup.Info.Groups.First(saved => saved.Name == group).StateMachine is { } machine && machine != set.StateMachine)
            throw Refuse($"group {group} has the state machine {machine} in the backup, but {set.StateMachine} in this cluster");
    }

    /// <summary>Carries out the plan, and waits until each group has a leader.</summary>
    /// <param name="submit">Records changes in the placement group, as one operation.</param>
    /// <exception cref="PlacementRefusedException">No group of entities was changed.</exception>
    /// <exception cref="OutcomeUnknownException">A group has not started in time, or the placement group has stopped answering.</exception>
    public async Task<GroupRecoveryPlan> RecoverAsync(Func<IReadOnlyList<Proto.Change>, Task> submit)
    {
        List<Proto.Recover> prepared = [];
        foreach (var step in _steps.Where(step => step.Group.Name != ClusterMap.PlacementGroup))
            prepared.Add(await PrepareAsync(step).ConfigureAwait(false));
        await RequireStillLostAsync().ConfigureAwait(false);
        if (_steps.Find(step => step.Group.Name == ClusterMap.PlacementGroup) is { } placement)
            await WaitForLeadersAsync([await PrepareAsync(placement).ConfigureAwait(false)]).ConfigureAwait(false);
        if (prepared.Count > 0) await submit(prepared.ConvertAll(recover => new Proto.Change { Recover = recover })).ConfigureAwait(false);
        prepared.RemoveAll(recover => _blocked.Contains((recover.Group, new(recover.Recovery.Node))));
        await WaitForLeadersAsync(prepared).ConfigureAwait(false);
        return Result;
    }

    private async Task<Proto.Recover> PrepareAsync(Step step)
    {
        var request = RequestFor(step.Group);
        request.Prepares = true;
        request.Absent.Add(step.Absent.ToProto());
        var answer = await AskAsync(new(step.Plan.Node), request, step.Plan.IsFromBackup ? _backup : null).ConfigureAwait(false);
        if (answer.Failure != "") throw Refuse($"node {step.Plan.Node} cannot recover group {step.Group.Name}: {answer.Failure}");
        _warnings.AddRange(answer.Warnings);
        return Proto.Recover.Parser.ParseFrom(answer.Recover);
    }

    // Preparing a large state takes long, and the nodes may only have been restarting.
    private async Task RequireStillLostAsync()
    {
        var back = _steps.Where(step => !options.RollsBack || step.Group.Name == ClusterMap.PlacementGroup).Select(step => step.Group.Name);
        if ((await getStatus(cancellationToken).ConfigureAwait(false)).Groups.IntersectBy(back, group => group.Name)
            .FirstOrDefault(group => 2 * group.Replicas.Count(replica => replica is { Role: PlacedReplicaRole.Voter, Problem: null })
                > group.Replicas.Count(replica => replica.Role == PlacedReplicaRole.Voter)) is { } returned)
            throw Refuse($"nothing was changed, because group {returned.Name} has a majority again");
    }

    private async Task WaitForLeadersAsync(List<Proto.Recover> groups)
    {
        for (var waited = TimeSpan.Zero; groups.Find(HasNoLeader) is { } late; waited += PollInterval)
        {
            if (waited >= StartTimeout || node.System.WhenTerminated.IsCompleted)
                throw new OutcomeUnknownException($"group {late.Group} is recorded as recovered, but has not started; see the log of node "
                    + late.Recovery.Node);
            await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false);
        }

        bool HasNoLeader(Proto.Recover recover) => node.Placement!.State.Map!.Groups[recover.Group].Epoch <= recover.Recovery.Epoch;
    }

    private Proto.RecoveryRequest RequestFor(GroupRecord group) =>
        new() { Id = NodeDisk.Draw(), Cluster = Map.Cluster, Group = group.Name, Identity = group.Identity, MapVersion = Map.Version };

    private async Task<Proto.RecoveryAnswer> AskAsync(NodeId other, Proto.RecoveryRequest request, BackupFile? backup = null)
    {
        var worker = node.System.Provider.ResolveActorRef($"{_state.Locations.Nodes[other].Address}/user/{RecoveryWorker.Name}");
        var (message, clock) = (new RecoveryRequest(request) { Backup = backup }, Stopwatch.StartNew());
        for (var unanswered = 0; unanswered < MaxUnanswered && clock.Elapsed < JobTimeout;)
        {
            try
            {
                var answer = await worker.Ask<RecoveryAnswer>(message, AnswerTimeout, cancellationToken).ConfigureAwait(false);
                if (!answer.Body.IsPending) return answer.Body;
                unanswered = 0;
            }
            catch (AskTimeoutException)
            {
                unanswered++;
            }
        }
        return new() { Failure = clock.Elapsed < JobTimeout ? NoAnswer : $"it took over {JobTimeout.TotalMinutes} minutes" };
    }

    private static PlacementRefusedException Refuse(string reason) => new(reason);

    public void Dispose() => _backup?.Dispose();
}
