using System.IO.Hashing;
using AkkaPaxos.Placement;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Node;

/// <summary>Streams the groups of a running cluster to a backup, in the format of <see cref="BackupHeader"/>.</summary>
/// <remarks>
/// Every group passes a read barrier before the first byte is written, so that an HTTP response can still report a missing majority. A
/// state is captured only when its turn comes, because a captured state keeps overwritten values alive. Groups that exchange messages are
/// the exception: they are captured together, as a consistent cut, and written first.
/// </remarks>
internal sealed class BackupWriter(Stream destination, BackupConsistency consistency, CancellationToken cancellationToken)
{
    /// <summary>How long the destination may accept no data.</summary>
    public static readonly TimeSpan WriteTimeout = TimeSpan.FromMinutes(2);

    private readonly XxHash128 _hash = new();
    private readonly List<string> _warnings = [];
    private List<BackupHeader.Layout> _layouts = [];

    /// <summary>Whether to leave out the groups that fail their barrier, unless all of them do.</summary>
    public bool AllowsPartial { get; init; }

    /// <summary>Writes the named groups, or all groups of a node and all placed groups of its cluster.</summary>
    public async Task<BackupInfo> WriteAsync(PaxosNode node, IReadOnlyCollection<string>? names)
    {
        // A scheduled backup of a superseded cluster would replace the real one's with an empty state.
        if (node.Placement?.State.Refusal is { } refusal)
            throw new BackupException($"node {node.Settings.NodeId} saves no backup: {refusal}");
        var unknown = OnlyInPlacement(node).ToList();
        List<(string? Set, IGroupReader Reader)> all = [.. Configured(node), .. unknown];
        _layouts =
        [
            .. from set in all.Where(placed => placed.Set is not null).GroupBy(placed => placed.Set!, placed => placed.Reader.Group.Name)
               let range = GroupRange.Spanning(set.Key, set)
               where range.Offset > 0
               select new BackupHeader.Layout(set.Key, range.Offset, range.Count),
        ];
        var selected = Select(all, names);
        var connected = node.Outboxes?.ConnectedGroups ?? [];
        var chosen = selected.Select(group => group.Group.Name).ToHashSet();
        if (connected.FirstOrDefault(set => chosen.Overlaps(set) && !chosen.IsSupersetOf(set)) is { } split)
            throw BackupException.Usage($"the selected groups exchange messages with {BackupText.List([.. split.Except(chosen)])}, "
                + "which a restore would lose or repeat; save all groups, or select those too");
        if (unknown.Count > 0 && (connected.Any(chosen.Overlaps) || unknown.Exists(group => selected.Contains(group.Reader))))
            _warnings.Add(MessageGraph.NoCut(unknown.ConvertAll(group => group.Reader.Group.Name),
                $"node {node.Settings.NodeId} does not have their class, and cannot tell whether it sends any"));
        var abandoned = names is { Count: > 0 } ? [] : node.Placement?.State.Map?.AbandonedSets.ToList() ?? [];
        if (abandoned is [var unread, ..] && !AllowsPartial)
            throw new BackupException($"cannot back up groups of the {unread.Kind} {unread.Name}, because no node has it; deploy a release "
                + $"with it, or delete its data with `akkapaxos placement drop {unread.Name}`");
        var groups = await PassBarriersAsync(selected).ConfigureAwait(false);
        List<string> missing = [.. selected.Except(groups).Select(group => group.Group.Name)];
        missing.AddRange(abandoned.SelectMany(set => set.GroupNames));
        try
        {
            RequireSameLayouts(node, all);
            var frozen = node.Outboxes is { } outboxes ? await FreezeConnectedAsync(outboxes, groups).ConfigureAwait(false) : [];
            return await WriteFileAsync(node, [.. frozen.Union(groups)], missing, connected).ConfigureAwait(false);
        }
        finally
        {
            foreach (var group in groups) group.Release();
        }
    }

    // A new node may have learned only during the barriers that an entity type has more groups than it had assumed.
    private static void RequireSameLayouts(PaxosNode node, List<(string? Set, IGroupReader Reader)> listed)
    {
        var added = node.Settings.CurrentGroups.ExceptBy(listed.Select(group => group.Reader.Group.Name), group => group.Group);
        if (added.FirstOrDefault(group => group.PartOf is not null) is { PartOf: var set })
            throw new BackupException($"node {node.Settings.NodeId} has learned of other groups of {set} during the backup; try again");
    }

    /// <returns>The groups that were captured.</returns>
    private async Task<List<IGroupReader>> FreezeConnectedAsync(INodeOutboxes outboxes, List<IGroupReader> groups)
    {
        var available = groups.ToDictionary(group => group.Group.Name);
        List<string> names = [.. outboxes.ConnectedGroups.SelectMany(set => set).Where(available.ContainsKey)];
        if (names.Count == 0) return [];
        if (consistency == BackupConsistency.PossiblyStale) return WithoutCut("they were saved without a majority");
        foreach (var set in outboxes.ConnectedGroups.Where(set => set.Any(available.ContainsKey) && !set.All(available.ContainsKey)))
            _warnings.Add(MessageGraph.NoCut(set, $"the backup lacks {BackupText.List([.. set.Except(names)])}"));
        var cut = names.ConvertAll(name => available[name]);
        try
        {
            await outboxes.CaptureCutAsync(names, () => Task.WhenAll(Staggered.Start(cut, group => group.FreezeAsync())))
                .ConfigureAwait(false);
            return cut;
        }
        catch (BackupException e)
        {
            // A hold is a write, which groups with full disks refuse although they can be read.
            if (!AllowsPartial) throw new BackupException($"cannot back up groups {BackupText.List(names)} together: {e.Message}");
            foreach (var group in cut) group.Release();
            return WithoutCut("they could not be captured together");
        }

        List<IGroupReader> WithoutCut(string why)
        {
            _warnings.Add(MessageGraph.NoCut(names, why));
            return [];
        }
    }

    private async Task<BackupInfo> WriteFileAsync(PaxosNode node, List<IGroupReader> groups, List<string> missing,
        IReadOnlyList<IReadOnlyList<string>> connected)
    {
        var cluster = node.Placement?.State.Map is { } map ? ClusterInfo.Of(map) : null;
        var header = new BackupHeader(BackupHeader.CurrentFormat)
        {
            Created = DateTimeOffset.UtcNow,
            Cluster = cluster,
            OwnStorage = node.Storage.CanReopen,
            PossiblyStale = consistency == BackupConsistency.PossiblyStale,
            Groups = [.. groups.Select(group => group.Group)],
            Missing = missing.Count > 0 ? missing : null,
            Connected = connected.Count > 0 ? connected : null,
            Layouts = _layouts.Count > 0 ? _layouts : null,
            Warnings = _warnings.Count > 0 ? _warnings : null,
        };
        await WriteAsync(header.ToLine()).ConfigureAwait(false);
        var saved = new List<BackupGroupInfo>();
        foreach (var group in groups) saved.Add(await WriteGroupAsync(group).ConfigureAwait(false));
        await WriteAsync(_hash.GetCurrentHash()).ConfigureAwait(false);
        await destination.FlushAsync(cancellationToken).ConfigureAwait(false);
        return new BackupInfo(saved, consistency, header.Created)
        {
            Cluster = cluster,
            MissingGroups = header.Missing ?? [],
            Warnings = header.Warnings ?? [],
        };
    }

    private async Task<List<IGroupReader>> PassBarriersAsync(List<IGroupReader> groups)
    {
        var barriers = Staggered.Start(groups, group => group.PassBarrierAsync());
        await Task.WhenAll(barriers).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        try
        {
            // In order, so that the error names the first group that failed, and not the fastest.
            foreach (var barrier in barriers) await barrier.ConfigureAwait(false);
            return groups;
        }
        catch (BackupException) when (AllowsPartial && barriers.Exists(barrier => barrier.IsCompletedSuccessfully))
        {
            return [.. groups.Where((_, index) => barriers[index].IsCompletedSuccessfully)];
        }
    }

    // A restored cluster places its groups afresh, so the placement group is left out.
    private IEnumerable<(string? Set, IGroupReader Reader)> Configured(PaxosNode node) =>
        from settings in node.Settings.CurrentGroups
        where settings.Placed?.Name != ClusterMap.PlacementGroup
        select (settings.PartOf, settings.Placed is { } placed
            ? (IGroupReader)new PlacedGroupReader(node, new(settings.Group, settings.StateMachineName), () => placed.View,
                settings.CallTimeout, consistency, cancellationToken)
            : new LocalGroupReader(node[settings.Group], consistency, cancellationToken));

    // Other nodes may run state machines or entities that this one does not know.
    private IEnumerable<(string? Set, IGroupReader Reader)> OnlyInPlacement(PaxosNode node)
    {
        if (node.Placement is not { State.Map: { } map } placement) yield break;
        var own = node[ClusterMap.PlacementGroup].Settings;
        foreach (var set in map.UsedSets.ExceptBy(node.Settings.Groups.Select(group => group.PartOf ?? group.Group), set => set.Name))
            if (map.GroupsOf(set).Any(group => group.Stage == GroupStage.Established) && !IsEmptyAndDown(set))
                foreach (var name in set.GroupNames)
                    yield return (set.Count == 0 ? null : set.Name,
                        new PlacedGroupReader(node, new(name, set.StateMachine), () => Locate(name), own.CallTimeout, consistency,
                            cancellationToken));

        // A rollback is removing it.
        bool IsEmptyAndDown(GroupSet set) =>
            set.IsUnwritten && !map.GroupsOf(set).All(Capacity.Of(map, placement.State.Locations.Answers).HasMajority);

        GroupView Locate(string name)
        {
            var latest = placement.State;
            return new GroupView(latest.Map!.Groups[name], latest.Locations.Nodes, latest.Locations.Unreachable, IsUnmanaged: false);
        }
    }

    private static List<IGroupReader> Select(List<(string? Set, IGroupReader Reader)> all, IReadOnlyCollection<string>? names)
    {
        if (names is null or { Count: 0 }) return all.ConvertAll(group => group.Reader);
        if (names.FirstOrDefault(name => !all.Exists(group => IsNamed(group, name))) is { } unknown)
            throw new ArgumentException(
                $"this node has no group \"{unknown}\": it has {BackupText.List([.. all.Select(group => group.Reader.Group.Name)])}");
        return [.. all.Where(group => names.Any(name => IsNamed(group, name))).Select(group => group.Reader)];

        static bool IsNamed((string? Set, IGroupReader Reader) group, string name) => group.Reader.Group.Name == name || group.Set == name;
    }

    private async Task<BackupGroupInfo> WriteGroupAsync(IGroupReader reader)
    {
        var (bytes, end) = (0L, Array.Empty<byte>());
        var slotOut = await reader.CopyAsync(chunk =>
        {
            bytes += chunk.Length;
            end = [.. end, .. chunk.Span[^Math.Min(chunk.Length, StateStream.ChecksumSize)..]];
            end = end[^Math.Min(end.Length, StateStream.ChecksumSize)..];
            return WriteAsync(chunk);
        }).ConfigureAwait(false);
        reader.Release();
        return new BackupGroupInfo(reader.Group.Name, reader.Group.StateMachine, slotOut, bytes, Convert.ToHexStringLower(end));
    }

    private async Task WriteAsync(ReadOnlyMemory<byte> bytes)
    {
        _hash.Append(bytes.Span);
        var write = Deadline.TryAsync(cancel => destination.WriteAsync(bytes, cancel).AsTask(), WriteTimeout, cancellationToken);
        if (!await write.ConfigureAwait(false))
            throw new BackupException($"the backup was abandoned: its destination accepted no data for {WriteTimeout.TotalSeconds} s");
    }
}
