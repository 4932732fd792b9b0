using AkkaPaxos.Consensus;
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
    private readonly long[] _epochs = [.. groups.Select(_ => groups.Max(group => group.Replica.At.Epoch) + 1)];
    private readonly DateTimeOffset _start = groups.Max(group => group.Replica.At.Time);
    private DeliveryLedger _ledger = ledger;
    private Func<RestoredBackup>? _route; // chooses the history that gets a command; null for this one

    /// <summary>Whether an operator resumes paused types and retries parked work until none is left.</summary>
    public bool HasOperator { get; init; }

    /// <summary>Wraps the groups' hosts, for mutants.</summary>
    public Func<IOutboxHost, IOutboxHost> Decorate { get; init; } = host => host;

    /// <summary>Sees each attempt of an effect before its fake does; null if nothing does.</summary>
    public Func<object, EffectContext, Waiter, Task>? BeforeEffect { get; init; }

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
        Settle(releasesParked: false, afterPoll: DiscardParked); // work may wait for a full list
        DiscardParked();
        _ledger = new();
        return Serve(generate) is { } lost ? $"and of one group again, {lost}" : null;
    }

    /// <summary>
    /// Rolls all groups back to this backup while they run. Both histories serve for a while, and a node's commands reach either. Then
    /// the groups upgrade one by one, and each is recovered from its own replica, which must not stop its messages.
    /// </summary>
    /// <param name="replaced">The latest state of the cluster.</param>
    /// <param name="generate">Creates a command.</param>
    /// <param name="random">Routes the commands.</param>
    public string? Replace(RestoredBackup replaced, Func<ApplicationState, TestCommand> generate, Random random)
    {
        Array.Fill(_epochs, Recovered(replaced._epochs[0]));
        _route = replaced._route = () => random.Next(2) == 0 ? this : replaced;
        var (polls, oldPolls) = (StartServices(releasesParked: false), replaced.StartServices(releasesParked: false));
        for (var i = 0; i < CommandsPerPhase; i++)
        {
            replaced.Step(oldPolls, generate);
            Step(polls, generate);
        }
        _route = null;
        foreach (var index in Enumerable.Range(0, groups.Count).OrderBy(_ => random.Next()))
        {
            if (Upgrade(groups[index]) is { } failure) return failure;
            _epochs[index] = Recovered(_epochs[index]);
            Apply(groups[index], new() { OutboxChange = new() }); // its new leader's first slot
            for (var i = 0; i < 2; i++) Step(polls, generate);
        }
        return Run();

        static long Recovered(long epoch) => NewCluster.Above(Ballot.OfEpoch(epoch), new()).Epoch;
    }

    private void Step(List<Func<Task>> polls, Func<ApplicationState, TestCommand> generate)
    {
        Submit(generate(State));
        foreach (var group in groups)
            foreach (var timer in DueTimers.Parse(group.Replica.Query(DueTimers.Query(_start + _waiter.Now)))) Apply(group, timer);
        Poll(polls);
    }

    private void Poll(List<Func<Task>> polls)
    {
        foreach (var poll in polls)
            if (poll() is { Exception.InnerException: not OtherHistoryException } failed) failed.GetAwaiter().GetResult();
        _waiter.Elapsed += PollInterval;
    }

    private void Submit(TestCommand command)
    {
        var target = groups.First(group => group.Replica == State.ReplicaOf(command.Receiver, command.EntityId));
        Apply(target, target.CallOf(command));
    }

    private string? Serve(Func<ApplicationState, TestCommand> generate)
    {
        for (var i = 0; i < CommandsPerPhase; i++) Submit(generate(State));
        return Settle(HasOperator);
    }

    private string? Upgrade() => groups.Select(Upgrade).FirstOrDefault(failure => failure is not null);

    private string? Upgrade(ObservedGroup restored)
    {
        if (restored.Replica.At.Version >= restored.Contract.Version) return null;
        var upgrade = restored.Replica.Upgrade(NextSlotOf(restored) with { Version = restored.Contract.Version });
        if (upgrade.IsRejected) return upgrade.Reply.Message;
        restored.Report(upgrade, _ledger);
        return null;
    }

    private List<Func<Task>> StartServices(bool releasesParked)
    {
        List<Func<Task>> polls = [];
        var effects = new NodeEffects(ulong.MaxValue, groups.Select(group => group.Contract), PerformAsync);
        foreach (var restored in groups)
        {
            Apply(restored, new() { OutboxChange = new() }); // its leader's first slot
            var host = Decorate(new SimulatedOutboxHost(restored, groups, _waiter, () => _start + _waiter.Now, Execute)
            {
                EpochInMap = EpochOf,
            });
            var runner = new EffectRunner(host, effects, () => { });
            if (releasesParked) polls.Add(() => restored.ReleaseParkedAsync(host));
            polls.Add(new Courier(host, () => { }).PollAsync);
            polls.Add(() => runner.PollAsync(CancellationToken.None));
        }
        return polls;
    }

    private async Task<ICommand?> PerformAsync(object effect, EffectContext context, CancellationToken cancellationToken)
    {
        if (BeforeEffect is not null) await BeforeEffect(effect, context, _waiter).ConfigureAwait(false);
        return await _ledger.PerformAsync(application.Effects, effect, context).ConfigureAwait(false);
    }

    private void DiscardParked()
    {
        foreach (var group in groups)
            foreach (var item in group.Replica.Parked.Items.ToList()) Apply(group, new() { OutboxChange = new() { Discard = item.Id } });
    }

    private string? Settle(bool releasesParked, Action? afterPoll = null)
    {
        var polls = StartServices(releasesParked);
        for (var end = _waiter.Now + TimeToSettle; _ledger.Problem is null && _waiter.Now < end && groups.Exists(IsBusy);)
        {
            Poll(polls);
            afterPoll?.Invoke();
        }
        return _ledger.Problem ?? (_ledger.Pending is { } pending ? $"X1: {pending}" : null);

        bool IsBusy(ObservedGroup group) => group.Work != OutboxWork.None || (releasesParked && group.Replica.Parked.Types.Any());
    }

    private long EpochOf(ObservedGroup group) => _epochs[groups.IndexOf(group)];

    private AppliedAt NextSlotOf(ObservedGroup group) => new(group.Replica.At.Slot + 1, EpochOf(group), _start + _waiter.Now)
    {
        Version = group.Replica.At.Version,
        Revision = Revisions.Latest,
    };

    private Task<Reply> Execute(ObservedGroup group, Call call, CallKind kind) =>
        Task.FromResult(kind == CallKind.Command ? (_route?.Invoke() ?? this).Apply(groups.IndexOf(group), call)
            : Reply.Parser.ParseFrom(group.Replica.Query(call.ToByteArray()).Span));

    private Reply Apply(int index, Call call) => Apply(groups[index], call);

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
