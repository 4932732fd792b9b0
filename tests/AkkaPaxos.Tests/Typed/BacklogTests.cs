using AkkaPaxos.Typed;
using static AkkaPaxos.Tests.Typed.Shop;

namespace AkkaPaxos.Tests.Typed;

public sealed class BacklogTests
{
    private const int Limit = 10;

    private readonly Shop _shop = new(OutboxLimits.Default with { Backlog = Limit });

    [Fact]
    public async Task A_paged_fan_out_waits_for_a_receiver_that_is_down_and_loses_nothing()
    {
        _shop.On["page"] = (left, context) =>
        {
            Send<Right>(context, "refund", 5);
            if (left > 1) context.Send<Left>(new Step("page", left - 1));
        };
        _shop.Call(context => context.Send<Left>(new Step("page", 40)));
        _shop.B.IsDown = true;
        Assert.InRange(await _shop.DeliverAsync(polls: 100), 2 * Limit, 2 * Limit + 6);
        Assert.Throws<CommandRefusedException>(() => _shop.Call(context => Send<Right>(context, "other", 1)));

        _shop.B.IsDown = false;
        await _shop.DeliverAsync(polls: 100);
        Assert.Equal((200, 0), (_shop.Count("refund"), _shop.A.Status.ParkedTotals.Sequence));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Two_groups_whose_backlogs_are_both_full_do_not_deadlock(bool byReplies)
    {
        _shop.On["ping"] = (_, context) => Send<Left>(context, "end", 1);
        _shop.On["pong"] = _shop.On["again"] = (_, context) => Send<Right>(context, "end", 1);
        _shop.Call(context =>
        {
            for (var i = 0; i < 5 * Limit; i++)
                if (byReplies) context.Send<Right>(new Step("work"), onReply: new Then("again"));
                else context.Send<Right>(new Step("ping"));
        });
        _shop.Call(context => Send<Left>(context, "pong", 5 * Limit), _shop.B);
        await _shop.DeliverAsync(polls: 100);
        Assert.Equal((10 * Limit, 0, 0), (_shop.Count("end"), _shop.A.Backlog, _shop.B.Backlog));
    }

    [Fact]
    public async Task A_timer_waits_for_room()
    {
        _shop.On["later"] = (_, context) => Send<Right>(context, "end", 1);
        _shop.Call(context =>
        {
            Send<Right>(context, "work", 2 * Limit);
            context.Schedule("t", TimeSpan.Zero, new Then("later"));
        });
        _shop.FireTimers();
        _shop.Call(context => Assert.True(context.IsTimerPending("t")));
        await _shop.DeliverAsync();
        _shop.A.Driver.Wait(TimeSpan.FromSeconds(5));
        _shop.FireTimers();
        await _shop.DeliverAsync();
        Assert.Equal((1, 1), (_shop.Count("later"), _shop.Count("end")));
        _shop.Call(context => Assert.False(context.IsTimerPending("t")));
    }

    [Fact]
    public async Task A_long_chain_is_not_cut()
    {
        _shop.On["next"] = (left, context) => Send<Left>(context, left > 1 ? "next" : "end", 1, left - 1);
        _shop.Call(context => Send<Left>(context, "next", 1, 150));
        await _shop.DeliverAsync(polls: 160);
        Assert.Equal(1, _shop.Count("end"));
    }

    [Fact]
    public async Task A_loop_that_grows_is_paused_and_leaves_the_backlog_to_others()
    {
        var shop = new Shop(OutboxLimits.Default with { Backlog = 300 });
        shop.On["split"] = (_, context) => Send<Left>(context, "split", 2);
        shop.Call(context => Send<Left>(context, "split", 1));
        Assert.InRange(await shop.DeliverAsync(polls: 150), 2700, 3002);
        Assert.Equal((0, true), (shop.A.Backlog, Assert.Single(shop.A.Status.ParkedTypes).IsPaused));
    }

    [Fact]
    public void Effects_that_fill_their_backlog_leave_room_for_other_types()
    {
        for (var i = 0; i < Limit; i++) _shop.Call(context => context.Emit(new Mail(i)));
        var refusal = Assert.Throws<CommandRefusedException>(() => _shop.Call(context => context.Emit(new Mail(0))));
        Assert.StartsWith("the backlog of effects Mail is full", refusal.Message);
        _shop.Call(context => context.Emit(new Report(1)));
    }

    private static void Send<T>(CommandContext context, string name, int copies, int number = 0) where T : class
    {
        for (var i = 0; i < copies; i++) context.Send<T>(new Step(name, number));
    }
}
