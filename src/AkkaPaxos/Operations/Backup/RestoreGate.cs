using AkkaPaxos.Consensus;
using AkkaPaxos.Placement;
using Kind = AkkaPaxos.Placement.Proto.Lineage.Types.Kind;

namespace AkkaPaxos.Node;

/// <summary>
/// A restore or recovery may start a group with a single voter. Its replicas propose no command until a quorum is as large as a majority of
/// the replicas that the user asked for, so that losing that node loses no acknowledged write. Reads and membership changes proceed.
/// </summary>
/// <remarks>One configuration with enough voters ends the wait, so a group that later loses voters serves like any other.</remarks>
internal static class RestoreGate
{
    /// <summary>Whether a group's replica may propose commands for a slot.</summary>
    public static bool TakesWrites(PaxosSettings group, long slot) => group.Placed is { } placed
        ? TakesWrites(group.Membership, slot, placed.View.RestoredReplicas) : TakesWrites(group.Membership, slot, replicas: null);

    /// <param name="membership">The group's configurations.</param>
    /// <param name="slot">The slot.</param>
    /// <param name="replicas">See <see cref="ReplicasOf"/>; null for a member list, whose missing voters are learners that return.</param>
    internal static bool TakesWrites(Membership membership, long slot, int? replicas)
    {
        var isRestored = replicas is null ? IsRecovery(membership.Founding.Latest) : replicas > 0;
        if (!isRestored) return true;
        var entries = membership.History.Entries;
        for (var index = entries.Count - 1; index >= 0; index--)
        {
            var (from, configuration, _) = entries[index];
            var wanted = replicas ?? configuration.Members.Count(member => member.Votes || member.Returns);
            if (from <= slot && Suffice(configuration.Voters.Count, wanted)) return true;
        }
        return false;
    }

    /// <summary>Why a group takes no writes yet, and what to do; null if it takes them.</summary>
    public static string? WhyWritesWait(PaxosSettings group)
    {
        if (TakesWrites(group, long.MaxValue)) return null;
        // A node that only routes to a placed group does not know its configurations.
        if (group.Placed is { View: var view } placed)
            return Suffice(view.Record?.Voters.Count ?? 0, view.RestoredReplicas) ? null
                : Describe(placed.Set.Name, view.Record, view.RestoredReplicas);
        var missing = group.Membership.Members.Where(member => member.Returns).Select(member => member.Id).ToList();
        return "a recovered group takes no writes until more members vote; start "
            + $"{BackupText.Nodes(missing)} without data, or run `akkapaxos member remove` for members that will not return";
    }

    /// <summary>The same by the map, which does not show whether the group has had enough voters before.</summary>
    public static string? WhyWritesWait(GroupSet own, ClusterMap map, GroupRecord group) =>
        ReplicasOf(own, group.Name, map, origin: null) is var replicas && Suffice(group.Voters.Count, replicas) ? null
        : Describe(group.Set, group, replicas);

    private static string Describe(string set, GroupRecord? group, int replicas) =>
        $"a restored group takes no writes until it has spread to more of its {replicas} replicas; start more nodes, "
        + (group?.Recovery?.Absent.IsEmpty == false ? "free those with fenced replicas with `akkapaxos placement discard NODE`, " : "")
        + $"or lower that number with `akkapaxos placement replicas {set} N`";

    /// <summary>The number of replicas that a restored or recovered placed group is meant to have; 0 for any other group.</summary>
    /// <param name="own">Its set, as this node's settings have it.</param>
    /// <param name="group">Its name.</param>
    /// <param name="map">The placement; null if the node has none.</param>
    /// <param name="origin">Where this node's data was restored from; null if it was not.</param>
    public static int ReplicasOf(GroupSet own, string group, ClusterMap? map, Placement.Proto.Origin? origin)
    {
        if (group == ClusterMap.PlacementGroup) return 0; // its writes spread the other groups, and itself
        var agreed = map?.Sets.GetValueOrDefault(own.Name)?.Replicas ?? own.Replicas;
        if (map?.Groups.GetValueOrDefault(group)?.Recovery is not null) return agreed;
        // An operator who raises the number after a restore does not want the writes to wait for it.
        return (map is null ? origin?.Lineage : map.Lineage)?.Kind is Kind.Restore or Kind.Recovery ? Math.Min(agreed, own.Replicas) : 0;
    }

    private static bool IsRecovery(Configuration founding) => founding.Version == 0 && founding.Voters.Count < founding.Members.Count;

    // Majorities of three and two are equally large.
    private static bool Suffice(int voters, int replicas) => voters / 2 >= replicas / 2;
}
