using System.Diagnostics;
using System.Runtime.Serialization;

namespace AkkaPaxos;

/// <summary>How far a drain is.</summary>
/// <param name="Groups">The number of groups that still need the node, or whose data it has yet to delete.</param>
/// <param name="Message">The same in one line, with the reason if a group cannot move.</param>
public sealed record DrainProgress(int Groups, string Message);

/// <summary>A drain was neither started nor undone, and nothing was changed.</summary>
public sealed class DrainRefusedException : PaxosException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="message">The reason and the remedy, in one line.</param>
    public DrainRefusedException(string message) : base(message) { }

    private DrainRefusedException(SerializationInfo info, StreamingContext context) : base(info, context) { }
}

/// <summary>A node is not empty, because the wait has timed out or the drain was undone. Do not remove the node yet.</summary>
public sealed class DrainIncompleteException : PaxosException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="message">What is left, and why.</param>
    public DrainIncompleteException(string message) : base(message) { }

    private DrainIncompleteException(SerializationInfo info, StreamingContext context) : base(info, context) { }

    /// <inheritdoc/>
    public override bool IsOutcomeUnknown => true;
}

/// <summary>The placement has recorded that a node is draining, or that it no longer is.</summary>
/// <param name="Node">The node's ID.</param>
/// <param name="Version">A version of the placement that includes the change.</param>
internal sealed record DrainRecorded(int Node, long Version);

/// <summary>Waits for a drain by polling the status, in a node or over HTTP.</summary>
/// <param name="drain">The drain.</param>
/// <param name="read">Returns the status, or why there is none.</param>
/// <param name="report">Receives the progress when it has changed.</param>
internal sealed class DrainWatch(DrainRecorded drain, Func<CancellationToken, Task<(PlacementStatus? Status, string? Failure)>> read,
    Action<DrainProgress> report)
{
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromMinutes(30);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    /// <returns>The drained node; null if the placement has forgotten it, because it was unreachable for too long.</returns>
    /// <exception cref="DrainIncompleteException">The timeout has passed, or the drain was undone.</exception>
    public async Task<PlacedNodeStatus?> WaitAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        DrainProgress? progress = null;
        for (var clock = Stopwatch.StartNew(); ; await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false))
        {
            var (status, failure) = await read(cancellationToken).ConfigureAwait(false);
            if (status?.Version >= drain.Version)
            {
                var node = status.Nodes.FirstOrDefault(node => node.Id == drain.Node);
                if (node is null or { State: PlacedNodeState.Drained }) return node;
                if (node.State == PlacedNodeState.Active)
                    throw new DrainIncompleteException($"the drain of node {drain.Node} was undone by another caller");
                if (ProgressIn(status) is var now && now != progress) report(progress = now);
            }
            if (timeout != Timeout.InfiniteTimeSpan && clock.Elapsed >= timeout)
                throw new DrainIncompleteException($"the drain of node {drain.Node} has not finished in {timeout.TotalSeconds:0.###} s: "
                    + $"{failure ?? progress?.Message ?? "no group has moved yet"}; it continues, so wait for it again or undo it");
        }
    }

    private DrainProgress ProgressIn(PlacementStatus status)
    {
        var left = status.Groups.Where(group => group.Replicas.Any(replica => replica.Node == drain.Node)).ToList();
        var stuck = left.Where(group => group.State == PlacedGroupState.NoMajority).Select(group => group.Name).ToList();
        var why = stuck.Count > 0 ? $"without a majority, these cannot move: {string.Join(", ", stuck)}"
            : status.IsPaused ? Placement.Capacity.Paused
            : !left.Exists(group => group.IsMoving) && status.Problems is [var problem, ..] ? problem
            : null;
        return new(left.Count,
            $"node {drain.Node} still has {left.Count} group{(left.Count == 1 ? "" : "s")}{(why is null ? "" : $" ({why})")}");
    }
}
