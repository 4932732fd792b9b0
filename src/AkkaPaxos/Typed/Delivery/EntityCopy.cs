using AkkaPaxos.Node;
using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>Streams the rows of sealed groups into the logs of the new ones. It continues wherever an earlier copy has stopped.</summary>
/// <param name="host">The node.</param>
/// <param name="id">The regrouping.</param>
/// <param name="sources">The old groups.</param>
/// <param name="targets">The new groups.</param>
/// <param name="isWanted">Returns false once the copy should end, as after a cancellation.</param>
internal sealed class EntityCopy(IRegroupingHost host, ulong id, IReadOnlyList<string> sources, IReadOnlyList<string> targets,
    Func<bool> isWanted)
{
    private const int ConcurrentSources = 4;

    private int _nextSource = -1;
    private volatile bool _hasFailed;

    /// <exception cref="RegroupingFailedException">The state machine was upgraded meanwhile.</exception>
    /// <exception cref="PaxosException">A group did not answer, or has refused a step.</exception>
    public async Task RunAsync()
    {
        var views = await host.StepAsync(targets, new() { Cursors = true }, CallKind.Read).ConfigureAwait(false);
        if (views.Any(view => view.Layout.IsSpoiled || view.Version != views[0].Version)) throw Upgraded();
        await Task.WhenAll(Enumerable.Range(0, ConcurrentSources).Select(_ => CopySourcesAsync(views))).ConfigureAwait(false);
    }

    private static RegroupingFailedException Upgraded() =>
        new("its state machine was upgraded meanwhile; finish the deployment, and regroup again");

    private async Task CopySourcesAsync(RegroupView[] views)
    {
        try
        {
            for (int source; (source = Interlocked.Increment(ref _nextSource)) < sources.Count;)
            {
                var cursors = views.Select(view => view.Layout.MissingSources == 0 ? Pieces.End
                    : view.Cursors.GetValueOrDefault(source, ByteString.Empty)).ToList();
                if (cursors.Exists(cursor => cursor != Pieces.End))
                    await CopyAsync(source, cursors, views[0].Version).ConfigureAwait(false);
            }
        }
        catch
        {
            _hasFailed = true;
            throw;
        }
    }

    // The next page is read while the imports of this one are executed.
    private async Task CopyAsync(int source, List<ByteString> cursors, int version)
    {
        var view = await ExportAsync(source, cursors.Min(Comparer<ByteString>.Create(Pieces.Compare))!, version).ConfigureAwait(false);
        var maxBytes = (int)Math.Min(GroupLayout.ImportBytes, host.SettingsOf(targets[0]).Protocol.MaxRequestBytes / 2);
        var batches = new ImportBatches(new() { Source = source, SourceLayout = view.Layout.Id, Version = version }, cursors, maxBytes);
        while (!_hasFailed)
        {
            if (!isWanted()) throw new RegroupingException(sources[source]);
            var imports = Task.WhenAll(batches.Add(view.Page).GroupBy(batch => batch.Group, batch => batch.Import).Select(ImportAsync));
            var next = view.Page.Cursor == Pieces.End ? null : ExportAsync(source, view.Page.Cursor, version);
            await Task.WhenAll(imports, next ?? Task.CompletedTask).ConfigureAwait(false);
            if (next is null) return;
            view = await next.ConfigureAwait(false);
        }
    }

    private async Task<RegroupView> ExportAsync(int source, ByteString after, int version)
    {
        var step = new RegroupStep { Id = id, Export = new() { Source = source, Groups = targets.Count, After = after } };
        var view = (await host.StepAsync([sources[source]], step, CallKind.Read).ConfigureAwait(false))[0];
        return view.Version == version ? view : throw Upgraded();
    }

    private async Task ImportAsync(IGrouping<int, Import> imports)
    {
        foreach (var import in imports)
        {
            var reply = await host.StepAsync(targets[imports.Key], new() { Id = id, Import = import }).ConfigureAwait(false);
            if (reply.Receipt == Receipt.Done) continue;
            if (reply.Regroup.Layout.IsSpoiled || reply.Regroup.Version != import.Version) throw Upgraded();
            if (reply.Regroup.Layout.MissingSources == 0) return; // another node has finished it
            throw new RegroupingFailedException($"group {targets[imports.Key]} took no more rows, because one of its nodes is out of "
                + "memory; add memory or nodes, and regroup again");
        }
    }
}
