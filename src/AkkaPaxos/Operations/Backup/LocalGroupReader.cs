using Akka.Actor;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Node;

/// <summary>Reads a group from this node's own replica.</summary>
internal sealed class LocalGroupReader(GroupRuntime group, BackupConsistency consistency, CancellationToken cancellationToken)
    : IGroupReader
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(100);

    private IActorRef? _passed; // the replica that has passed the barrier
    private StateSnapshot? _frozen;

    public BackupHeader.Entry Group => new(group.Settings.Group, group.Settings.StateMachineName);

    public async Task PassBarrierAsync()
    {
        if (group.IsRemoved || !group.Settings.Roles.Contains("replica"))
            throw Failure("this node has no replica of it; use another node, or name the groups to save");
        if (group.Settings.Registry.WhySlotless is { } why) throw Failure(why);
        var probe = new QueryRequest([new Query(1, consistency == BackupConsistency.PossiblyStale, default) { IsProbe = true }]);
        _passed = await WithDeadlineAsync(async deadline =>
        {
            for (; ; await Task.Delay(RetryInterval, deadline).ConfigureAwait(false))
            {
                group.ThrowIfStopped();
                var replica = group.Replica;
                var answer = await group.Ask<QueryResponse>(replica, probe, deadline).ConfigureAwait(false);
                if (answer?.Results[0].Status == QueryStatus.Ok && await group.AskReplica(deadline).ConfigureAwait(false) is { } status)
                    return group.WhyEntitiesAreMissing(status) is { } missing ? throw Failure(missing) : replica;
            }
        }).ConfigureAwait(false);
        _ = RequireServing();
    }

    public async Task FreezeAsync()
    {
        await PassBarrierAsync().ConfigureAwait(false);
        _frozen = await CaptureAsync().ConfigureAwait(false);
    }

    public void Release() => _frozen = null;

    public async Task<long> CopyAsync(Func<ReadOnlyMemory<byte>, Task> write)
    {
        var state = _frozen ?? await CaptureAsync().ConfigureAwait(false);
        foreach (var chunk in state.Chunks) await write(chunk).ConfigureAwait(false);
        return state.SlotOut;
    }

    /// <summary>Captures the state, after <see cref="PassBarrierAsync"/>. Each chunk is overwritten by the next one.</summary>
    public async Task<StateSnapshot> CaptureAsync()
    {
        var term = RequireServing();
        var state = await WithDeadlineAsync(deadline => group.Snapshot(reusesBuffer: true, deadline)).ConfigureAwait(false);
        if (RequireServing() != term) throw Regrouped();
        // A replica that has restarted since the barrier may be at an earlier slot.
        return group.Replica.Equals(_passed) ? state with { Chunks = Guarded(state.Chunks) }
            : throw Failure("its replica restarted during the backup; try again");
    }

    // The old groups of a regrouping may lack later writes, and the new ones earlier writes.
    private object? RequireServing() =>
        group.RunningState?.Application is IRegroupable entities ? entities.ServingTerm ?? throw Regrouped() : null;

    private BackupException Regrouped() => Failure("it is being regrouped; try again afterwards");

    private IEnumerable<ReadOnlyMemory<byte>> Guarded(IEnumerable<ReadOnlyMemory<byte>> state)
    {
        using var chunks = state.GetEnumerator();
        while (MoveNext()) yield return chunks.Current;

        bool MoveNext()
        {
            try
            {
                return chunks.MoveNext();
            }
            catch (Exception e) when (e is SnapshotFailedException or StateFilesException)
            {
                throw Failure(e.OneLine());
            }
        }
    }

    private async Task<T> WithDeadlineAsync<T>(Func<CancellationToken, Task<T>> call)
    {
        try
        {
            T result = default!;
            if (await Deadline.TryAsync(async deadline => result = await call(deadline).ConfigureAwait(false), group.Settings.CallTimeout,
                cancellationToken).ConfigureAwait(false)) return result;
        }
        catch (NodeFailedException e)
        {
            throw Failure($"{e.Message}; use another node, or, if the group has stopped on all of them, save the other groups "
                + "with --group, and deploy a fix or skip the failed operation (`akkapaxos skip`)");
        }
        catch (SnapshotFailedException e) when (group.HasOwnReplica)
        {
            throw Failure(e.Message);
        }
        catch (OperationCanceledException e) when (!cancellationToken.IsCancellationRequested)
        {
            throw Failure(e.Message);
        }
        var problem = (await group.Status(cancellationToken).ConfigureAwait(false)).Problem ?? "the node is catching up or overloaded";
        throw Failure($"no answer within {group.Settings.CallTimeout.TotalSeconds:0.###} s (akkapaxos.call-timeout): {problem}");
    }

    private BackupException Failure(string why) => new($"node {group.Settings.NodeId} cannot back up group {group.Settings.Group}: {why}");
}
