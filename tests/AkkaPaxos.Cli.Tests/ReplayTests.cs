using System.CommandLine;
using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.Cli.Tests;

/// <summary>A printed command describes its whole run, and a run that checked nothing says so.</summary>
public sealed class ReplayTests
{
    private sealed record Word(string Text);

    private sealed class Speaker<T>(RoleContext context) : UntypedActor
    {
        protected override void PreStart()
        {
            foreach (var word in Context.System.Settings.Config.GetStringList("akkapaxos.speaker.words"))
                context.Peers.Find(new Consensus.NodeId(1), "speaker").Tell(new Word(word));
        }

        protected override void OnReceive(object message)
        {
        }
    }

    private sealed class Thrower : ProtocolChecker
    {
        public override void OnSent(string sender, string receiver, object message)
        {
            if (message is Accept) throw new InvalidOperationException("a bug");
        }
    }

    private sealed class Censor : ProtocolChecker
    {
        public override IReadOnlyDictionary<string, string> Invariants { get; } =
            new Dictionary<string, string> { ["W0"] = "Nobody speaks.", ["W1"] = "A word has no spaces." };

        public override void OnSent(string sender, string receiver, object message)
        {
            if (message is not Word word) return;
            Check("W0", false, () => "exempt");
            Check("W1", word.Text != "two words", () => $"{sender} said {word.Text}");
        }
    }

    private static readonly SimulationCase Calm = new(2) { Profile = SimulationProfile.Calm, Time = TimeSpan.FromMilliseconds(200) };

    private static readonly SimulationCase Variant = Calm with
    {
        Roles = new Dictionary<string, Type> { ["speaker"] = typeof(Speaker<int>) },
        Checker = typeof(Censor),
        Exempt = new HashSet<string> { "W0" },
        Config = ConfigurationFactory.ParseString("""akkapaxos.speaker.words = [one, "two words"]""")
            .WithFallback(PaxosSettings.DefaultConfig()),
    };

    private static SimulationCase Parse(SimulationCase run)
    {
        var (options, read) = SimulateCommand.OfOneRun();
        var command = new Command("play") { new LoadOption() };
        foreach (var option in options) command.Add(option);
        var parsed = command.Parse(run.Arguments);
        Assert.Empty(parsed.Errors);
        return read(parsed)!;
    }

    [Fact]
    public async Task Injections_are_replayed_and_one_that_is_never_triggered_is_reported()
    {
        var run = Calm with
        {
            Time = TimeSpan.FromSeconds(1),
            OperationsFrom = TimeSpan.FromMilliseconds(800),
            Injections =
            [
                FaultInjection.Parse("send:Accept/crash:peer,for=1.5ms"),
                FaultInjection.Parse("send:Acept/restart:all,only=leader/drop:all,only=Accept/drop:all,only=Promis"),
                FaultInjection.Parse("send:Accept/crash:all,after=5s"),
            ],
        };
        Assert.Equal(run.Run().TraceHash, Parse(run).Run().TraceHash);
        var outcome = await CommandLine.Run(["simulate", .. run.Arguments]);
        Assert.Matches(@"faults: .*crash 1\b", outcome.Output);
        Assert.StartsWith($"warning: --inject {run.Injections[1]} was never triggered", outcome.Error);
        Assert.Contains($"warning: --inject {run.Injections[2]} was never triggered, or only in part", outcome.Error);
        Assert.Equal("warning: only=Promis", Assert.Single(outcome.Error.Split('\n'), line => line.Contains("matched no"))[..20]);
    }

    [Fact]
    public async Task The_command_of_a_variant_reproduces_its_failure_also_after_shrinking()
    {
        Assert.Equal("W1", Variant.Run().Violation?.Invariant);
        Assert.Contains(typeof(ReplayTests).Assembly.Location, Variant.Arguments);
        Assert.EndsWith(""" --exempt W0 --set 'akkapaxos.speaker.words=["one","two words"]'""", $"{Variant}");

        var replayed = await CommandLine.Run(CommandLine.Words($"{Variant}")[1..]);
        Assert.Equal(1, replayed.Code);
        Assert.Contains("a scenario cannot set akkapaxos.speaker.words", replayed.Output);
        var shrunk = await CommandLine.Run(CommandLine.Words(replayed.Error.TrimEnd().Split(" W1 violated: akkapaxos ")[1]));
        Assert.Contains(" W1 violated: ", shrunk.Error);
    }

    [Fact]
    public void Settings_keep_their_values()
    {
        var config = ConfigurationFactory.ParseString("""
            mine { text = "a \"b\" ${c} #d", time = 5 s, none = [], empty = "", rows = [{ id = 1, cells = [a, b] }] }
            """);

        var read = Parse(Variant with { Config = config }).Config!.GetConfig("mine");

        Assert.Equal(("a \"b\" ${c} #d", TimeSpan.FromSeconds(5), ""),
            (read.GetString("text"), read.GetTimeSpan("time"), read.GetString("empty")));
        Assert.Empty(read.GetStringList("none"));
        Assert.Equal(["a", "b"], read.GetValue("rows").GetArray()[0].ToConfig().GetStringList("cells"));
    }

    [Fact]
    public void An_empty_list_of_roles_and_several_groups_give_the_same_run()
    {
        var run = new SimulationCase(4) { Roles = new Dictionary<string, Type>(), Groups = 2, Time = TimeSpan.FromMilliseconds(300) };

        Assert.Equal(run.Run().TraceHash, Parse(run).Run().TraceHash);
    }

    [Fact]
    public void A_run_with_a_delegate_prints_no_command()
    {
        var text = $"{Calm with { Skips = _ => null }}";

        Assert.StartsWith("no command replays this run (Skips is a delegate", text);
        Assert.DoesNotContain("akkapaxos simulate", text);
    }

    [Fact]
    public async Task A_run_without_a_completed_operation_is_inconclusive()
    {
        var idle = Calm with { Operations = 0 };
        Assert.True(idle.Run().IsInconclusive);
        Assert.True(Campaign.Run([idle], 1).IsInconclusive);
        Assert.Equal("no violation, but 1 of 2 runs completed no client operation and checked no result",
            Campaign.Run([idle, Calm with { Time = TimeSpan.FromSeconds(1) }], 1).Verdict);

        var outcome = await CommandLine.Run(["simulate", .. idle.Arguments]);
        Assert.StartsWith("seed 2, profile calm: inconclusive: no client operation completed", outcome.Output);
        Assert.Equal(0, outcome.Code); // the caller asked for no operations
    }

    [Fact]
    public async Task Invariants_that_were_never_checked_are_named()
    {
        var run = Variant with { Roles = null, Config = null };

        var outcome = await CommandLine.Run(["simulate", .. run.Arguments]);

        Assert.Equal(0, outcome.Code);
        Assert.Contains("warning: never checked: W1;", outcome.Error);
    }

    [Fact]
    public void An_exception_of_a_checker_is_not_blamed_on_a_role() => Assert.StartsWith("the checker Thrower threw: ",
        (Calm with { Checker = typeof(Thrower), Time = TimeSpan.FromSeconds(1) }).Run().Violation?.What);

    [Fact]
    public void A_command_omits_settings_that_only_real_nodes_read() => Assert.DoesNotContain("--set",
        (Calm with { Config = ConfigurationFactory.ParseString("akkapaxos { roles = [a], recover = manual }") }).Arguments);

    [Theory]
    [InlineData("--exempt", "C1,ZZ", "--exempt: ZZ is not an invariant that can be exempted")]
    [InlineData("--role", "leeder=AkkaPaxos.MultiPaxos.Leader,AkkaPaxos", "to replace it, name the role leader")]
    [InlineData("--role", "mine=AkkaPaxos.MultiPaxos.JournaledRole,AkkaPaxos", "JournaledRole is abstract")]
    [InlineData("--role", "mine=System.String", "String is not an actor")]
    [InlineData("--role", "leader", "--role leader: expected NAME=CLASS")]
    [InlineData("--role", "leader=My.Leader,Absent", "load its assembly with --load FILE.dll")]
    [InlineData("--role", "leader=No.Leader,AkkaPaxos", "AkkaPaxos is loaded, so check the namespace")]
    [InlineData("--checker", "System.String", "--checker: class System.String is not a ProtocolChecker")]
    [InlineData("--set", "words", "expected key=value")]
    [InlineData("--load", "absent.dll", "--load absent.dll: no such file")]
    [InlineData("--load", ".", "--load .: is a directory")]
    public async Task A_wrong_option_is_reported_in_one_line(string option, string value, string error)
    {
        var outcome = await CommandLine.Run("simulate", option, value);

        Assert.Equal(2, outcome.Code);
        Assert.Contains(error, Assert.Single(outcome.ErrorLines));
    }
}
