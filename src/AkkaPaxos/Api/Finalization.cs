using Akka.Event;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Placement;

namespace AkkaPaxos.Node;

/// <summary>One call of <see cref="PaxosUpgrades.FinalizeAsync"/>. It changes nothing unless every selected upgrade can proceed.</summary>
/// <param name="node">The node.</param>
/// <param name="name">The selected type or group; null for all.</param>
internal sealed class Finalization(NodeExtension node, string? name)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly List<string> _names = [];
    private readonly Dictionary<GroupRuntime, int> _listed = []; // the groups with a member list, and their targets
    private readonly Dictionary<string, int> _placed = [];
    private readonly List<Placement.Proto.Change> _changes = [];
    private bool _isKnown = name is null;

    /// <returns>The groups that have upgraded.</returns>
    public async Task<IReadOnlyList<string>> RunAsync(CancellationToken cancellationToken)
    {
        foreach (var upgrade in MemberListUpgrade.All(node.Node)) Select(upgrade);
        var map = node.Placement is { } placement ? await SelectPlacedAsync(placement, cancellationToken).ConfigureAwait(false) : null;
        if (!_isKnown) throw Refuse($"no type or group is named \"{name}\"; the types are {string.Join(", ", _names)}");

        if (_changes.Count > 0) await node.Placement!.ChangeAsync(map!, _changes, Refuse, cancellationToken).ConfigureAwait(false);
        List<string> groups = [.. _listed.Keys.Select(group => group.Settings.Group), .. _placed.Keys];
        if (groups.Count > 0) node.Node.Logger.Warning("an operator is finalizing the upgrade of {0}", BackupText.List(groups));
        try
        {
            foreach (var (group, version) in _listed) Allow(group, version);
            await WaitAsync(cancellationToken).ConfigureAwait(false);
            return groups;
        }
        finally
        {
            // Otherwise the permission would apply to a later deployment.
            foreach (var group in _listed.Keys) Allow(group, 0);
        }
    }

    private static UpgradeRefusedException Refuse(string reason) => new(reason);

    private static void Allow(GroupRuntime group, int version)
    {
        group.Versions.Finalizing = version;
        group.Work.Request(Review.Local);
    }

    private void Select(MemberListUpgrade upgrade)
    {
        var newest = upgrade.Newest;
        var behind = Choose(upgrade.Name, upgrade.Groups, group => group.Settings.Group)
            .FindAll(group => !(group.RunningState?.GroupVersion.Current >= newest) && newest > 1);
        if (behind.Count > 0) RequireNoObstacle(upgrade.Name, newest, upgrade.Obstacle);
        foreach (var group in behind) _listed[group] = newest;
    }

    private async Task<ClusterMap> SelectPlacedAsync(PaxosPlacement placement, CancellationToken cancellationToken)
    {
        var map = await placement.ReadForChangeAsync(Refuse, cancellationToken).ConfigureAwait(false);
        var survey = await placement.SurveyAsync(cancellationToken).ConfigureAwait(false);
        foreach (var upgrade in SetUpgrade.All(map, survey.Answers))
        {
            var behind = Choose(upgrade.Set.Name, [.. map.GroupsOf(upgrade.Set)], group => group.Name)
                .FindAll(group => group.Stage == GroupStage.Established && survey.VersionOf(group) < upgrade.Newest && upgrade.Newest > 1);
            foreach (var group in behind) _placed[group.Name] = upgrade.Newest;
            if (behind.Count == 0 || upgrade.Finalize(name == upgrade.Set.Name ? "" : name ?? "") is not { } change) continue;
            RequireNoObstacle(upgrade.Set.Name, upgrade.Newest, upgrade.Obstacle);
            _changes.Add(change);
        }
        return map;
    }

    private List<T> Choose<T>(string type, IReadOnlyList<T> groups, Func<T, string> nameOf)
    {
        _names.Add(type);
        List<T> chosen = [.. groups.Where(group => name is null || name == type || name == nameOf(group))];
        _isKnown |= chosen.Count > 0;
        return chosen;
    }

    private static void RequireNoObstacle(string type, int version, string? obstacle)
    {
        if (obstacle is not null) throw Refuse($"nothing was finalized, because version {version} of {type} waits for {obstacle}");
    }

    private async Task WaitAsync(CancellationToken cancellationToken)
    {
        var behind = "a group";
        var isDone = await Deadline.TryAsync(async cancel =>
        {
            while (await FindBehindAsync(cancel).ConfigureAwait(false) is { } group)
            {
                behind = $"group {group}";
                await Task.Delay(PollInterval, cancel).ConfigureAwait(false);
            }
        }, Timeout, cancellationToken).ConfigureAwait(false);
        if (!isDone)
            throw new OutcomeUnknownException($"{behind} has not upgraded within {Timeout.TotalSeconds} s, and still may; "
                + "`akkapaxos status` shows whether its upgrade has failed, and otherwise finalize again");
    }

    private async Task<string?> FindBehindAsync(CancellationToken cancellationToken)
    {
        foreach (var (group, target) in _listed)
            if (group.RunningState?.GroupVersion is var version && !(version?.Current >= target))
                return version?.Attempted >= target && version.Failure is { } failure
                    ? throw new OutcomeUnknownException($"group {group.Settings.Group} stays at version {version.Current}, and others may "
                        + $"have upgraded: {failure.OneLine()}; deploy a fix with a higher version")
                    : group.Settings.Group;
        if (_placed.Count == 0) return null;
        var status = await node.Placement!.GetStatusAsync(cancellationToken).ConfigureAwait(false);
        return status.Groups.FirstOrDefault(group => group.Version < _placed.GetValueOrDefault(group.Name))?.Name;
    }
}
