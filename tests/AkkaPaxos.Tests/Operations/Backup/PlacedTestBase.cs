using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using static AkkaPaxos.Tests.Typed.TypedNodeTests;

namespace AkkaPaxos.Tests.Backup;

/// <summary>Clusters whose accounts are placed.</summary>
public abstract class PlacedTestBase : RestoreTestBase
{
    private const string Clustered = """
        akka.actor.provider = cluster
        akka.cluster { seed-node-timeout = 1s, gossip-interval = 200ms, leader-actions-interval = 200ms }
        """;

    protected static string Accounts(int count, int? replicas = 3) =>
        Group<AccountOnDisk>("accounts", $"count = {count}{(replicas is null ? "" : $", replicas = {replicas}")}");

    protected static IReplicatedEntities<Account> AccountsOf(ActorSystem node) => Replicated.GetEntities<Account>(node, "accounts");

    private protected static ClusterMap? MapOf(ActorSystem node) => NodeExtension.Of(node).Node.Placement!.State.Map;

    protected Config[] Placed(string name, int size, string settings) =>
        [.. Cluster(name, size, settings).Select(config => With(Clustered, config).WithFallback("akkapaxos.placement.bootstrap = on"))];

    protected static Config With(string settings, Config config) => ConfigurationFactory.ParseString(settings).WithFallback(config);

    /// <summary>A node that has only a seed node, and no member list.</summary>
    protected Config Joining(string name, ActorSystem seed, string settings) => With($"""
        akkapaxos.node-id = 0
        akkapaxos.members = []
        akka.cluster.seed-nodes = ["{NodeExtension.Of(seed).Node.Settings.Address}"]
        """, Placed(name, 1, settings)[0]);

    /// <summary>Waits until every node knows that all groups have their replicas, spread evenly over these nodes.</summary>
    protected static Task Settled(params ActorSystem[] nodes) => Eventually.Holds(
        () => nodes.All(node => MapOf(node) is { Sets.Count: > 1 } map && map.Nodes.Count == nodes.Length
            && map.Sets.Values.All(set => IsEven(map, set) && map.GroupsOf(set).All(group =>
                group is { Stage: GroupStage.Established, IsMoving: false, Departures.IsEmpty: true }
                && group.Voters.Count == set.Replicas))),
        () => string.Join("\n", nodes.Select(node => $"{NodeExtension.Of(node).Node.Placement!.State.Problem} {MapOf(node)?.ToProto()}")));

    /// <summary>Replaces a type's groups with as many others, whose numbers do not start at 1.</summary>
    protected static async Task RegroupTwice(ActorSystem[] nodes, string type, int count)
    {
        var placement = PaxosPlacement.Get(nodes[0]);
        foreach (var groups in (int[])[count + 1, count])
        {
            await Eventually.Holds(async () => await Record.ExceptionAsync(() => placement.RegroupAsync(type, groups)) is null);
            await Settled(nodes);
        }
    }

    /// <summary>A regrouped type needs this to be restored onto a member list, whose groups are numbered from 1.</summary>
    protected static RestoreOptions RegroupedTo(string type, int count) =>
        new() { Regroup = new Dictionary<string, int> { [type] = count } };

    private static bool IsEven(ClusterMap map, GroupSet set) =>
        map.Nodes.Keys.Select(node => map.GroupsOf(set).Count(group => group.HasMember(node))).ToList() is var loads
        && loads.Max() - loads.Min() <= 1;
}
