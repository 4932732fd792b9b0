using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.TestKit.Exploration;
using AkkaPaxos.TestKit.Playground;
using AkkaPaxos.TestKit.Scenarios;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Tests;

/// <summary>The search of schedules, on roles and invariants that are not shipped.</summary>
[Trait("Guards", "protocol")]
public sealed class ScheduleSearchTests
{
    private const string Cluster = "protocol multipaxos\nclients c1 c2\nnodes n1 n2 n3\n";

    private static readonly SearchLimits Limits = new() { Time = TimeSpan.FromHours(1) };

    public sealed class RelayingAcceptor(RoleContext context) : Acceptor(context)
    {
        private readonly IActorRef _relay = context.Peers.Find(context.Self, "relay");

        protected override void OnCommand(object message)
        {
            if (message is Accept && Sender.Path.Name != "relay") _relay.Tell(new Pass((Accept)message));
            base.OnCommand(message);
        }
    }

    public sealed record Pass(Accept Accept);

    /// <summary>Sends each Accept on to the next node.</summary>
    public class RingRelay(RoleContext context) : UntypedActor
    {
        protected virtual PValue ToSend(PValue received) => received;

        protected override void OnReceive(object message)
        {
            if (message is Pass m) context.Peers.Acceptor(new NodeId(context.Self.Value % 3 + 1)).Tell(new Accept(ToSend(m.Accept.PValue)));
        }
    }

    /// <summary>The planted bug: the ballot is missing from the key of a cache.</summary>
    public sealed class CachingRelay(RoleContext context) : RingRelay(context)
    {
        private readonly Dictionary<long, Value> _values = [];

        protected override PValue ToSend(PValue received) =>
            _values.TryAdd(received.Slot, received.Value) ? received : received with { Value = _values[received.Slot] };
    }

    public sealed class ThrowingRelay(RoleContext context) : RingRelay(context)
    {
        protected override PValue ToSend(PValue received) => throw new NotSupportedException("no relay");
    }

    public sealed class LocalReader(RoleContext context) : Replica(context)
    {
        protected override void OnCommand(object message) =>
            base.OnCommand(message is QueryRequest m ? new QueryRequest([m.Queries[0] with { Serializable = true }]) : message);
    }

    public sealed class OneRound : ProtocolChecker
    {
        public override IReadOnlyDictionary<string, string> Invariants => new Dictionary<string, string> { ["X1"] = "Only n1 campaigns." };

        public override void OnSent(string sender, string receiver, object message) =>
            Check("X1", message is not Prepare || sender == "n1", () => $"{sender} campaigns");
    }

    private static string Set<T>(string key) => $"set {key} {typeof(T).FullName}, AkkaPaxos.TestKit.Tests\n";

    private static string WithRelay<T>() => Cluster + Set<RelayingAcceptor>("role.acceptor") + Set<T>("role.relay");

    private static Finding Find(string text, SearchLimits limits) => ViolationSearch.Find(ScenarioFile.Parse("run", text), limits);

    private static string AssertFound(string text, string invariant, SearchLimits limits)
    {
        var found = Find(text, limits);
        Assert.StartsWith($"{invariant}: ", found.Summary);
        Assert.Equal(Verdict.Violation, found.Verdict);
        var end = new Stage().Play(found.Counterexample!);
        Assert.All(end.Lines, line => Assert.Null(line.Problem));
        Assert.InRange(end.Lines.Count, 1, 45);
        var note = Assert.Single(end.Lines, line => line.Text == $"note the next step violates {invariant}");
        Assert.Equal(note.Number + 1, end.Invariants.Single(lamp => lamp.Name == invariant).Lines[^1]);
        return found.Counterexample!;
    }

    [Fact, Trait("Cost", "full")]
    public void Finds_a_bug_in_an_added_role() => AssertFound(WithRelay<CachingRelay>(), "C1", Limits);

    [Fact]
    public void A_relay_of_the_same_value_is_no_violation()
    {
        var found = Find(WithRelay<RingRelay>(), Limits with { States = 5, Depth = 0 });
        Assert.Contains("5 random runs; all schedules to depth 0 (1 run)", found.Summary);
        Assert.Equal(Verdict.NoViolation, found.Verdict);
    }

    [Fact, Trait("Cost", "slow")]
    public void A_stale_read_is_found_and_fails_a_scenario_that_does_not_expect_it()
    {
        var text = AssertFound(Cluster + Set<LocalReader>("role.replica"), "linearizability", Limits);
        var run = ScenarioRun.Of(ScenarioFile.Parse("run", text.Replace("expect violation linearizability", "")));
        Assert.Contains("linearizability is violated: c", Assert.Single(run.Problems, problem => !problem.IsOutput).Text);
    }

    [Fact]
    public void The_depth_limits_the_deviations()
    {
        var text = Cluster + Set<OneRound>("checker");
        Assert.Equal(Verdict.NoViolation, Find(text, Limits with { States = 0, Depth = 0 }).Verdict);
        AssertFound(text, "X1", Limits with { States = 0, Depth = 1 });
    }

    [Fact]
    public void An_exception_in_a_role_is_a_violation() =>
        Assert.Matches("^failure: relay of n. threw NotSupportedException: no relay", Find(WithRelay<ThrowingRelay>(), Limits).Summary);

    [Fact]
    public void An_unfinished_depth_is_inconclusive() =>
        Assert.Equal(Verdict.Inconclusive, Find(Cluster, new SearchLimits { Time = TimeSpan.Zero, Depth = 1 }).Verdict);

    [Fact, Trait("Cost", "full")]
    public void The_standard_roles_pass_depth_one() =>
        Assert.Contains("all schedules to depth 1", Find(Cluster, Limits with { States = 300, Depth = 1 }).Summary);

    public sealed class ThrowsWhenStored : ProtocolChecker
    {
        public override void OnStored(string node, object record) => throw new KeyNotFoundException("two\nlines");
    }

    [Fact]
    public void An_exception_in_a_checker_fails_a_search_and_a_scenario()
    {
        var text = Cluster + Set<ThrowsWhenStored>("checker");
        var found = Find(text, Limits);
        Assert.StartsWith("failure: the checker ThrowsWhenStored threw", found.Summary);
        Assert.Empty(Run(Run(found.Counterexample!).Rewritten).Problems);
        Assert.Contains(Run(text + "elect l1\n").Problems, problem => !problem.IsOutput && problem.Text.Contains("ThrowsWhenStored threw"));

        static ScenarioRun Run(string scenario) => ScenarioRun.Of(ScenarioFile.Parse("run", scenario));
    }

    [Fact]
    public void A_search_in_which_no_operation_completes_is_inconclusive() =>
        Assert.Equal(Verdict.Inconclusive, Find(Cluster + "sync 5s\n", Limits with { States = 0, Depth = 0 }).Verdict);

    public sealed class SameAcceptor(RoleContext context) : Acceptor(context);

    [Fact, Trait("Cost", "slow")]
    public void A_custom_acceptor_also_gets_the_search_of_states() =>
        Assert.Matches("Searched: 3 random schedules; .* states with ",
            Find(Cluster + Set<SameAcceptor>("role.acceptor"), Limits with { States = 3 }).Summary);

    public sealed class NeverAccepts(RoleContext context) : Acceptor(context)
    {
        protected override void OnCommand(object message)
        {
            if (message is not Accept) base.OnCommand(message);
        }
    }

    [Fact, Trait("Cost", "slow")]
    public void The_search_of_states_warns_only_of_roles_that_complete_no_operation()
    {
        var limits = Limits with { States = 1 };
        Assert.Contains("warning: no run completed", Find(Cluster + Set<NeverAccepts>("role.acceptor"), limits).Summary);
        Assert.DoesNotContain("warning", Find(Cluster + Set<SameAcceptor>("role.acceptor"), limits).Summary);
    }

    public sealed class FailsOnce(RoleContext context) : Acceptor(context)
    {
        private static int _accepts;

        protected override void OnCommand(object message) =>
            base.OnCommand(message is Accept && _accepts++ == 0 ? throw new NotSupportedException() : message);
    }

    [Fact]
    public void A_violation_that_does_not_repeat_is_reported()
    {
        var found = Find(Cluster + Set<FailsOnce>("role.acceptor"), Limits with { States = 3 });
        Assert.Contains("a run does not repeat", found.Summary);
        Assert.Equal(Verdict.NotSupported, found.Verdict);
    }

    public sealed class NeverQuiet(RoleContext context) : Acceptor(context)
    {
        private readonly IActorRef _next = context.Peers.Acceptor(new NodeId(context.Self.Value % 3 + 1));

        protected override void OnCommand(object message)
        {
            if (message is Confirm) _next.Tell(message);
            else base.OnCommand(message);
        }
    }

    [Fact, Trait("Cost", "slow")]
    public void The_verdict_reports_a_schedule_that_did_not_finish() =>
        Assert.Matches(@"random schedules? \(the next one did not finish: .*quiet.* states with ",
            Find(Cluster + Set<NeverQuiet>("role.acceptor"), Limits with { States = 10 }).Summary);

    public sealed class ThrowsWhenAsked : ProtocolChecker
    {
        public override bool IsChosen(PValue pvalue, IReadOnlySet<NodeId> acceptors, Configuration governing) =>
            throw new KeyNotFoundException();
    }

    [Fact]
    public void An_exception_in_a_checkers_quorum_rule_is_a_problem_of_the_scenario()
    {
        var text = Cluster + Set<ThrowsWhenAsked>("checker") + "elect l1\npropose c1 -> r1 X\nrun until quiet\n";
        var run = ScenarioRun.Of(ScenarioFile.Parse("run", text));
        Assert.NotEmpty(run.AllChosen);
        Assert.Contains(run.Problems, problem => problem.Text.Contains("ThrowsWhenAsked threw"));
    }
}
