using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;
using AkkaPaxos.Typed;

namespace AkkaPaxos.Tests.Typed;

/// <summary>Calls between two releases, of which the second replaces cents by euros and adds a filter.</summary>
public sealed class MixedReleaseTests
{
    private sealed record Pay(int Cents) : ICommand;

    private sealed record Sum : IQuery<int>;

    private sealed record Last : IQuery<Pay>;

    [WireName("Pay")]
    private sealed record Pay2([Until(2)] int Cents, [Since(2)] int Euros) : ICommand;

    [WireName("Sum")]
    private sealed record Sum2([Since(2)] string? Owner) : IQuery<int>;

    [WireName("Sum")]
    private sealed record UnmarkedSum(string? Owner) : IQuery<int>;

    [WireName("Last")]
    private sealed record Last2 : IQuery<Pay2>;

    private readonly Driver<Open> _old = new(new Open());
    private readonly Driver<Open> _new = new(new Open(version: 2));
    private readonly List<object> _paid = [];

    public MixedReleaseTests()
    {
        _old.Machine.Handle<Pay>((pay, _) => _paid.Add(pay));
        _old.Machine.Answer<Sum, int>(_ => 1);
        _old.Machine.Answer<Last, Pay>(_ => new(500));
        _new.Machine.Handle<Pay2>((pay, _) => _paid.Add(pay));
        _new.Machine.Answer<Sum2, int>(sum => sum.Owner is null ? 2 : 3);
        _new.Machine.Answer<Last2, Pay2>(_ => new(500, 5));
    }

    private static void Refused(string reason, Action query)
    {
        var refusal = Assert.Throws<CommandRefusedException>(query);
        Assert.Contains(reason, refusal.Message);
        Assert.True(refusal.IsTemporary);
    }

    [Fact]
    public void Handler_sees_the_properties_of_the_groups_version()
    {
        var operation = _new.Encode(new Pay2(500, 5));
        _old.Apply(operation);
        _new.Apply(operation);
        _new.Upgrade(2);
        _new.Apply(operation);
        Assert.Equal([new Pay(500), new Pay2(500, 0), new Pay2(0, 5)], _paid);
    }

    [Fact]
    public void Upgraded_group_refuses_an_old_command_only_if_a_property_was_replaced()
    {
        _new.Upgrade(2);
        Assert.Contains("has been replaced", _new.Parse(_new.Apply(_old.Encode(new Pay(500)))).Message);
        Assert.Empty(_paid);
        _new.Apply(_old.Encode(new Open.Run()));
        Assert.False(_new.WasRejected);
    }

    [Fact]
    public void Upgrade_fails_if_a_pending_timer_would_lose_its_property()
    {
        _new.Run(context => context.Schedule("rent", TimeSpan.Zero, new Pay2(500, 5)));
        Assert.Contains("OnUpgradeTimer<Pay>(2", Assert.Throws<UpgradeRolledBackException>(() => _new.Upgrade(2)).Message);
    }

    [Fact]
    public void Upgrade_converts_pending_timers_and_keeps_their_time()
    {
        var day = TimeSpan.FromDays(1);
        _new.Machine.ConvertTimers<Pay2>(2, pay => pay with { Euros = pay.Cents / 100 });
        _new.Run(context => context.Schedule("rent", day, new Pay2(500, 0)));
        _new.Upgrade(2);
        Assert.Empty(_new.TimersDueIn(day / 2));
        _new.Wait(day);
        _new.Apply(Assert.Single(_new.TimersDueIn(default)));
        Assert.Equal([new Pay2(0, 5)], _paid);
    }

    [Fact]
    public void Query_with_a_marked_addition_is_refused_only_if_the_replica_would_ignore_a_value()
    {
        Assert.Equal((1, 2, 3), (_new.QueryAt(_old, new Sum2(null)), _old.QueryAt(_new, new Sum()), _new.Query(new Sum2("ann"))));
        Refused("needs version 2", () => _new.QueryAt(_old, new Sum2("ann")));
    }

    [Fact]
    public void Query_with_an_unmarked_change_is_refused()
    {
        var unmarked = new Driver<Open>(new Open());
        unmarked.Machine.Answer<UnmarkedSum, int>(_ => 3);
        Refused("differs", () => unmarked.QueryAt(_old, new UnmarkedSum("ann")));
        Refused("differs", () => _old.QueryAt(unmarked, new Sum()));
    }

    [Fact]
    public void Result_has_a_removed_property_until_the_upgrade_and_is_then_refused_to_old_callers()
    {
        Assert.Equal((500, 500), (_old.QueryAt(_new, new Last()).Cents, _new.QueryAt(_old, new Last2()).Cents));
        _new.Upgrade(2);
        Assert.Equal(new Pay2(0, 5), _new.Query(new Last2()));
        Refused("has lost a property", () => _old.QueryAt(_new, new Last()));
    }

    [WireName("Pay")]
    private sealed record RenamedPay(int Amount) : ICommand;

    [Fact]
    public void Log_reader_does_not_misread_a_command_that_was_changed_or_deleted()
    {
        var (logged, renamed) = (new LoggedOperation(_old.At, _old.Encode(new Pay(500)), true), new Open());
        renamed.Handle<RenamedPay>((_, _) => { });
        Assert.Equal(new Pay2(500, 0), new CallCodec(_new.Machine.Contract).Logged(logged).Command);
        Assert.All([renamed, new Open()],
            other => Assert.Throws<LogTruncatedException>(() => new CallCodec(other.Contract).Logged(logged)));
    }

    private sealed record Refund : ICommand<Pay>;

    [WireName("Refund")]
    private sealed record Refund2 : ICommand<Pay2>;

    [Fact]
    public void Old_caller_does_not_misread_a_result_whose_property_was_replaced()
    {
        _old.Machine.Reply<Refund, Pay>(new(500));
        _new.Machine.Reply<Refund2, Pay2>(new(500, 5));
        Pay Call() => new CallCodec(_old.Machine.Contract).Result<Pay>(_new.Parse(_new.Apply(_old.Encode(new Refund()))));
        Assert.Equal(500, Call().Cents);
        _new.Upgrade(2);
        Assert.Contains("has replaced", Assert.Throws<FormatException>(Call).Message);
    }

    [WireName("All")]
    private sealed record All<T> : IQuery<System.Collections.Immutable.ImmutableHashSet<T>>;

    [Fact]
    public void Change_inside_a_result_that_could_not_be_stored_is_refused()
    {
        _old.Machine.Answer<All<Pay>, System.Collections.Immutable.ImmutableHashSet<Pay>>(_ => []);
        _new.Machine.Answer<All<RenamedPay>, System.Collections.Immutable.ImmutableHashSet<RenamedPay>>(_ => []);
        Assert.Empty(_old.Query(new All<Pay>()));
        Refused("differs", () => _old.QueryAt(_new, new All<Pay>()));
    }

    [Fact]
    public void Query_of_a_type_that_cannot_be_stored_is_compared_by_its_json()
    {
        _old.Machine.Answer<Top, int>(top => top.Count);
        _new.Machine.Answer<Top2, int>(top => top.Limit);
        Assert.Equal(3, _new.QueryAt(_old, new Top2(null, 3, null)));
        Refused("needs version 2", () => _new.QueryAt(_old, new Top2(null, 3, "ann")));
    }

    [Fact]
    public void Command_of_the_next_version_is_refused_temporarily()
    {
        _new.Machine.Handle<Later>((_, _) => { });
        Assert.True(_new.Parse(_new.Apply(_new.Encode(new Later()))).OtherRelease);
    }

    [Since(2)]
    private sealed record Later : ICommand;

    private sealed record Top(Stack<int>? Among, int Count) : IQuery<int>;

    [WireName("Top")]
    private sealed record Top2(
        Stack<int>? Among, [property: System.Text.Json.Serialization.JsonPropertyName("Count")] int Limit, [Since(2)] string? Owner)
        : IQuery<int>
    {
        public const int MaxLimit = 9;
    }
}
