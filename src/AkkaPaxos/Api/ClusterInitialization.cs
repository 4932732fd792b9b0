using System.Diagnostics;
using AkkaPaxos.Placement;

namespace AkkaPaxos.Node;

/// <summary><c>akkapaxos init</c>: requests the bootstrap of a node's placement and of its groups with a member list.</summary>
/// <param name="node">The node.</param>
internal sealed class ClusterInitialization(NodeExtension node)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    public enum Outcome
    {
        /// <summary>The node belongs to a cluster, or has reached one that expects it. Nothing was requested.</summary>
        AlreadyInitialized,

        Initialized,

        /// <summary>The bootstrap follows once a rolling deployment has replaced the last member without AkkaPaxos.</summary>
        AwaitsDeployment,
    }

    private AgentState? PlacementWithoutCluster => node.Node.Placement?.State is { Map: null } state ? state : null;

    /// <exception cref="OutcomeUnknownException">There is no cluster after the timeout. The request stays in effect.</exception>
    public async Task<Outcome> RequestAsync(CancellationToken cancellationToken)
    {
        var groups = await GroupsWithoutClusterAsync(cancellationToken).ConfigureAwait(false);
        if (groups.Count == 0 && PlacementWithoutCluster is null) return Outcome.AlreadyInitialized;
        foreach (var group in groups) group.Settings.BootstrapRequest?.Make();
        if (PlacementWithoutCluster is not null) node.Node.Placement!.Tell(new AllowBootstrap());
        for (var waited = Stopwatch.StartNew(); waited.Elapsed < Timeout;)
        {
            await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false);
            groups = await GroupsWithoutClusterAsync(cancellationToken).ConfigureAwait(false);
            if (groups.Count == 0 && PlacementWithoutCluster is null) return Outcome.Initialized;
            if (await AwaitsDeploymentAsync(groups, cancellationToken).ConfigureAwait(false)) return Outcome.AwaitsDeployment;
        }
        var problem = groups is [var first, ..] ? (await first.Status(cancellationToken).ConfigureAwait(false)).Problem
            : PlacementWithoutCluster?.Problem;
        throw new OutcomeUnknownException($"the bootstrap is requested, but there is no cluster after {Timeout.TotalSeconds} s: {problem}");
    }

    private async Task<List<GroupRuntime>> GroupsWithoutClusterAsync(CancellationToken cancellationToken)
    {
        List<GroupRuntime> listed = [.. node.Node.AllGroups.Where(group => group.Settings.Placed is null && !group.Failed.IsCompleted)];
        var seen = await Task.WhenAll(listed.Select(group => group.AskSeen(cancellationToken))).ConfigureAwait(false);
        return [.. listed.Where((_, index) => seen[index]?.KnowsCluster != true)];
    }

    private async Task<bool> AwaitsDeploymentAsync(List<GroupRuntime> groups, CancellationToken cancellationToken)
    {
        if (PlacementWithoutCluster is { } state && (state.RolloutExcuse is null || !state.Members.All.Any(member => member.LacksNode)))
            return false;
        var excuses = await Task.WhenAll(groups.Select(group => node.Rollout.ExcuseAsync(group, cancellationToken))).ConfigureAwait(false);
        return !excuses.Contains(null);
    }
}
