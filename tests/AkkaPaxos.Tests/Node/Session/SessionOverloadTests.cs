using Akka.Actor;
using Akka.TestKit;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;

namespace AkkaPaxos.Tests;

/// <summary>A session in virtual time, against a replica that executes 200 commands a second (invariant B2).</summary>
public sealed class SessionOverloadTests : RoleTestBase
{
    private const int PerStep = 20;
    private const int StepsPerSecond = 10;

    private readonly TestProbe _replica;
    private readonly PaxosSession _session;
    private readonly MemoryBudget _budget = new(512 << 20);
    private readonly SharedBytes _memory;
    private readonly Queue<Consensus.Command> _received = new();
    private readonly List<(ClientCall Call, int Step)> _calls = [];
    private readonly List<(int Step, int Latency)> _executed = [];
    private IActorRef _client;
    private long _highest;
    private int _step;

    public SessionOverloadTests() : base(virtualTime: true)
    {
        _replica = CreateTestProbe();
        _memory = _budget.Calls;
        _session = PaxosSession.Open(Sys, new FixedContactPoints([() => _replica.Ref]), new(), "session", memory: _budget);
    }

    private int Refused => _calls.Count(c => c.Call.Task.Exception?.InnerException is OverloadedException { IsOutcomeUnknown: false });

    private ClientCall Submit(bool isBackground = false, CancellationToken cancel = default, int bytes = 4)
    {
        var operation = new byte[bytes];
        BitConverter.TryWriteBytes(operation, _calls.Count);
        _calls.Add((new ClientCall(operation, CallKind.Command) { IsBackground = isBackground, Timeout = TimeSpan.FromSeconds(3) }, _step));
        _ = _session.Execute(_calls[^1].Call, cancel);
        return _calls[^1].Call;
    }

    private void Run(double seconds, double load, bool isServing = true, Action everyStep = null)
    {
        for (var end = _step + (seconds * StepsPerSecond); _step < end; _step++)
        {
            for (var i = 0; i < load * PerStep; i++) Submit();
            everyStep?.Invoke();
            AllHandled();
            Pass(TimeSpan.FromSeconds(1.0 / StepsPerSecond));
            AllHandled();
            if (isServing) Serve();
        }
        AllHandled();
    }

    private void Serve()
    {
        List<Reply> replies = [];
        while (_replica.HasMessages)
            foreach (var command in _replica.ExpectMsg<Request>(InTime).Commands)
            {
                _client = _replica.LastSender;
                if (command.Client == 0) replies.Add(new(0, command.Sequence, ReplyStatus.Ok, new byte[] { 0, 0, 0, 0, 0, 0, 0, 7 }));
                else if (command.Sequence > _highest) _received.Enqueue(command);
                if (command.Client > 0) _highest = Math.Max(_highest, command.Sequence);
            }
        for (var i = 0; i < PerStep && _received.TryDequeue(out var command); i++)
        {
            replies.Add(new(7, command.Sequence, ReplyStatus.Ok, default));
            _executed.Add((_step, _step + 1 - _calls[BitConverter.ToInt32(command.Operation.Span)].Step));
        }
        if (replies.Count > 0) _client.Tell(new Response(replies) { Window = 3 * PerStep }, _replica.Ref);
    }

    [Fact]
    public void Lasting_overload_is_refused_while_the_group_works_at_its_capacity()
    {
        List<ClientCall> background = [];
        Run(9, 3, everyStep: () => background.Add(Submit(isBackground: true)));
        var late = _executed.FindAll(e => e.Step >= 5 * StepsPerSecond);
        Assert.Equal(4 * StepsPerSecond * PerStep, late.Count);
        Assert.InRange(late.Max(e => e.Latency), 1, StepsPerSecond - 1);

        Run(1.5, 0.5);
        var refused = Refused;
        for (var i = 0; i < 400; i++) Submit();
        Run(3, 0);
        Assert.True(refused > 0);
        Assert.Equal((refused, refused, _calls.Count - refused), (Refused, (int)_session.Refused, _executed.Count));
        Assert.All(background, call => Assert.True(call.Task.IsCompletedSuccessfully));
        Assert.Equal(0, _memory.Used);
    }

    [Fact]
    public void An_urgent_command_overtakes_those_that_wait()
    {
        Run(1, 0.5);
        for (var i = 0; i < 600; i++) Submit();
        _calls.Add((new ClientCall(BitConverter.GetBytes(_calls.Count), CallKind.Command) { IsUrgent = true }, _step));
        var urgent = _session.Execute(_calls[^1].Call, default);
        Run(0.6, 0);
        Assert.True(urgent.IsCompletedSuccessfully);
        Assert.False(_calls[^2].Call.WasSent);
    }

    [Fact]
    public void A_canceled_command_shows_whether_it_was_sent()
    {
        using var cancel = new CancellationTokenSource();
        for (var i = 0; i < 100; i++) Submit(cancel: cancel.Token);
        Run(0.1, 0);
        cancel.Cancel();
        Run(1, 0);
        Assert.Equal((3 * PerStep, 3 * PerStep), (_calls.Count(c => c.Call.WasSent), _executed.Count));
        Assert.Equal(0, _memory.Used);
    }

    [Fact]
    public void Commands_beyond_the_groups_share_of_memory_are_refused()
    {
        new SharedBytes.Share(_memory).Add(_memory.Limit - (3 << 20));
        for (var i = 0; i < 2; i++) Submit(bytes: 1 << 20); // one may exceed the limit
        Assert.False(Submit().Task.IsCompleted);
        Assert.False(Submit(isBackground: true).Task.IsCompleted);
        Assert.Contains("akkapaxos.memory", _calls[1].Call.Task.Exception.InnerException.Message);
        Assert.Equal(1, Refused);
        Assert.True(new SharedBytes.Share(_memory).HasRoom);
    }

    [Fact]
    public void A_large_command_waits_for_its_turn_in_the_node_and_a_small_one_does_not()
    {
        Run(1, 0.1);
        var isWoken = false;
        var busy = new SendingLimit.Sender(_budget.Sending, () => { });
        var next = new SendingLimit.Sender(_budget.Sending, () => isWoken = true);
        Assert.True(busy.TryAdd(16 << 20));
        var (large, small) = (Submit(bytes: 1 << 20), Submit());
        Run(0.3, 0);
        Assert.Equal((false, true), (large.WasSent, small.Task.IsCompletedSuccessfully));
        Assert.False(next.TryAdd(16 << 20));

        busy.Return(16 << 20);
        AllHandled();
        Assert.Equal((true, false), (large.WasSent, isWoken));

        Run(3, 0, isServing: false); // the group is down
        Assert.True(isWoken && next.TryAdd(16 << 20));
    }

    [Fact]
    public void A_turn_that_the_session_no_longer_needs_goes_to_the_next()
    {
        Run(1, 0.1);
        var other = new SendingLimit.Sender(_budget.Sending, () => { });
        Assert.True(other.TryAdd(16 << 20));
        using var cancel = new CancellationTokenSource();
        Submit(cancel: cancel.Token, bytes: 1 << 20);
        AllHandled();
        cancel.Cancel();
        other.Return(16 << 20);
        AllHandled();
        Assert.True(other.TryAdd(16 << 20));
    }

    [Theory, InlineData(true), InlineData(false)]
    public void A_group_that_is_down_keeps_abandoned_commands_unless_memory_is_scarce(bool isScarce)
    {
        Run(0.5, 0.1);
        Run(0.5, 0);
        var others = isScarce ? _memory.Limit / 2 : 0;
        new SharedBytes.Share(_memory).Add(others);
        using var cancel = new CancellationTokenSource();
        var (abandoned, awaited) = (Submit(cancel: cancel.Token, bytes: 1 << 20), Submit());
        Run(1, 0, isServing: false);
        cancel.Cancel();
        Run(1, 0, isServing: false);
        Assert.True(abandoned.WasSent && _memory.Used - others > 1 << 20);

        Run(6, 0, isServing: false);

        Assert.Equal(isScarce, _memory.Used - others < 1 << 20);
        Assert.False(awaited.Task.IsCompleted);
    }
}
