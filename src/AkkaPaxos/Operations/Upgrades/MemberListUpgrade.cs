using AkkaPaxos.Consensus;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Node;

/// <summary>The upgrade of a state machine or entity type with a member list, as one of its members sees it.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Groups">Its groups.</param>
internal sealed record MemberListUpgrade(string Name, IReadOnlyList<GroupRuntime> Groups)
{
    /// <summary>The highest version that a member has reported.</summary>
    public int Newest => Groups.Max(NewestIn);

    /// <summary>What the upgrade to <see cref="Newest"/> waits for, apart from an operator; null if nothing.</summary>
    public string? Obstacle
    {
        get
        {
            var newest = Newest;
            return Members((group, node) => !IsRunning(group, node)) is { } down ? $"node {down} to be ready, or removed"
                : Members((group, node) => VersionOf(group, node) < newest) is { } older ? $"node {older} to get the release"
                : null;
        }
    }

    public UpgradeStatus? Status => UpgradeStatus.Of(Name,
        [.. Groups.Select(group => group.RunningState?.GroupVersion).OfType<GroupVersion>().Select(v => (v.Current, v.Attempted))],
        Newest, Groups.Any(group => group.Versions.IsHeld), Obstacle);

    public static IEnumerable<MemberListUpgrade> All(NodeRuntime node) => node.AllGroups
        .Where(group => group.Settings.Placed is null && !group.IsRemoved).GroupBy(group => group.Settings.PartOf ?? group.Settings.Group)
        .Select(set => new MemberListUpgrade(set.Key, [.. set]));

    /// <summary>That of a group's type, if the group has a member list and is behind; otherwise null.</summary>
    public static UpgradeStatus? StatusOf(GroupRuntime group) =>
        group.Settings.Placed is null && group.RunningState?.GroupVersion.Current < NewestIn(group)
            ? All(group.Node).FirstOrDefault(upgrade => upgrade.Groups.Contains(group))?.Status : null;

    // A member that is down may return with any release.
    private static int NewestIn(GroupRuntime group) => group.Settings.Membership.Latest.Ids.Where(node => IsRunning(group, node))
        .Select(node => VersionOf(group, node)).Append(group.Release.Version).Max();

    private static int VersionOf(GroupRuntime group, NodeId node) =>
        node == group.Settings.NodeId ? group.Release.Version : group.Versions.Of(node);

    private static bool IsRunning(GroupRuntime group, NodeId node) =>
        node == group.Settings.NodeId ? group.Versions.OwnStage == ReleaseStage.Running : group.Versions.IsRunning(node);

    private string? Members(Func<GroupRuntime, NodeId, bool> condition) =>
        Groups.SelectMany(group => group.Settings.Membership.Latest.Ids.Where(node => condition(group, node))).Distinct().Order().ToList()
            is [_, ..] nodes ? string.Join(", ", nodes) : null;
}
