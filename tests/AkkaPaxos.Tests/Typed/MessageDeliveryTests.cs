using Akka.Event;
using AkkaPaxos.StateMachine;
using AkkaPaxos.Typed;
using Google.Protobuf;
using Calls = AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.Tests.Typed;

public sealed class MessageDeliveryTests
{
    public sealed record Note(int Number, string Text = "") : ICommand;

    public sealed record Undo(int Number) : ICommand;

    public sealed record Echo(int Copies) : ICommand;

    private sealed class Box : ReplicatedEntity
    {
        public Box(List<int> received) => Command<Note>((note, _) =>
            received.Add(note.Number > 0 ? note.Number : throw new ArgumentException("negative")));
    }

    private sealed class Sender : Open
    {
        public Sender(List<int> undone, int receiverVersion = 1) : base(version: 2)
        {
            Sends<Box, Note>(receiverVersion: receiverVersion);
            Sends<Sender, Echo>();
            Handle<Undo>((undo, _) => undone.Add(undo.Number));
            Handle<Echo>((echo, context) =>
            {
                Echoes++;
                for (var i = 0; i < echo.Copies; i++) context.Send<Sender>(echo);
            });
            ConvertTimers<Undo>(2, undo => new Undo(100 * undo.Number));
        }

        public int Echoes { get; private set; }
    }

    private sealed class CountingLog() : LoggingAdapterBase(DefaultLogMessageFormatter.Instance)
    {
        public int Lines { get; private set; }

        public override bool IsDebugEnabled => false;

        public override bool IsInfoEnabled => false;

        public override bool IsWarningEnabled => false;

        public override bool IsErrorEnabled => true;

        protected override void NotifyLog(LogLevel logLevel, object message, Exception? cause = null) => Lines++;
    }

    private readonly List<LocalOutbox> _service = [];
    private readonly List<int> _received = [], _undone = [];
    private readonly LocalOutbox _sender, _box;

    public MessageDeliveryTests() => (_sender, _box) = (Add(new Sender(_undone)), Add(new Box(_received)));

    [Fact]
    public async Task A_command_that_throws_sends_nothing()
    {
        Assert.Throws<FormatException>(() => Run(context =>
        {
            context.Send<Box>("a", new Note(1));
            throw new FormatException();
        }));
        Send(2);
        await _sender.DeliverAsync();
        Assert.Equal([2], _received);
    }

    [Fact]
    public async Task A_failover_before_any_call_executes_each_message_and_each_compensation_once()
    {
        for (var survived = 0; survived < 8; survived++)
        {
            _received.Clear();
            _undone.Clear();
            Send(1, -2, 3, -4);
            var calls = 0;
            _sender.BeforeSubmit = _ => ObjectDisposedException.ThrowIf(calls++ >= survived, this);
            await Record.ExceptionAsync(() => _sender.DeliverAsync());
            _sender.BeforeSubmit = _ => { };
            _sender.Driver = _sender.Driver.RestoredInto<ReplicatedStateMachine>(new Sender(_undone));
            _box.Driver = _box.Driver.RestoredInto<ReplicatedStateMachine>(new Box(_received));
            await _sender.DeliverAsync();
            Assert.Equal([1, 3], _received);
            Assert.Equal([-2, -4], _undone);
            Assert.Equal((0, 0), (_sender.Backlog, _sender.Status.MessageTotals.Failed));
        }
    }

    [Fact]
    public async Task Calls_that_arrive_early_or_again_change_nothing()
    {
        Send(1, 2, 3);
        var calls = await InterceptAsync();
        foreach (var index in (int[])[2, 1, 0, 2, 0, 1, 1, 2, 0]) _box.Driver.Apply(calls[index].ToByteArray());
        Assert.Equal([1, 2, 3], _received);
    }

    [Fact]
    public async Task A_failure_without_a_compensation_is_counted_and_later_messages_arrive()
    {
        Run(context => context.Send<Box>("a", new Note(-1)));
        Send(2);
        await _sender.DeliverAsync();
        Assert.Equal([2], _received);
        Assert.Equal((0, 1), (_sender.Backlog, _sender.Status.MessageTotals.Failed));
    }

    [Fact]
    public async Task Messages_wait_while_their_receiver_runs_under_another_name()
    {
        Send(1);
        await _sender.DeliverAsync();
        Send(2);
        var name = _box.Group;
        _box.Group = "typo";
        await _sender.DeliverAsync();
        Assert.Equal([1], _received);
        _box.Group = name;
        await _sender.DeliverAsync();
        Assert.Equal([1, 2], _received);
    }

    [Fact]
    public async Task A_rename_that_was_allowed_once_is_recorded()
    {
        foreach (var (number, name) in new[] { (1, "old"), (2, "new"), (3, "new") })
        {
            _box.Group = name;
            Send(number);
            await _sender.DeliverAsync(allowRenamed: number == 2);
        }
        Assert.Equal([1, 2, 3], _received);
    }

    [Fact]
    public async Task Many_failures_are_all_counted_and_only_the_first_are_logged()
    {
        var log = new CountingLog();
        _sender.Log = log;
        for (var i = 0; i < 150; i++) Run(context => context.Send<Box>("a", new Note(-1)));
        await _sender.DeliverAsync();
        Assert.Equal((150, 101), (_sender.Status.MessageTotals.Failed, log.Lines));
    }

    [Fact]
    public async Task A_skipped_message_fails_instead_of_being_delivered_again()
    {
        Send(1, 2);
        ((IHasContract)_box.Driver.Machine).OnSkipped((await InterceptAsync())[0].ToByteArray(), _box.Driver.At);
        await _sender.DeliverAsync();
        Assert.Equal([2], _received);
        Assert.Equal([1], _undone);
    }

    [Fact]
    public async Task A_group_that_is_down_delays_only_its_own_messages()
    {
        List<int> elsewhere = [];
        Add(new Box(elsewhere));
        _box.IsDown = true;
        for (var i = 1; i <= 20; i++) Run(context => context.Send<Box>($"{i}", new Note(i)));
        await _sender.DeliverAsync();
        Assert.InRange(elsewhere.Count, 1, 19);
        Assert.Equal(20 - elsewhere.Count, _sender.Backlog);
        _box.IsDown = false;
        await _sender.DeliverAsync();
        Assert.Equal(Enumerable.Range(1, 20), _received.Concat(elsewhere).Order());
    }

    [Fact]
    public async Task A_full_backlog_refuses_a_command_without_using_up_its_idempotency_key()
    {
        Send([.. Enumerable.Range(1, OutboxLimits.Default.Backlog)]);
        var options = new CommandOptions { IdempotencyKey = "k" };
        var refused = Assert.Throws<CommandRefusedException>(() => Run(context => context.Send<Box>("a", new Note(1)), options));
        Assert.StartsWith("the backlog of messages to Box is full", refused.Message);
        Assert.True(refused.IsTemporary);
        await _sender.DeliverAsync(polls: 3);
        var before = _sender.Backlog;
        Run(context => context.Send<Box>("a", new Note(1)), options);
        Assert.Equal(before + 1, _sender.Backlog);
    }

    [Fact]
    public async Task In_a_log_of_revision_1_an_endless_chain_ends_and_a_growing_one_leaves_room_for_callers()
    {
        _sender.Driver.At = _sender.Driver.At with { Revision = 1 };
        _sender.Driver.Submit(new Echo(1));
        await _sender.DeliverAsync(polls: 110);
        Assert.Equal((101, 0, 1), (((Sender)_sender.Driver.Machine).Echoes, _sender.Backlog, _sender.Status.MessageTotals.Failed));
        _sender.Driver.Submit(new Echo(2));
        await _sender.DeliverAsync(polls: 40);
        Assert.InRange(_sender.Backlog, 4000, 5000);
        _sender.Driver.Submit(new Echo(1));
    }

    [Fact]
    public async Task Messages_wait_for_the_library_and_the_version_of_their_receiver()
    {
        _sender.Driver = new(new Sender(_undone, receiverVersion: 2));
        Send(1);
        foreach (var (isRevised, version) in ((bool, int)[])[(false, 2), (true, 1), (true, 2)])
        {
            Assert.Empty(_received);
            _box.Driver.At = _box.Driver.At with { Revision = isRevised ? 1 : 0, Version = version };
            await _sender.DeliverAsync();
        }
        Assert.Equal([1], _received);
        Assert.Empty(_undone);
    }

    [WireName("Box")]
    private sealed class BoxWithoutHandler : ReplicatedEntity;

    [Fact]
    public async Task A_command_that_the_receiver_lacks_fails_and_its_compensation_is_upgraded()
    {
        _box.Driver = new(new BoxWithoutHandler());
        Send(1);
        _sender.Driver.Upgrade(2);
        await _sender.DeliverAsync();
        Assert.Equal([100], _undone);
    }

    [Fact]
    public async Task A_hold_stops_delivery_and_settlement_until_it_expires()
    {
        Send(1);
        var courier = new Courier(_sender, () => { });
        while (_received.Count == 0) await courier.PollAsync();
        await _sender.ChangeAsync(new() { Hold = new() { Id = "backup", TimeoutMs = 5000 } });
        Send(2);
        await courier.PollAsync();
        Assert.Equal((1, 2), (_received.Count, _sender.Backlog));
        _sender.Driver.Wait(TimeSpan.FromSeconds(5));
        for (var i = 0; i < 3; i++) await courier.PollAsync();
        Assert.Equal([1, 2], _received);
        Assert.False(await _sender.ChangeAsync(new() { Release = "backup" }));
    }

    [Theory]
    [InlineData(true, 1000)]
    [InlineData(false, 1000)]
    [InlineData(true, 5)] // it was restored before, and its epoch was the same then
    [InlineData(true, 2)] // or higher
    public async Task New_messages_arrive_after_one_side_was_restored_from_an_earlier_moment(bool isSender, long epoch)
    {
        Send(1);
        await _sender.DeliverAsync();
        var side = isSender ? _sender : _box;
        var earlier = side.Driver.RestoredInto<ReplicatedStateMachine>(isSender ? new Sender(_undone) : new Box(_received));
        _sender.Driver.At = _sender.Driver.At with { Epoch = 5 };
        Send(2, 3);
        await _sender.DeliverAsync();
        (side.Driver, earlier.At) = (earlier, earlier.At with { Epoch = epoch });
        earlier.Wait(TimeSpan.FromMinutes(1));
        Send(4, 5);
        Assert.True(_box.Driver.Parse(_box.Driver.Apply((await InterceptAsync())[0].ToByteArray())).FollowsGap);
        await _sender.DeliverAsync();
        Assert.Equal([1, 2, 3, 4, 5], _received);
    }

    [Theory]
    [InlineData(1, 60)]
    [InlineData(1000, 0)]
    public async Task After_a_roll_back_a_message_does_not_overtake_because_its_number_follows_the_inbox(long epoch, int seconds)
    {
        Send(1);
        await _sender.DeliverAsync();
        var earlier = _sender.Driver.RestoredInto<ReplicatedStateMachine>(new Sender(_undone));
        Send(2);
        await _sender.DeliverAsync();
        (_sender.Driver, earlier.At) = (earlier, earlier.At with { Epoch = epoch });
        earlier.Wait(TimeSpan.FromSeconds(seconds));
        Send(3, 4);
        _box.Driver.Apply((await InterceptAsync())[1].ToByteArray());
        await _sender.DeliverAsync();
        Assert.Equal([1, 2, 3, 4], _received);
    }

    [Fact]
    public async Task A_reset_of_the_time_does_not_make_a_duplicate_look_new()
    {
        Send(1);
        await _sender.DeliverAsync();
        _sender.Driver.Wait(TimeSpan.FromDays(2));
        Send(2);
        _sender.Driver.Wait(TimeSpan.FromDays(-1));
        Send(3);
        foreach (var call in await InterceptAsync()) _box.Driver.Apply(call.ToByteArray());
        await _sender.DeliverAsync();
        Assert.Equal([1, 2, 3], _received);
    }

    [Fact]
    public void Mistakes_in_a_send_fail_its_command()
    {
        Assert.Contains("must declare Sends<Box, Undo>()", Failure(context => context.Send<Box>("a", new Undo(1))));
        Assert.Contains("pass its id", Failure(context => context.Send<Box>(new Note(1))));
        Assert.Contains("pass no id", Failure(context => context.Send<Sender>("a", new Echo(0))));
        Assert.Contains("the limit is 65536", Failure(context => context.Send<Box>("a", new Note(1, new string('x', 65536)))));
        Assert.Contains("has no handler", Failure(context => context.Send<Box>("a", new Note(1), onFailure: new Note(2))));
        Assert.Equal(0, _sender.Backlog);

        string Failure(Action<CommandContext> handler) => Assert.ThrowsAny<Exception>(() => Run(handler)).Message;
    }

    [Fact]
    public void A_release_that_could_not_deliver_its_messages_is_refused()
    {
        var (sender, box) = (_sender.Driver.Machine.Contract, _box.Driver.Machine.Contract);
        Assert.Null(sender.Outbox.WhyUndeliverable([sender, box]));
        Assert.Contains("AddEntities<Box>", sender.Outbox.WhyUndeliverable([sender]));
        Assert.Contains("several groups", sender.Outbox.WhyUndeliverable([sender, box, box]));
        Assert.Contains("no handler", sender.Outbox.WhyUndeliverable([sender, new BoxWithoutHandler().Contract]));
        var ahead = new Sender([], receiverVersion: 2).Contract;
        Assert.Contains("receiverVersion: 1", ahead.Outbox.WhyUndeliverable([ahead, box]));
        Assert.NotEqual(sender.HashAt(1), ahead.HashAt(1));
    }

    [WireName("Note")]
    public sealed record RenamedNote(int Amount, string Text) : ICommand;

    private sealed class RenamingSender : Open
    {
        public RenamingSender() => Sends<Box, RenamedNote>();
    }

    [Fact]
    public async Task A_release_that_would_drop_or_misread_a_pending_message_is_refused()
    {
        Run(context => context.Send<Box>("a", new Note(1)));
        foreach (var release in (Open[])[new Open(), new RenamingSender()])
            Assert.StartsWith("the state has a pending message Note to Box",
                Assert.Throws<UnsupportedVersionException>(() => _sender.Driver.RestoredInto(release)).Message);
        await _sender.DeliverAsync();
        _sender.Driver.RestoredInto(new RenamingSender());
    }

    [Fact]
    public async Task A_message_does_not_fix_an_outdated_number_of_groups_in_an_empty_receiver()
    {
        Send(1);
        await InterceptAsync();
        Add(new Box(_received));
        await _sender.DeliverAsync();
        Assert.Equal((0, 1), (_box.Driver.Machine.Store.Groups, _sender.Backlog));
    }

    private LocalOutbox Add(ReplicatedStateMachine machine)
    {
        _service.Add(new LocalOutbox($"g{_service.Count}", machine, _service));
        return _service[^1];
    }

    private void Run(Action<CommandContext> handler, CommandOptions? options = null)
    {
        ((Open)_sender.Driver.Machine).OnRun = handler;
        _sender.Driver.Submit(new Open.Run(), options);
    }

    private void Send(params int[] numbers) => Run(context =>
    {
        foreach (var number in numbers) context.Send<Box>("a", new Note(number), onFailure: new Undo(number));
    });

    // The calls that would deliver the pending messages.
    private async Task<List<Calls.Call>> InterceptAsync()
    {
        List<Calls.Call> calls = [];
        (_box.IsDown, _sender.BeforeSubmit) = (true, calls.Add);
        await _sender.DeliverAsync();
        (_box.IsDown, _sender.BeforeSubmit) = (false, _ => { });
        return calls.FindAll(call => call.Envelope is not null);
    }
}
