using System.Diagnostics;
using AkkaPaxos.Node;
using AkkaPaxos.Typed.Proto;
using Table = AkkaPaxos.Typed.Proto.WorkRequest.Types.Table;

namespace AkkaPaxos.Typed;

/// <summary>Collects one list of timers, messages, effects and parked work from the groups that store them.</summary>
/// <remarks>A message is stored in its sender's group. Only groups that report stuck work are searched, so the others stay idle.</remarks>
/// <param name="groups">The groups.</param>
/// <param name="limit">The most items of each table.</param>
/// <param name="maxContentBytes">How much of each command or effect to include.</param>
internal sealed class WorkFinder(TypedGroups groups, int limit, int maxContentBytes)
{
    private const int MinPages = 8;
    private const int MaxTotalBytes = 4 << 20;
    private static readonly TimeSpan MaxDuration = TimeSpan.FromSeconds(3);

    private readonly List<(Table Table, WorkItem Item)> _found = [];
    private readonly List<(string Group, string Why)> _failures = [];
    private readonly Stopwatch _elapsed = new();
    private int _pages;
    private long _bytes;
    private bool _hasMore;

    /// <summary>An entity's own work, and the parked or delayed messages to it.</summary>
    public async Task<WorkList> FindOfEntityAsync(Paxos home, string id)
    {
        var receiver = TypedGroups.ContractOf(home).Name;
        // Parked work comes last, so that an item that fails meanwhile is not missed.
        foreach (var table in (Table[])[Table.Timers, Table.Effects, Table.Messages, Table.Parked])
            await ReadAsync(home, new() { Table = table, Entity = id, IsOwner = true, Receiver = receiver }).ConfigureAwait(false);
        var senders = groups.All.Where(group =>
            group != home && TypedGroups.ContractOf(group).Outbox.Messages.Any(message => message.ReceiverName == receiver));
        return await AddStuckAsync([.. senders], new() { Entity = id, Receiver = receiver }).ConfigureAwait(false);
    }

    /// <summary>The parked work, failing effects and delayed messages of all types.</summary>
    public Task<WorkList> FindStuckAsync() => AddStuckAsync([.. groups.All],
        new() { DelayedBeforeMs = (groups.Node.System.Scheduler.Now - ActivityReporter.DelayedAfter).ToUnixTimeMilliseconds() });

    private async Task<WorkList> AddStuckAsync(List<Paxos> searched, WorkRequest request)
    {
        var loads = searched.Count == 0 ? [] : await groups.LoadsAsync().ConfigureAwait(false);
        foreach (var group in searched)
        {
            var load = loads.GetValueOrDefault(group.Settings.Group);
            if (load is null) _failures.Add((group.Settings.Group, "no replica has reported; see `akkapaxos status`"));
            if (load?.FailingEffects > 0 && !request.HasEntity) await ReadTable(Table.Effects).ConfigureAwait(false);
            if (load?.DelayedMessages > 0) await ReadTable(Table.Messages).ConfigureAwait(false);
            if (load?.Parked > 0) await ReadTable(Table.Parked).ConfigureAwait(false);

            // A group without a leader may be why its messages are delayed.
            Task ReadTable(Table table) => ReadAsync(group, new(request) { Table = table }, isLocal: load!.Leader == 0);
        }
        return new([.. _found.OrderBy(found => (found.Table, found.Item.Since)).Select(found => found.Item)], _hasMore,
            TypedGroups.Lacking(_failures));
    }

    private async Task ReadAsync(Paxos group, WorkRequest work, bool isLocal = false)
    {
        var (name, request) = (group.Settings.Group, new Inspect { Work = work });
        if (_failures.Exists(failure => failure.Group == name)) return;
        _elapsed.Start();
        try
        {
            do
            {
                var room = limit - _found.Count(found => found.Table == work.Table);
                if ((room == 0 && _hasMore) || _bytes > MaxTotalBytes || (_pages++ >= MinPages && _elapsed.Elapsed > MaxDuration))
                {
                    _hasMore = true;
                    return;
                }
                request.Limit = room + 1;
                var page = await groups.ReadAsync(group, request, isLocal).ConfigureAwait(false);
                _found.AddRange(page.Work.Take(room).Select(row => (work.Table, Show(group, row))));
                _hasMore |= page.Work.Count > room;
                request.Cursor = page.Cursor;
            }
            while (!request.Cursor.IsEmpty);
        }
        catch (PaxosException e)
        {
            _failures.Add((name, e.Message));
        }
        finally
        {
            _elapsed.Stop();
        }
    }

    private WorkItem Show(Paxos group, StoredRow row)
    {
        var work = StoredWork.Parse(new(row.Key.Memory, row.Value.Memory));
        var item = WorkItem.Of(work, row.Annotation.Span, TypedGroups.TypeOf(group), group.Settings.Group, content =>
            ShownValue.Of(content[..Math.Min(content.Length, maxContentBytes)], content.Length,
                TypedGroups.ContractOf(group).Codec.IsJson));
        _bytes += Math.Min(item.Content.Size, maxContentBytes);
        return item.Receiver is var (receiver, id) ? item with { Receiver = groups.AddressOf(receiver, id) } : item;
    }
}
