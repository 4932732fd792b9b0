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
    private readonly Search[] _searches = [.. Enum.GetValues<Table>().Select(_ => new Search())]; // by table
    private readonly List<(string Group, string Why)> _failures = [];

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

    /// <summary>The parked work, paused timers, failing effects and delayed messages of all types.</summary>
    public Task<WorkList> FindStuckAsync() => AddStuckAsync([.. groups.All],
        new() { DelayedBeforeMs = (groups.Node.System.Scheduler.Now - ActivityReporter.DelayedAfter).ToUnixTimeMilliseconds() });

    private async Task<WorkList> AddStuckAsync(List<Paxos> searched, WorkRequest request)
    {
        foreach (var (group, load) in await groups.SurveyAsync(searched, _failures).ConfigureAwait(false))
        {
            if (load.FailingEffects > 0 && !request.HasEntity) await ReadTable(Table.Effects).ConfigureAwait(false);
            if (load.HasPause && !request.HasEntity) await ReadTable(Table.Timers).ConfigureAwait(false);
            if (load.DelayedMessages > 0) await ReadTable(Table.Messages).ConfigureAwait(false);
            if (load.Parked > 0) await ReadTable(Table.Parked).ConfigureAwait(false);

            Task ReadTable(Table table) => ReadAsync(group, new(request) { Table = table });
        }
        return new([.. _searches.SelectMany(search => search.Found.OrderBy(item => item.Since))], _searches.Any(search => search.HasMore),
            TypedGroups.Lacking(_failures));
    }

    private async Task ReadAsync(Paxos group, WorkRequest work)
    {
        var (name, request, search) = (group.Settings.Group, new Inspect { Work = work }, _searches[(int)work.Table]);
        if (_failures.Exists(failure => failure.Group == name)) return;
        search.Clock.Start();
        try
        {
            do
            {
                search.HasMore |= search.IsExhausted;
                if (search.HasMore) return;
                var room = limit - search.Found.Count;
                request.Limit = room + 1;
                var page = await groups.ReadAsync(group, request).ConfigureAwait(false);
                search.Found.AddRange(page.Work.Take(room).Select(row => Show(group, row)));
                (search.HasMore, search.Bytes, request.Cursor) = (page.Work.Count > room, search.Bytes + page.CalculateSize(), page.Cursor);
            }
            while (!request.Cursor.IsEmpty);
        }
        catch (PaxosException e)
        {
            _failures.Add((name, e.Message));
        }
        finally
        {
            search.Clock.Stop();
        }
    }

    private WorkItem Show(Paxos group, StoredRow row)
    {
        var (work, isJson) = (StoredWork.Parse(new(row.Key.Memory, row.Value.Memory)), TypedGroups.ContractOf(group).Codec.IsJson);
        var item = WorkItem.Of(work, row.Annotation.Span, TypedGroups.TypeOf(group), group.Settings.Group,
            content => ShownValue.Of(content[..Math.Min(content.Length, maxContentBytes)], content.Length, isJson));
        return item.Receiver is var (receiver, id) ? item with { Receiver = groups.AddressOf(receiver, id) } : item;
    }

    /// <summary>The search of one table in all groups. Each has its own budget, so that a long backlog hides no parked work.</summary>
    private sealed class Search
    {
        private const int MaxBytes = 2 << 20;
        private static readonly TimeSpan MaxDuration = TimeSpan.FromSeconds(1.5);

        public List<WorkItem> Found { get; } = [];

        public Stopwatch Clock { get; } = new();

        public long Bytes { get; set; }

        public bool HasMore { get; set; }

        public bool IsExhausted => Bytes > MaxBytes || Clock.Elapsed > MaxDuration;
    }
}
