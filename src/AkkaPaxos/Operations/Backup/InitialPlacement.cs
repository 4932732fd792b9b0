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
    /// <summary>
    /// Makes the seed nodes the members of a restore, with the ids of their addresses, if this node is one of them and lists no members.
    /// Otherwise, or if they are too few for a group, the node gets all groups, and repairs spread them later.
    /// </summary>
    public static Config WithSeedsAsMembers(Config config)
    {
        if (!PlacementDefaults.IsWanted(config)) return config;
        var seeds = AkkaMembership.SeedsIn(config).Select(seed => RemotingAddress.Canonical(Address.Parse(seed))).Distinct().ToList();
        if (!GroupSections.HasMembers(config, group: null))
            config = PlacedIdentity.WithIdentity(config, PlacedIdentity.AddressIn(config, seeds.FirstOrDefault()?.System ?? "akkapaxos"));
        if (config.GetValue("akkapaxos.members").GetArray() is not [var self] || seeds.Count < MaxReplicas(config)) return config;
        var address = self.GetChildObject("address").GetString();
        var id = NodeIdentity.OfAddress(address);
        var mayTakeId = PlacedIdentity.IsDrawn(config) || config.GetString("akkapaxos.node-id") == $"{id}";
        if (!mayTakeId || !seeds.Exists(seed => $"{seed}" == address)) return config;
        var members = seeds.Select(seed => $"{{ id = {NodeIdentity.OfAddress($"{seed}")}, address = {HoconText.Quote($"{seed}")} }}");
        return ConfigurationFactory.ParseString($"akkapaxos {{ node-id = {id}, members = [{string.Join(", ", members)}] }}")
            .WithFallback(config);
    }

    private static int MaxReplicas(Config config) => GroupSections.Names(config).Where(name => GroupSections.IsPlaced(config, name))
        .Select(name => Section.Of(config, GroupSections.PathOf(name)).Whole("replicas"))
        .Append(PlacementSettings.Read(config.WithFallback(PaxosSettings.DefaultConfig())).Replicas).Max();

    /// <summary>Refuses settings with which the restored groups could not be placed.</summary>
    public static void Check(Config config)
    {
        if (!PlacementDefaults.IsWanted(config)) return;
        if (config.GetString("akkapaxos.node-id") is null or "0")
            throw BackupException.Usage("this node has no id: give every new node akkapaxos.node-id and the same akkapaxos.members");
        if (!PlacementSettings.IsHost(config))
            throw BackupException.Usage($"this node only routes, because akka.cluster.roles lacks {PlacementSettings.Read(config).Role}: "
                + "restore only nodes with that role, and start the others without a restore");
    }

    /// <summary>The nodes that get a group: the next ones in a round robin, so that the shares differ by one at most.</summary>
    /// <param name="group">A placed group, with the configured members.</param>
    /// <param name="survivor">For a recovery, the node whose disk is read. The first voter is then in every group, and comes first.</param>
    public static IReadOnlyList<Member> MembersOf(PaxosSettings group, NodeId? survivor)
    {
        var (set, members) = (group.Placed!.Set, group.Membership.Latest);
        Member[] first = survivor is { } node ? [members.Find(node) ?? members.Members[0]] : [];
        var others = members.Members.Except(first).ToList();
        var count = Math.Min(set.Replicas - first.Length, others.Count);
        var start = set.GroupNames.TakeWhile(name => name != group.Group).Count() * count;
        return [.. first, .. Enumerable.Range(start, count).Select(index => others[index % others.Count])];
    }
}
