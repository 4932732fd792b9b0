using AkkaPaxos.Consensus;

namespace AkkaPaxos.Node;

/// <summary>Takes some groups from a backup, so that the others keep their latest writes.</summary>
/// <param name="latest">The surviving disks, or a recent backup.</param>
/// <param name="backup">The backup.</param>
/// <param name="compared">The wanted groups that the backup has.</param>
/// <param name="taken">Those of them to take from it.</param>
internal sealed class CombinedSource(IStateSource latest, BackupFile backup, IReadOnlyList<string> compared, IReadOnlyList<string> taken)
    : IStateSource
{
    public string Location => $"{latest.Location} + {backup.Location}";

    public IReadOnlyList<string> Groups { get; } = [.. latest.Groups.Union(compared)];

    public IReadOnlyList<string> GroupsElsewhere { get; } = [.. latest.GroupsElsewhere.Except(compared)];

    public NodeId? Survivor => latest.Survivor;

    public ClusterInfo? Cluster => latest.Cluster;

    public IReadOnlyList<BackupHeader.Layout> Layouts => latest.Layouts;

    public IReadOnlyList<string> Warnings => taken.Count == 0
        ? [.. latest.Warnings, $"{backup.Location} is not used, because none of its groups is missing or named by --roll-back"
            + (Survivor is null ? "" : ", or newer than the disks")]
        : [.. latest.Warnings, .. backup.Warnings, .. taken.Select(group =>
            $"group {group} is taken from {backup.Location}; its writes after {SavedAt} are lost")];

    private string SavedAt => backup.Info.Created is { } created ? BackupText.Time(created) : "that";

    public SourceGroup Read(string group) => SourceOf(group).Read(group);

    public SourcePosition? PositionOf(string group) => SourceOf(group).PositionOf(group);

    private IStateSource SourceOf(string group) => taken.Contains(group) ? backup : latest;
}
