using Kind = AkkaPaxos.Placement.Proto.Lineage.Types.Kind;

namespace AkkaPaxos.Placement;

/// <summary>How many voters a restored or recovered placed group needs before it takes writes.</summary>
internal static class RestoredGroups
{
    /// <summary>Why a group takes no writes yet, by a map, which does not show whether it has had enough voters before.</summary>
    public static string? WhyWritesWait(GroupSet own, ClusterMap map, GroupRecord group) =>
        ReplicasOf(own, group.Name, map, origin: null) is var replicas && Suffice(group.Voters.Count, replicas) ? null
        : Describe(group.Set, group, replicas);

    public static string Describe(string set, GroupRecord? group, int replicas) =>
        $"a restored group takes no writes until it has spread to more of its {replicas} replicas; start more nodes, "
        + (group?.Recovery?.Absent.IsEmpty == false ? "free those with fenced replicas with `akkapaxos placement discard NODE`, " : "")
        + $"or lower that number with `akkapaxos placement replicas {set} N`";

    /// <summary>The number of replicas that a restored or recovered placed group is meant to have; 0 for any other group.</summary>
    /// <param name="own">Its set, as this node's settings have it.</param>
    /// <param name="group">Its name.</param>
    /// <param name="map">The placement; null if the node has none.</param>
    /// <param name="origin">Where this node's data was restored from; null if it was not.</param>
    public static int ReplicasOf(GroupSet own, string group, ClusterMap? map, Proto.Origin? origin)
    {
        if (group == ClusterMap.PlacementGroup) return 0; // its writes spread the other groups, and itself
        var agreed = map?.Sets.GetValueOrDefault(own.Name)?.Replicas ?? own.Replicas;
        if (map?.Groups.GetValueOrDefault(group)?.Recovery is not null) return agreed;
        // An operator who raises the number after a restore does not want the writes to wait for it.
        return (map is null ? origin?.Lineage : map.Lineage)?.Kind is Kind.Restore or Kind.Recovery ? Math.Min(agreed, own.Replicas) : 0;
    }

    // Majorities of three and two are equally large.
    public static bool Suffice(int voters, int replicas) => voters / 2 >= replicas / 2;
}
