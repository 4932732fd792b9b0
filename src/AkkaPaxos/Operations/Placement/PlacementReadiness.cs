using AkkaPaxos.Consensus;
using AkkaPaxos.Placement;
using Google.Protobuf;

namespace AkkaPaxos.Node;

/// <summary>
/// Decides whether a node should get calls, and whether the next node may be stopped: it must have a placement, have completed its
/// <see cref="Arrival"/>, and be ready in every group that counts on its vote. A group that is down on all its nodes does not count, or one
/// group's fault would take every node out of service.
/// </summary>
/// <param name="node">The node.</param>
/// <param name="agent">Returns the latest state of its agent.</param>
/// <param name="survey">Asks all nodes for their replicas.</param>
internal sealed class PlacementReadiness(NodeRuntime node, Func<AgentState> agent, Func<CancellationToken, Task<PlacementSurvey>> survey)
{
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan SurveyAfter = TimeSpan.FromMilliseconds(200);

    /// <returns>Why the node is not ready, and what needs attention although it is; each may be null.</returns>
    public async Task<(string? NotReady, string? Warning)> ExamineAsync(CancellationToken cancellationToken)
    {
        if (node.Stopped.IsCompletedSuccessfully) return (node.Stopped.Result.Message, null);
        var state = agent();
        if (state.Refusal is { } refusal) return (refusal, null);
        if (state.Stop is not null) return ("this node is stopping", null);
        var (notReady, warning) = await ExamineGroupsAsync(state, cancellationToken).ConfigureAwait(false);
        var isExcused = notReady is not null && state.RolloutExcuse is not null && !node.AllGroups.Any(group => group.Failed.IsCompleted);
        return isExcused ? (null, $"{state.RolloutExcuse}; {notReady}") : (notReady, warning);
    }

    private async Task<(string? NotReady, string? Warning)> ExamineGroupsAsync(AgentState state, CancellationToken cancellationToken)
    {
        // The groups that a regrouping is creating must not take all nodes out of service.
        var needed = node.AllGroups.Where(group => node.Settings.IsCurrent(group.Settings))
            .Where(group => group.Settings.Placed is { } placed && IsNeeded(placed, node.Settings.NodeId)).ToList();
        // During adoption, placement begins only after the last node has restarted.
        if (!needed.Exists(group => group.Settings.Placed!.View.IsUnmanaged) && WhyNoGroupServes(state) is { } why) return (why, null);
        if (state.WhyNewcomerWaits is { } waiting) return (state.Problem is null ? waiting : $"{waiting}; {state.Problem}", null);
        var examined = Task.WhenAll(needed.Select(group => ExamineAsync(group, state, cancellationToken)));
        // A blocked replica delays both by a second, and probes allow little more.
        await Task.WhenAny(examined, node.Waiter.Delay(SurveyAfter, cancellationToken)).ConfigureAwait(false);
        var isReady = examined.IsCompletedSuccessfully && Array.TrueForAll(examined.Result, result => result.NotReady is null);
        var cluster = isReady ? null : await survey(cancellationToken).ConfigureAwait(false);
        var results = await examined.ConfigureAwait(false);
        for (var index = 0; index < results.Length; index++)
            if (results[index].NotReady is { } fault && cluster!.IsOnlyGroupDown(needed[index].Settings.Group))
                results[index] = (null, $"no node serves {fault}");
        return (results.Select(result => result.NotReady).FirstOrDefault(text => text is not null),
            state.Problem ?? results.Select(result => result.Warning).FirstOrDefault(text => text is not null)
            ?? WhyLeasesWait(state.Map) ?? (state.Map?.IsPaused == true ? Capacity.Paused : null)
            ?? (state.Members.IsRemoved ? "this node was removed from the Akka cluster; it serves, and rejoins after a restart" : null));
    }

    /// <summary>
    /// Whether a group counts on a node. A move keeps the number of voters, so neither of its ends is needed. A voter that has lost its
    /// disk is a learner without a substitute, and is needed.
    /// </summary>
    internal static bool IsNeeded(PlacedGroup group, NodeId self) => group.View is var view && (view.IsUnmanaged
        || (view.Record is { } record && record.Target.Contains(self)
            && (record.Voters.Contains(self) || (record.Learners.Contains(self) && record.Voters.Count < record.Target.Count))));

    // An unready node would hold up the deployment that lets the group start.
    private static string? WhyLeasesWait(ClusterMap? map) =>
        map?.UsedSets.FirstOrDefault(set => set.Name == ClusterMap.LeaseGroup) is { } set
        && map.Groups[set.Name].Stage != GroupStage.Established
            ? "singletons and shards wait for their leases: "
                + (Capacity.Shortage(set, new Capacity(map, _ => NodeHealth.Reachable).HostsOf(set)) ?? $"group {set.Name} is starting")
            : null;

    // A set that a rolling upgrade adds cannot be created before several nodes have restarted, so one serving group is enough.
    private static string? WhyNoGroupServes(AgentState state) =>
        state.Map is not { } map ? $"this node has no placement yet: {state.Problem ?? "it is starting"}"
        : map.HasServed ? null
        : state.Problem ?? new Capacity(map, _ => NodeHealth.Reachable).Problems().FirstOrDefault() ?? "the groups are being created";

    private static async Task<(string? NotReady, string? Warning)> ExamineAsync(GroupRuntime group, AgentState state,
        CancellationToken cancellationToken)
    {
        var wasChanging = IsChanging();
        var readiness = await Readiness.ExamineAsync(group, cancellationToken).ConfigureAwait(false);
        var (status, readFailure) = readiness;
        var why = group.Failed.IsCompletedSuccessfully ? group.Failed.Result.Message
            : (wasChanging || IsChanging() ? status with { IsReconfiguring = false } : status).NotReady ?? readFailure;
        // A move may have taken the group away meanwhile.
        if (why is null || !IsNeeded(group.Settings.Placed!, status.NodeId)) return (null, InGroup(status.Warning));
        // No call waits for the placement group, so only a replica that lags behind a working one holds up a restart.
        return status.Group != ClusterMap.PlacementGroup
            || (state.Problem is null && await AnswersAsync(group, cancellationToken).ConfigureAwait(false))
            ? (InGroup(why) + readiness.StartAdvice, null) : (null, InGroup(why));

        bool IsChanging() => group.Settings.Placed!.View.Record is { } record && (record.IsMoving || record.Settled < record.Configuration);

        string? InGroup(string? text) => text is null ? null : $"group {status.Group}: {text}";
    }

    private static Task<bool> AnswersAsync(GroupRuntime placementGroup, CancellationToken cancellationToken)
    {
        var query = new Placement.Proto.Read { Since = long.MaxValue }.ToByteArray();
        return placementGroup.Node.Waiter.TryRead(placementGroup.Session, query, ReadTimeout, cancellationToken);
    }
}
