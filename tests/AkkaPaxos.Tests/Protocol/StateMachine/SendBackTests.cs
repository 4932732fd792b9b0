using AkkaPaxos.Consensus;
using AkkaPaxos.StateMachine;
using static AkkaPaxos.StateMachine.Outcome;

namespace AkkaPaxos.Tests;

/// <summary>What sessions keep is bounded (invariant B1), and a command that is sent back takes its successors with it (R6).</summary>
public sealed class SendBackTests
{
    private const int Refused = -1;
    private static readonly ConfigurationHistory Founding = new(new Configuration([new Member(new NodeId(1), "akka://n1")]));

    private ReplicatedState _state = NewState();

    /// <summary>An operation is the size of its result, or the negative growth of the state.</summary>
    private sealed class Sizes : IStateMachine, IRejectsOperations
    {
        public ulong Checksum => 0;

        public OperationOutcome Last { get; private set; }

        public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation)
        {
            var size = BitConverter.ToInt32(operation.Span);
            Last = new(IsRejected: size == Refused, IsRetried: size == Refused, Growth: -size, Entity: "");
            return new byte[Last.IsRejected ? 100 + Random.Shared.Next(100) : Math.Max(size, 0)];
        }

        public int ResultBytesOf(ReadOnlyMemory<byte> answer) => 0;

        public ReadOnlyMemory<byte> WithoutDetails(ReadOnlyMemory<byte> answer) => answer;

        public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => default;

        public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot() => () => [];

        public void Restore(ReadOnlyMemory<byte> part) => throw new FormatException();
    }

    private static ReplicatedState NewState() => new(new Sizes(), 10_000, Founding);

    private static Command Call(long sequence, int resultBytes, long oldest = 1, long session = 1) =>
        new(session, sequence, oldest, BitConverter.GetBytes(resultBytes)) { ResultLimit = 100 };

    private static Command Ordered(long sequence, int resultBytes, long oldest = 1) =>
        Call(sequence, resultBytes, oldest) with { After = sequence - 1 };

    private List<Outcome> Execute(params IEnumerable<Command> commands)
    {
        List<Outcome> outcomes = [];
        _state.Execute(Value.Batch([.. commands]), (command, answer) => outcomes.AddRange(command.Client > 0 ? [answer.Outcome] : []));
        return outcomes;
    }

    private void Open(int sessions = 1, bool sendsBack = true) => Execute(
    [
        ControlRecord.Order, .. sendsBack ? [ControlRecord.SendBack] : (Command[])[],
        .. Enumerable.Range(1, sessions).Select(token => new Command(0, token, 0, default)),
    ]);

    private void Restart()
    {
        var restored = NewState();
        foreach (var part in _state.Snapshot()()) restored.Restore(part);
        restored.Restored();
        _state = restored;
    }

    [Fact]
    public void A_session_at_its_limit_is_sent_back_until_it_acknowledges_and_holds_up_no_other()
    {
        Open(sessions: 2);
        Assert.Equal([Executed, Executed, SentBack, Executed], Execute(Call(1, 99), Call(2, 5000), Call(3, 1), Call(1, 1, session: 2)));
        Restart();
        Assert.Equal([Executed, SentBack], Execute(Call(2, 5000), Call(4, 1)));
        Assert.Equal([Executed, SentBack], Execute(Call(5, 1, oldest: 3), Call(3, 1, oldest: 3)));
        Assert.Equal(2, _state.KeptResultBytes);
    }

    [Theory, InlineData(false, 100), InlineData(true, 0)]
    public void Nothing_is_sent_back_before_the_record_or_to_a_client_without_a_limit(bool sendsBack, int limit)
    {
        Open(sendsBack: sendsBack);
        Command[] commands = [Ordered(1, 5000), Ordered(2, Refused), Ordered(3, 5000)];
        Assert.Equal([Executed, Executed, Executed], Execute(commands.Select(command => command with { ResultLimit = limit })));
    }

    [Fact]
    public void A_refusal_that_is_retried_holds_back_its_successors_but_no_other_command()
    {
        Open();
        Assert.Equal([SentBack, SentBack, Executed], Execute(Ordered(1, Refused), Ordered(2, 1), Call(3, 1)));
        Restart();
        Assert.Equal([SentBack, Executed], Execute(Call(4, 1) with { After = 2 }, Call(5, 1) with { After = 3 }));
        Assert.Equal([SentBack, Executed], Execute(Ordered(6, Refused, oldest: 6), Ordered(7, 1, oldest: 7)));
    }

    [Fact]
    public void Growth_of_the_state_counts_only_if_it_far_exceeds_the_command()
    {
        Open();
        var import = Call(2, 0) with { Operation = (byte[])[.. BitConverter.GetBytes(-50_000), .. new byte[50_000]] };
        Assert.Equal([Executed, Executed, Executed, SentBack], Execute(Call(1, -1000), import, Call(3, -50_000), Call(4, 1)));
    }

    [Fact]
    public void The_text_of_a_failure_does_not_count_because_it_may_differ_between_replicas()
    {
        Open();
        Assert.Equal([Executed, Executed, Executed], Execute(Call(1, Refused), Call(2, Refused), Call(3, 1)));
    }

    [Fact]
    public void Many_sessions_together_get_a_limited_amount_per_slot()
    {
        Open(sessions: 6);
        List<Outcome> ExecuteAll(long sequence) =>
            Execute(Enumerable.Range(1, 6).Select(session => Call(sequence, Sessions.ResultBytesPerSlot / 4, oldest: sequence, session)));

        Assert.Equal([Executed, Executed, Executed, Executed, SentBack, SentBack], ExecuteAll(1));
        Assert.Equal(Executed, ExecuteAll(2)[0]);
    }

    [Fact]
    public void An_old_log_with_large_results_replays_alike_in_any_memory()
    {
        ExecutionDigest Replay(long memory)
        {
            _state = NewState();
            _state.KeepResultsWithin(memory);
            Open(sendsBack: false);
            var burst = Enumerable.Range(1, 100).Select(sequence => Call(sequence, 10_000) with { ResultLimit = 0 });
            Assert.Equal(Enumerable.Repeat(Executed, 100), Execute(burst));
            Assert.InRange(_state.KeptResultBytes, 10_000, memory + 10_000);
            Assert.Equal([memory < 1_000_000 ? Stale : Executed, Executed], Execute(Call(1, 1), Call(100, 1)));
            return _state.Checksums().Digest;
        }

        Assert.Equal(Replay(memory: 1_000_000), Replay(memory: 50_000));
    }

    [Fact]
    public void Discarding_begins_with_the_session_that_was_idle_longest_and_changes_no_later_outcome()
    {
        Open(sessions: 2);
        Execute(Call(1, 1000), Call(1, 500, session: 2));
        _state.KeepResultsWithin(1000);
        Restart();
        Assert.Equal([Stale, Executed, SentBack], Execute(Call(1, 1), Call(1, 1, session: 2), Call(2, 1)));
    }

    [Fact]
    public void A_result_beyond_the_memory_is_spilled_for_a_client_with_a_limit_but_left_out_of_snapshots()
    {
        _state.SpillResultsWith(new Node.SpillFile(Path.Combine(Path.GetTempPath(), Path.GetRandomFileName())).TrySpill);
        Open(sessions: 3);
        Execute(Call(1, 50_000), Call(1, 50_000, session: 2) with { ResultLimit = 0 }, Call(1, 10, session: 3));
        _state.KeepResultsWithin(1000);

        Assert.Equal(10, _state.KeptResultBytes);
        Assert.True(_state.TryAnswer(Call(1, 1), out var spilled));
        Assert.Equal(new byte[50_000], spilled.Result.ToArray());
        Assert.Equal([Executed, Stale, Executed], Execute(Call(1, 1), Call(1, 1, session: 2), Call(1, 1, session: 3)));
        Restart();
        Assert.Equal([Stale, SentBack], Execute(Call(1, 1), Call(2, 1)));
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Sessions_that_keep_too_many_answers_together_are_evicted_from_the_record_on(bool sendsBack)
    {
        const int Full = Sessions.MaxAnswers / Sessions.AnswersPerSession;
        Open(Full + 1, sendsBack);
        for (var session = 1; session <= Full; session++)
            Execute(Enumerable.Range(1, Sessions.AnswersPerSession).Select(sequence => Call(sequence, 0, session: session)));
        Execute(new Command(0, Full + 1, 0, default));
        Assert.True(_state.TryAnswer(Call(1, 0), out _));

        Execute(Call(1, 0, session: Full + 1));

        Assert.Equal((!sendsBack, true), (_state.TryAnswer(Call(1, 0), out _), _state.TryAnswer(Call(1, 0, session: 2), out _)));
    }
}
