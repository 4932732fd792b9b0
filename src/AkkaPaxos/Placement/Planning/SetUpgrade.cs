using AkkaPaxos.Consensus;

namespace AkkaPaxos.Placement;

/// <summary>
/// Decides when the groups of a set get a higher version: once every node that runs the set has it, so that an unfinished deployment can
/// be rolled back. The master records that in the map, or an operator does if a node holds upgrades.
/// </summary>
internal sealed class SetUpgrade
{
    private readonly ClusterMap _map;
    private readonly GroupSet _set;
    private readonly SortedDictionary<NodeId, Proto.SetRelease> _releases = [];
    private readonly List<NodeId> _absent;

    /// <param name="map">The current map.</param>
    /// <param name="set">One of its sets.</param>
    /// <param name="answers">The latest answers of the reachable nodes.</param>
    public SetUpgrade(ClusterMap map, GroupSet set, IReadOnlyDictionary<NodeId, Located> answers)
    {
        (_map, _set) = (map, set);
        foreach (var (node, answer) in answers.Where(answer => !answer.Value.Presence.IsRouter))
            if (answer.Presence.Releases.FirstOrDefault(release => release.Set == set.Name) is { } release) _releases[node] = release;
        _absent = [.. map.Nodes.Values.Where(node => !answers.ContainsKey(node.Id) && IsExpectedBack(node)).Select(node => node.Id)];

        // A node that omits the set may return with any release too.
        bool IsExpectedBack(NodeRecord node) => node is { IsDraining: false, Standing: NodeStanding.Member or NodeStanding.Extra }
            && (node.Sets.Contains(set.Name) || map.GroupsOf(set).Any(group => group.HasMember(node.Id)));
    }

    public GroupSet Set => _set;

    /// <summary>The highest version that any reachable node supports.</summary>
    public int Newest => _releases.Values.Max(release => (int?)release.Version) ?? 0;

    public bool IsHeld => _releases.Values.Any(release => release.IsHeld);

    /// <summary>Whether all reachable nodes have a higher version, so that the upgrade follows without an operator.</summary>
    public bool IsImminent => !IsHeld && Groups.Any(group => group.Version < Common);

    /// <summary>What the upgrade to <see cref="Newest"/> waits for, apart from an operator; null if nothing.</summary>
    public string? Obstacle => Nodes(release => release.Version < Newest) is { } older ? $"{older} to get the release" : Unsettled;

    private int Common => _releases.Values.Min(release => (int?)release.Version) ?? 0;

    private string? Unsettled =>
        !_map.TracksDeployments ? "the nodes of the placement group to get this release of AkkaPaxos"
        : _absent.Count > 0 ? $"{Describe(_absent)} to return, be drained, or be gone for akkapaxos.placement.repair-after"
        : Nodes(release => release.IsPending) is { } pending ? $"{pending} to be ready"
        : _set.Regrouping is not null ? "the regrouping to end"
        : null;

    private IEnumerable<GroupRecord> Groups => _map.VersionedGroupsOf(_set);

    /// <summary>The upgrades of all sets that have versions. The library's own groups upgrade with their members.</summary>
    public static IEnumerable<SetUpgrade> All(ClusterMap map, IReadOnlyDictionary<NodeId, Located> answers) =>
        map.UsedSets.Where(set => GroupSet.IsOfService(set.Name)).Select(set => new SetUpgrade(map, set, answers));

    /// <summary>The master's next change; null if there is none.</summary>
    public Proto.Change? Plan()
    {
        if (_releases.Count == 0 || !Groups.Any()) return null;
        // Adopted, restored and recovered groups bring their version with them.
        if (_releases.Values.Max(release => release.InForce) is var found && found > _map.HighestVersionOf(_set))
            return new() { Upgrade = new() { Set = _set.Name, Version = found, IsFound = true } };
        return IsImminent && Unsettled is null ? ChangeTo(Common) : null;
    }

    /// <summary>An operator's change to <see cref="Newest"/>. Check <see cref="Obstacle"/> first.</summary>
    /// <param name="group">One of the set's groups; empty for all.</param>
    /// <returns>Null if the map has that version already.</returns>
    public Proto.Change? Finalize(string group = "") =>
        Groups.Any(record => record.Version < Newest && (group.Length == 0 || record.Name == group)) ? ChangeTo(Newest, group) : null;

    private Proto.Change ChangeTo(int version, string group = "") =>
        new() { Upgrade = new() { Set = _set.Name, Version = version, Group = group } };

    private string? Nodes(Func<Proto.SetRelease, bool> condition) =>
        _releases.Where(node => condition(node.Value)).Select(node => node.Key).ToList() is [_, ..] nodes ? Describe(nodes) : null;

    // Operators of a placed cluster know its nodes by their addresses.
    private string Describe(List<NodeId> nodes) => NodeNames.Of(nodes.ConvertAll(id =>
        _map.Nodes.GetValueOrDefault(id) is { } node ? $"{id} ({node.Address.Split('@')[^1]})" : $"{id}"));
}
