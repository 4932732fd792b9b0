using System.Globalization;
using Kind = AkkaPaxos.Placement.Proto.Lineage.Types.Kind;

namespace AkkaPaxos.Placement;

/// <summary>Interprets a <see cref="Proto.Lineage"/>, which is null for a cluster that an earlier release has bootstrapped.</summary>
internal static class Lineages
{
    /// <summary>How the cluster has replaced another one by recovery; null if it has not.</summary>
    public static Proto.Predecessor? FindPredecessor(this Proto.Lineage? lineage, ulong cluster) =>
        lineage?.Predecessors.FirstOrDefault(predecessor => predecessor.Cluster == cluster);

    /// <summary>Whether the cluster's data comes from another one.</summary>
    public static bool DescendsFrom(this Proto.Lineage? lineage, ulong cluster) => lineage?.Ancestors.Contains(cluster) == true;

    /// <summary>A set with the groups that the cluster's restore has given it.</summary>
    public static GroupSet AsRestored(this Proto.Lineage? lineage, GroupSet set) =>
        lineage?.Layouts.FirstOrDefault(layout => layout.Set == set.Name) is { } restored
            ? set with { Offset = restored.Offset, Count = restored.Count, HasDefaultCount = false } : set;

    public static string Describe(this Proto.Lineage? lineage)
    {
        var parent = lineage?.Ancestors is [var latest, ..] ? $" of cluster {ClusterId.Format(latest)}" : "";
        return lineage?.Kind switch
        {
            Kind.Bootstrap => "bootstrapped by its nodes",
            Kind.Init => "created by init",
            Kind.Restore => $"restored from a backup{parent}" + (lineage.SavedAt == 0 ? ""
                : $" saved at {DateTimeOffset.FromUnixTimeSeconds(lineage.SavedAt).ToString("u", CultureInfo.InvariantCulture)}"),
            Kind.Recovery => $"recovered from disks{parent}",
            _ => "created by an earlier release",
        };
    }
}
