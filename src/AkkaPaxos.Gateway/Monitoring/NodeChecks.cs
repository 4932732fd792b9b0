using AkkaPaxos.Kv;
using AkkaPaxos.Node;

namespace AkkaPaxos.Gateway.Monitoring;

/// <summary>One of the checks of <c>/livez</c> and <c>/readyz</c>.</summary>
/// <param name="Name">The check's name, which is etcd's where etcd has the check.</param>
/// <param name="Failure">What is wrong; null where nothing is.</param>
internal sealed record Check(string Name, string? Failure);

/// <summary>
/// Answers three questions about a node: should a supervisor restart it, may an operator stop the next one, and should a load balancer send
/// clients here.
/// </summary>
/// <param name="node">The node.</param>
internal sealed class NodeChecks(ServedNode node)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);
    private const string Corrupt = "CORRUPT";

    /// <summary>Why the client port refuses connections; null while it accepts them. The metrics port is open for longer.</summary>
    public string? WhyClientPortIsClosed { get; set; } = "the node is starting";

    /// <summary>
    /// Fails only if a restart would heal the node. It would not bring back a majority or a membership, and a replica that failed
    /// deterministically would fail again, while its acceptor is needed for votes.
    /// </summary>
    public IReadOnlyList<Check> Live() => [new("process", node.Backend.WhyRestartIsNeeded)];

    /// <summary>
    /// Tells whether the next node may be stopped. For that this node must vote, write to its disk, and have executed all writes that were
    /// acknowledged before, in each of its groups. A full store is no reason to wait: nodes are restarted to give them a higher quota.
    /// </summary>
    /// <returns>How the node is, with <see cref="NodeReport.NotReady"/> where a check fails, and the checks.</returns>
    public async Task<(NodeReport Status, IReadOnlyList<Check> Checks)> Ready(CancellationToken aborted)
    {
        if (node.Backend.StoreGroup is not { } store) return await StoreIsReady(aborted);
        var examined = NodeReadiness.ExamineAsync(NodeExtension.Of(store.Node.System), except: store.Runtime, aborted);
        var (status, checks) = await StoreIsReady(aborted);
        var readiness = await examined;
        if (store.Node.AllGroups.Count > 1) checks = [.. checks, new("groups", readiness.GroupsNotReady)];
        if (readiness.Placement is { } placement) checks = [.. checks, new("placement", placement.NotReady)];
        return (status.With(readiness), checks);
    }

    /// <summary>The report of <see cref="Ready"/>, with those of the node's other groups.</summary>
    public async Task<NodeReport> Status(CancellationToken aborted)
    {
        var others = node.Backend.OtherGroups(aborted);
        var (status, _) = await Ready(aborted);
        return await others is { Count: > 0 } groups ? status with { Groups = groups } : status;
    }

    private async Task<(NodeReport Status, IReadOnlyList<Check> Checks)> StoreIsReady(CancellationToken aborted)
    {
        var asked = Alarms(aborted);
        var (status, unread) = await node.Examine(aborted);
        var alarms = await asked;
        // A node without a replica serves no clients, and replaces another node by its vote alone.
        if (!status.HasReplica) return (status, [new("vote", status.NotReady ?? status.Problem)]);
        List<Check> checks =
        [
            new("vote", status.NotReady ?? status.Problem),
            new("linearizable_read", unread),
            new("serializable_read", alarms is null ? "the local store is not responding" : null),
            new("data_corruption", alarms?.Contains(Corrupt) == true ? $"alarm activated: {Corrupt}" : null),
        ];
        var notReady = checks.Select(c => c.Failure).FirstOrDefault(f => f is not null);
        return (status with { Problem = status.Problem ?? unread, NotReady = notReady, Alarms = alarms ?? [] }, checks);
    }

    /// <summary>
    /// Tells whether clients can use the store through this node, in the words of etcd's <c>/health</c>, with the reason behind them.
    /// </summary>
    /// <param name="excluded">Alarms to ignore.</param>
    /// <param name="serializable">Whether a read of this node's own state is enough, which needs no majority.</param>
    /// <param name="aborted">Cancelled when nobody waits for the answer any more.</param>
    /// <returns>Why not; null where they can.</returns>
    public async Task<string?> WhyUnhealthy(IReadOnlyCollection<string?> excluded, bool serializable, CancellationToken aborted)
    {
        var examined = serializable ? null : node.Examine(aborted);
        var alarms = await Alarms(aborted);
        var (status, reason) = examined is null ? (null, alarms is null ? "the local store is not responding" : null) : await examined;
        if (alarms?.FirstOrDefault(a => !excluded.Contains(a)) is { } alarm) return $"ALARM {alarm}";
        if (reason is null) return null;
        if (await node.Backend.Problems() is { } problems) reason += $"; {problems}";
        return status?.Leader == 0 ? $"RAFT NO LEADER: {reason}" : $"RANGE ERROR:{reason}";
    }

    /// <summary>The alarms that are on, by etcd's names, as this node has it; null where its store does not answer.</summary>
    private async Task<IReadOnlyList<string>?> Alarms(CancellationToken aborted)
    {
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        patience.CancelAfter(Patience);
        try
        {
            var list = new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Get };
            // With access control on the store refuses a request without a user; the user root always exists.
            var answer = await node.AskHere<AlarmResponse>(new Operation { Alarm = list, User = AccessControl.Root }, patience.Token);
            return [.. answer.Alarms.Select(a => a.Alarm.ToString().ToUpperInvariant()).Distinct()];
        }
        catch (Exception e) when (e is OverloadedException or NodeFailedException or QueryFailedException
            || (e is OperationCanceledException && !aborted.IsCancellationRequested))
        {
            return null;
        }
    }
}
