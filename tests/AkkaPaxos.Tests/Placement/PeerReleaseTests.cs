using AkkaPaxos.Consensus;
using AkkaPaxos.Placement;
using static AkkaPaxos.Tests.TestAgent;

namespace AkkaPaxos.Tests;

/// <summary>A placement works with nodes of 1.4.0, which report version 6, and not with those of 1.3.0, which report 5.</summary>
public sealed class PeerReleaseTests
{
    private const string Step = "stop all nodes, then start all";

    private static readonly TimeSpan Later = BootstrapGuard.ListenTime;

    public static TheoryData<int, bool> Releases => new() { { 5, false }, { 6, true }, { ClusterMap.LatestRules + 1, true } };

    [Theory, MemberData(nameof(Releases))]
    public void Only_a_supported_node_receives_groups(int release, bool isSupported)
    {
        var test = TestMap.Settled(groups: 4, nodes: 3);
        test.Join();
        var contacts = new NodeContacts(Address(1), []);
        contacts.TakeDueProbes(test.Map, NodeLocations.None, probesAll: true, TimeSpan.Zero);
        for (var node = 2; node <= 4; node++)
            contacts.OnAnswer(AnswerOf(node, test.Map, [], release: node == 4 ? release : ClusterMap.LatestRules), TimeSpan.Zero);

        var locations = contacts.Locate(test.Map, AnswerOf(1, test.Map, []));
        var plans = new PlacementMaster(new TestAgent().Context.Settings, Akka.Event.NoLogger.Instance).Plan(test.Map, locations, Later);

        Assert.Equal(isSupported, plans.Any(change => change.Retarget?.Nodes.Contains(4) == true));
        Assert.Equal(!isSupported, locations.Unreachable.Contains(new NodeId(4)));
        Assert.Empty(locations.Displaced);
    }

    [Theory, MemberData(nameof(Releases))]
    public void An_empty_node_joins_only_through_a_supported_node(int release, bool isSupported)
    {
        var guard = new JoinGuard(new TestAgent().Context, TimeSpan.Zero);
        var offer = AnswerOf(1, MapOf(Production), [1, 2], release: release);

        Assert.Equal(isSupported, guard.TryAccept(offer, ClusterMembers.None, [offer], Later));
        Assert.Equal(!isSupported, guard.WhyMisdirected(ClusterMembers.None, [offer], Later)?.Contains(Step) == true);
    }

    [Theory, MemberData(nameof(Releases))]
    public void Only_supported_nodes_bootstrap_together(int release, bool isSupported)
    {
        Located[] answers = [AnswerOf(1, null, []), AnswerOf(2, null, []), AnswerOf(3, null, [], release: release)];
        answers[0].Presence.RequestsBootstrap = true;
        var bootstrap = new ClusterBootstrap(new(ClusterMap.PlacementGroup, 0, 3, "Placement"), () => 2);
        foreach (var answer in answers) bootstrap.Add(answer, Later);

        var (map, problem) = bootstrap.TryPropose([.. answers.Select(answer => new ClusterMember(answer.Node.Address, true, true))], Later);

        Assert.Equal(isSupported, map?.Lineage is not null);
        Assert.Equal(!isSupported, problem?.Contains(Step) == true);
        Assert.Equal(problem, ClusterBootstrap.WhyBlocked(answers[1], [answers[0], answers[2]]));
    }

    [Fact]
    public void A_node_that_reports_no_release_is_not_supported() =>
        Assert.Contains(Step, new Located(new(new(2), Address(2), "", []), TestMap.Cluster, null, "").WhyUnsupported);
}
