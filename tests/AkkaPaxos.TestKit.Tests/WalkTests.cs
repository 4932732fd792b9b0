using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.TestKit.Diagrams;
using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Scenarios;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Tests;

/// <summary>Walks, and the scenario commands that they are made of.</summary>
[Trait("Guards", "protocol")]
public sealed class WalkTests
{
    private const string Cluster = "protocol multipaxos\nclients c\nnodes n1 n2 n3\n";

    private static readonly TimeSpan Term = TimeSpan.FromMilliseconds(400);

    private sealed record Ask(long Number);

    private sealed record Grant(long Number);

    private sealed record Use : INodeMessage;

    private sealed record Retry : INodeMessage;

    private sealed record Expired : INodeMessage;

    // Node 1 grants one lease at a time. No node reads a clock: timers alone end the lease, on both sides.
    private sealed class TimerLease(RoleContext context) : UntypedActor, IWithTimers
    {
        private long _number = Context.System.Scheduler.Now.UtcTicks;
        private bool _isWaiting, _isHeld;

        public ITimerScheduler Timers { get; set; } = null!;

        protected override void PreStart()
        {
            if (context.Self.Value == 1) Wait(Term);
            else Timers.StartPeriodicTimer("Retry", new Retry(), Term / 4);
        }

        protected override void OnReceive(object message)
        {
            switch (message)
            {
                case Expired:
                    _isWaiting = false;
                    _isHeld = false;
                    break;
                case Ask ask when !_isWaiting:
                    Wait(Term);
                    Sender.Tell(new Grant(ask.Number));
                    break;
                case Retry when !_isWaiting:
                    Wait(Term / 2);
                    context.Peers.Find(new NodeId(1), "lease").Tell(new Ask(++_number));
                    break;
                case Grant grant when _isWaiting && grant.Number == _number:
                    _isHeld = true;
                    Self.Tell(new Retry());
                    break;
                case Retry when _isHeld: Self.Tell(new Use()); break;
            }
        }

        private void Wait(TimeSpan time)
        {
            _isWaiting = true;
            Timers.StartSingleTimer("Expired", new Expired(), time);
        }
    }

    private sealed class OneHolder : ProtocolChecker
    {
        private string? _holder;

        public override void OnSent(string sender, string receiver, object message)
        {
            if (message is Grant) _holder = receiver;
            if (message is Use) Check("lease", sender == _holder, () => $"{sender} uses the lease of {_holder}");
        }
    }

    private static SimulationCase Walks(int seed) => new(seed) { Profile = SimulationProfile.Walk, Nodes = 3 };

    private static SimulationCase WithLease(int seed) =>
        Walks(seed) with { Roles = new Dictionary<string, Type> { ["lease"] = typeof(TimerLease) }, Checker = typeof(OneHolder) };

    private static ScenarioRun Run(string commands) => ScenarioRun.Of(ScenarioFile.Parse("run", Cluster + commands));

    private static IEnumerable<string> Failures(ScenarioRun run) => run.Problems.Where(p => !p.IsOutput).Select(p => p.Text);

    [Fact, Trait("Cost", "slow")]
    public void Standard_roles_pass_and_a_seed_repeats()
    {
        var (first, second) = (Walks(1).Run(), Walks(1).Run());

        Assert.Null(first.Violation);
        Assert.All(["A5", "R1", "L1"], invariant => Assert.True(first.Checks[invariant] > 0, invariant));
        Assert.Equal(first.TraceHash, second.TraceHash);
    }

    [Fact, Trait("Cost", "slow")]
    public void A_lease_that_relies_on_timers_raises_no_alarm()
    {
        var outcomes = Enumerable.Range(1, 3).Select(seed => WithLease(seed).Run()).ToList();

        Assert.All(outcomes, outcome => Assert.Null(outcome.Violation));
        Assert.True(outcomes.Sum(outcome => outcome.Checks.GetValueOrDefault("lease")) > 0);
    }

    [Fact, Trait("Cost", "slow")]
    public void A_stale_read_is_found_and_shrinks_to_a_few_commands()
    {
        var failed = Enumerable.Range(1, 20).Select(seed => (Walks(seed) with { Mutant = "reads-locally" }).Run())
            .First(run => run.Violation is not null);

        var commands = failed.Walks!.ShortCommands(default);

        Assert.Equal("note the next step violates linearizability", commands[^2]);
        Assert.InRange(commands.Count, 4, 100);
    }

    [Fact, Trait("Cost", "slow")]
    public void Excluded_faults_do_not_happen()
    {
        var outcome = (Walks(2) with { Without = ["crash", "drop", "duplicate", "pause", "reorder"] }).Run();

        Assert.Null(outcome.Violation);
        Assert.Empty(outcome.Faults);
        Assert.True(outcome.Answered > 0);
    }

    [Fact]
    public void The_profile_draws_no_faults_of_a_seed() =>
        Assert.All(Enumerable.Range(1, 30), seed => Assert.Null(Walks(seed).Settings().Outage));

    [Theory]
    [InlineData("delay")]
    [InlineData("partition")]
    public void A_protocol_that_needs_bounded_delays_gets_no_walks(string fault) =>
        Assert.Equal(1 + GuidedSearch.GuidedRunsPerSeed, GuidedSearch.RunsPerSeed(Walks(1) with { Without = [fault] }));

    [Fact]
    public void A_timeout_lets_time_pass_and_resumes_one_actor()
    {
        var run = Run("timeout l2 Silence\n");

        Assert.True(run.Network.Now >= TimeSpan.FromMilliseconds(100));
        var overdue = run.Network.Timers.Where(timer => timer.Due <= run.Network.Now).ToList();
        Assert.DoesNotContain(overdue, timer => timer is { Node: "n2", Role: "leader" });
        Assert.Contains(overdue, timer => timer.Node == "n1");
    }

    [Fact]
    public void A_paused_actor_handles_its_overdue_timers_before_its_next_message()
    {
        const string Paused = "elect l1\nrun until quiet\npause 10s\n";

        Assert.Empty(Run(Paused).Waiting);
        Assert.Contains(Run(Paused + "state l1\n").Waiting, message => message is { From: "n1", Message: Heartbeat });
    }

    [Fact]
    public void Sync_completes_the_writes_of_one_node()
    {
        var run = Run("sync 1s\nelect l1\nelect l2\nsync n1\n");

        Assert.Equal(["n1"], run.Waiting.Where(message => message.Message is Prepare).Select(message => message.From).Distinct());
    }

    [Fact]
    public void An_ordinal_selects_one_match()
    {
        var run = Run("elect l1\ndrop 2nd Prepare\n");

        Assert.Equal(["n1", "n3"], run.Waiting.Where(message => message.Message is Prepare).Select(message => message.To));
        Assert.Contains("no pending message matches 4th Prepare", Assert.Single(Failures(Run("elect l1\ndrop 4th Prepare\n"))));
    }

    [Fact]
    public void A_majority_serves()
    {
        var run = Run("crash n1\nrun until served\n");

        Assert.Empty(Failures(run));
        Assert.Contains("Response", run.Diagram.Draw(DiagramFormat.Text));
        Assert.DoesNotContain("l3: ", run.Diagram.Draw(DiagramFormat.Text));
    }

    [Fact, Trait("Cost", "slow")]
    public void A_minority_does_not_serve()
    {
        const string Stalled = "crash n1 n2\nrun until served\n";

        var run = Run(Stalled);

        Assert.Contains("L1 is violated: n3 completed no write for 60 s", Assert.Single(Failures(run)));
        var diagram = run.Diagram.Draw(DiagramFormat.Text);
        Assert.Matches(@"last two events of each kind[\s\S]*Request\(open\)[\s\S]*l3: \w+=", diagram);
        Assert.Contains("requests=[open; …]", diagram);
        Assert.InRange(diagram.Split('\n').Length, 10, 60);
        Assert.Empty(Failures(Run(Stalled + "expect violation L1\n")));
    }
}
