using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Placement;

namespace AkkaPaxos.Node;

/// <summary>Reads a placed group from the <see cref="BackupSource"/> of one of its voters, which may be this node.</summary>
/// <remarks>
/// Until the first page has arrived, it also asks other voters if one fails or is slow. Each passes a read barrier of its own before it
/// captures its state, and a former member cannot pass one, so a stale placement only costs a retry. Only page 0 captures, and all
/// pages must have its slot, so a frozen state that its voter has lost is never replaced by a later one.
/// </remarks>
/// <param name="node">This node.</param>
/// <param name="group">The group.</param>
/// <param name="locate">Returns where the group is now.</param>
/// <param name="timeout">How long to wait for the barrier, and for each page.</param>
/// <param name="consistency">Which writes the state must include.</param>
/// <param name="cancellationToken">Stops the backup.</param>
internal sealed class PlacedGroupReader(PaxosNode node, BackupHeader.Entry group, Func<GroupView> locate, TimeSpan timeout,
    BackupConsistency consistency, CancellationToken cancellationToken) : IGroupReader
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan SlowAfter = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan KeepAliveInterval = BackupWriter.WriteTimeout / 4;

    private sealed record Voter(NodeId Id, IActorRef Source, ReadBackup Request);

    private (Voter Voter, BackupChunk Chunk)? _frozen;
    private PeriodicTimer? _keepAlive;
    private NodeId _preferred = node.Settings.NodeId;

    public BackupHeader.Entry Group => group;

    private string Timeout => $"{timeout.TotalSeconds:0.###} s (akkapaxos.call-timeout)";

    public async Task PassBarrierAsync() => _preferred = (await AskVotersAsync(ReadBackup.BarrierOnly).ConfigureAwait(false)).Voter.Id;

    public async Task FreezeAsync()
    {
        Release();
        var (voter, chunk) = await AskVotersAsync(0, isEmpty: true).ConfigureAwait(false);
        _frozen = (voter, chunk);
        _ = KeepAliveAsync(voter with { Request = voter.Request with { Page = 1 } }, _keepAlive = new(KeepAliveInterval));
    }

    public void Release()
    {
        _keepAlive?.Dispose();
        if (_frozen is { } frozen) Close(frozen.Voter);
        _frozen = null;
    }

    // The source repeats its current page, so CopyAsync gets this one too, and reports any failure.
    private static async Task KeepAliveAsync(Voter voter, PeriodicTimer timer)
    {
        while (await timer.WaitForNextTickAsync().ConfigureAwait(false))
        {
            using var deadline = new CancellationTokenSource(KeepAliveInterval);
            await AskAsync(voter, deadline.Token).ConfigureAwait(false);
        }
    }

    public async Task<long> CopyAsync(Func<ReadOnlyMemory<byte>, Task> write)
    {
        _keepAlive?.Dispose();
        var (voter, chunk) = _frozen ?? await AskVotersAsync(0).ConfigureAwait(false);
        try
        {
            for (var page = 1L; !chunk.IsLast; page++)
            {
                if (!chunk.Bytes.IsEmpty) await write(chunk.Bytes).ConfigureAwait(false);
                var request = voter.Request with { Page = page, IsEmpty = false };
                chunk = await NextPageAsync(voter with { Request = request }, chunk).ConfigureAwait(false);
            }
        }
        finally
        {
            Close(voter);
        }
        if (!chunk.Bytes.IsEmpty) await write(chunk.Bytes).ConfigureAwait(false);
        return chunk.SlotOut;
    }

    private async Task<BackupChunk> NextPageAsync(Voter voter, BackupChunk previous)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(timeout);
        var chunk = await AskAsync(voter, deadline.Token).ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        var why = chunk is null ? $"node {voter.Id} sent nothing for {Timeout}"
            : chunk.Failure.Length > 0 ? chunk.Failure
            : chunk.SlotOut != previous.SlotOut ? $"node {voter.Id} has restarted"
            : null;
        return why is null ? chunk! : throw Failure($"its transfer was interrupted: {why}; try again");
    }

    /// <returns>The first voter that answers with a page, and that page.</returns>
    private async Task<(Voter Voter, BackupChunk Chunk)> AskVotersAsync(long page, bool isEmpty = false)
    {
        // With the number of an earlier transfer, a voter could answer with its earlier state.
        var request = new ReadBackup(NodeDisk.Draw(), group.Name, 0, consistency, page) { IsEmpty = isEmpty };
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(timeout);
        Dictionary<NodeId, (Voter Voter, Task<BackupChunk?> Answer, int Turn)> asked = [];
        Dictionary<NodeId, string> failures = [];
        Voter? chosen = null;
        try
        {
            for (var turn = 1; !deadline.IsCancellationRequested; turn++)
            {
                foreach (var (voter, answer, _) in asked.Values.Where(attempt => attempt.Answer.IsCompleted))
                    switch (await answer.ConfigureAwait(false))
                    {
                        case { Failure: "" } chunk: return (chosen = voter, chunk);
                        case { } failed: failures[voter.Id] = failed.Failure; break;
                    }
                var next = Voters(request).Where(voter => !asked.TryGetValue(voter.Id, out var attempt) || HasFailed(attempt.Answer))
                    .OrderBy(voter => asked.GetValueOrDefault(voter.Id).Turn).FirstOrDefault();
                if (next is not null) asked[next.Id] = (next, AskAsync(next, deadline.Token), turn);
                await WaitForAnswerAsync([.. asked.Values.Select(attempt => attempt.Answer)], next is not null, deadline.Token)
                    .ConfigureAwait(false);
            }
        }
        finally
        {
            await deadline.CancelAsync().ConfigureAwait(false);
            if (page != ReadBackup.BarrierOnly)
                foreach (var (voter, _, _) in asked.Values.Where(attempt => attempt.Voter != chosen)) Close(voter);
        }
        cancellationToken.ThrowIfCancellationRequested();
        throw Failure($"no replica could send it within {Timeout}: {Explain(failures)}");
    }

    private static bool HasFailed(Task<BackupChunk?> answer) => answer is { IsCompletedSuccessfully: true, Result.Failure.Length: > 0 };

    // It returns when there is a page, shortly after a failure, or when it is time to ask one more voter.
    private static async Task WaitForAnswerAsync(List<Task<BackupChunk?>> answers, bool hasAsked, CancellationToken deadline)
    {
        answers.RemoveAll(HasFailed);
        await Task.WhenAny([.. answers, Task.Delay(hasAsked && answers.Count > 0 ? SlowAfter : RetryInterval, deadline)])
            .ConfigureAwait(false);
        if (answers.Exists(HasFailed)) await Task.Delay(RetryInterval, deadline).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>The nodes to ask, best first.</summary>
    private IEnumerable<Voter> Voters(ReadBackup request)
    {
        var (view, self) = (locate(), node.Settings.NodeId);
        if (view.Record is not { Stage: GroupStage.Established } record)
            return view.IsUnmanaged ? [At(self, node.Settings.Address, 0)] : [];
        // A voter that is moving away would delete its files during the transfer.
        return record.Voters.OrderBy(id => id != self && view.Unreachable.Contains(id))
            .ThenBy(id => (!record.Target.Contains(id), id != _preferred, id != record.Leader))
            .Select(id => At(id, view.Nodes[id].Address, record.Identity));

        Voter At(NodeId id, string address, ulong identity) =>
            new(id, BackupSource.At(node.System, address), request with { Identity = identity });
    }

    /// <summary>Repeats the request, which may be lost, at growing intervals.</summary>
    /// <returns>Null at the deadline.</returns>
    private static async Task<BackupChunk?> AskAsync(Voter voter, CancellationToken deadline)
    {
        using var asking = CancellationTokenSource.CreateLinkedTokenSource(deadline);
        List<Task<BackupChunk>> answers = [];
        try
        {
            for (var interval = SlowAfter; !asking.IsCancellationRequested; interval *= 2)
            {
                answers.Add(voter.Source.Ask<BackupChunk>(voter.Request, System.Threading.Timeout.InfiniteTimeSpan, asking.Token));
                await Task.WhenAny([.. answers, Task.Delay(interval, asking.Token)]).ConfigureAwait(false);
                if (answers.Find(answer => answer.IsCompletedSuccessfully) is { } first) return await first.ConfigureAwait(false);
                if (answers.Find(answer => answer.IsFaulted)?.Exception is { } fault)
                    return BackupChunk.Failed($"node {voter.Id} cannot be asked: {fault.GetBaseException().OneLine()}");
            }
            return null;
        }
        finally
        {
            await asking.CancelAsync().ConfigureAwait(false);
        }
    }

    private static void Close(Voter voter) => voter.Source.Tell(new CloseBackup(voter.Request.Transfer), ActorRefs.NoSender);

    private string Explain(Dictionary<NodeId, string> failures)
    {
        var view = locate();
        if (view.Record is not { Stage: GroupStage.Established } record)
            return failures.Values.FirstOrDefault()
                ?? (view.IsUnmanaged ? "it has no majority, or this node is catching up"
                    : node.Placement!.State.Problem ?? "it is not placed on any node yet; `akkapaxos status` shows why");
        var unreachable = record.Voters.Remove(node.Settings.NodeId).Intersect(view.Unreachable);
        if (2 * unreachable.Count >= record.Voters.Count && (consistency == BackupConsistency.Linearizable || failures.Count == 0))
            return $"it has no majority, because {NodeNames.Of(unreachable)} cannot be reached; start "
                + $"{(unreachable.Count > 1 ? "them" : "it")}, or save the other groups with --group";
        return string.Join("; ", record.Voters.Select(id =>
            failures.GetValueOrDefault(id) ?? $"node {id} {(unreachable.Contains(id) ? "is unreachable" : "did not answer")}"));
    }

    private BackupException Failure(string why) => new($"node {node.Settings.NodeId} cannot back up group {group.Name}: {why}");
}
