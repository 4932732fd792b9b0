using AkkaPaxos.Consensus;
using AkkaPaxos.Links;

namespace AkkaPaxos.Node;

/// <summary>The settings of a node as a whole: what its groups share, and what follows from all of them together.</summary>
/// <remarks>The shared values are copied once. <see cref="PaxosSettings"/> refuses a group that overrides a node-wide key.</remarks>
internal sealed class NodeSettings
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, int> _groupsBySet;
    private IReadOnlyList<Member>? _members; // cached, because even an idle node needs them several times a second

    /// <param name="groups">The settings of each group; at least one.</param>
    public NodeSettings(IReadOnlyList<PaxosSettings> groups)
    {
        var any = groups[0];
        (Groups, NodeId, Address, JoinCluster) = (groups, any.NodeId, any.Address, any.JoinCluster);
        (DataDirectory, IsInMemory, IsDurabilityRelaxed) = (any.DataDirectory, any.IsInMemory, any.IsDurabilityRelaxed);
        (HasExplicitDirectory, Storage) = (any.HasExplicitDirectory, any.Storage);
        _groupsBySet = groups.Select(group => group.PartOf).OfType<string>().CountBy(set => set).ToDictionary();
        foreach (var group in groups) group.Membership.Changed += InvalidateMembers;
    }

    public IReadOnlyList<PaxosSettings> Groups { get; }
    public NodeId NodeId { get; }
    public string Address { get; }
    public bool JoinCluster { get; }
    public string DataDirectory { get; }
    public bool HasExplicitDirectory { get; }
    public StorageMode Storage { get; }
    public bool IsInMemory { get; }
    public bool IsDurabilityRelaxed { get; }

    /// <summary>The groups that have a member list instead of <c>replicas</c>, and so always run on this node.</summary>
    public IEnumerable<PaxosSettings> FixedGroups => Groups.Where(group => group.Placed is null);

    /// <summary>Whether any group is placed.</summary>
    public bool HasPlacement => Groups.Any(group => group.Placed is not null);

    /// <summary>The groups share the links, whose buffers must fit the largest window.</summary>
    public LinkSettings Links => Groups.MaxBy(group => group.Protocol.UnderWayBytes)!.Links;

    /// <summary>The groups share a failure detector, which must be as patient as the one with the longest leader timeout.</summary>
    public MultiPaxos.ProtocolSettings SlowestProtocol => Groups.MaxBy(group => group.Protocol.LeaderTimeout)!.Protocol;

    /// <summary>The current members of all groups, each node once.</summary>
    public IReadOnlyList<Member> Members
    {
        get
        {
            lock (_lock) return _members ??= [.. Groups.SelectMany(group => group.Membership.Members).DistinctBy(member => member.Id)];
        }
    }

    /// <summary>The hosts of all members, this node's first.</summary>
    public string[] Hosts => RemotingAddress.Hosts(Address, Members.Select(member => member.Address));

    /// <summary>Whether every group would rejoin with an empty disk. They share the disk, so it is replaced for all or none.</summary>
    public bool Recovers => Groups.All(group => group.Recovers);

    /// <summary>The number of groups that are configured for a set of entities.</summary>
    public int CountGroupsOf(string set) => _groupsBySet.GetValueOrDefault(set);

    private void InvalidateMembers()
    {
        lock (_lock) _members = null;
    }
}
