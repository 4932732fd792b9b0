using Akka.Event;
using AkkaPaxos.Node;
using AkkaPaxos.Typed;
using Google.Protobuf;
using Calls = AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.Tests.Typed;

/// <summary>One group without a cluster, whose calls are executed at once.</summary>
internal sealed class LocalOutbox(string name, ReplicatedStateMachine machine, List<LocalOutbox> service) : Waiter, IOutboxHost
{
    private ulong _nodes;
    private TimeSpan _waited;

    public (long Own, long Receiver)? StaleMap { get; set; }

    public Driver<ReplicatedStateMachine> Driver { get; set; } = new(machine);

    public bool IsDown { get; set; }

    /// <summary>Runs before each call that this group's courier or runner submits.</summary>
    public Action<Calls.Call> BeforeSubmit { get; set; } = _ => { };

    public Calls.OutboxView Status => QueryAsync(new(), true).Result;

    public long Backlog => Status.Batches.Sum(batch => batch.State.Sent - batch.State.Settled);

    public IList<Calls.ParkedEntry> Parked => QueryAsync(new() { Kind = Calls.OutboxQuery.Types.Kind.Parked }, true).Result.Parked;

    public string Group { get; set; } = name;

    /// <summary>The name that it shares with the other groups of its type; null if that is <see cref="Group"/>.</summary>
    public string? Set { get; init; }

    public Contract Contract => Driver.Machine.Contract;

    public Waiter Waiter => this;

    public override TimeSpan Now => Driver.At.Time - DateTimeOffset.UnixEpoch + _waited;

    DateTimeOffset IOutboxHost.Now => Driver.At.Time;

    public ILoggingAdapter Log { get; set; } = NoLogger.Instance;

    public CancellationTokenSource LastTimeout { get; private set; } = new();

    public Action OnDelay { get; set; } = () => { };

    public override Task Delay(TimeSpan time, CancellationToken cancellation)
    {
        OnDelay();
        return Task.CompletedTask;
    }

    public override CancellationTokenSource CancelAfter(TimeSpan time) => LastTimeout = new();

    public Task<Calls.Reply> SubmitAsync(Calls.Call call, Calls.ChannelId? to = null)
    {
        BeforeSubmit(call);
        var target = to is null ? this : GroupsOf(to.Receiver)[to.Group];
        return target.IsDown ? throw new TimeoutException() : Task.FromResult(Driver.Parse(target.Driver.Apply(call.ToByteArray())));
    }

    public Task<Calls.OutboxView> QueryAsync(Calls.OutboxQuery query, bool isLocal) =>
        Task.FromResult(Driver.Parse(Driver.Raw.Query(new Calls.Call { OutboxQuery = query }.ToByteArray(), Driver.At)).Outbox);

    public string TargetOf(string receiver) => GroupsOf(receiver)[0].Set ?? GroupsOf(receiver)[0].Group;

    public Contract ContractOf(string receiver) => GroupsOf(receiver)[0].Driver.Machine.Contract;

    public Task<(int Groups, ulong Id)> LayoutOfAsync(string receiver) => Task.FromResult(
        (GroupsOf(receiver).Count(group => group.Driver.Machine is ReplicatedEntity),
            GroupsOf(receiver)[0].Driver.Machine.Store.Layout.Id));

    public IOutboxHost? FindHeir(string entity) => GroupsOf(Contract.Name) is [_, ..] heirs && !heirs.Contains(this)
        ? heirs[PaxosEntities.GroupIndexOf(entity, heirs.Count)] : null;

    public (long Own, long Receiver) EpochsInMap(Calls.ChannelId receiver) =>
        StaleMap ?? (Driver.At.Epoch, GroupsOf(receiver.Receiver)[receiver.Group].Driver.At.Epoch);

    /// <summary>The effects of another process.</summary>
    public NodeEffects NewNode(Func<object, EffectContext, Task<ICommand?>> handle) =>
        new(_nodes += 2, [Contract], (effect, context, _) => handle(effect, context));

    /// <summary>Polls a new runner, as after a failover. It waits for the attempts of earlier ones, which renew nothing.</summary>
    public async Task<EffectRunner> RunEffectsAsync(Func<object, EffectContext, Task<ICommand?>> handle, Action? wake = null)
    {
        var runner = new EffectRunner(this, NewNode(handle), wake ?? (() => { }));
        for (var i = 0; i < 5; i++)
        {
            await runner.PollAsync(default);
            _waited += EffectRunner.RenewalTimeout;
        }
        return runner;
    }

    /// <summary>Runs a new courier, as after a failover.</summary>
    public async Task DeliverAsync(int polls = 6, bool allowRenamed = false)
    {
        var courier = new Courier(this, () => { }) { AllowsRenamedReceivers = allowRenamed };
        for (var i = 0; i < polls; i++) await courier.PollAsync();
    }

    public async Task RetryParkedAsync()
    {
        foreach (var item in Parked) Assert.True(await this.RetryAsync(item.Id, item.Command is not null));
    }

    private List<LocalOutbox> GroupsOf(string receiver) => service.FindAll(group => group.Driver.Machine.Contract.Name == receiver);
}
