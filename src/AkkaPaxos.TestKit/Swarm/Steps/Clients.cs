using AkkaPaxos.Node;

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>
/// The bank's clients submit the orders of all features through any node. In the end each has its answer, every node serves every group,
/// and the books balance.
/// </summary>
internal sealed class Clients(SwarmRun run) : BankStep(run), IWorkload
{
    public const int Accounts = 6;

    private const int MaxUnanswered = 30;
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(200);

    private List<IWorkload> Workloads => field ??= [.. Run.Steps.OfType<IWorkload>()];

    public override void Begin()
    {
        RetryForever();
        Run.Every(TimeSpan.FromMilliseconds(200), Random, () =>
        {
            // Orders without a pause share slots and batches.
            do
                if (Ledger.Unanswered.Count() < MaxUnanswered) Ledger.Submit(AnyOrder());
            while (Random.Next(4) == 0);
        });
        Run.Every(TimeSpan.FromSeconds(1), Random, () =>
        {
            if (Ledger.Customers is [_, ..] customers && Random.Pick(customers) is var (type, entity) && Bank.AnyNodeWith(type) is { } node)
                _ = node.RunAsync(() => Ledger.ReadAsync(node, type, entity));
        });
    }

    /// <summary>An order of any feature. Those of this step are the fewest.</summary>
    public Order AnyOrder() => Random.Pick(Workloads, step => step == this ? 1 : 2).NextOrder();

    // Both change with version 2.
    public Order NextOrder()
    {
        var id = Ledger.NextId();
        if (Random.Next(3) > 0)
            return new(Checking.Name, AnyAccount(Random), new Bill(id, AnyAccount(Random), Cents: Random.Next(1, 5000)));
        var isForeign = Random.Next(2) == 0;
        var deposit = new Deposit(id, Random.Next(1, 100), isForeign, isForeign ? "JPY" : Deposit.Domestic);
        return new(Random.Pick([.. Bank.EntityTypesWithData]), AnyAccount(Random), deposit);
    }

    public static string AnyAccount(Random random) => $"a{random.Next(Accounts)}";

    public override void Check()
    {
        Run.Await("progress", () => Bank.WhyNotCreated);
        Ledger.Repeat(entities: Accounts); // their idempotency keys must have survived
        CheckService([.. Bank.TypesWithData]);
        Run.Find<OutboxOperator>()!.AwaitQuiet();
        Run.Require("books", Ledger.WhyUnbalanced(Ledger.BooksOf(Bank.State)));
        Complete("progress", "a read of all customers", [.. Bank.TypesWithData],
            node => Task.WhenAll(Ledger.Customers.Select(customer => Ledger.ReadAsync(node, customer.Type, customer.Entity))));
    }

    /// <summary>Each group of some types must take a write, and answer a read through every node.</summary>
    public void CheckService(IReadOnlyList<string> types)
    {
        foreach (var type in types.Intersect(Bank.EntityTypesWithData)) WriteToEachGroup(type);
        List<(BankNode Node, string Type, string Entity)> reads =
            [.. from node in Bank.Nodes from type in types from entity in OneEntityPerGroup(type) select (node, type, entity)];
        foreach (var read in reads.ToList()) _ = ReadUntilAnsweredAsync(read);
        Run.Await("serving", () => reads.Where(read => read.Node.Node.IsAlive)
            .Select(read => $"{read.Node.Node.Machine} does not serve {read.Entity} of {read.Type}").FirstOrDefault());

        async Task ReadUntilAnsweredAsync((BankNode Node, string Type, string Entity) read)
        {
            while (reads.Contains(read))
            {
                await read.Node.RunAsync(async () =>
                {
                    await Ledger.ReadAsync(read.Node, read.Type, read.Entity).ConfigureAwait(false);
                    reads.Remove(read);
                }).ConfigureAwait(false);
                await read.Node.Waiter.Delay(RetryInterval, CancellationToken.None).ConfigureAwait(false);
            }
        }
    }

    /// <summary>A deposit adds no work, so no backlog and no parked work may keep it from being executed.</summary>
    public void WriteToEachGroup(string type)
    {
        List<Order> orders =
            [.. OneEntityPerGroup(type).Select(entity => new Order(type, entity, new Deposit(Ledger.NextId(), 1, IsForeign: false)))];
        orders.ForEach(Ledger.Submit);
        Run.Await("progress", () => Ledger.Unanswered.Intersect(orders).Select(order => $"{order} has no answer").FirstOrDefault());
    }

    private IEnumerable<string> OneEntityPerGroup(string type) => Map.Sets[type].Count is > 0 and var count
        ? Enumerable.Range(0, int.MaxValue).Select(number => $"a{number}")
            .DistinctBy(id => PaxosEntities.GroupIndexOf(id, count)).Take(count)
        : [""];

    private void RetryForever()
    {
        Ledger.Retry();
        Cluster.Faults.After(RetryInterval, RetryForever);
    }
}
