using System.Diagnostics;
using AkkaPaxos.Node;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.Typed;

/// <summary>Lists entities across groups, by id or by size.</summary>
internal sealed class EntityLister(TypedGroups groups)
{
    private static readonly TimeSpan MaxSampleDuration = TimeSpan.FromSeconds(30);
    private static readonly Comparer<byte[]> KeyOrder = Comparer<byte[]>.Create((a, b) => a.AsSpan().SequenceCompareTo(b));

    private readonly List<(string Group, string Why)> _failures = [];

    /// <summary>A page of a type's entities in the order of their ids. It may be short although more follow.</summary>
    public async Task<EntityList> ListAsync(InspectedType type, string prefix, string after, int limit)
    {
        RequireEntities(type);
        // A scan ends at the first id without the prefix.
        if (KeyOrder.Compare(Keys.Text(after), Keys.Text(prefix)) < 0) after = "";
        var all = await groups.GroupsOfAsync(type).ConfigureAwait(false);
        var request = new Inspect { List = new() { Prefix = prefix, After = after }, Limit = Math.Min(limit, (2 * limit / all.Count) + 8) };
        var pages = await Task.WhenAll(all.Select(group => TryReadAsync(group, request))).ConfigureAwait(false);
        // Beyond the end of a group's page, that group may have ids that are not known yet.
        var end = pages.Where(read => read.Page.HasMore).Select(read => Keys.Text(read.Entities[^1].Id)).Min(KeyOrder);
        var known = pages.SelectMany(page => page.Entities).OrderBy(entity => Keys.Text(entity.Id), KeyOrder).ToList();
        var listed = known.TakeWhile(entity => end is null || KeyOrder.Compare(Keys.Text(entity.Id), end) <= 0).Take(limit).ToList();
        return new(listed, end is not null || listed.Count < known.Count ? listed[^1].Id : null, TypedGroups.Lacking(_failures));
    }

    /// <summary>Examines a bounded number of entities, from the largest group down, because a huge entity makes its group large.</summary>
    /// <param name="type">Null for all types.</param>
    /// <param name="sample">The most entities to examine.</param>
    /// <param name="limit">The most entities to return.</param>
    public async Task<LargestEntities> FindLargestAsync(InspectedType? type, int sample, int limit)
    {
        RequireEntities(type);
        var (largest, examined, started) = (new List<ListedEntity>(), 0, Stopwatch.GetTimestamp());
        var searched = groups.All.Where(g => TypedGroups.ContractOf(g).IsEntity && (type is null || TypedGroups.TypeOf(g) == type.Name));
        var readable = await groups.SurveyAsync([.. searched], _failures).ConfigureAwait(false);
        foreach (var (group, _) in readable.OrderByDescending(group => group.Load.Bytes))
        {
            var (request, last) = (new Inspect { Sizes = true }, (ListedEntity?)null);
            do
            {
                if (examined >= sample || Stopwatch.GetElapsedTime(started) > MaxSampleDuration) return Result(isComplete: false);
                request.Limit = sample - examined;
                var (entities, page) = await TryReadAsync(group, request).ConfigureAwait(false);
                examined += entities.Count(entity => entity.Id != last?.Id);
                if (last is not null && entities is [var first, ..] && first.Id == last.Id)
                {
                    largest.Remove(last);
                    entities[0] = first with { Bytes = last.Bytes + first.Bytes };
                }
                largest = [.. largest.Concat(entities).OrderByDescending(entity => entity.Bytes).Take(limit)];
                (request.Cursor, last) = (page.Cursor, entities.LastOrDefault());
            }
            while (!request.Cursor.IsEmpty);
        }
        return Result(isComplete: _failures.Count == 0);

        LargestEntities Result(bool isComplete) => new(largest, examined, isComplete, TypedGroups.Lacking(_failures));
    }

    private static void RequireEntities(InspectedType? type)
    {
        if (type is { IsEntity: false }) throw new ArgumentException($"{type.Name} is a state machine, and has no ids; show it instead");
    }

    private async Task<(List<ListedEntity> Entities, Inspection Page)> TryReadAsync(Paxos group, Inspect request)
    {
        var (type, name) = (TypedGroups.TypeOf(group), group.Settings.Group);
        try
        {
            var page = await groups.ReadAsync(group, request).ConfigureAwait(false);
            return ([.. page.Entities.Select(entity => new ListedEntity(type, entity.Entity, name, entity.Bytes))], page);
        }
        catch (PaxosException e)
        {
            lock (_failures) _failures.Add((name, e.Message));
            return ([], new());
        }
    }
}
