using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;
using AkkaPaxos.Typed;
using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos.TestKit;

/// <summary>
/// Continues the states of a backup in a higher epoch, with the production couriers and effect runners, until nothing is pending. Each
/// group is one replica without faults, so every call completes synchronously.
/// </summary>
internal sealed class RestoredBackup(TestApplication application, List<ObservedGroup> groups, DeliveryLedger ledger)
{
    private const int CommandsPerPhase = 6;
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan TimeToSettle = TimeSpan.FromHours(1);

    private readonly ImmediateWaiter _waiter = new();
    private readonly long _epoch = groups.Max(group => group.Replica.At.Epoch) + 1;
    private readonly DateTimeOffset _start = groups.Max(group => group.Replica.At.Time);
    private DeliveryLedger _ledger = ledger;

    /// <inheritdoc cref="ApplicationRun.HasOperator"/>
    public bool HasOperator { get; init; }

    /// <inheritdoc cref="ApplicationRun.Decorate"/>
    public required Func<IOutboxHost, IOutboxHost> Decorate { get; init; }

    private ApplicationState State => new(application, groups.Select(group => group.Replica));

    /// <summary>Returns what went wrong; null if nothing did.</summary>
    public string? Run() => Upgrade() ?? Settle(HasOperator) ?? application.BrokenInvariant(State);

    /// <summary>
    /// After <see cref="Run"/>, serves some commands, and then restores only the first group again. That loses or repeats earlier messages,
    /// but later ones must arrive.
    /// </summary>
    /// <param name="first">Another copy of that group's backup.</param>
    /// <param name="generate">Creates a command.</param>
    public string? RollBack(ObservedGroup first, Func<ApplicationState, TestCommand> generate)
    {
        if (Serve(generate) is { } problem) return problem;
        (groups[0], _ledger) = (first, DeliveryLedger.Disabled());
        if (Upgrade() is { } failure) return failure;
        foreach (var type in first.Replica.Parked.Types.ToList()) Apply(first, new() { OutboxChange = new() { Resume = type.Name } });
        Settle(releasesParked: false);
        foreach (var group in groups)
            foreach (var item in group.Replica.Parked.Items.ToList()) Apply(group, new() { OutboxChange = new() { Discard = item.Id } });
        _ledger = new();
        return Serve(generate) is { } lost ? $"and of one group again, {lost}" : null;
    }

    private string? Serve(Func<ApplicationState, TestCommand> generate)
    {
        for (var i = 0; i < CommandsPerPhase; i++)
        {
            var command = generate(State);
            var target = groups.First(group => group.Replica == State.ReplicaOf(command.Receiver, command.EntityId));
            Apply(target, target.CallOf(command));
        }
        return Settle(HasOperator);
    }

    private string? Upgrade()
    {
        foreach (var restored in groups.Where(group => group.Replica.At.Version < group.Contract.Version))
        {
            var upgrade = restored.Replica.Upgrade(NextSlotOf(restored) with { Version = restored.Contract.Version });
            if (upgrade.IsRejected) return upgrade.Reply.Message;
            restored.Report(upgrade, _ledger);
        }
        return null;
    }

    private string? Settle(bool releasesParked)
    {
        List<Func<Task>> polls = [];
        foreach (var restored in groups)
        {
            var host = Decorate(new SimulatedOutboxHost(restored, groups, _waiter, () => _start + _waiter.Now, Execute));
            var runner = new EffectRunner(host, restored.Contract,
                (effect, context, _) => _ledger.PerformAsync(restored.Name, application.Effects, effect, context), () => { });
            if (releasesParked) polls.Add(() => restored.ReleaseParkedAsync(host));
            polls.Add(new Courier(host, () => { }).PollAsync);
            polls.Add(() => runner.PollAsync(CancellationToken.None));
        }
        for (var end = _waiter.Now + TimeToSettle; _ledger.Problem is null && _waiter.Now < end && groups.Exists(IsBusy);)
        {
            foreach (var poll in polls) poll().GetAwaiter().GetResult();
            _waiter.Elapsed += PollInterval;
        }
        return _ledger.Problem ?? (_ledger.Pending is { } pending ? $"X1: {pending}" : null);

        bool IsBusy(ObservedGroup group) => group.Work != OutboxWork.None || (releasesParked && group.Replica.Parked.Types.Any());
    }

    private AppliedAt NextSlotOf(ObservedGroup group) => new(group.Replica.At.Slot + 1, _epoch, _start + _waiter.Now)
    {
        Version = group.Replica.At.Version,
        Revision = GroupVersion.LatestRevision,
    };

    private Task<Reply> Execute(ObservedGroup group, Call call, CallKind kind) =>
        Task.FromResult(kind == CallKind.Command ? Apply(group, call)
            : Reply.Parser.ParseFrom(group.Replica.Query(call.ToByteArray()).Span));

    private Reply Apply(ObservedGroup group, Call call)
    {
        var entry = group.Replica.Apply(call, NextSlotOf(group));
        group.Report(entry, _ledger);
        return entry.Reply;
    }

    // The interval between polls is longer than any delay that a courier or a runner asks for.
    private sealed class ImmediateWaiter : Waiter
    {
        public TimeSpan Elapsed { get; set; }

        public override TimeSpan Now => Elapsed;

        public override Task Delay(TimeSpan time, CancellationToken cancellation) => Task.CompletedTask;

        public override CancellationTokenSource CancelAfter(TimeSpan time) => new();
    }
}
