using AkkaPaxos.Node;
using Google.Protobuf;

namespace AkkaPaxos.Kv.Upkeep;

/// <summary>The store's part of an erasure: it compacts the history if asked to, and reports what that still has.</summary>
internal sealed class HistorySweeper(IUpkeepNode node) : IStateSweeper
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    // The store has no messages or effects.
    public Task<string?> FindPendingWorkAsync(DateTimeOffset before) => Task.FromResult<string?>(null);

    public Task<bool> IsQuietAsync(TimeSpan time, CancellationToken cancellationToken) => Task.FromResult(true);

    public async Task SweepAsync(ErasureOptions options, GroupFindings findings, CancellationToken cancellationToken)
    {
        var size = await Deadline.RunAsync(deadline => CompactAndReadAsync(options.CompactsHistory, deadline), Timeout,
            () => throw new ErasureFailedException("the store did not answer; check `akkapaxos status`"), cancellationToken)
            .ConfigureAwait(false);
        if (size.HasReplacedValues)
            findings.AddNote("deleted and overwritten values can still be read at earlier revisions; pass --compact to erase them", 0);
        else if (size.HasDeletedNames)
            findings.AddNote("the keys that the last compacted revision has deleted keep their names; after any write, pass --compact", 0);
    }

    private async Task<SizeResponse> CompactAndReadAsync(bool compacts, CancellationToken cancellationToken)
    {
        var revision = (await ReadAsync(historyThrough: 0, cancellationToken).ConfigureAwait(false)).Header.Revision;
        var compaction = new Operation { Compaction = new() { Revision = revision }, User = AccessControl.Root };
        // Each node does this, so all but one get the error that the revision is compacted.
        if (compacts) await node.Submit(compaction.ToByteArray(), cancellationToken).ConfigureAwait(false);
        return await ReadAsync(revision, cancellationToken).ConfigureAwait(false);
    }

    private async Task<SizeResponse> ReadAsync(long historyThrough, CancellationToken cancellationToken)
    {
        var query = new Operation { Size = new() { HistoryThrough = historyThrough } }.ToByteArray();
        return Result.Parser.ParseFrom((await node.Query(query, serializable: false, cancellationToken).ConfigureAwait(false)).Span).Size;
    }
}
