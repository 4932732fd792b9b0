using AkkaPaxos.Typed;
using static AkkaPaxos.Tests.Typed.Shop;

namespace AkkaPaxos.Tests.Typed;

public sealed class EffectPolicyTests
{
    private static readonly Task<ICommand?> Never = new TaskCompletionSource<ICommand?>().Task;

    private readonly List<(object Effect, EffectContext Context)> _attempts = [];
    private Shop _shop = new();

    [Fact]
    public async Task An_effect_that_crashes_its_nodes_backs_off_and_is_parked()
    {
        Emit(new Mail(1), new Report(1));
        var pauses = new List<long>();
        for (var crashes = 0; _shop.A.Parked.Count == 0 && crashes < 20; crashes++)
        {
            await RunAsync(_ => Never, TimeSpan.FromMinutes(5));
            var failing = await _shop.A.QueryAsync(new() { Kind = AkkaPaxos.Typed.Proto.OutboxQuery.Types.Kind.FailingEffects }, true);
            if (failing.Effects is [{ Runner: 0 } effect]) pauses.Add(effect.RetryMs - _shop.A.Driver.At.Time.ToUnixTimeMilliseconds());
        }
        Assert.Equal(4, pauses.Count);
        foreach (var (pause, longest) in pauses.Zip([1000, 10_000, 100_000, 300_000])) Assert.InRange(pause, longest / 2, longest);
        Assert.Equal([.. Enumerable.Repeat<object>(new Mail(1), 5), new Report(1)], _attempts.Select(attempt => attempt.Effect));
    }

    [Fact]
    public async Task Interruptions_between_ordinary_failures_park_nothing()
    {
        Emit(new Mail(1));
        for (var i = 0; i < 30; i++)
            await RunAsync(_ => _attempts.Count % 2 == 0 ? Never : throw new IOException(), TimeSpan.FromMinutes(5));
        Assert.Equal((0, 1), (_shop.A.Parked.Count, _shop.A.Status.EffectTotals.Failing));
    }

    [Fact]
    public async Task After_its_attempts_an_effect_is_parked_and_its_retry_keeps_its_id_and_number()
    {
        _shop = new(policy: new() { MaxAttempts = 2, MinBackoff = TimeSpan.FromHours(1), MaxBackoff = TimeSpan.FromHours(1) });
        Emit(new Mail(1));
        foreach (var (minutes, attempts) in ((int, int)[])[(0, 1), (30, 1), (30, 2), (120, 2)])
        {
            await RunAsync(_ => throw new IOException("closed"), TimeSpan.FromMinutes(minutes));
            Assert.Equal(attempts, _attempts.Count);
        }
        Assert.Equal("IOException: closed (an attempt may have succeeded)", Assert.Single(_shop.A.Parked).Reason.Message);
        await _shop.A.RetryParkedAsync();
        await RunAsync(Succeed);
        Assert.Equal(3, _attempts.Count);
        Assert.Single(_attempts.DistinctBy(attempt => (attempt.Context.Id, attempt.Context.Sequence)));
        Assert.Equal(0, _shop.A.Status.EffectTotals.Pending);
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(0, 1)]
    public async Task After_its_attempts_the_entity_gets_its_onFailure_command_unless_that_cannot_be_made(int number, int parked)
    {
        _shop = new(policy: new() { MaxAttempts = 1 }, onFailure: mail => new Then($"bounced {1 / mail.Number}"));
        _shop.On["bounced 1"] = (_, context) => Assert.Equal(new FailureReason("System.IO.IOException", "closed"), context.Failure);
        Emit(new Mail(number));
        await RunAsync(_ => throw new IOException("closed"));
        Assert.Equal((number, parked, 0), (_shop.Count("bounced 1"), _shop.A.Parked.Count, _shop.A.Status.EffectTotals.Pending));
    }

    [Fact]
    public async Task An_effect_that_has_succeeded_is_not_compensated_for_a_faulty_answer()
    {
        _shop = new(policy: new() { MaxAttempts = 1 }, onFailure: _ => new Then("bounced"));
        Emit(new Mail(1));
        await RunAsync(_ => Task.FromResult<ICommand?>(new Open.Run()));
        Assert.Equal((0, 1), (_shop.Count("bounced"), _shop.A.Parked.Count));
    }

    [Theory]
    [InlineData(null, 1)]
    [InlineData(1, 3)]
    public async Task Only_a_type_with_its_own_queue_holds_up_no_other(int? since, int attempts)
    {
        _shop = new(policy: new() { OwnQueueSince = since });
        Emit(new Mail(1), new Report(1), new Mail(2), new Report(2));
        await RunAsync(effect => effect is Mail ? Never : Succeed(effect));
        Assert.Equal(attempts, _attempts.Count);
        Assert.Equal(since is null, _shop.A.Driver.Machine.Contract.HashAt(1) == new Shop().A.Driver.Machine.Contract.HashAt(1));
    }

    [Fact]
    public async Task Only_an_effect_that_has_not_started_can_be_canceled()
    {
        var ids = Emit(new Mail(1), new Mail(2), new Mail(3));
        await RunAsync(_ => Never);
        _shop.Call(context => Assert.Equal([false, true, false], new[] { ids[0], ids[1], ids[1] }.Select(context.CancelEffect)));
        for (var i = 0; i < 2; i++) await RunAsync(Succeed, TimeSpan.FromSeconds(1));
        Assert.Equal([1, 1, 3], _attempts.Select(attempt => ((Mail)attempt.Effect).Number));
    }

    [Fact]
    public async Task A_paused_effect_stays_pending()
    {
        Emit(new Mail(1));
        await _shop.A.ChangeAsync(new() { Pause = nameof(Mail) });
        await RunAsync(Succeed);
        Assert.Empty(_attempts);
        await _shop.A.ChangeAsync(new() { Resume = nameof(Mail) });
        await RunAsync(Succeed);
        Assert.Single(_attempts);
    }

    [Fact]
    public async Task Work_that_runs_again_after_a_restore_emits_the_same_ids()
    {
        List<Guid> ids = [];
        _shop.On["pay"] = (_, context) => ids.AddRange([context.Emit(new Mail(1)), context.Emit(new Mail(1))]);
        _shop.On["relay"] = (_, context) =>
        {
            context.Send<Right>(new Step("pay"), onReply: new Then("pay"));
            context.Send<Right>(new Step("pay"));
            context.Schedule("t", TimeSpan.Zero, new Then("pay"));
        };
        _shop.Call(context => context.Send<Left>(new Step("relay")));
        var (left, right) = (_shop.A.Driver, _shop.B.Driver);
        foreach (var days in (int[])[1, 2])
        {
            _shop.A.Driver = left.RestoredInto<ReplicatedStateMachine>(new Left(_shop));
            _shop.B.Driver = right.RestoredInto<ReplicatedStateMachine>(new Right(_shop));
            foreach (var group in new[] { _shop.A, _shop.B })
                group.Driver.At = group.Driver.At with { Slot = 100 * days, Epoch = 1 + days, Time = left.At.Time.AddDays(days) };
            await _shop.DeliverAsync();
            _shop.FireTimers();
        }
        Assert.Equal(8, ids.Distinct().Count());
        Assert.Equal(ids[..8], ids[8..]);
    }

    [Fact]
    public void A_policy_that_cannot_work_is_refused()
    {
        Assert.Throws<ArgumentOutOfRangeException>(() => new EffectPolicy { MaxAttempts = 0 });
        Assert.Throws<ArgumentOutOfRangeException>(() => new EffectPolicy { Timeout = Timeout.InfiniteTimeSpan });
        Assert.Contains("set MaxAttempts", Assert.Throws<ArgumentException>(() => new Shop(onFailure: _ => new Then(""))).Message);
        Assert.Contains("raise the version", Assert.Throws<ArgumentException>(() => new Shop(policy: new() { OwnQueueSince = 2 })).Message);
    }

    private static Task<ICommand?> Succeed(object effect) => Task.FromResult<ICommand?>(null);

    private List<Guid> Emit(params object[] effects)
    {
        List<Guid> ids = [];
        _shop.Call(context => ids.AddRange(effects.Select(context.Emit)));
        return ids;
    }

    private Task RunAsync(Func<object, Task<ICommand?>> handle, TimeSpan after = default) => _shop.RunEffectsAsync((effect, context) =>
    {
        _attempts.Add((effect, context));
        return handle(effect);
    }, after);
}
