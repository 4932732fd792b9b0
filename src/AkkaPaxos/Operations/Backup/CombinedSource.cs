using AkkaPaxos.Consensus;

namespace AkkaPaxos.Node;

/// <summary>Takes some groups from an earlier backup, so that the others keep their latest writes.</summary>
/// <param name="latest">The surviving disks, or a recent backup.</param>
/// <param name="backup">The earlier backup.</param>
/// <param name="taken">The groups to take from it.</param>
internal sealed class CombinedSource(IStateSource latest, BackupFile backup, IReadOnlyList<string> taken) : IStateSource
{
    public string Location => $"{latest.Location} + {backup.Location}";

    public IReadOnlyList<string> Groups { get; } = [.. latest.Groups.Union(taken)];

    public IReadOnlyList<string> GroupsElsewhere { get; } = [.. latest.GroupsElsewhere.Except(taken)];

    public NodeId? Survivor => latest.Survivor;

    public IReadOnlyList<string> Warnings => taken.Count == 0
        ? [.. latest.Warnings, $"{backup.Location} is not used, because none of its groups is missing or named by --roll-back"]
        : [.. latest.Warnings, .. backup.Warnings, .. taken.Select(group =>
            $"group {group} is taken from {backup.Location}; its writes after {backup.Info.Created?.ToString("u") ?? "that"} are lost")];

    public SourceGroup Read(string group) => taken.Contains(group) ? backup.Read(group) : latest.Read(group);
}
