using AkkaPaxos.Typed;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>
/// An operator follows the runbooks for parked work: resume the paused types, and retry the items. That must end the problem. With
/// <see cref="Feature.Pauses"/> the operator also pauses types at any time, and skips an operation that stops its group.
/// </summary>
internal sealed class OutboxOperator(SwarmRun run) : BankStep(run)
{
    // Shortens the backoff of effects.
    private static readonly TimeSpan SkipPerPoll = TimeSpan.FromSeconds(10);

    private (BankNode? Node, Task Work) _latest = (null, Task.CompletedTask);

    private bool IsBusy => !_latest.Work.IsCompleted && _latest.Node!.Node.IsAlive;

    public override void Begin()
    {
        Bank.Executed += (_, _, entry) =>
        {
            if (entry.Reply.WaitDepth > 0) Cluster.Faults.Count("deferred work");
            if (entry.Reply.IsParked || entry.Reply.IsLate) Cluster.Faults.Count("parked work");
            if (entry.IsSkipped) Cluster.Faults.Count("skipped work");
        };
        Run.Every(TimeSpan.FromSeconds(4), Random, () => Attend(mayPause: Run.Has(Feature.Pauses)));
        if (Run.Has(Feature.Pauses) && Run.Has(Feature.Joins))
            Cluster.Faults.After(Run.Find<Storm>()!.Time * Random.NextDouble(),
                () => Cluster.Poison(Random.Pick([.. Bank.SetOf(Checking.Name).GroupNames])));
    }

    /// <summary>Attends to the parked work until all orders are answered, and no work is pending, scheduled or parked.</summary>
    /// <param name="missing">Returns what else to wait for, or null.</param>
    public void AwaitQuiet(Func<string?>? missing = null) => Run.Await("progress", () =>
    {
        Cluster.SkippedTime += SkipPerPoll;
        var parked = Bank.Groups.Find(HasParkedWork);
        if (parked is not null) Attend(mayPause: false);
        return Ledger.Unanswered.Select(order => $"{order} has no answer").FirstOrDefault()
            ?? (parked is null ? null : $"group {parked.Name} still has parked work")
            ?? Bank.FindPendingWork()
            ?? (IsBusy ? "the operator has no answer" : null)
            ?? (Ledger.BooksOf(Bank.State).Exists(books => books.Scheduled != 0) ? "a timer has not fired" : null)
            ?? missing?.Invoke();
    });

    private static bool HasParkedWork(ObservedGroup group) => group.Replica.Parked.Types.Any();

    private void Attend(bool mayPause)
    {
        if (IsBusy || Bank.WhyNotCreated is not null) return;
        List<string> types = [.. Bank.TypesWithData.Where(type => Bank.GroupsOf(type).Exists(HasParkedWork))];
        if (Bank.AnyNodeWith(types) is not { } node) return;
        _latest = (node, node.RunAsync(async () =>
        {
            await Task.WhenAll(types.SelectMany(node.GroupsOf).ToList().Select(group => ReleaseAsync(node.OutboxOf(group))))
                .ConfigureAwait(false);
            if (!mayPause) return;
            Cluster.Faults.Count("pause of a type");
            await node.OutboxOf(Random.Pick(node.GroupsOf(Checking.Name))).ChangeAsync(new() { Pause = Random.Pick(Checking.Unordered) })
                .ConfigureAwait(false);
        }));
    }

    // What is not retried stays parked.
    private static async Task ReleaseAsync(IOutboxHost outbox)
    {
        var status = await outbox.QueryAsync(new(), isLocal: false).ConfigureAwait(false);
        foreach (var type in status.ParkedTypes.Where(type => type.IsPaused))
            await outbox.ChangeAsync(new() { Resume = type.Name }).ConfigureAwait(false);
        OutboxQuery query = new() { Kind = OutboxQuery.Types.Kind.Parked };
        do
        {
            var page = await outbox.QueryAsync(query, isLocal: false).ConfigureAwait(false);
            Task retries = Task.WhenAll(page.Parked.Select(item => outbox.RetryAsync(item.Id, item.Command is not null)));
            await retries.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            query.Cursor = page.Cursor;
        }
        while (!query.Cursor.IsEmpty);
    }
}
