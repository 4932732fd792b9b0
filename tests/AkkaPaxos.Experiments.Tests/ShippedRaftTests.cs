using AkkaPaxos.Consensus;
using AkkaPaxos.Experiments.Mutants;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.TestKit;
using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Scenarios;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.Experiments.Tests;

/// <summary>What the variant <c>raft</c> must do beyond the checks that all experiments share.</summary>
public sealed class ShippedRaftTests
{
    private const string Elected = """
        protocol multipaxos
        experiment raft
        clients c
        nodes n1 n2 n3
        hide heartbeats
        fire r1 ElectionTimeout
        run until quiet

        """;

    // r1 is cut off, and still leads term 1 while r2 leads term 2.
    private const string Deposed = Elected + """
        partition n1 | n2 n3
        fire r3 ElectionTimeout
        fire r2 ElectionTimeout
        fire r2 ElectionTimeout
        run until quiet
        expect r1 role=Leader currentTerm=1
        expect r2 role=Leader currentTerm=2

        """;

    private const string StaleRead = Deposed + """
        propose c -> r2 V
        run until quiet
        propose c -> r2 W
        run until quiet
        ask c -> r1
        run until quiet

        """;

    [Theory]
    [InlineData("", "RF4")]
    [InlineData("set exempt RF4", "RF5")]
    public void A_leader_that_commits_earlier_terms_fails_figure_8(string declaration, string invariant)
    {
        var correct = ShippedExperiments.Named("raft").Scenarios.Single(s => s.Name.Contains("figure-8")).Text;

        Assert.Contains(invariant, ProblemsOf(With<CommitsEarlierTerms>(correct, declaration)));
    }

    [Fact]
    public void A_deposed_leader_serves_no_read()
    {
        Assert.Equal("", ProblemsOf(StaleRead));
        Assert.Contains("linearizability", ProblemsOf(With<ReadsWithoutQuorum>(StaleRead)));
    }

    [Fact]
    public void A_leader_refuses_the_entries_of_a_deposed_one()
    {
        const string StaleWrite = Deposed + """
            heal
            propose c -> r1 V
            deliver Request
            deliver r1 -> r2 AppendEntries
            """;

        Assert.Equal("", ProblemsOf(StaleWrite));
        Assert.Contains("RF2", ProblemsOf(With<FollowsStaleLeader>(StaleWrite)));
    }

    [Fact]
    public void A_server_that_was_cut_off_does_not_depose_the_leader() => Assert.Equal("", ProblemsOf(Elected + """
        partition n1 n2 | n3
        fire r3 ElectionTimeout
        fire r3 ElectionTimeout
        run until quiet
        heal
        fire r3 ElectionTimeout
        run until quiet
        expect r3 role=PreCandidate currentTerm=1
        expect r1 role=Leader currentTerm=1
        """));

    [Fact]
    public void A_leader_steps_down_only_after_a_timeout_without_a_quorum() => Assert.Equal("", ProblemsOf(Elected + """
        fire r1 ElectionTimeout
        expect r1 role=Leader
        fire r1 ElectionTimeout
        expect r1 role=Follower
        """));

    [Fact]
    public void A_joint_configuration_needs_a_quorum_of_the_new_members_too() => Assert.Equal("", ProblemsOf(Elected + """
        partition n1 n2 | n3
        reconfigure c -> r1 remove n2
        run until quiet
        expect r2 terms=2
        expect r1 commitIndex=1
        """));

    [Fact]
    public void A_joint_configuration_needs_a_quorum_of_the_old_members_too() => Assert.Equal("", ProblemsOf(Elected + """
        partition n1 | n2 n3
        reconfigure c -> r1 remove n2, remove n3
        run until quiet
        expect r1 terms=2 commitIndex=1
        """));

    [Fact]
    public void A_change_that_needs_the_vote_of_an_unknown_node_does_not_stop_the_cluster()
    {
        var calm = (ShippedExperiments.Named("raft").Case(1) with { Profile = SimulationProfile.Calm }).Settings();
        var cluster = SimulatedCluster.Start(1, 1, calm with { Clients = 0, StateMachine = () => new Words() });
        var unknown = new NodeId(9);
        MemberChange[] changes =
            [new(MemberChangeKind.Add, unknown, "akka.tcp://a@h:9", new DiskId(9)), new(MemberChangeKind.Promote, unknown)];
        cluster.RunFor(TimeSpan.FromSeconds(1));

        Assert.Empty(cluster.Ask("n1", "replica", new Reconfigure(changes, Force: true))); // the frontend does not refuse it
        var write = cluster.Submit("word"u8.ToArray());

        Assert.True(cluster.RunUntil(() => write.IsDone, TimeSpan.FromSeconds(5)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_addition_that_waits_behind_a_removal_needs_an_unused_id(bool isUnused)
    {
        var calm = (ShippedExperiments.Named("raft").Case(1, nodes: 3) with { Profile = SimulationProfile.Calm }).Settings();
        var cluster = SimulatedCluster.Start(1, 3, calm with { Clients = 0, StateMachine = () => new Words() });
        cluster.RunFor(TimeSpan.FromSeconds(1));
        var follower = new NodeId(cluster.Leader == "n3" ? 2 : 3);
        var added = isUnused ? new NodeId(4) : follower;
        MemberChange[] changes = [new(MemberChangeKind.Remove, follower), new(MemberChangeKind.Add, added, $"akka://n{added}")];

        foreach (var change in changes) Assert.Empty(cluster.Ask(cluster.Leader!, "replica", new Reconfigure([change], Force: true)));
        cluster.RunFor(TimeSpan.FromSeconds(1));

        Assert.Empty(cluster.Violations);
        Assert.Equal(isUnused, cluster.World.Observer.Members.Ids.Contains(added));
        Assert.DoesNotContain(follower, cluster.World.Observer.Members.Ids);
    }

    private static string With<TMutant>(string scenario, string declaration = "") => scenario.Replace("experiment raft\n",
        $"experiment raft\nset role.replica {typeof(TMutant).FullName}, AkkaPaxos.Experiments\n{declaration}\n");

    private static string ProblemsOf(string scenario) =>
        string.Join('\n', ScenarioRun.Of(ScenarioFile.Parse("raft", scenario)).Problems.Where(p => !p.IsOutput).Select(p => p.Text));
}
