using AkkaPaxos.Consensus;
using AkkaPaxos.Synod;
using AkkaPaxos.TestKit.Exercises;
using AkkaPaxos.TestKit.Exploration;
using AkkaPaxos.TestKit.Scenarios;

namespace AkkaPaxos.TestKit.Tests;

[Trait("Guards", "protocol")]
public sealed class AcceptorGraderTests
{
    private static readonly SearchLimits Limits = new() { Time = TimeSpan.FromMinutes(Suite.IsFull ? 30 : 5) };
    private static readonly ManualResetEventSlim EndOfLoop = new();
    private static int _calls;

    public class Right : ExerciseAcceptor
    {
        protected override AcceptorReply OnPrepare(Ballot ballot)
        {
            if (ballot < Promised) return AcceptorReply.Reject;
            Promised = ballot;
            Save();
            return AcceptorReply.Promise(Accepted);
        }

        protected override AcceptorReply OnAccept(Proposal proposal)
        {
            if (proposal.Ballot < Promised) return AcceptorReply.Reject;
            (Promised, Accepted) = (proposal.Ballot, proposal);
            Save();
            return AcceptorReply.Accept;
        }
    }

    // As in "Paxos Made Moderately Complex": only greater ballots are promised, and only the promised one is accepted.
    public sealed class Strict : Right
    {
        protected override AcceptorReply OnPrepare(Ballot ballot) => ballot > Promised ? base.OnPrepare(ballot) : AcceptorReply.Reject;

        protected override AcceptorReply OnAccept(Proposal proposal) =>
            proposal.Ballot == Promised ? base.OnAccept(proposal) : AcceptorReply.Reject;
    }

    public sealed class IgnoresPromise : Right
    {
        protected override AcceptorReply OnAccept(Proposal proposal)
        {
            Promised = Ballot.Bottom;
            return base.OnAccept(proposal);
        }
    }

    public sealed class ReportsNothing : Right
    {
        protected override AcceptorReply OnPrepare(Ballot ballot) =>
            base.OnPrepare(ballot) == AcceptorReply.Reject ? AcceptorReply.Reject : AcceptorReply.Promise(null);
    }

    public sealed class PromisesInOwnField : Right
    {
        private Ballot _promised = Ballot.Bottom;

        protected override AcceptorReply OnPrepare(Ballot ballot)
        {
            if (ballot < _promised) return AcceptorReply.Reject;
            _promised = ballot;
            return AcceptorReply.Promise(Accepted);
        }

        protected override AcceptorReply OnAccept(Proposal proposal) =>
            proposal.Ballot < _promised ? AcceptorReply.Reject : base.OnAccept(proposal);
    }

    public sealed class AcceptsWithoutPromising : Right
    {
        protected override AcceptorReply OnAccept(Proposal proposal)
        {
            if (proposal.Ballot < Promised) return AcceptorReply.Reject;
            Accepted = proposal;
            Save();
            return AcceptorReply.Accept;
        }
    }

    public sealed class RejectsEverything : Right
    {
        protected override AcceptorReply OnPrepare(Ballot ballot) => AcceptorReply.Reject;
    }

    public sealed class RejectsLaterBallots : Right
    {
        protected override AcceptorReply OnAccept(Proposal proposal) => Accepted is null ? base.OnAccept(proposal) : AcceptorReply.Reject;
    }

    public sealed class NeverAnswers : Right
    {
        protected override AcceptorReply OnAccept(Proposal proposal) => null!;
    }

    public sealed class Throws : Right
    {
        protected override AcceptorReply OnPrepare(Ballot ballot) => throw new NotSupportedException("to be written");
    }

    public sealed class HasStaticField : Right
    {
        private static Ballot _last;

        protected override AcceptorReply OnPrepare(Ballot ballot) => base.OnPrepare(_last = ballot > _last ? ballot : _last);
    }

    public sealed class UsesOutsideState : Right
    {
        protected override AcceptorReply OnPrepare(Ballot ballot) => ballot == Promised && ++_calls > 1
            ? AcceptorReply.Reject : base.OnPrepare(ballot);
    }

    public sealed class NeverReturns : Right
    {
        protected override AcceptorReply OnAccept(Proposal proposal)
        {
            EndOfLoop.Wait();
            return AcceptorReply.Reject;
        }
    }

    [Theory, Trait("Cost", "full")]
    [InlineData(typeof(Right))]
    [InlineData(typeof(Strict))]
    public void A_correct_acceptor_passes_with_the_bounds_stated(Type acceptor)
    {
        var exercise = ScenarioFile.Parse("exercise", "protocol synod\nclients c\nproposers p1 p2\nacceptors a1 a2 a3\nlearners l1\n"
            + $"set role.acceptor {acceptor.FullName}, AkkaPaxos.TestKit.Tests\n");

        var grade = AcceptorGrader.Grade(exercise, Limits);

        Assert.True(grade.Verdict == Verdict.NoViolation, grade.Summary);
        Assert.Contains("every sequence of up to 5 requests and restarts with 4 ballots", grade.Summary);
    }

    [Theory]
    [FullData(typeof(IgnoresPromise), "accepts under 1.1, although it promised 1.2. The counterexample shows the harm")]
    [FullData(typeof(ReportsNothing), "reports nothing, although the acceptor accepted 1.1:X. The counterexample shows the harm")]
    [FullData(typeof(PromisesInOwnField), "After Prepare(1.2), a restart, Accept(1.1, X): the acceptor accepts under 1.1")]
    [FullData(typeof(AcceptsWithoutPromising), "reports 1.1:X, although the acceptor accepted 1.2:Y")]
    [InlineData(typeof(RejectsEverything), "After Prepare(1.1): no progress")]
    [InlineData(typeof(RejectsLaterBallots), "no progress: the acceptor rejects 1.2, although it promised that ballot")]
    [InlineData(typeof(NeverAnswers), "OnAccept must return")]
    [InlineData(typeof(Throws), "fails with NotSupportedException: to be written")]
    public void A_wrong_acceptor_fails_with_a_counterexample_that_plays(Type acceptor, string reason)
    {
        var grade = AcceptorGrader.Grade(acceptor, null, Limits);

        Assert.Equal(Verdict.Violation, grade.Verdict);
        Assert.Contains(reason, grade.Summary);
        Assert.DoesNotContain(ScenarioRun.Of(ScenarioFile.Parse("counterexample", grade.Counterexample!)).Problems, p => !p.IsOutput);
    }

    [Theory]
    [InlineData(typeof(HasStaticField), Verdict.Violation, "The field _last is static")]
    [InlineData(typeof(UsesOutsideState), Verdict.Violation, "replies differently to the same requests")]
    [InlineData(typeof(Acceptor), Verdict.NotSupported, "must derive from ExerciseAcceptor")]
    internal void A_class_that_cannot_be_replayed_does_not_pass(Type acceptor, Verdict verdict, string reason)
    {
        var grade = AcceptorGrader.Grade(acceptor, null, Limits);

        Assert.Equal((verdict, null), (grade.Verdict, grade.Counterexample));
        Assert.Contains(reason, grade.Summary);
    }

    [Fact, Trait("Cost", "full")]
    public void An_endless_loop_fails()
    {
        var grade = AcceptorGrader.Grade(typeof(NeverReturns), null, Limits);
        EndOfLoop.Set();

        Assert.Equal(Verdict.Violation, grade.Verdict);
        Assert.StartsWith("After Accept(1.1, X): the acceptor did not return within 5 s", grade.Summary);
    }
}
