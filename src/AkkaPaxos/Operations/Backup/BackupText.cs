using System.Globalization;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.Node;

/// <summary>What the commands of the program and of a host print about backups.</summary>
internal static class BackupText
{
    private const int MaxListed = 16;

    /// <summary>One line per group, and more if the backup is partial, may be stale, or is not a consistent cut.</summary>
    /// <param name="path">The file.</param>
    /// <param name="backup">Its summary.</param>
    /// <param name="details">More about a group's state, ending in a comma and a space.</param>
    public static IEnumerable<string> Describe(string path, BackupInfo backup, Func<BackupGroupInfo, string>? details = null)
    {
        foreach (var group in backup.Groups)
            yield return $"{path}: {(group.Name == "" ? "unnamed group" : $"group {group.Name}")}, before slot {group.SlotOut}, "
                + $"{details?.Invoke(group)}{Number(group.Bytes)} bytes, checksum {group.Checksum}"
                + (group.StateMachine is null ? "" : $", state machine {group.StateMachine}");
        if (backup.Cluster is { } cluster) yield return $"{path}: cluster {cluster}, {cluster.Lineage}";
        if (backup.Created is { } created) yield return $"{path}: saved at {Time(created)}";
        if (backup.Consistency == BackupConsistency.PossiblyStale) yield return $"{path}: {PossiblyStale}";
        if (backup.MissingGroups.Count > 0) yield return $"{path}: partial: it lacks {string.Join(", ", backup.MissingGroups)}";
        foreach (var warning in backup.Warnings) yield return $"{path}: {warning}";
    }

    /// <summary>Describes a backup that no majority has confirmed.</summary>
    public const string PossiblyStale = "possibly stale: it is one node's local state, and may lack acknowledged writes";

    /// <summary>What was written, and what to do next. The warnings are not included.</summary>
    public static IEnumerable<string> Describe(RestoreResult result)
    {
        yield return result.IsRecovery ? $"recovered {result.DataDirectory} from {result.Source}"
            : $"restored {result.DataDirectory} with {Number(result.Groups.Sum(group => group.Bytes))} bytes of state from {result.Source}";
        foreach (var group in result.Groups)
            yield return $"group {group.Name}: next slot {group.SlotOut}"
                + (result.IsRecovery ? $", including {Number(group.ReplayedSlots)} accepted slots from the journal" : "")
                + (result.IsRecovery || group.Source != result.Source ? $"; from {group.Source}, {LastWrite(group.LastWrite)}" : "")
                + (group.Revision is { } at ? $"; the store continues at revision {at}, or later, so watching clients will reload" : "");
        if (result.RequiredNodes.Except([result.Node]).ToList() is [_, ..] others)
            yield return $"required: run the same command for {Located(others)} before starting {(others.Count > 1 ? "them" : "it")}";
        if (result.Members.Select(member => member.Id).Except([.. result.RequiredNodes, result.Node]).ToList() is [_, ..] joining)
            yield return $"start {Located(joining)} with an empty data directory; fewer disks hold the data until all nodes vote";
        foreach (var note in result.Notes) yield return note;

        string Located(List<NodeId> nodes) => $"{NodeNames.Of(nodes)} ("
            + string.Join(", ", result.Members.Where(member => nodes.Contains(member.Id)).Select(member => member.Address.Split('@')[^1]))
            + ")";
    }

    public static string LastWrite(DateTimeOffset? time) => time is { } at ? $"last written at {Time(at)}" : "last write unknown";

    public static string Time(DateTimeOffset time) => time.UtcDateTime.ToString("u", CultureInfo.InvariantCulture);

    public static string Number(long number) => number.ToString("N0", CultureInfo.InvariantCulture);

    /// <summary>Names, of which only the first are shown if there are many.</summary>
    public static string List(IReadOnlyList<string> names) => names.Count <= MaxListed ? string.Join(", ", names)
        : $"{string.Join(", ", names.Take(MaxListed / 2))} and {names.Count - MaxListed / 2} more";
}
