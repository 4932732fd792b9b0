using System.Globalization;
using System.IO.Hashing;
using System.Text;
using AkkaPaxos.Placement;
using Kind = AkkaPaxos.Placement.Proto.Lineage.Types.Kind;
using Proto = AkkaPaxos.Placement.Proto;

namespace AkkaPaxos.Node;

/// <summary>Derives the lineage of a cluster that is restored or recovered. Every node computes the same one by itself.</summary>
internal static class RestoredOrigin
{
    private const int MaxAncestors = 32;

    public static IEnumerable<Proto.Layout> LayoutsOf(IStateSource source) =>
        source.Layouts.Select(layout => new Proto.Layout { Set = layout.Set, Offset = layout.Offset, Count = layout.Count });

    /// <summary>The layouts of the placed entity types among these groups.</summary>
    public static IEnumerable<Proto.Layout> LayoutsOf(IEnumerable<PaxosSettings> groups) =>
        from settings in groups
        where settings is { Placed: not null, PartOf: not null }
        group settings.Group by settings.PartOf! into set
        let range = GroupRange.Spanning(set.Key, set)
        select new Proto.Layout { Set = set.Key, Offset = range.Offset, Count = range.Count };

    /// <param name="main">The backup or the surviving disks.</param>
    /// <param name="positions">Each restored group, as its source has it.</param>
    /// <param name="members">The addresses of the new cluster's nodes.</param>
    /// <param name="options">The options.</param>
    public static Proto.Origin Of(IStateSource main, IEnumerable<(string Group, SourcePosition? At)> positions, IEnumerable<string> members,
        RestoreOptions options)
    {
        var origin = new Proto.Origin { Members = { members } };
        var ancestors = main.Cluster is { } cluster ? cluster.Ancestors.Prepend(cluster.Id).Take(MaxAncestors) : [];
        var data = positions.OrderBy(group => group.Group, StringComparer.Ordinal).Select(group =>
            FormattableString.Invariant($"{group.Group} {group.At?.EndSlot} {group.At?.Epoch} {group.At?.LastWrite?.UtcTicks}"));
        var text = FormattableString.Invariant($"{main.Cluster?.Id} {options.EpochIncrement} {options.RevisionIncrement} ")
            + string.Join(' ', origin.Members.Concat(data));
        origin.Lineage = new()
        {
            Kind = main.Survivor is null ? Kind.Restore : Kind.Recovery,
            Ancestors = { ancestors.Select(id => ulong.Parse(id, NumberStyles.HexNumber, CultureInfo.InvariantCulture)) },
            Source = XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(text)) | 1,
            SavedAt = (main as BackupFile)?.Info.Created?.ToUnixTimeSeconds() ?? 0,
        };
        if (main is SurvivingDisks { Map: { } map } disks)
            origin.Lineage.Predecessors.Add((map.Lineage?.Predecessors ?? []).Take(MaxAncestors - 1).Prepend(new()
            {
                Cluster = map.Cluster,
                Survivors = { disks.Owners.ToProto() },
                Name = map.Names.FirstOrDefault()?.ToProto(),
            }));
        return origin;
    }
}
