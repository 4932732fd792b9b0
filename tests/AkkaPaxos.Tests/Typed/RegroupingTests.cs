using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;
using AkkaPaxos.Typed;
using Google.Protobuf;
using Calls = AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.Tests.Typed;

/// <summary>What the groups' own logs do in a regrouping.</summary>
public sealed class RegroupingTests
{
    private const ulong Id = 7;

    private readonly List<LocalOutbox> _service = [];

    public RegroupingTests() => _service.AddRange(NewGroups(2));

    private sealed record Add(string Text) : ICommand<int>;

    private sealed record Forward(string To, string Text) : ICommand;

    private sealed record Order(int Number) : ICommand;

    private sealed record Mail(int Number);

    private sealed record GetTexts : IQuery<string[]>;

    private sealed class Notebook : ReplicatedEntity
    {
        public Notebook() : base(version: 2)
        {
            var texts = Queue<string>("texts");
            Sends<Notebook, Add>();
            Emits<Mail>(new() { MaxAttempts = 1 });
            Command<Add, int>((add, _) =>
            {
                texts.Enqueue(add.Text);
                return texts.Count;
            });
            Command<Forward>((forward, context) => context.Send<Notebook>(forward.To, new Add(forward.Text)));
            Command<Order>((order, context) => context.Emit(new Mail(order.Number)));
            Query<GetTexts, string[]>(_ => [.. texts]);
        }
    }

    // A group's name is its index.
    private sealed class Host(List<LocalOutbox> groups) : IRegroupingHost
    {
        public Consensus.NodeId Self => new(1);

        public Waiter Waiter => Waiter.RealTime;

        public Akka.Event.ILoggingAdapter Log => Akka.Event.NoLogger.Instance;

        public AkkaPaxos.Placement.AgentState? Placement => null;

        public PaxosSettings SettingsOf(string group) => TestKit.Simulation.SimulatedProcess.Template;

        public Task<ReadOnlyMemory<byte>> CallAsync(string group, byte[] call, CallKind kind)
        {
            var driver = groups[group[0] - '0'].Driver;
            return Task.FromResult<ReadOnlyMemory<byte>>(kind == CallKind.Command ? driver.Apply(call) : driver.Raw.Query(call, driver.At));
        }

        public Task<bool> AreReplicatedAsync(IReadOnlyDictionary<string, long> slots) => Task.FromResult(true);
    }

    private List<LocalOutbox> NewGroups(int count) =>
        [.. Enumerable.Range(0, count).Select(_ => new LocalOutbox("", new Notebook(), _service))];

    private static Calls.Reply Step(LocalOutbox group, Calls.RegroupStep step, ulong id = Id) =>
        group.Driver.Parse(group.Driver.Apply(new Calls.Call { Regroup = new(step) { Id = id } }.ToByteArray()));

    private Calls.Reply Call(string entity, Func<CallCodec, Calls.Call> encode, bool isQuery = false)
    {
        var driver = _service[PaxosEntities.GroupIndexOf(entity, _service.Count)].Driver;
        var call = new Calls.Call(encode(new(driver.Machine.Contract))) { Entity = entity, Groups = _service.Count }.ToByteArray();
        return driver.Parse(isQuery ? driver.Raw.Query(call, driver.At) : driver.Apply(call));
    }

    private Calls.Reply Submit(string entity, ICommand command, CommandOptions? options = null) =>
        Call(entity, codec => codec.Command(command, options));

    private Calls.Reply Read(string entity) => Call(entity, codec => codec.Query(new GetTexts()), isQuery: true);

    private string[] TextsOf(string entity) => new CallCodec(_service[0].Contract).Result<string[]>(Read(entity));

    private List<(int Group, byte[] Operation)> Export(int count, ulong id = Id)
    {
        foreach (var group in _service) Assert.Equal(Calls.Receipt.Done, Step(group, new() { Seal = true }, id).Receipt);
        return [.. _service.SelectMany((group, index) =>
            ((IRegroupable)group.Driver.Machine).Export(new(id, _service.Count, count), index, group.Driver.At.Version))];
    }

    private List<LocalOutbox> Fill(int count, ulong id = Id)
    {
        var groups = NewGroups(count);
        foreach (var group in groups) Step(group, new() { Fill = new() { Groups = count, Sources = _service.Count } }, id);
        return groups;
    }

    private void Switch(List<LocalOutbox> groups, ulong id = Id)
    {
        foreach (var group in _service) Step(group, new() { Retire = true }, id);
        foreach (var group in groups) Assert.Equal(Calls.Receipt.Done, Step(group, new() { Activate = true }, id).Receipt);
        _service.Clear();
        _service.AddRange(groups);
    }

    private void Regroup(int count, ulong id = Id)
    {
        var groups = Fill(count, id);
        foreach (var (index, import) in Export(count, id)) groups[index].Driver.Apply(import);
        Switch(groups, id);
    }

    private async Task DeliverAsync()
    {
        foreach (var group in _service) await group.DeliverAsync(polls: 10);
    }

    [Fact]
    public void Rows_of_any_size_and_idempotency_keys_arrive_once_although_imports_are_repeated()
    {
        var (large, keyed) = (new string('x', 700_000), new CommandOptions { IdempotencyKey = "key" });
        var ids = Enumerable.Range(0, 30).Select(number => $"{number}").ToList();
        ids.ForEach(id => Submit(id, new Add(id), keyed));
        Submit("large", new Add(large));

        var (groups, imports) = (Fill(3), Export(3));
        foreach (var (index, import) in imports.Concat(imports)) groups[index].Driver.Apply(import);
        Switch(groups);
        ids.ForEach(id => Submit(id, new Add(id), keyed));

        Assert.All(imports, import => Assert.InRange(import.Operation.Length, 1, 2 * GroupLayout.ImportBytes));
        Assert.All(ids, id => Assert.Equal([id], TextsOf(id)));
        Assert.Equal([large], TextsOf("large"));
    }

    [Fact]
    public void A_group_that_lacks_an_import_takes_no_later_one_and_is_not_activated()
    {
        Submit("large", new Add(new string('x', 400_000)));
        var (group, imports) = (Fill(1)[0], Export(1));

        foreach (var (_, import) in imports.Where((_, index) => index != 1)) group.Driver.Apply(import);

        Assert.Equal(Calls.Receipt.Failed, Step(group, new() { Activate = true }).Receipt);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Only_a_critical_memory_alarm_ends_the_copy(bool isCritical)
    {
        Submit("a", new Add("text"));
        Export(1);
        var group = Fill(1)[0];
        var alarm = isCritical ? Calls.Maintenance.CriticalMemoryAlarm : Calls.Maintenance.MemoryAlarm;
        group.Driver.Apply(new Calls.Call { Maintenance = alarm }.ToByteArray());

        var copy = new EntityCopy(new Host([.. _service, group]), Id, ["0", "1"], ["2"], () => true);
        var failure = await Record.ExceptionAsync(copy.RunAsync);

        if (isCritical) Assert.Contains("out of memory", Assert.IsType<RegroupingFailedException>(failure).Message);
        else Assert.Null(failure);
        Assert.Equal(isCritical ? Calls.Receipt.Failed : Calls.Receipt.Done, Step(group, new() { Activate = true }).Receipt);
    }

    [Fact]
    public void A_group_that_is_upgraded_with_a_part_of_its_rows_is_never_activated()
    {
        Submit("large", new Add(new string('x', 400_000)));
        var (group, imports) = (Fill(1)[0], Export(1));
        foreach (var (_, import) in imports[..2]) group.Driver.Apply(import);

        group.Driver.Upgrade(2);
        foreach (var (_, import) in imports) group.Driver.Apply(import);

        Assert.True(Step(group, new() { Activate = true }) is { Receipt: Calls.Receipt.Failed, Regroup.Layout.IsSpoiled: true });
    }

    [Fact]
    public void A_restore_unseals_a_group_but_refuses_one_that_is_retired_or_incomplete()
    {
        var (incomplete, old) = (Fill(1)[0], _service[PaxosEntities.GroupIndexOf("a", 2)]);
        Export(1);

        Assert.Null(Reopen(old));
        Assert.False(Submit("a", new Add("served")).IsRegrouping);
        Assert.NotNull(Reopen(incomplete));
        Step(old, new() { Retire = true });
        Assert.NotNull(Reopen(old));

        static string? Reopen(LocalOutbox group) => ((IRegroupable)group.Driver.Machine).Reopen(group.Driver.At);
    }

    [Fact]
    public void A_sealed_group_serves_only_reads_and_a_retired_one_nothing()
    {
        Submit("a", new Add("before"));
        Export(1);
        Assert.True(Submit("a", new Add("during")).IsRegrouping);
        Assert.Equal(["before"], TextsOf("a"));

        _service.ForEach(group => Step(group, new() { Retire = true }));
        Assert.All(_service, group => Assert.Equal(Calls.Receipt.Failed, Step(group, new() { Unseal = true }).Receipt));
        Assert.True(Read("a").IsRegrouping && Submit("a", new Add("after")).IsRegrouping);
    }

    [Fact]
    public void Late_steps_of_a_canceled_regrouping_neither_seal_nor_unseal()
    {
        _service.ForEach(group => Step(group, new() { Unseal = true }));
        _service.ForEach(group => Step(group, new() { Seal = true }));
        Assert.False(Submit("a", new Add("served")).IsRegrouping);

        Export(1, id: Id + 1);
        _service.ForEach(group => Step(group, new() { Unseal = true }));
        Assert.True(Submit("a", new Add("refused")).IsRegrouping);
    }

    [Fact]
    public async Task A_message_whose_receipt_was_lost_is_not_executed_again_after_two_regroupings()
    {
        Submit("a", new Forward("b", "first"));
        var sender = _service[PaxosEntities.GroupIndexOf("a", 2)];
        var isReceived = false;
        sender.BeforeSubmit = call =>
        {
            if (isReceived) throw new TimeoutException();
            isReceived = call.Envelope is not null;
        };
        await Record.ExceptionAsync(() => sender.DeliverAsync());
        Assert.Equal((1, "first"), (sender.Backlog, Assert.Single(TextsOf("b"))));
        Submit("a", new Forward("b", "second"));

        Regroup(5);
        Regroup(3, Id + 1);
        Submit("a", new Forward("b", "third"));
        await DeliverAsync();

        Assert.Equal(["first", "second", "third"], TextsOf("b"));
        Assert.All(_service, group => Assert.Equal(0, group.Backlog));
    }

    [Fact]
    public async Task A_parked_effect_keeps_its_id_and_later_effects_have_higher_numbers()
    {
        List<EffectContext> attempts = [];
        Submit("a", new Order(1));
        await RunEffectsAsync(succeeds: false);

        Regroup(3);
        Submit("a", new Order(2));
        await RunEffectsAsync(succeeds: true);
        await Assert.Single(_service, group => group.Parked.Count > 0).RetryParkedAsync();
        await RunEffectsAsync(succeeds: true);

        Assert.Equal([attempts[0].Id, attempts[1].Id, attempts[0].Id], attempts.Select(attempt => attempt.Id));
        Assert.True(attempts[1].Sequence > attempts[0].Sequence && attempts[1].Id != attempts[0].Id);

        Task RunEffectsAsync(bool succeeds) => _service[PaxosEntities.GroupIndexOf("a", _service.Count)].RunEffectsAsync((_, context) =>
        {
            attempts.Add(context);
            return succeeds ? Task.FromResult<ICommand?>(null) : throw new IOException("refused");
        });
    }

    [Fact]
    public async Task An_attempt_that_outlasts_its_group_reports_to_the_new_one()
    {
        SynchronizationContext.SetSynchronizationContext(null);
        var outcome = new TaskCompletionSource<ICommand?>();
        Submit("a", new Order(1));
        var old = _service[PaxosEntities.GroupIndexOf("a", 2)];
        await new EffectRunner(old, old.NewNode((_, _) => outcome.Task), () => { }).PollAsync(default);

        Regroup(3);
        outcome.SetResult(new Add("answer"));

        Assert.Equal(["answer"], TextsOf("a"));
        foreach (var group in _service) await group.RunEffectsAsync((_, _) => Task.FromResult<ICommand?>(new Add("repeated")));
        Assert.Equal(["answer"], TextsOf("a"));
    }
}
