using AkkaPaxos.StateMachine;
using AkkaPaxos.Typed;
using static AkkaPaxos.Tests.Typed.Shop;
using Kind = AkkaPaxos.Typed.Proto.ParkedEntry.Types.Kind;
using Table = AkkaPaxos.Typed.Proto.WorkRequest.Types.Table;

namespace AkkaPaxos.Tests.Typed;

public sealed class ParkedWorkTests
{
    private Shop _shop = new();

    [Theory]
    [InlineData("Message")]
    [InlineData("Timer")]
    [InlineData("OnFailure")]
    [InlineData("OnReply")]
    [InlineData("Answer")]
    public async Task Work_that_throws_is_parked_and_runs_once_after_the_fix(string kind)
    {
        await CauseAsync(Enum.Parse<Kind>(kind));
        await _shop.A.RetryParkedAsync();
        await _shop.DeliverAsync();
        var item = Assert.Single(_shop.A.Parked);
        Assert.Equal((kind, "System.FormatException: a bug", 0), ($"{item.Kind}", Replies.Describe(item.Reason), _shop.A.Backlog));

        _shop.On.Remove("bug");
        _shop.A.Driver = _shop.A.Driver.RestoredInto<ReplicatedStateMachine>(new Left(_shop));
        await _shop.A.RetryParkedAsync();
        Assert.False(await _shop.A.RetryAsync(item.Id, item.Command is not null));
        await _shop.DeliverAsync();
        Assert.Equal(1, _shop.Count("bug"));
        Assert.Empty(_shop.A.Status.ParkedTypes);
    }

    [Theory]
    [InlineData("Message")]
    [InlineData("Timer")]
    [InlineData("OnFailure")]
    public async Task A_log_of_revision_1_parks_nothing(string kind)
    {
        foreach (var group in new[] { _shop.A, _shop.B }) group.Driver.At = group.Driver.At with { Revision = 1 };
        await CauseAsync(Enum.Parse<Kind>(kind));
        Assert.Equal((0, 0), (_shop.A.Status.ParkedTotals.Sequence, _shop.A.Backlog));
        Assert.False(await _shop.A.ChangeAsync(new() { Pause = "Step" }));
    }

    [Fact]
    public async Task A_log_of_revision_1_parks_no_answer()
    {
        _shop.A.Driver.At = _shop.A.Driver.At with { Revision = 1 };
        _shop.Call(context => context.Emit(new Mail(1)));
        var answer = _shop.A.Contract.Deferred(new Then("bug"), "", groups: 0, new CodecRules(1, 1));
        answer.AnswerTo = 1;
        answer.Version = 1;

        var reply = await _shop.A.ExecuteAsync("answer", answer);

        Assert.Equal(("a bug", 0, 0), (reply.Message, _shop.A.Status.ParkedTotals.Sequence, _shop.A.Status.EffectTotals.Pending));
    }

    [Theory]
    [InlineData("Message")]
    [InlineData("Timer")]
    [InlineData("Answer")]
    public async Task A_release_that_lacks_parked_work_is_refused_until_that_is_discarded(string kind)
    {
        await CauseAsync(Enum.Parse<Kind>(kind));
        var release = Assert.Throws<UnsupportedVersionException>(() => _shop.A.Driver.RestoredInto(WithoutCommands()));
        Assert.StartsWith("the state has a parked ", release.Message);
        Assert.True(await _shop.A.ChangeAsync(new() { Discard = _shop.A.Parked[0].Id }));
        _shop.A.Driver.RestoredInto(WithoutCommands());

        static Open WithoutCommands()
        {
            var machine = new Open();
            machine.Queue<string>("done");
            return machine;
        }
    }

    [Fact]
    public void A_skipped_timer_is_parked_and_does_not_fire_again()
    {
        _shop.Call(context => context.Schedule("t", TimeSpan.Zero, new Then("endless")));
        ((IHasContract)_shop.A.Driver.Machine).OnSkipped(_shop.A.Driver.TimersDueIn(TimeSpan.Zero)[0], _shop.A.Driver.At);
        Assert.Empty(_shop.A.Driver.TimersDueIn(TimeSpan.FromDays(1)));
        Assert.Equal("an operator has skipped it", Assert.Single(_shop.A.Parked).Reason.Message);
    }

    [Fact]
    public async Task A_paused_type_is_parked_without_its_onFailure_and_keeps_its_onReply()
    {
        await _shop.B.ChangeAsync(new() { Pause = nameof(Step) });
        _shop.Call(context => context.Send<Right>(new Step("work"), new Then("replied"), new Then("failed")));
        _shop.B.Driver.Submit(new Step("caller"));
        await _shop.DeliverAsync();
        Assert.True(Assert.Single(_shop.A.Parked).Id.IsPaused);

        await _shop.B.ChangeAsync(new() { Resume = nameof(Step) });
        await _shop.A.RetryParkedAsync();
        await _shop.DeliverAsync();
        Assert.Equal([1, 1, 1, 0], new[] { "caller", "work", "replied", "failed" }.Select(_shop.Count));
    }

    [Fact]
    public async Task A_paused_message_waits_if_its_sender_cannot_park_it()
    {
        _shop.A.Driver.At = _shop.A.Driver.At with { Revision = 1 };
        await _shop.B.ChangeAsync(new() { Pause = nameof(Step) });
        _shop.Call(context => context.Send<Right>(new Step("work")));
        await _shop.DeliverAsync();
        Assert.Equal(1, _shop.A.Backlog);
    }

    [Fact]
    public async Task In_a_log_of_revision_5_paused_work_that_finds_no_room_waits_and_never_expires()
    {
        _shop = new(OutboxLimits.Default with { ParkedBytes = 300 });
        _shop.A.Driver.At = _shop.A.Driver.At with { Revision = Revisions.Retention };
        await _shop.B.ChangeAsync(new() { Pause = nameof(Step) });
        for (var i = 0; i < 10; i++)
        {
            _shop.Call(context => context.Send<Right>(new Step("work")));
            await _shop.DeliverAsync();
        }
        Assert.InRange(_shop.A.Parked.Count, 1, 5);
        Assert.Equal(10, _shop.A.Parked.Count + _shop.A.Backlog);

        await _shop.B.ChangeAsync(new() { Resume = nameof(Step) });
        await _shop.A.RetryParkedAsync();
        await _shop.DeliverAsync();
        Assert.Equal((10, 0), (_shop.Count("work"), _shop.A.Status.ParkedTotals.Expired));
    }

    [Fact]
    public async Task In_a_log_of_revision_4_a_retry_that_fails_again_makes_nothing_expire()
    {
        _shop = new(OutboxLimits.Default with { ParkedBytes = 1000 });
        _shop.A.Driver.At = _shop.A.Driver.At with { Revision = 4 };
        for (var i = 0; i < 8; i++) await CauseAsync(Kind.Message);
        await _shop.B.ChangeAsync(new() { Pause = nameof(Step) });
        for (var i = 0; i < 8; i++) await CauseAsync(Kind.Message);
        await _shop.B.ChangeAsync(new() { Resume = nameof(Step) });
        await _shop.A.RetryParkedAsync();
        await _shop.DeliverAsync();
        Assert.InRange(_shop.A.Status.ParkedTypes[0].FailedBytes, 1200, 2000);
        Assert.Equal(16, _shop.A.Parked.Count);
        await CauseAsync(Kind.Message);
        Assert.Equal(1, _shop.A.Status.ParkedTotals.Expired);
    }

    [Fact]
    public async Task A_paused_timer_stays_pending_and_can_be_canceled()
    {
        await _shop.A.ChangeAsync(new() { Pause = nameof(Then) });
        foreach (var name in (string[])["kept", "canceled"]) _shop.Call(context => context.Schedule(name, TimeSpan.Zero, new Then(name)));
        _shop.FireTimers();
        _shop.Call(context => Assert.True(context.CancelTimer("canceled")));
        var nextDue = _shop.A.Driver.Machine.Executor.Timers.WatchNextDue();
        Assert.Equal(Timers.Never, BitConverter.ToInt64(nextDue(false)!.Value.Span));
        Assert.Empty(_shop.A.Driver.TimersDueIn(TimeSpan.FromDays(1)));
        var stuck = new AkkaPaxos.Typed.Proto.Inspect { Limit = 9, Work = new() { Table = Table.Timers } };
        Assert.Single(new StateInspector(_shop.A.Driver.Machine.Store, stuck).Read(_shop.A.Driver.At).Work);

        await _shop.A.ChangeAsync(new() { Resume = nameof(Then) });
        Assert.Equal(_shop.A.Driver.At.Time.ToUnixTimeMilliseconds(), BitConverter.ToInt64(nextDue(false)!.Value.Span));
        _shop.FireTimers();
        Assert.Equal((1, 0, 0), (_shop.Count("kept"), _shop.Count("canceled"), _shop.A.Parked.Count));
    }

    [Theory, InlineData(2), InlineData(3)]
    public async Task Deleting_an_entity_cancels_its_parked_timers_and_nothing_else(int parkedAtRevision)
    {
        List<LocalOutbox> service = [];
        service.Add(new("customers", new Customer(), service));
        var (group, driver, latest) = (service[0], service[0].Driver, service[0].Driver.At.Revision);
        driver.At = driver.At with { Revision = parkedAtRevision };
        foreach (var id in (string[])["bob", "ann"])
        {
            driver.Entity = id;
            driver.Submit(new Then("subscribe"));
        }
        foreach (var timer in driver.TimersDueIn(TimeSpan.Zero)) driver.Apply(timer);
        await group.DeliverAsync();
        driver.At = driver.At with { Revision = latest };

        driver.Submit(new Then("erase"));

        Assert.Equal(["bob", "bob's message", "ann's message"],
            group.Parked.Select(item => item.Command?.Entity ?? $"{item.Message.Sender}'s message"));
        Assert.All(group.Parked, item => Assert.EndsWith("outer ---> System.IO.IOException: inner", Replies.Describe(item.Reason)));
    }

    private sealed class Customer : ReplicatedEntity
    {
        public Customer()
        {
            Sends<Customer, Then>();
            Command<Then>((then, context) =>
            {
                if (then.Name == "bug") throw new FormatException("outer", new IOException("inner"));
                context.Schedule("renew", TimeSpan.Zero, new Then("bug"));
                if (then.Name == "erase") context.DeleteEntity();
                else context.Send<Customer>("shop", new Then("bug"));
            });
        }
    }

    [Fact]
    public async Task In_a_log_of_revision_4_failures_of_the_same_type_make_old_or_surplus_work_expire()
    {
        _shop = new(OutboxLimits.Default with { ParkedBytes = 1000 });
        _shop.A.Driver.At = _shop.A.Driver.At with { Revision = 4 };
        await CauseAsync(Kind.Timer);
        await CauseAsync(Kind.Message);
        _shop.A.Driver.Wait(TimeSpan.FromDays(30));
        await CauseAsync(Kind.Message);
        Assert.Equal((3, 0), (_shop.A.Parked.Count, _shop.A.Status.ParkedTotals.Expired));
        _shop.A.Driver.Wait(TimeSpan.FromSeconds(1));
        await CauseAsync(Kind.Message);
        Assert.Equal((3, 1), (_shop.A.Parked.Count, _shop.A.Status.ParkedTotals.Expired));

        for (var i = 0; i < 20; i++) await CauseAsync(Kind.Message);
        Assert.InRange(_shop.A.Status.ParkedTypes[0].FailedBytes, 800, 1000);
        Assert.Equal(24, _shop.A.Parked.Count + _shop.A.Status.ParkedTotals.Expired);
        Assert.Contains(_shop.A.Parked, item => item.Kind == Kind.Timer);
    }

    [Theory]
    [InlineData("Message")]
    [InlineData("Timer")]
    [InlineData("OnFailure")]
    [InlineData("OnReply")]
    public async Task A_full_list_refuses_callers_and_loses_nothing_however_old(string kind)
    {
        _shop = new(OutboxLimits.Default with { ParkedBytes = 1000 });
        var accepted = 0;
        var refusal = await Assert.ThrowsAsync<CommandRefusedException>(async () =>
        {
            for (; accepted < 100; accepted++)
            {
                await CauseAsync(Enum.Parse<Kind>(kind));
                _shop.A.Driver.Wait(TimeSpan.FromDays(90));
            }
        });
        Assert.Contains("is at its limit", refusal.Message);
        Assert.True(refusal.IsTemporary);
        Assert.Equal(accepted, _shop.A.Parked.Count);
        _shop.Call(context => context.CancelEffect(context.Emit(new Report(1))));

        _shop.On.Remove("bug");
        await _shop.A.RetryParkedAsync();
        await CauseAsync(Enum.Parse<Kind>(kind));
        Assert.Equal(accepted + 1, _shop.Count("bug"));
    }

    [Fact]
    public async Task A_full_list_of_answers_takes_more_and_refuses_the_callers_of_their_effect()
    {
        _shop = new(OutboxLimits.Default with { ParkedBytes = 1 });
        _shop.Call(context => context.Emit(new Mail(1)));
        _shop.Call(context => context.Emit(new Mail(2)));
        foreach (var sequence in (int[])[1, 2])
        {
            var answer = _shop.A.Contract.Deferred(new Then("bug"), "", groups: 0, new(1, 1));
            (answer.AnswerTo, answer.Version) = (sequence, 1);
            Assert.True((await _shop.A.SubmitAsync(answer)).IsParked);
        }

        Assert.Equal((2, 0), (_shop.A.Parked.Count, _shop.A.Status.EffectTotals.Pending));
        Assert.Throws<CommandRefusedException>(() => _shop.Call(context => context.Emit(new Mail(3))));
        _shop.Call(context => context.CancelEffect(context.Emit(new Report(1))));
        _shop.On.Remove("bug");
        await _shop.A.RetryParkedAsync();
        _shop.Call(context => context.Emit(new Mail(3)));
    }

    [Fact]
    public async Task A_timer_adds_to_a_full_list_without_waiting()
    {
        _shop = new(OutboxLimits.Default with { ParkedBytes = 1 });
        _shop.On["send"] = (_, context) => context.Send<Right>(new Step("bug"));
        _shop.Call(context => context.Schedule("timer", TimeSpan.FromSeconds(1), new Then("send")));
        await CauseAsync(Kind.Message);
        _shop.A.Driver.Wait(TimeSpan.FromSeconds(1));
        _shop.FireTimers();
        await _shop.DeliverAsync();

        Assert.Equal((1, 2), (_shop.Count("send"), _shop.A.Parked.Count));
    }

    [Fact]
    public async Task Paused_messages_are_parked_beyond_the_limit_which_refuses_callers()
    {
        _shop = new(OutboxLimits.Default with { ParkedBytes = 1 });
        await _shop.B.ChangeAsync(new() { Pause = "Step" });
        for (var i = 0; i < 2; i++) _shop.Call(context => context.Send<Right>(new Step("work")));
        await _shop.DeliverAsync();

        Assert.Equal((2, 0), (_shop.A.Parked.Count, _shop.A.Backlog));
        Assert.Throws<CommandRefusedException>(() => _shop.Call(context => context.Send<Right>(new Step("work"))));
    }

    [Theory, InlineData(1), InlineData(3), InlineData(int.MaxValue)]
    public async Task Reasons_are_shared_bounded_and_counted(int runLength)
    {
        const int Timers = ParkedReasons.MaxDetailed + 200;
        _shop.On["bug"] = (number, _) => throw new FormatException(MessageOf(number));
        _shop.Call(context =>
        {
            for (var i = 0; i < Timers; i++) context.Schedule($"{i:0000}", TimeSpan.Zero, new Step("bug", i));
        });
        var store = _shop.A.Driver.Machine.Store;
        while (_shop.A.Driver.TimersDueIn(TimeSpan.Zero).Length > 0) _shop.FireTimers();
        foreach (var item in _shop.A.Parked.Take(4)) await _shop.A.ChangeAsync(new() { Discard = item.Id });

        Assert.InRange(store.AnnotationBytes, 1, 2000 + (700L * ParkedReasons.MaxDetailed / runLength));
        Assert.Equal(store.Bytes + store.AnnotationBytes, ((IHasContract)_shop.A.Driver.Machine).MemoryBytes);
        Assert.All(store.Below(Keys.Parked.ToArray()).Index(), row =>
        {
            var number = row.Index + 4;
            var isKept = number / runLength <= (ParkedReasons.MaxDetailed - 1) / runLength;
            var reason = AkkaPaxos.Typed.Proto.Failure.Parser.ParseFrom(ParkedReasons.Find(store, row.Item.Key.Span).Span);
            Assert.Equal("System.FormatException", reason.ExceptionType);
            Assert.StartsWith(isKept ? MessageOf(number) : "the details", reason.Message);
        });

        string MessageOf(int number) => $"{number / runLength}".PadRight(500, '.');
    }

    [Fact]
    public async Task In_a_log_of_revision_5_an_answer_that_finds_no_room_stays_with_its_effect()
    {
        _shop = new(OutboxLimits.Default with { ParkedBytes = 1 });
        _shop.A.Driver.At = _shop.A.Driver.At with { Revision = Revisions.Retention };
        await CauseAsync(Kind.Answer);
        _shop.Call(context => context.Emit(new Mail(2)));
        var answer = _shop.A.Contract.Deferred(new Then("bug"), "", groups: 0, new(1, 1));
        (answer.AnswerTo, answer.Version) = (2, 1);

        Assert.True((await _shop.A.SubmitAsync(answer)).IsDeferred);
        Assert.Equal((1, 1), (_shop.A.Parked.Count, _shop.A.Status.EffectTotals.Pending));

        _shop.On.Remove("bug");
        await _shop.A.SubmitAsync(answer);
        Assert.Equal((1, 0), (_shop.Count("bug"), _shop.A.Status.EffectTotals.Pending));
    }

    [Fact]
    public async Task In_a_log_of_revision_5_a_timer_waits_for_a_full_list_and_a_retry_does_not()
    {
        _shop = new(OutboxLimits.Default with { ParkedBytes = 1 });
        _shop.A.Driver.At = _shop.A.Driver.At with { Revision = Revisions.Retention };
        _shop.On["send"] = (_, context) => context.Send<Right>(new Step("work"));
        _shop.Call(context => context.Schedule("first", TimeSpan.Zero, new Then("bug")));
        _shop.Call(context => context.Schedule("second", TimeSpan.FromSeconds(1), new Then("send")));
        await CauseAsync(Kind.Message);
        _shop.A.Driver.Wait(TimeSpan.FromSeconds(1));
        _shop.FireTimers();
        Assert.Equal((0, 2), (_shop.Count("send"), _shop.A.Parked.Count));

        _shop.On["bug"] = (_, context) =>
        {
            if (context.Sender is null) context.Schedule("third", TimeSpan.Zero, new Then("again"));
        };
        await _shop.A.RetryParkedAsync();
        _shop.A.Driver.Wait(MemoryAlarm.Interval);
        _shop.FireTimers();
        await _shop.DeliverAsync();
        Assert.Equal([2, 1, 1, 1], new[] { "bug", "again", "send", "work" }.Select(_shop.Count));
    }

    [Theory, InlineData(4, false), InlineData(Revisions.Latest, false), InlineData(Revisions.Latest, true)]
    public async Task A_full_list_refuses_work_for_failed_entities_and_for_others_only_if_it_overflows(int revision, bool regroups)
    {
        LocalService service = new();
        service.Add("payees", () => new Payee(), groups: 1);
        service.Groups[0].Driver.At = service.Groups[0].Driver.At with { Revision = revision };
        Assert.True(await PayAsync("frozen"));
        service.Groups[0].Driver.At = service.Groups[0].Driver.At with { Revision = Revisions.Latest };
        if (regroups) service.Regroup("payees", 1);

        Assert.False(await PayAsync("frozen"));
        Assert.True(await PayAsync("healthy"));
        var others = 0;
        while (others < 10 && await PayAsync($"frozen {others}")) others++;
        Assert.InRange(others, 1, 4);
        Assert.False(await PayAsync("healthy"));
        Assert.Equal(others + 1, service.Groups[0].Parked.Count);

        foreach (var item in service.Groups[0].Parked) await service.Groups[0].ChangeAsync(new() { Discard = item.Id });
        Assert.Empty(service.Groups[0].Driver.Machine.Store.Below(Keys.ParkedFailures.ToArray()));
        Assert.True(await PayAsync("frozen"));

        async Task<bool> PayAsync(string payee)
        {
            var reply = service.Submit("payees", "payer", new Then(payee));
            await service.DeliverAsync();
            return reply.Status == AkkaPaxos.Typed.Proto.Status.Ok;
        }
    }

    private sealed class Payee : ReplicatedEntity
    {
        public Payee()
        {
            Contract.Limits = OutboxLimits.Default with { ParkedBytes = 100 };
            Sends<Payee, Step>();
            Command<Then>((then, context) => context.Send<Payee>(then.Name, new Step(then.Name)));
            Command<Step, int>((step, _) => step.Name == "healthy" ? 0 : throw new InvalidOperationException("frozen"));
        }
    }

    private async Task CauseAsync(Kind kind)
    {
        _shop.On["refuse"] = (_, _) => throw new InvalidOperationException();
        _shop.Call(context =>
        {
            if (kind == Kind.Message) context.Send<Right>(new Step("bug"));
            else if (kind == Kind.Timer) context.Schedule("t", TimeSpan.Zero, new Then("bug"));
            else if (kind == Kind.OnFailure) context.Send<Right>(new Step("refuse"), onFailure: new Then("bug"));
            else if (kind == Kind.OnReply) context.Send<Right>(new Step("work"), onReply: new Then("bug"));
            else context.Emit(new Mail(1));
        });
        _shop.FireTimers();
        await _shop.DeliverAsync();
        await _shop.RunEffectsAsync((_, _) => Task.FromResult<ICommand?>(new Then("bug")));
    }
}
