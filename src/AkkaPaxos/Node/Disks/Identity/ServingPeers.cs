using System.Collections.Concurrent;

namespace AkkaPaxos.Node;

/// <summary>
/// Tracks, for each group of a node, whether the other nodes form a majority that is serving the group's state right now. Only then may
/// this node discard data or advise discarding it: otherwise it may hold the last good copy.
/// </summary>
/// <param name="groups">The number of the node's groups.</param>
internal sealed class ServingPeers(int groups)
{
    private readonly ConcurrentDictionary<string, bool> _byGroup = [];

    /// <summary>Whether that holds in every group. The groups share the data directory, so moving it away affects all of them.</summary>
    public bool InAllGroups => _byGroup.Count(group => group.Value) == groups;

    /// <summary>Records what a group has learned from its members.</summary>
    public void Report(string group, bool isServed) => _byGroup[group] = isServed;
}
