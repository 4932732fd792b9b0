using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.TestKit.Playground;
using AkkaPaxos.TestKit.Scenarios;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.Scenarios;

/// <summary>Scenarios with a user's roles, settings and invariants.</summary>
public sealed class VariantTests
{
    private const string Cluster = "protocol multipaxos\nclients c\nnodes n1 n2 n3\n";
    private const string Hello = Cluster + """
        set role.hello AkkaPaxos.Scenarios.VariantTests+Greeter, AkkaPaxos.Scenarios
        set hello.word hi
        set checker AkkaPaxos.Scenarios.VariantTests+NoRudeness, AkkaPaxos.Scenarios
        set exempt M1, C2
        hide heartbeats

        """;

    public sealed record Greet(IReadOnlyList<NodeId> Nodes, string? Word = null);

    public sealed record Greeting(string Word);

    public sealed class Greeter : ReceiveActor
    {
        public Greeter(RoleContext context)
        {
            var word = Context.System.Settings.Config.GetString("akkapaxos.hello.word");
            Receive<Greet>(m =>
            {
                foreach (var node in m.Nodes) context.Peers.Find(node, "hello").Tell(new Greeting(m.Word ?? word));
            });
            Receive<Greeting>(m => Heard.Add(m.Word));
        }

        public List<string> Heard { get; } = [];
    }

    public sealed class NoRudeness : ProtocolChecker
    {
        public override IReadOnlyDictionary<string, string> Invariants => new Dictionary<string, string> { ["H1"] = "No node says boo." };

        public override void OnSent(string sender, string receiver, object message) =>
            Check("H1", message is not Greeting { Word: "boo" }, () => $"{sender} said boo");
    }

    private static List<string> Problems(string text, string name = "test") =>
        [.. ScenarioRun.Of(ScenarioFile.Parse(name, text)).Problems.Where(p => !p.IsOutput).Select(p => $"{p.Line}: {p.Text}")];

    [Fact]
    public void An_added_role_runs_with_its_settings_and_has_a_place_on_the_stage()
    {
        var moment = new Stage().Play(Hello + "tell hello1 Greet([n2 n3])");
        var message = moment.Messages[0];

        Assert.Equal(("hello1", "hello2", "Greeting(hi)"), (message.From, message.To, message.Text));
        Assert.Equal(["r1", "l1", "a1", "hello1"], moment.Nodes.Single(n => n.Name == "n1").Roles.Select(r => r.Name));
        Assert.Empty(Problems(Hello + """
            tell hello1 Greet([n2 n3])
            deliver hello1 -> hello2 Greeting
            drop * -> hello3
            send c -> hello2 Greeting(hey)
            run until quiet
            expect hello2 heard=[hi; hey]
            expect hello3 heard=0
            expect no violation
            """));
    }

    [Fact]
    public void A_checkers_violation_fails_the_scenario_unless_it_is_expected()
    {
        const string Rude = Hello + "tell hello1 Greet([2], boo)\n";

        Assert.Equal(["9: tell hello1 Greet([2], boo)\n    H1 is violated: n1 said boo"], Problems(Rude));
        Assert.Empty(Problems(Rude + "expect violation H1"));
        Assert.Contains("all invariants hold", Assert.Single(Problems(Hello + "expect violation H1")));
        var lamps = new Stage().Play(Rude).Invariants;
        Assert.Equal(["A1", "A2", "A4", "S2", "R1", "R2", "R3", "linearizability", "H1"], lamps.Select(l => l.Name));
        Assert.Equal(("No node says boo.", "n1 said boo", 9), (lamps[^1].Rule, lamps[^1].Problem, lamps[^1].Lines.Single()));
    }

    [Fact]
    public void An_experiments_file_declares_the_whole_variant()
    {
        var folder = Directory.CreateTempSubdirectory();
        try
        {
            File.WriteAllText(Path.Combine(folder.FullName, "hello.conf"), """
                akkapaxos.role.hello = "AkkaPaxos.Scenarios.VariantTests+Greeter, AkkaPaxos.Scenarios"
                akkapaxos.roles = [acceptor, leader, replica, hello]
                akkapaxos.hello.word = boo
                experiment { paper = none, about = greetings, nodes = 3, invariants = all }
                experiment.checker = "AkkaPaxos.Scenarios.VariantTests+NoRudeness, AkkaPaxos.Scenarios"
                """);
            var name = Path.Combine(folder.FullName, "hello.scenario");

            Assert.Empty(Problems(Cluster + "experiment hello.conf\ntell hello1 Greet([2])\nexpect violation H1", name));
            Assert.Empty(Problems(Cluster + "experiment hello.conf\nset hello.word hi\ntell hello1 Greet([2])\nexpect no violation", name));
            var missing = Assert.Throws<ScenarioException>(() => Problems(Cluster + "experiment no.conf", name));
            Assert.StartsWith($"{name}:4:12: ", missing.Message);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Theory]
    [InlineData("tell hello1 Wave", "there is no message class Wave")]
    [InlineData("tell hello1 Greet", "Greet has no public constructor for 0 arguments")]
    [InlineData("tell hello1 Greet([two])", "Nodes: cannot read \"[two]\"")]
    public void A_message_that_cannot_be_created_is_reported(string line, string problem) =>
        Assert.Contains(problem, Assert.Single(Problems(Hello + line)));

    [Fact]
    public void Hidden_heartbeats_keep_the_leader_and_leave_nothing_on_the_stage()
    {
        const string Led = Cluster + "hide heartbeats\nelect l1\nrun until quiet\nadvance 3s\n";
        var stage = new Stage();
        var moment = stage.Play(Led);

        Assert.Empty(moment.Messages);
        Assert.Empty(moment.Lines[^1].Output);
        Assert.Contains(stage.Play(Led + "crash n1\nadvance 3s").Messages, m => m.Text.StartsWith("Prepare(2.", StringComparison.Ordinal));
        Assert.Contains(stage.Play(Led + "show heartbeats\nadvance 300ms").Messages, m => m.Text == "Heartbeat(1.1)");
    }

    [Fact]
    public void A_command_sent_to_all_replicas_is_executed_once() => Assert.Empty(Problems(Cluster + """
        elect l1
        run until quiet
        propose c -> r1 open
        run until quiet
        propose c -> all V
        deliver c -> r1 Request(V)
        deliver c -> r2 Request(V)
        deliver c -> r3 Request(V)
        run until quiet
        expect r2 executed=[V]
        """));
}
