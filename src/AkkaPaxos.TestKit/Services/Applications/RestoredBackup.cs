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
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan TimeToSettle = TimeSpan.FromHours(1);

    private readonly ImmediateWaiter _waiter = new();

    private long Epoch { get; set; }

    private DateTimeOffset Start { get; set; }

    /// <summary>Returns what went wrong; null if nothing did.</summary>
    public string? Run()
    {
        (Epoch, Start) = (groups.Max(group => group.Replica.At.Epoch) + 1, groups.Max(group => group.Replica.At.Time));
        List<Func<Task>> polls = [];
        foreach (var restored in groups)
        {
            if (restored.Replica.At.Version < restored.Contract.Version)
            {
                var upgrade = restored.Replica.Upgrade(NextSlotOf(restored) with { Version = restored.Contract.Version });
                if (upgrade.IsRejected) return upgrade.Reply.Message;
                restored.Report(upgrade, ledger);
            }
            var host = new SimulatedOutboxHost(restored, groups, _waiter, () => Start + _waiter.Now, Execute);
            var runner = new EffectRunner(host, restored.Contract,
                (effect, context, _) => ledger.PerformAsync(restored.Name, application.Effects, effect, context), () => { });
            polls.Add(new Courier(host, () => { }).PollAsync);
            polls.Add(() => runner.PollAsync(CancellationToken.None));
        }
        while (ledger.Problem is null && _waiter.Now < TimeToSettle && groups.Exists(group => group.Work != OutboxWork.None))
        {
            foreach (var poll in polls) poll().GetAwaiter().GetResult();
            _waiter.Elapsed += PollInterval;
        }
        return ledger.Problem ?? (ledger.Pending is { } pending ? $"X1: {pending}"
            : application.BrokenInvariant(new(application, groups.Select(group => group.Replica))));
    }

    private AppliedAt NextSlotOf(ObservedGroup group) => new(group.Replica.At.Slot + 1, Epoch, Start + _waiter.Now)
    {
        Version = group.Replica.At.Version,
        Revision = GroupVersion.LatestRevision,
    };

    private Task<Reply> Execute(ObservedGroup group, Call call, CallKind kind)
    {
        if (kind != CallKind.Command) return Task.FromResult(Reply.Parser.ParseFrom(group.Replica.Query(call.ToByteArray()).Span));
        var entry = group.Replica.Apply(call, NextSlotOf(group));
        group.Report(entry, ledger);
        return Task.FromResult(entry.Reply);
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
