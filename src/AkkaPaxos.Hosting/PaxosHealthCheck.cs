using Akka.Hosting;
using AkkaPaxos.Node;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace AkkaPaxos.Hosting;

/// <summary>
/// The host's health check <c>akkapaxos</c>: healthy once the next node may be stopped, as <c>GET /readyz</c> of the gateway says. In each
/// of its groups the node must vote, and must have executed every acknowledged write.
/// </summary>
internal sealed class PaxosHealthCheck : IAkkaHealthCheck
{
    public async Task<HealthCheckResult> CheckHealthAsync(AkkaHealthCheckContext context, CancellationToken cancellationToken = default)
    {
        var all = Paxos.GetAll(context.ActorSystem);
        // A node that was removed from some groups still serves the others.
        var groups = all.All(IsRemoved) ? all : [.. all.Where(paxos => !IsRemoved(paxos))];
        var problems = await Task.WhenAll(groups.Select(paxos => Problem(paxos, groups, cancellationToken))).ConfigureAwait(false);
        foreach (var (paxos, problem) in groups.Zip(problems))
            if (problem is not null)
                return new HealthCheckResult(context.Registration.FailureStatus,
                    all.Count == 1 ? problem : $"group {paxos.Settings.Group}: {problem}");
        return HealthCheckResult.Healthy();
    }

    private static bool IsRemoved(Paxos paxos) => paxos.Failed is { IsCompletedSuccessfully: true, Result.IsRemoved: true };

    private static async Task<string?> Problem(Paxos paxos, IReadOnlyList<Paxos> groups, CancellationToken cancellation)
    {
        if (paxos.Failed.IsCompleted) return (await paxos.Failed.ConfigureAwait(false)).Message;
        if (paxos.DiskLost.IsCompleted)
            return $"{await paxos.DiskLost.ConfigureAwait(false)}; {await Remedy(groups, cancellation).ConfigureAwait(false)}";
        if ((await paxos.Status(cancellation).ConfigureAwait(false)).NotReady is { } notReady) return notReady;
        // A node without a replica only votes.
        return paxos.Settings.Roles.Contains("replica") ? await paxos.ProbeRead(cancellation).ConfigureAwait(false) : null;
    }

    // `akkapaxos node` moves a lost disk's files away by itself. In a host the operator has to, and that discards the data of all groups.
    private static async Task<string> Remedy(IReadOnlyList<Paxos> groups, CancellationToken cancellation)
    {
        var statuses = await Task.WhenAll(groups.Select(paxos => paxos.Status(cancellation))).ConfigureAwait(false);
        foreach (var (paxos, status) in groups.Zip(statuses))
        {
            var serving = status.Peers.Where(p => p.NodeId != status.NodeId && p is { IsReachable: true, Problem: null });
            if (!paxos.Settings.Membership.Latest.IsKeptBy(serving.Select(p => p.NodeId).ToHashSet()))
                return $"keep this node's data: too few other nodes are serving group {status.Group} to replace it";
        }
        return "stop this service, move its journal and snapshots away, and start it again: it joins anew";
    }
}
