using AkkaPaxos.Placement;

namespace AkkaPaxos;

/// <summary>Identifies a cluster with placed groups, in its status and in its backups.</summary>
/// <param name="Id">Drawn at its bootstrap, as 16 hexadecimal digits. A restore or an offline recovery starts a new cluster.</param>
/// <param name="Name">The name that most of its nodes give it; empty if none does.</param>
/// <param name="Lineage">How it began, in one line.</param>
/// <param name="Ancestors">The IDs of the clusters that its data comes from, latest first.</param>
public sealed record ClusterInfo(string Id, string Name, string Lineage, IReadOnlyList<string> Ancestors)
{
    internal static ClusterInfo Of(ClusterMap map) => new(ClusterId.Format(map.Cluster), map.Names.FirstOrDefault()?.Text ?? "",
        map.Lineage.Describe(), [.. map.Lineage?.Ancestors.Select(ClusterId.Format) ?? []]);

    /// <summary>Whether a backup is of this cluster or of an ancestor. One that does not record its cluster may be.</summary>
    internal bool IsOrDescendsFrom(ClusterInfo? saved) => saved is null || saved.Id == Id || Ancestors.Contains(saved.Id);

    /// <summary>Why a backup cannot supply groups of this cluster; null if it can.</summary>
    internal string? WhyForeign(ClusterInfo? saved, string location) => IsOrDescendsFrom(saved) ? null
        : $"{location} is a backup of cluster {saved}, but this data belongs to cluster {this}; use a backup of this cluster";

    /// <summary>The name and the ID.</summary>
    public override string ToString() => Name == "" ? Id : $"{Name} ({Id})";
}
