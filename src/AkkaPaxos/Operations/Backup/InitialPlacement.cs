using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Consensus;
using AkkaPaxos.Hocon;
using AkkaPaxos.Links;
using AkkaPaxos.Placement;

namespace AkkaPaxos.Node;

/// <summary>Spreads the placed groups of a restore over the configured members. Every node computes the same result by itself.</summary>
/// <remarks>The new cluster's placement adopts the groups where they are, and then corrects their zones.</remarks>
internal static class InitialPlacement
{
    /// <summary>Makes the seed nodes the members of a restore, with the ids of their addresses, if this is one and lists none.</summary>
    public static Config WithSeedsAsMembers(Config config)
    {
        if (!PlacementDefaults.IsWanted(config) || AkkaMembership.SeedsIn(config) is not [var first, _, ..] seeds) return config;
        if (!GroupSections.HasMembers(config, group: null))
            config = PlacedIdentity.WithIdentity(config, PlacedIdentity.AddressIn(config, Address.Parse(first).System));
        var members = seeds.Select(seed => $"{RemotingAddress.Canonical(Address.Parse(seed))}").Distinct()
            .Select(address => (Id: $"{NodeIdentity.OfAddress(address)}", Address: address)).ToList();
        if (config.GetValue("akkapaxos.members").GetArray().Count > 1
            || !members.Exists(member => member.Id == config.GetString("akkapaxos.node-id"))) return config;
        var list = string.Join(", ", members.Select(member => $"{{ id = {member.Id}, address = {HoconText.Quote(member.Address)} }}"));
        return ConfigurationFactory.ParseString($"akkapaxos.members = [{list}]").WithFallback(config);
    }

    /// <summary>Refuses a node with placed groups that has no id, which its address would otherwise supply when it starts.</summary>
    public static void RequireNodeId(Config config)
    {
        if (PlacementDefaults.IsWanted(config) && config.GetString("akkapaxos.node-id") is null or "0") throw NoMemberList();
    }

    /// <summary>Refuses settings with which the restored groups could not be placed.</summary>
    /// <returns>Warnings.</returns>
    public static IReadOnlyList<string> Check(Config config, NodeSettings node)
    {
        if (!node.HasPlacement) return [];
        foreach (var group in node.Groups)
            if (group.Placed?.Set is { } set && group.Membership.Members.Count is var count && count < set.Replicas)
                throw count == 1 ? NoMemberList() : BackupException.Usage($"akkapaxos.members has {count} nodes, but "
                    + $"{(set.Name == ClusterMap.PlacementGroup ? "the placement group" : set.Name)} needs {set.Replicas} replicas; list "
                    + $"at least {set.Replicas} nodes");
        var placement = PlacementSettings.Read(config);
        if (placement.Role != "" && !config.GetStringList("akka.cluster.roles", []).Contains(placement.Role))
            throw BackupException.Usage($"this node only routes, because akka.cluster.roles lacks {placement.Role}: list only nodes with "
                + "that role in akkapaxos.members, and start the others without a restore");
        return placement.MayBootstrap ? []
            : ["akkapaxos.placement.bootstrap is off, but a restored cluster has no placement yet; run `akkapaxos init` after the start"];
    }

    /// <summary>The nodes that get a group: the next ones in a round robin, so that the shares differ by one at most.</summary>
    /// <param name="group">A placed group, with the configured members.</param>
    /// <param name="survivor">For a recovery, the node whose disk is read. The first voter is then in every group, and comes first.</param>
    public static IReadOnlyList<Member> MembersOf(PaxosSettings group, NodeId? survivor)
    {
        var (set, members) = (group.Placed!.Set, group.Membership.Latest);
        Member[] first = survivor is { } node ? [members.Find(node) ?? members.Members[0]] : [];
        var (others, count) = (members.Members.Except(first).ToList(), set.Replicas - first.Length);
        var start = set.GroupNames.TakeWhile(name => name != group.Group).Count() * count;
        return [.. first, .. Enumerable.Range(start, count).Select(index => others[index % others.Count])];
    }

    private static BackupException NoMemberList() => BackupException.Usage("groups with replicas are restored onto a list of nodes, but "
        + "this node has none: give every new node akkapaxos.node-id and the same akkapaxos.members (AkkaPaxos:NodeId and "
        + "AkkaPaxos:Members in a service); a restore can also run on each seed node instead");
}
