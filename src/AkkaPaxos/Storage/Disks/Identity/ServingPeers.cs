using System.Collections.Concurrent;

namespace AkkaPaxos.Node;

/// <summary>
/// Tracks, for each group of a node, whether the other nodes form a majority that is serving the group's state right now. Only then may
/// this node discard data or advise discarding it: otherwise it may hold the last good copy.
/// </summary>
/// <param name="groups">The names of the node's groups.</param>
internal sealed class ServingPeers(IEnumerable<string> groups)
{
    private readonly ConcurrentDictionary<string, bool> _byGroup = new(groups.Select(group => KeyValuePair.Create(group, false)));

    /// <summary>Whether that holds in every group. The groups share the data directory, so moving it away affects all of them.</summary>
    public bool InAllGroups => _byGroup.All(group => group.Value);

    /// <summary>The first group by name in which it does not hold; null if there is none.</summary>
    public string? FirstUnserved => _byGroup.Where(group => !group.Value).Select(group => group.Key).Min(StringComparer.Ordinal);

    /// <summary>Records what a group has learned from its members.</summary>
    public void Report(string group, bool isServed) => _byGroup[group] = isServed;

    /// <summary>Forgets a group that has moved away from this node.</summary>
    public void Remove(string group) => _byGroup.TryRemove(group, out _);
}
