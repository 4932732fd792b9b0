using AkkaPaxos.Consensus;
using AkkaPaxos.Links;
using AkkaPaxos.Placement;

namespace AkkaPaxos.Node;

/// <summary>The settings of a node as a whole: what its groups share, and what follows from all of them together.</summary>
/// <remarks>The shared values are copied once. <see cref="PaxosSettings"/> refuses a group that overrides a node-wide key.</remarks>
internal sealed class NodeSettings
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, PaxosSettings> _templates; // by placed set; a running group changes its members
    private readonly Dictionary<string, PaxosSettings> _everListed;
    private IReadOnlyList<PaxosSettings> _configured;
    private volatile Listing _listing;
    private IReadOnlyList<Member>? _members; // cached, because even an idle node needs them several times a second

    /// <param name="groups">The settings of each group; at least one.</param>
    public NodeSettings(IReadOnlyList<PaxosSettings> groups)
    {
        var any = groups[0];
        _configured = groups;
        (NodeId, Address, JoinCluster) = (any.NodeId, any.Address, any.JoinCluster);
        (DataDirectory, IsInMemory, IsDurabilityRelaxed) = (any.DataDirectory, any.IsInMemory, any.IsDurabilityRelaxed);
        (HasExplicitDirectory, Storage) = (any.HasExplicitDirectory, any.Storage);
        AcceptedLosses = any.AcceptedLosses;
        _templates = groups.Where(group => group.Placed is { Set.Count: > 0 }).DistinctBy(group => group.Placed!.Set.Name)
            .ToDictionary(group => group.Placed!.Set.Name, group => group.CopyAs(group.Placed!));
        _listing = new(groups, _templates.ToDictionary(set => set.Key, set => set.Value.Placed!.Set));
        _everListed = groups.ToDictionary(group => group.Group);
        foreach (var group in groups) group.Membership.Changed += InvalidateMembers;
    }

    /// <summary>The groups. While a placed set is being regrouped, it has those of both layouts.</summary>
    public IReadOnlyList<PaxosSettings> Groups => _listing.Groups;

    /// <summary>Those that get calls.</summary>
    public IReadOnlyList<PaxosSettings> CurrentGroups => _listing.Current;
    public NodeId NodeId { get; }
    public string Address { get; }
    public bool JoinCluster { get; }
    public string DataDirectory { get; }
    public bool HasExplicitDirectory { get; }
    public StorageMode Storage { get; }
    public bool IsInMemory { get; }
    public bool IsDurabilityRelaxed { get; }
    public IReadOnlyList<LossId> AcceptedLosses { get; }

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

    /// <summary>The number of groups that the node has for a set of entities.</summary>
    public int CountGroupsOf(string set) => Groups.Count(group => group.PartOf == set);

    /// <summary>Whether a group gets the calls to its entities, unlike those of the other layout of a regrouping.</summary>
    public bool IsCurrent(PaxosSettings group) => _listing.IsCurrent(group);

    /// <summary>Whether the number of a placed set's groups is only <see cref="DefaultCount.Assumed"/>.</summary>
    public bool IsLayoutProvisional(string set) => _listing.Layouts.GetValueOrDefault(set)?.HasDefaultCount == true;

    /// <summary>Replaces the groups of placed sets that the settings do not determine. One thread at a time may call it.</summary>
    /// <param name="sets">The sets of a map.</param>
    /// <param name="lineage">Has the layouts of the sets that the map lacks.</param>
    /// <returns>Whether the groups, those that get calls, or <see cref="IsLayoutProvisional"/> have changed.</returns>
    public bool FollowLayouts(IReadOnlyDictionary<string, GroupSet> sets, Placement.Proto.Lineage? lineage)
    {
        var layouts = _templates.ToDictionary(set => set.Key, set => LayoutOf(set.Value.Placed!.Set));
        if (layouts.Values.All(IsListed)) return false;
        var groups = _configured.DistinctBy(group => group.Placed?.Set.Name ?? group.Group).SelectMany(first =>
            first.Placed is { Set: { Count: > 0 } own } ? layouts[own.Name].AllGroupNames.Select(name => Find(name, own)) : [first]);
        _listing = new([.. groups], layouts);
        InvalidateMembers();
        return true;

        bool IsListed(GroupSet set) => _listing.Layouts[set.Name] is var listed
            && listed.HasDefaultCount == set.HasDefaultCount && listed.AllGroupNames.SequenceEqual(set.AllGroupNames);

        // If the settings differ from a set that was never regrouped, the cluster refuses the node.
        GroupSet LayoutOf(GroupSet own) => sets.GetValueOrDefault(own.Name) is not { } agreed ? lineage.AsRestored(own)
            : agreed.OverridesCountOf(own) || agreed.Count == own.Count ? agreed : own;

        PaxosSettings Find(string name, GroupSet own)
        {
            if (_everListed.TryGetValue(name, out var known)) return known;
            var layout = layouts[own.Name];
            var added = _templates[own.Name].CopyAs(new(name, own with { Offset = layout.Offset, Count = layout.Count }));
            added.Membership.Changed += InvalidateMembers;
            return _everListed[name] = added;
        }
    }

    /// <summary>
    /// Adds the lease group once any node has it, so that one node can begin to use leases, and the last one to use them keeps its
    /// majority. The cluster then keeps the group, and with it the order of its fencing tokens. One thread at a time may call it.
    /// </summary>
    /// <returns>Whether it has added the group.</returns>
    public bool FollowLeases(ClusterMap map)
    {
        if (_everListed.ContainsKey(ClusterMap.LeaseGroup)
            || map.UsedSets.FirstOrDefault(set => set.Name == ClusterMap.LeaseGroup) is not { } agreed
            || _everListed.GetValueOrDefault(ClusterMap.PlacementGroup)?.ForLeaseGroup(agreed) is not { } leases) return false;
        leases.Membership.Changed += InvalidateMembers;
        _everListed[leases.Group] = leases;
        _configured = [.. _configured, leases];
        _listing = new([.. Groups, leases], _listing.Layouts);
        InvalidateMembers();
        return true;
    }

    private void InvalidateMembers()
    {
        lock (_lock) _members = null;
    }

    private sealed record Listing(IReadOnlyList<PaxosSettings> Groups, Dictionary<string, GroupSet> Layouts)
    {
        public IReadOnlyList<PaxosSettings> Current => field ??= [.. Groups.Where(IsCurrent)];

        public bool IsCurrent(PaxosSettings group) =>
            group.Placed is not { Set.Count: > 0 } placed || Layouts[placed.Set.Name].IsCurrent(placed.Name);
    }
}
