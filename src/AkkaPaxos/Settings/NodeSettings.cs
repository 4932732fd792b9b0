using AkkaPaxos.Consensus;
using AkkaPaxos.Links;

namespace AkkaPaxos.Node;

/// <summary>The settings of a node as a whole: what its groups share, and what follows from all of them together.</summary>
/// <param name="groups">The settings of each group; at least one.</param>
internal sealed class NodeSettings(IReadOnlyList<PaxosSettings> groups)
{
    public IReadOnlyList<PaxosSettings> Groups => groups;

    /// <summary>The groups that have a member list instead of <c>replicas</c>, and so always run on this node.</summary>
    public IEnumerable<PaxosSettings> FixedGroups => groups.Where(group => group.Placed is null);

    /// <summary>Whether any group is placed.</summary>
    public bool HasPlacement => groups.Any(group => group.Placed is not null);

    /// <summary>For the node-wide keys. A group cannot override them, so they are the same in every group.</summary>
    public PaxosSettings Shared => groups[0];

    public NodeId NodeId => Shared.NodeId;

    /// <summary>The groups share the links, whose buffers must fit the largest window.</summary>
    public LinkSettings Links => groups.MaxBy(group => group.Protocol.UnderWayBytes)!.Links;

    /// <summary>The current members of all groups, each node once.</summary>
    public IReadOnlyList<Member> Members => [.. groups.SelectMany(group => group.Membership.Members).DistinctBy(member => member.Id)];

    /// <summary>The hosts of all members, this node's first.</summary>
    public string[] Hosts => RemotingAddress.Hosts(Shared.Address, Members.Select(member => member.Address));

    /// <summary>
    /// Whether every group would rejoin with an empty disk. The groups share the disk, so it is replaced for all or none.
    /// </summary>
    public bool Recovers => groups.All(group => group.Recovers);
}
