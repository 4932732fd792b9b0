using System.Runtime.CompilerServices;
using System.Text;
using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.Synod;
using AkkaPaxos.TestKit.Exploration;
using AkkaPaxos.TestKit.Scenarios;

namespace AkkaPaxos.TestKit.Tests;

/// <summary>The explorer tells apart the states of a user's role, and reports no violation that the role does not have.</summary>
public sealed class ExploredStateTests
{
    private abstract class CountingLearner(SynodContext context) : Learner(context)
    {
        protected abstract HashSet<NodeId> Votes { get; }

        protected override void OnReceive(object message)
        {
            if (message is not Accepted vote) base.OnReceive(message);
            else if (Votes.Add(vote.From) && Votes.Count == 2) base.OnReceive(new Chosen(vote.Ballot, vote.Value));
        }
    }

    private sealed class InField(SynodContext context) : CountingLearner(context)
    {
        private readonly HashSet<NodeId> _learned = [];

        protected override HashSet<NodeId> Votes => _learned;
    }

    private sealed class InStatic(SynodContext context) : CountingLearner(context)
    {
        private static readonly ConditionalWeakTable<object, HashSet<NodeId>> Hidden = [];

        protected override HashSet<NodeId> Votes => Hidden.GetOrCreateValue(this);
    }

    private sealed class InBehavior(SynodContext context) : Learner(context)
    {
        protected override void OnReceive(object message)
        {
            if (message is not Accepted first) base.OnReceive(message);
            else Become(new UntypedReceive(next => base.OnReceive(next is Accepted ? new Chosen(first.Ballot, first.Value) : next)));
        }
    }

    private sealed record Holder(object LastSequenceNr);

    private sealed record Idle;

    private sealed record Busy;

    private sealed class Numbers : List<int>;

    private static ExplorationResult Explore(Type learner) => Explorer.Explore(
        ScenarioFile.Parse("s", "protocol synod\nclients c1\nproposers p1\nacceptors a1 a2 a3\nlearners l1\npropose c1 -> p1 X\n"),
        new() { Crashes = 0, Time = TimeSpan.FromMinutes(5), Doubles = new Dictionary<SynodRole, Type> { [SynodRole.Learner] = learner } });

    [Theory, InlineData(typeof(InField)), InlineData(typeof(InBehavior))]
    public void A_correct_learner_passes(Type learner) => Assert.True(Explore(learner) is { Violation: null, IsComplete: true });

    [Fact]
    public void A_counterexample_that_real_actors_do_not_repeat_is_not_reported() =>
        Assert.Contains("does not repeat, so l1 depends on", Assert.Throws<ScenarioException>(() => Explore(typeof(InStatic))).Message);

    [Fact]
    public void Values_of_any_type_have_equal_texts_only_if_they_are_equal() => Assert.All<Func<int, object>>(
        [
            n => n, n => (decimal)n, n => new DateTime(n), n => (DayOfWeek)n, n => new Guid(n, 0, 0, new byte[8]), n => Tuple.Create(n),
            n => new StringBuilder().Append(n), n => new PriorityQueue<int, int>([(n, 0)]), n => new Numbers { n }, n => new { n },
            n => n == 1 ? new Idle() : new Busy(), n => n == 1 ? ["a;b"] : new[] { "a", "b" }, n => new Func<int>(() => n),
        ],
        make => Assert.Equal([true, false],
            new[] { 1, 2 }.Select(n => StateText.Of(new Holder(make(n))) == StateText.Of(new Holder(make(1))))));
}
