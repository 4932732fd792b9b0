using AkkaPaxos.Consensus;
using AkkaPaxos.Placement;

namespace AkkaPaxos.Node;

/// <summary>Follows a regrouping by polling its status, in a node or over HTTP.</summary>
internal static class RegroupingWatch
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>Waits until a type is no longer being regrouped.</summary>
    /// <param name="read">Returns the status; null if there is none at the moment.</param>
    /// <param name="report">Receives the status when it has changed.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>The last status.</returns>
    public static async Task<RegroupingStatus> WaitAsync(Func<CancellationToken, Task<RegroupingStatus?>> read,
        Action<RegroupingStatus> report, CancellationToken cancellationToken)
    {
        for (string? reported = null; ; await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false))
        {
            if (await read(cancellationToken).ConfigureAwait(false) is not { } status) continue;
            if (status.State == RegroupingState.None) return status;
            if (status.Message != reported) report(status);
            reported = status.Message;
        }
    }

    /// <summary>Reads a set's status from a current map, and from its groups.</summary>
    public static async Task<RegroupingStatus> ReadAsync(ClusterMap map, GroupSet set, IRegroupingInspector inspector,
        IEnumerable<NodeId> unreachable)
    {
        var status = await ReadStepAsync(map, set, inspector).ConfigureAwait(false);
        var absent = unreachable.Where(node => map.Nodes.ContainsKey(node) && map.GroupsOf(set).Any(group => group.HasMember(node)));
        // Only these steps need all replicas.
        return status.State is RegroupingState.Preparing or RegroupingState.Finishing && absent.ToList() is [var first, ..]
            ? status with { Message = $"{status.Message}; {map.Nodes[first]} is unreachable, so start it or add a node" } : status;
    }

    private static async Task<RegroupingStatus> ReadStepAsync(ClusterMap map, GroupSet set, IRegroupingInspector inspector)
    {
        if (set.Regrouping is not var (_, stage, other))
            return Status(RegroupingState.None, $"{set.Name} has {set.Count} group{(set.Count == 1 ? "" : "s")}"
                + (set.WhyCanceled.Length > 0 ? $"; its last regrouping was canceled, because {set.WhyCanceled}" : ""));
        if (stage == RegroupingStage.Canceling) return Status(RegroupingState.Canceling, $"canceling, because {set.WhyCanceled}");
        var preparing = Status(RegroupingState.Preparing, $"creating the new groups of {set.Name}, which still serves");
        var switching = Status(RegroupingState.Switching, "switching to the new groups");
        try
        {
            var isServing = (await inspector.InspectAsync(set.GroupNames).ConfigureAwait(false)).All(group => group.IsServing);
            if (stage == RegroupingStage.Switched)
                return !isServing ? switching : Status(RegroupingState.Finishing,
                    "the new groups serve; the old ones are erased shortly after the new ones have all their replicas");
            if (isServing || map.GroupsOf(set).Any(group => group.Stage != GroupStage.Established)) return preparing;
            var bytes = (await inspector.InspectAsync(other.NamesIn(set.Name)).ConfigureAwait(false)).Sum(group => group.ImportedBytes);
            return Status(RegroupingState.Copying, $"writes pause; copied {Units.Bytes(bytes)}") with { CopiedBytes = bytes };
        }
        catch (PaxosException e)
        {
            return Status(stage == RegroupingStage.Switched ? RegroupingState.Switching : RegroupingState.Copying, $"waiting: {e.Message}");
        }

        RegroupingStatus Status(RegroupingState state, string message) => new(set.Name, state, set.Count, 0, message);
    }
}
