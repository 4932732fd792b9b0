using System.Diagnostics;
using AkkaPaxos.Node;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.Typed;

/// <summary>Lists entities across groups, by id or by size.</summary>
internal sealed class EntityLister(TypedGroups groups)
{
    private const int SampledPerPage = 1024;
    private static readonly TimeSpan MaxSampleDuration = TimeSpan.FromSeconds(30);
    private static readonly Comparer<byte[]> KeyOrder = Comparer<byte[]>.Create((a, b) => a.AsSpan().SequenceCompareTo(b));

    private readonly List<(string Group, string Why)> _failures = [];

    /// <summary>A page of a type's entities in the order of their ids. It may be short although more follow.</summary>
    public async Task<EntityList> ListAsync(InspectedType type, string prefix, string after, int limit)
    {
        if (!type.IsEntity) throw new ArgumentException($"{type.Name} is a state machine, and has no ids; show it instead");
        // A scan ends at the first id without the prefix.
        if (KeyOrder.Compare(Keys.Text(after), Keys.Text(prefix)) < 0) after = "";
        var all = await groups.GroupsOfAsync(type).ConfigureAwait(false);
        var request = new Inspect { List = new() { Prefix = prefix, After = after }, Limit = Math.Min(limit, (2 * limit / all.Count) + 8) };
        var pages = await Task.WhenAll(all.Select(group => TryReadAsync(group, request))).ConfigureAwait(false);
        // Beyond the end of a group's page, that group may have ids that are not known yet.
        var end = pages.Where(page => page.HasMore).Select(page => Keys.Text(page.Entities[^1].Id)).Min(KeyOrder);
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
        if (type is { IsEntity: false }) throw new ArgumentException($"{type.Name} is a state machine, and has no ids; show it instead");
        var (loads, started) = (await groups.LoadsAsync().ConfigureAwait(false), Stopwatch.GetTimestamp());
        var (largest, examined) = (new List<ListedEntity>(), 0);
        var searched = groups.All.Where(g => TypedGroups.ContractOf(g).IsEntity && (type is null || TypedGroups.TypeOf(g) == type.Name));
        foreach (var group in searched.OrderByDescending(group => loads.GetValueOrDefault(group.Settings.Group)?.Bytes))
        {
            for (var after = ""; after is not null;)
            {
                if (examined >= sample || Stopwatch.GetElapsedTime(started) > MaxSampleDuration) return Result(isComplete: false);
                var request = new Inspect { List = new() { After = after }, Limit = Math.Min(SampledPerPage, sample - examined) };
                var (entities, hasMore) = await TryReadAsync(group, request).ConfigureAwait(false);
                largest = [.. largest.Concat(entities).OrderByDescending(entity => entity.Bytes).Take(limit)];
                (examined, after) = (examined + entities.Count, hasMore ? entities[^1].Id : null);
            }
        }
        return Result(isComplete: _failures.Count == 0);

        LargestEntities Result(bool isComplete) => new(largest, examined, isComplete, TypedGroups.Lacking(_failures));
    }

    private async Task<(List<ListedEntity> Entities, bool HasMore)> TryReadAsync(Paxos group, Inspect request)
    {
        var (type, name) = (TypedGroups.TypeOf(group), group.Settings.Group);
        try
        {
            var page = await groups.ReadAsync(group, request).ConfigureAwait(false);
            return ([.. page.Entities.Select(entity => new ListedEntity(type, entity.Entity, name, entity.Bytes))], page.HasMore);
        }
        catch (PaxosException e)
        {
            lock (_failures) _failures.Add((name, e.Message));
            return ([], false);
        }
    }
}
