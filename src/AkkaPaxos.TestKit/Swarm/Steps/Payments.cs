using AkkaPaxos.Node;

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>Orders payments through a slow <see cref="PaymentProvider"/>, whose books must agree with the bank's (X3).</summary>
internal sealed class Payments(SwarmRun run) : BankStep(run), IWorkload
{
    private const int CalmPayments = 3;

    private static readonly TimeSpan QuickPayment = TimeSpan.FromMilliseconds(100);
    // Longer than a leader waits for a renewal, but within the effect's timeout.
    private static readonly TimeSpan SlowPayment = TimeSpan.FromSeconds(9);

    private OutsideWorld Outside => Bank.Outside;

    public Order NextOrder()
    {
        var id = Ledger.NextId();
        return Random.Next(5) < 2 ? new(Checking.Name, $"shop{Random.Next(2)}", new Owe(id)) : new(Checking.Name, $"c{id}", new Buy(id));
    }

    // An account pays one invoice after the other, which would take minutes.
    public override void Act() => Outside.CalmPayment = QuickPayment;

    public override void Check()
    {
        HandOverDuringPayments();
        // A success that arrives after its payment was given up is parked, and the operator books it.
        Run.Find<OutboxOperator>()!.AwaitQuiet(() => Outside.Successes.Where(success => success.Node.IsAlive)
            .Select(success => success.Payment.Invoice).Except(Invoices(InvoiceState.Paid))
            .Select(invoice => $"X3: the success of payment {invoice} was dropped").FirstOrDefault());
        var captured = Outside.Provider.Captured.Cast<Payment>().Select(payment => payment.Invoice).ToList();
        Run.Require("X3", Invoices(InvoiceState.Declined).Intersect(captured).Any() ? "a payment was captured, but is declined" : null);
        Run.Require("X3", Invoices(InvoiceState.Paid).Except(captured).Any() ? "a payment is booked, but was not captured" : null);
    }

    // Without faults, every leader hands over while payments are running.
    private void HandOverDuringPayments()
    {
        Outside.CalmPayment = SlowPayment;
        var (conflicts, nodes) = (Outside.Provider.Conflicts, Bank.Nodes);
        for (var i = 0; i < CalmPayments; i++)
        {
            var id = Ledger.NextId();
            Ledger.Submit(new(Checking.Name, $"c{id}", new Buy(id)));
        }
        Run.RunFor(TimeSpan.FromSeconds(1));
        foreach (var node in Bank.Nodes)
            foreach (var held in node.GroupsOf(Checking.Name).Select(node.Node.FindHeld).OfType<GroupRuntime>())
                _ = node.RunAsync(() => node.Waiter.Run(held.HandOver));
        Run.RunFor(SlowPayment);
        var isRepeated = Outside.Provider.Conflicts > conflicts && nodes.TrueForAll(node => node.Node.IsAlive);
        Run.Require("X3", isRepeated ? "a new leader has repeated an attempt that was running on a live node" : null);
        Outside.CalmPayment = QuickPayment;
    }

    private IEnumerable<int> Invoices(InvoiceState state) =>
        Bank.State.Entities<Checking>().SelectMany(view => view.Query(new GetInvoices(state)));
}
