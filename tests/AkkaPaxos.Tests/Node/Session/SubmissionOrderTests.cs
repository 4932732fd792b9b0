using AkkaPaxos.Node;

namespace AkkaPaxos.Tests;

/// <summary>The order in which commands reach the sessions (invariant R6).</summary>
public sealed class SubmissionOrderTests : RoleTestBase
{
    private readonly SubmissionOrder _order = new();
    private readonly PaxosSession _old;
    private readonly PaxosSession _new;

    public SubmissionOrderTests() : base(virtualTime: true) => (_old, _new) = (Open(), Open());

    private PaxosSession Open() => PaxosSession.Open(Sys, [CreateTestProbe().Ref]);

    private SubmissionOrder.Place Place(string key = "a") => new(_order, key);

    private static ClientCall Attempt(SubmissionOrder.Place place, PaxosSession session, CancellationToken cancel = default)
    {
        var call = new ClientCall(new byte[1], CallKind.Command);
        _ = place.ExecuteAsync(session, call, cancel);
        return call;
    }

    private void AssertArriveInOrder(params ClientCall[] calls)
    {
        AwaitCondition(() => calls.All(call => call.Arrival > 0), InTime, TimeSpan.FromMilliseconds(5));
        Assert.Equal(calls, calls.OrderBy(call => call.Arrival));
    }

    private void AssertWaits(ClientCall call)
    {
        AssertArriveInOrder(Attempt(Place(Guid.NewGuid().ToString()), _old), Attempt(Place(Guid.NewGuid().ToString()), _old));
        AllHandled();
        Assert.Equal(0, call.Arrival);
    }

    [Fact]
    public void Commands_for_one_session_do_not_wait_for_results() =>
        AssertArriveInOrder([.. Enumerable.Range(0, 5).Select(_ => Attempt(Place(), _old))]);

    [Fact]
    public void A_command_waits_for_an_earlier_one_that_is_finding_its_group()
    {
        var first = Place();
        _ = first.KeepDuring(new ValueTask<int>(new TaskCompletionSource<int>().Task)).AsTask();
        var second = Attempt(Place(), _old);
        AssertWaits(second);
        AssertArriveInOrder(Attempt(first, _old), second);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Refused_commands_are_sent_again_in_order_even_if_the_later_one_notices_first(bool toSameSession)
    {
        var (first, second, target) = (Place(), Place(), toSameSession ? _old : _new);
        AssertArriveInOrder(Attempt(first, _old), Attempt(second, _old));
        second.OnRefused([1]);
        var (retried, third) = (Attempt(second, target), Attempt(Place(), target));
        AssertWaits(retried);
        first.OnRefused([1]);
        AssertArriveInOrder(Attempt(first, target), retried, third);
    }

    [Fact]
    public void A_command_for_the_new_group_waits_for_the_result_from_the_old_one()
    {
        var (first, canceled) = (Place(), Place());
        using var cancel = new CancellationTokenSource();
        Attempt(first, _old);
        var (never, third) = (Attempt(canceled, _new, cancel.Token), Attempt(Place(), _new));
        cancel.Cancel();
        canceled.Dispose();
        AssertWaits(third);
        first.Dispose();
        AssertArriveInOrder(third);
        Assert.Equal(0, never.Arrival);
    }
}
