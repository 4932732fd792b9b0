using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.TestKit;
using AkkaPaxos.TestKit.Diagrams;
using AkkaPaxos.TestKit.Scenarios;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.Experiments.Tests;

/// <summary>The measurements and diagrams of a protocol that has no leader role, and elects by its own timeouts.</summary>
public sealed class OwnProtocolToolsTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("own-protocol").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private string Conf => Write("own.conf", $$"""
        akkapaxos.role { replica = "{{typeof(Raft.Server).FullName}}, AkkaPaxos.Experiments.Tests", leader = none, acceptor = none }
        experiment { paper = none, about = own, nodes = 3, invariants = all }
        """);

    [Fact]
    public void A_measurement_starts_with_node_1_as_the_leader()
    {
        var cluster = VirtualCluster.Start(3, VirtualCluster.Calm(3, Experiment.Load(Conf), "resend-interval = 10s"));

        Assert.Equal("n1", cluster.Leader);
    }

    [Theory]
    [InlineData("a", "n1"), InlineData("b", "n2"), InlineData("c", "n3")]
    public void The_first_leader_is_in_the_region_of_the_topology(string region, string node)
    {
        var template = new Dictionary<string, Type>
        {
            ["acceptor"] = typeof(My_Idea.Acceptor),
            ["leader"] = typeof(My_Idea.Leader),
            ["replica"] = typeof(My_Idea.Replica),
        };
        foreach (var roles in (IReadOnlyDictionary<string, Type>[])[Experiment.Load(Conf).Roles, template])
        {
            var settings = new SimulationSettings { Roles = roles, Operations = 3 }.WithTopology(Topology.Load(Regions(region)));
            var cluster = SimulatedCluster.Start(1, 3, settings);

            cluster.RunFor(TimeSpan.FromSeconds(3));

            Assert.Equal([node], cluster.World.LeaderSamples.Select(sample => sample.Node).Distinct());
        }
    }

    [Fact, Trait("Cost", "slow")]
    public async Task A_sweep_reports_the_leaders_that_its_runs_had()
    {
        using var output = new StringWriter();

        var code = await Cli.Program.Run(
            ["sweep", "--variants", $"plain,{Conf}", "--topology", Regions("b"), "--vary", "clients=1", "--profile", "calm",
                "--runs", "1", "--time", "4s", "--warm-up", "3s", "--out", _folder], new Terminal(null, Stream.Null, output, output));

        Assert.True(code == 0, $"{output}");
        Assert.Contains("by share of the measured time:\n  plain: b 100 %\n  own: b 100 %\n", $"{output}");
        Assert.Equal(["variant,parameter,value,region,time_percent", "plain,clients,1,b,100.00", "own,clients,1,b,100.00"],
            File.ReadAllLines(Path.Combine(_folder, "leaders.csv")));
    }

    [Fact]
    public void A_seeded_run_is_drawn_with_its_writes_and_syncs_and_without_idle_roles()
    {
        var cluster = SimulatedCluster.Start(1, 3, new() { Roles = Experiment.Load(Conf).Roles, Operations = 1, KeepEvents = 400 });
        cluster.RunFor(TimeSpan.FromSeconds(2));
        cluster.Crash("n2");

        var drawing = cluster.Draw();

        Assert.Matches(@"(?s)!! (r\d) writes TermChanged\(Term=1, VotedFor=\d\) !!.*!! \1 syncs TermChanged !!.*n2 crashes", drawing);
        Assert.Matches(@"^ +Client +Replica\n", drawing);
    }

    [Fact]
    public void A_scenario_keeps_its_compact_output_and_its_diagram_has_the_details()
    {
        var text = new string('x', 80);
        var run = ScenarioRun.Of(ScenarioFile.Parse(Path.Combine(_folder, "own.scenario"), $"""
            protocol multipaxos
            clients c1 c2
            nodes n1 n2 n3
            experiment {Path.GetFileName(Conf)}
            fire r1 ElectionTimeout
            run until quiet
            propose c1 -> r1 {text}
            run until quiet
            """));

        var drawing = run.Diagram.Draw(DiagramFormat.Text);

        Assert.Contains("Append(1, 1, 1, 1, [Entry { Term = 1, Value = 0/1 }], 1)", run.Rewritten);
        Assert.DoesNotContain("writes", run.Rewritten);
        Assert.Contains("RequestVote(Term=1, From=1, LastIndex=0, LastTerm=0, Pre=True)", drawing);
        Assert.Contains("r1 durably writes Written(FirstIndex=2, Entries=[(Term=", drawing);
        Assert.Contains($"Value={text})], Commit=", drawing);
        Assert.Matches(@"^ +Client +Replica\n +c1 +r1 r2 r3\n", drawing);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void Decisions_change_the_judges_members_only_if_the_protocol_shows_no_votes(bool showsVotes)
    {
        var founding = new Configuration(Enumerable.Range(1, 3).Select(id => new Member(new NodeId(id), $"akka://n{id}")));
        var next = MemberChange.Apply(founding, [new(MemberChangeKind.Remove, new NodeId(3))], out _)!;
        var observer = new ClusterObserver(() => default, founding, _ => default, hasHandshakes: false, checker: null)
        {
            Roles = showsVotes ? new Dictionary<string, Type>() : Experiment.Load(Conf).Roles,
            RunsChangedRelease = _ => false,
        };

        observer.Replicas.OnDecided("n1", 2, null, Value.Reconfiguration(next));
        Assert.True(observer.IsMember("n3"));
        observer.Replicas.OnDecided("n1", 1, null, Value.NoOp);

        Assert.Equal(showsVotes, observer.IsMember("n3"));
        Assert.Equal(showsVotes, observer.Violations.Exists(violation => violation.Invariant == "R2"));
    }

    private string Regions(string leader) => Write("regions.conf", $$"""
        regions = [a, b, c]
        round-trip-ms { a = [1, 20, 20], b = [20, 1, 20], c = [20, 20, 1] }
        leader = {{leader}}
        """);

    private string Write(string name, string text)
    {
        File.WriteAllText(Path.Combine(_folder, name), text);
        return Path.Combine(_folder, name);
    }
}

/// <summary><see cref="RoleTestBase.StartCluster"/> with the roles of the paper's template.</summary>
[Trait("Guards", "protocol")]
public sealed class TemplateClusterTests() : RoleTestBase(virtualTime: true)
{
    [Fact, Trait("Cost", "slow")]
    public void It_saves_snapshots_and_removes_a_member()
    {
        Settings = Settings with { SnapshotSlots = 2, SnapshotKeepSlots = 1 };
        var client = StartCluster(RoleReplacement.Actor<My_Idea.Replica>("replica"), RoleReplacement.Actor<My_Idea.Leader>("leader"),
            RoleReplacement.Actor<My_Idea.Acceptor>("acceptor"));
        var replica = Peers.Replica(new NodeId(1));
        foreach (var word in (string[])["x", "y", "z"]) client.Submit(word);

        PassUntil(() => replica.Ask<ReplicaStatus>(GetReplicaStatus.Instance, InTime).Result is { SnapshotSlot: > 1, IsLed: true });
        replica.Tell(new Reconfigure([new(MemberChangeKind.Remove, new NodeId(3))], Force: true), TestActor);
        PassUntil(() => HasMessages);

        Assert.Equal([new NodeId(1), new NodeId(2)], ExpectMsg<Reconfigured>().Configuration?.Voters);
    }

    private void PassUntil(Func<bool> condition) => AwaitCondition(() =>
    {
        Pass(TimeSpan.FromMilliseconds(20));
        return condition();
    }, InTime, TimeSpan.FromMilliseconds(20));
}
