using System.Globalization;
using AkkaPaxos.Consensus;
using AkkaPaxos.StateMachine;
using Google.Protobuf;

namespace AkkaPaxos.Tests.Typed;

public sealed class CommandTests
{
    private sealed record Add(int Amount) : ICommand;

    private sealed record WithResult : ICommand<int>;

    [WireName("Add")]
    private sealed record Increase(int Amount) : ICommand;

    private sealed class ShortException(int missing) : Exception($"{missing} missing");

    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);
    private readonly Driver<Open> _driver = new(new Open());
    private readonly ReplicatedValue<int> _total;

    public CommandTests()
    {
        _total = _driver.Machine.Value<int>("total");
        _driver.Machine.Handle<Add>((add, _) => _total.Value = checked(_total.Value + add.Amount));
    }

    private void AssertTotal(int expected) => _driver.Look(_ => Assert.Equal(expected, _total.Value));

    [Fact]
    public void A_command_that_throws_is_rolled_back_with_its_timers()
    {
        _driver.Run(context => context.Schedule("kept", Minute, new Add(1)));
        var before = _driver.Snapshot();
        var thrown = Assert.Throws<IOException>(() => _driver.Run(context =>
        {
            _total.Value = 5;
            context.CancelTimer("kept");
            context.Schedule("new", Minute, new Add(1));
            throw new IOException("from user code");
        }));
        Assert.Equal("from user code", thrown.Message);
        Assert.Contains(nameof(A_command_that_throws_is_rolled_back_with_its_timers), thrown.StackTrace);
        Assert.True(_driver.WasRejected);
        Assert.Equal(before, _driver.Snapshot());
    }

    [Fact]
    public void Replicas_whose_exceptions_differ_have_equal_snapshots()
    {
        Assert.Equal(SnapshotAfter("one wording"), SnapshotAfter("another wording"));

        byte[][] SnapshotAfter(string message)
        {
            var members = new Membership(new Configuration([new Member(new NodeId(1), "one")]));
            var state = new ReplicatedState(new Open { OnRun = _ => throw new FormatException(message) }, sessions: 1, members.Founding);
            Command[] commands = [new(0, 7, 0, default), new(1, 1, 1, _driver.Encode(new Open.Run()))];
            state.Execute(Value.Batch(commands), (_, _) => { });
            return [.. state.Snapshot()().Select(part => part.ToArray())];
        }
    }

    [Fact]
    public void An_exception_that_cannot_be_recreated_or_would_mislead_is_wrapped()
    {
        Exception[] all = [new ShortException(3), new OperationCanceledException("no"), new DeadlineExceededException("no", true)];
        foreach (var thrown in all)
        {
            var wrapped = Assert.Throws<HandlerException>(() => _driver.Run(_ => throw thrown));
            Assert.Equal((thrown.GetType().FullName, thrown.Message, false),
                (wrapped.ExceptionType, wrapped.Message, wrapped.IsOutcomeUnknown));
        }
    }

    [Fact]
    public void Garbage_is_refused_but_an_unknown_command_stops_the_replica()
    {
        foreach (var garbage in new[] { [], [255, 255], "reserve A1"u8.ToArray() })
        {
            _driver.Apply(garbage);
            Assert.True(_driver.WasRejected);
        }
        var unknown = Assert.Throws<NotSupportedException>(() => new Driver<Open>(new Open()).Apply(_driver.Encode(new Add(1))));
        Assert.Contains("[WireName(\"Add\")]", unknown.Message);
    }

    [Fact]
    public void A_renamed_command_keeps_its_wire_name()
    {
        var (renamed, seen) = (new Driver<Open>(new Open()), 0);
        renamed.Machine.Handle<Increase>((increase, _) => seen = increase.Amount);
        renamed.Apply(_driver.Encode(new Add(7)));
        Assert.Equal(7, seen);
    }

    private sealed record Store<T>(T Value) : ICommand;

    private sealed record Document(string _id, int m_size) : ICommand;

    [Fact]
    public void Property_names_may_have_the_prefixes_of_fields()
    {
        List<Document> received = [];
        _driver.Machine.Handle<Document>((command, _) => received.Add(command));
        _driver.Machine.Handle<Store<IReadOnlyList<Document>>>((command, _) => received.AddRange(command.Value));

        _driver.Submit(new Document("a", 1));
        _driver.Submit(new Store<IReadOnlyList<Document>>(new List<Document> { new("b", 2) }));

        Assert.Equal([new("a", 1), new("b", 2)], received);
    }

    [Fact]
    public void Mistakes_in_declarations_are_reported_at_once()
    {
        var machine = _driver.Machine;
        Refused("two handlers", () => machine.Handle<Add>((_, _) => { }));
        Refused("both named \"Add\"", () => machine.Handle<Increase>((_, _) => { }));
        machine.Handle<Store<int>>((_, _) => { });
        Refused("a separate type", () => machine.Handle<Store<string>>((_, _) => { }));
        Refused("has a result", () => machine.Handle<WithResult>((_, _) => { }));
        Refused("is abstract", () => machine.Handle<ICommand>((_, _) => { }));
        Refused("is async", () => new Open().Handle<Add>(async (_, _) => await Task.Yield()));
        Refused("twice", () => machine.Queue<int>("total"));
        Refused("declares version 1", () => machine.OnUpgrade(2, _ => { }));
        Refused("no handler", () => _driver.Submit(new WithResult()));

        static void Refused(string words, Action declare) => Assert.Contains(words, Assert.Throws<ArgumentException>(declare).Message);
    }

    [Fact]
    public void Randomness_is_equal_on_replicas_and_differs_between_commands_of_a_slot()
    {
        var draws = Draws();
        Assert.Equal(draws, Draws());
        Assert.Equal(6, draws.SelectMany(draw => new object[] { draw.Number, draw.First, draw.Second }).Distinct().Count());
        Assert.All(draws, draw => Assert.Equal((7, 0b10), (draw.First.Version, draw.First.Variant >> 2)));

        static List<(int Number, Guid First, Guid Second)> Draws()
        {
            var (driver, draws) = (new Driver<Open>(new Open()), new List<(int, Guid, Guid)>());
            driver.Machine.OnRun = context => draws.Add((context.Random.Next(), context.NewGuid(), context.NewGuid()));
            for (var i = 0; i < 2; i++) driver.Raw.Apply(driver.Encode(new Open.Run()), driver.At with { Slot = 9 });
            return draws;
        }
    }

    [Fact]
    public void Handlers_run_with_the_invariant_culture()
    {
        CultureInfo.CurrentCulture = new CommaCulture();
        _driver.Run(_ => Assert.Equal("1.5", $"{1.5}"));
        Assert.Equal("1,5", $"{1.5}");
    }

    private sealed class CommaCulture() : CultureInfo("")
    {
        public override string Name => "comma";

        public override NumberFormatInfo NumberFormat { get; set; } = new() { NumberDecimalSeparator = "," };
    }

    [Fact]
    public void A_timer_fires_once_and_never_early()
    {
        _driver.Run(context => context.Schedule("add", Minute, new Add(1)));
        Assert.Empty(_driver.TimersDueIn(Minute / 2));
        var fire = Assert.Single(_driver.TimersDueIn(Minute));
        _driver.Apply(fire);
        AssertTotal(0);
        _driver.Wait(Minute);
        _driver.Apply(fire);
        Assert.False(_driver.WasRejected);
        _driver.Apply(fire);
        Assert.True(_driver.WasRejected);
        AssertTotal(1);
    }

    [Fact]
    public void A_timer_that_was_replaced_or_canceled_does_not_fire()
    {
        _driver.Run(context =>
        {
            context.Schedule("replaced", Minute, new Add(1));
            context.Schedule("canceled", Minute, new Add(10));
        });
        var stale = _driver.TimersDueIn(Minute);
        _driver.Run(context =>
        {
            context.Schedule("replaced", Minute, new Add(100));
            Assert.Equal((true, false), (context.CancelTimer("canceled"), context.CancelTimer("canceled")));
        });
        _driver.Wait(Minute);
        foreach (var fire in stale.Concat(_driver.TimersDueIn(default))) _driver.Apply(fire);
        AssertTotal(100);
    }

    [Fact]
    public void An_infinite_delay_is_refused() => Assert.Throws<ArgumentOutOfRangeException>(
        () => _driver.Run(context => context.Schedule("never", Timeout.InfiniteTimeSpan, new Add(1))));

    [Fact]
    public void A_timer_that_throws_is_not_retried()
    {
        _driver.Submit(new Add(1));
        _driver.Run(context => context.Schedule("overflow", TimeSpan.Zero, new Add(int.MaxValue)));
        _driver.Apply(Assert.Single(_driver.TimersDueIn(default)));
        Assert.Empty(_driver.TimersDueIn(Minute));
        AssertTotal(1);
    }

    [Fact]
    public void An_idempotency_key_executes_once_until_it_expires()
    {
        var once = new CommandOptions { IdempotencyKey = "k", IdempotencyKeyLifetime = Minute };
        _driver.Submit(new Add(1), once);
        _driver.Submit(new Add(1), once);
        Assert.True(_driver.WasRejected);
        Assert.Contains("already used for command Add", Assert.Throws<CommandRefusedException>(() => _driver.Run(_ => { }, once)).Message);
        AssertTotal(1);
        _driver.Serve(Minute);
        _driver.Submit(new Add(10), once with { IdempotencyKey = "another" });
        _driver.Submit(new Add(100), once);
        AssertTotal(111);
    }

    [Fact]
    public void A_duplicate_of_a_failed_command_fails_too_and_its_message_is_not_in_the_state()
    {
        var (once, other) = (new CommandOptions { IdempotencyKey = "k" }, new Driver<Open>(new Open()));
        Assert.Throws<FormatException>(() => _driver.Run(_ => throw new FormatException("one wording"), once));
        Assert.Throws<FormatException>(() => other.Run(_ => throw new FormatException("another wording"), once));
        Assert.Throws<FormatException>(() => _driver.Run(_ => _total.Value = 1, once));
        Assert.Equal(other.Raw.Checksum, _driver.Raw.Checksum);
    }

    [Fact]
    public void Type_of_a_kept_exception_survives_a_snapshot_but_is_not_in_the_checksum()
    {
        var (once, other) = (new CommandOptions { IdempotencyKey = "k" }, new Driver<Open>(new Open()));
        Assert.Throws<SoldOutException>(() => _driver.Run(_ => throw new SoldOutException(), once));
        Assert.Throws<FormatException>(() => other.Run(_ => throw new FormatException(), once));
        var restored = _driver.RestoredInto(new Open());
        Assert.Equal(other.Raw.Checksum, restored.Raw.Checksum);
        Assert.Equal("sold out", Assert.Throws<SoldOutException>(() => restored.Run(_ => { }, once)).Message);
        foreach (var driver in new[] { other, restored })
        {
            driver.Serve(once.IdempotencyKeyLifetime);
            driver.Run(_ => { }, new() { IdempotencyKey = "next" });
        }
        Assert.Equal(other.Snapshot(), restored.Snapshot());
    }

    private sealed class SoldOutException() : Exception("sold out");

    [Fact]
    public void Command_of_a_master_is_refused_after_one_of_a_later_master()
    {
        Assert.Equal([0, 0, 0, 7, 0], new long[] { 5, 7, 7, 5, 0 }.Select(epoch =>
        {
            var call = AkkaPaxos.Typed.Proto.Call.Parser.ParseFrom(_driver.Encode(new Add(1)));
            call.MasterEpoch = epoch;
            return _driver.Parse(_driver.Apply(call.ToByteArray())).MasterEpoch;
        }).ToList());
        AssertTotal(4);
    }
}
