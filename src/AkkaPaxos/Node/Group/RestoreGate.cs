using AkkaPaxos.Consensus;
using AkkaPaxos.Placement;
using static AkkaPaxos.Placement.RestoredGroups;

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
    /// <param name="replicas">See <see cref="RestoredGroups.ReplicasOf"/>; null for a member list, whose learners count.</param>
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
            + $"{NodeNames.Of(missing)} without data, or run `akkapaxos member remove` for members that will not return";
    }

    private static bool IsRecovery(Configuration founding) => founding.Version == 0 && founding.Voters.Count < founding.Members.Count;
}
