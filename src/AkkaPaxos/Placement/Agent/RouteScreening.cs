using System.Collections.Immutable;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;

namespace AkkaPaxos.Placement;

/// <summary>
/// Does for a node's calls what the handshake does for a group's members: it keeps them from nodes of another cluster, and from releases
/// that would read them differently.
/// </summary>
internal sealed class RouteScreening
{
    private readonly Dictionary<string, ImmutableSortedSet<NodeId>> _excluded = [];

    /// <param name="map">This node's map.</param>
    /// <param name="locations">Its nodes.</param>
    /// <param name="releases">This node's release of each set.</param>
    /// <param name="whyReplaced">Why this cluster must serve no calls; null if it may.</param>
    /// <param name="isHost">Whether this node holds groups. A router may call a set of a later version.</param>
    public RouteScreening(
        ClusterMap map, NodeLocations locations, IReadOnlyDictionary<string, Release> releases, string? whyReplaced, bool isHost)
    {
        Refusal = whyReplaced;
        foreach (var (set, own) in releases)
        {
            ImmutableSortedSet<NodeId> conflicting =
                [.. locations.Answers.Where(node => node.Value.ReleaseOf(set)?.ConflictsWith(own) == true).Select(node => node.Key)];
            _excluded[set] = whyReplaced is not null && set != ClusterMap.PlacementGroup ? [.. map.Nodes.Keys]
                : locations.Unreachable.Union(conflicting);
            if (!conflicting.IsEmpty && map.Groups.Values.FirstOrDefault(group => group.Set == set
                && 2 * group.Voters.Count(conflicting.Contains) > group.Voters.Count) is { } refused)
                Refusal ??= $"this node sends no calls to {set}, because its commands or stored types differ from those on node "
                    + $"{refused.Voters.First(conflicting.Contains)}; raise the version and mark additions with [Since], or roll back";
            var needed = map.Sets.GetValueOrDefault(set) is { } agreed ? map.HighestVersionOf(agreed) : 0;
            if (isHost && needed > own.Version)
                Refusal ??= $"{set} has been upgraded to version {needed}, but this release supports only version {own.Version}; the data "
                    + $"is intact, so deploy a release with version {needed} or higher";
        }
    }

    /// <summary>Why calls of this node cannot succeed until an operator acts; null if they can.</summary>
    public string? Refusal { get; }

    /// <summary>See <see cref="GroupView.Excluded"/>.</summary>
    public ImmutableSortedSet<NodeId> ExcludedFrom(string set) => _excluded[set];
}
