namespace AkkaPaxos.TestKit.Tests.Applications;

/// <summary>
/// Customers pay invoices by card or from a wallet, and a timer pays out refunds. Version 2 replaces cents by amounts, and adds currencies.
/// </summary>
public static class Billing
{
    private const int Customers = 12;

    private static readonly Typed.OutboxLimits TinyLimits = Typed.OutboxLimits.Default with { Backlog = 4, ParkedBytes = 300 };

    public sealed record Buy(int Invoice) : ICommand;

    public sealed record Owe(int Invoice) : ICommand;

    public sealed record PayOut(int Rounds) : ICommand;

    public sealed record Wire(int Invoice) : ICommand;

    public sealed record Payment(int Invoice);

    public sealed record Paid(int Invoice) : ICommand;

    public sealed record Failed(int Invoice) : ICommand;

    public sealed record Bill(int Cents) : ICommand;

    public sealed record Charge([Until(2)] int Cents, [Since(2)] decimal Amount) : ICommand<Receipt>;

    public sealed record Receipt([Until(2)] int Cents, [Since(2)] decimal Amount);

    public sealed record Charged : ICommand;

    public sealed record Deposit(int Number, [Since(2)] string Currency = "EUR") : ICommand;

    public sealed record HasRightCurrencies : IQuery<bool>;

    public sealed record GetSum : IQuery<decimal>;

    public sealed record GetInvoices(string State) : IQuery<int[]>;

    public sealed class Customer : ReplicatedEntity
    {
        public Customer() : base(version: 2)
        {
            Contract.Limits = TinyLimits;
            var invoices = Map<int, string>("invoices");
            var owed = Queue<int>("owed");
            var booked = Value<decimal>("booked");
            Emits<Payment>(new() { MaxAttempts = 2, Timeout = TimeSpan.FromSeconds(11), MaxConcurrencyPerNode = 8 },
                payment => new Failed(payment.Invoice));
            Sends<Customer, Wire>();
            Sends<Wallet, Charge>(until: 2);
            Sends<Wallet, Charge>(since: 2, receiverVersion: 2);
            Command<Buy>((buy, context) => context.Emit(new Payment(buy.Invoice)));
            Command<Owe>((owe, context) =>
            {
                owed.Enqueue(owe.Invoice);
                if (!context.IsTimerPending("payout")) context.Schedule("payout", TimeSpan.FromSeconds(3), new PayOut(2));
            });
            Command<Wire>((wire, context) => context.Emit(new Payment(wire.Invoice)));
            Command<PayOut>((payOut, context) =>
            {
                while (owed.TryDequeue(out var invoice)) context.Send<Customer>(context.EntityId, new Wire(invoice));
                if (payOut.Rounds > 0) context.Schedule("payout", TimeSpan.FromSeconds(3), new PayOut(payOut.Rounds - 1));
            });
            Command<Paid>((paid, _) => invoices[paid.Invoice] = "paid");
            Command<Failed>((failed, context) => invoices[failed.Invoice] = context.MayHaveSucceeded ? "unknown" : "declined");
            Command<Bill>((bill, context) =>
                context.Send<Wallet>($"w{bill.Cents % 5}", new Charge(bill.Cents, bill.Cents / 100m), onReply: new Charged()));
            Command<Charged>((_, context) =>
            {
                var receipt = context.GetReply<Receipt>();
                booked.Value += (receipt.Cents / 100m) + (context.Version >= 2 ? receipt.Amount : 0);
            });
            Query<GetSum, decimal>(_ => booked.Value);
            Query<GetInvoices, int[]>(query => [.. invoices.Where(entry => entry.Value == query.State).Select(entry => entry.Key)]);
        }
    }

    public sealed class Wallet : ReplicatedEntity
    {
        public Wallet() : base(version: 2)
        {
            var charged = Value<decimal>("charged");
            var deposits = Map<int, string>("deposits");
            Command<Deposit>((deposit, _) => deposits[deposit.Number] = deposit.Currency);
            Query<HasRightCurrencies, bool>(_ => deposits.All(deposit => deposit.Value == DepositOf(deposit.Key).Currency));
            OnUpgradeTimer<Charge>(2, charge => charge with { Amount = charge.Cents / 100m });
            Command<Charge, Receipt>((charge, context) =>
            {
                charged.Value += context.Version >= 2 ? charge.Amount : charge.Cents / 100m;
                return new(charge.Cents, charge.Amount);
            });
            Query<GetSum, decimal>(_ => charged.Value);
        }
    }

    private static TestApplication Application => new TestApplication()
        .AddEntities(() => new Customer())
        .AddEntities(() => new Wallet())
        .AddEffect<Payment>((payment, _) => IsApproved(payment) ? new Paid(payment.Invoice) : throw new ArgumentException("declined"))
        .AddInvariant("books", state => SumOf(state.Entities<Customer>()) == SumOf(state.Entities<Wallet>()))
        .AddInvariant("currencies", state => state.Entities<Wallet>().All(view => view.Query(new HasRightCurrencies())));

    /// <summary>Runs a seed, and compares the provider's books with the customers'.</summary>
    /// <returns>The number of requests that the provider has refused, and of parked items.</returns>
    internal static (int Conflicts, long Parked) Run(
        int seed, Func<Typed.IOutboxHost, Typed.IOutboxHost>? decorate = null, Action<Typed.Proto.Call>? tamper = null)
    {
        var provider = new PaymentProvider(effect => IsApproved((Payment)effect));
        using var run = new ApplicationRun(seed, Application, new() { Commands = 40, Groups = 1 + (seed % 2), UpgradeFrom = 1 })
        {
            Provider = provider,
            Decorate = decorate ?? (host => host),
            Tamper = tamper ?? (_ => { }),
            HasClockJumps = true,
        };
        run.Execute(AnyCommand);
        var captured = provider.Captured.Cast<Payment>().Select(payment => payment.Invoice).ToList();
        if (Invoices("declined").Intersect(captured).Any()) throw new SimulationFailedException(seed, "X3: captured, but declined");
        if (Invoices("paid").Except(captured).Any()) throw new SimulationFailedException(seed, "X3: paid, but not captured");
        return (provider.Conflicts, run.ParkedCount);

        IEnumerable<int> Invoices(string state) => run.State.Entities<Customer>().SelectMany(view => view.Query(new GetInvoices(state)));
    }

    private static bool IsApproved(Payment payment) => payment.Invoice % 5 > 0;

    private static Deposit DepositOf(int number) => new(number, number % 2 == 0 ? "EUR" : "JPY");

    private static decimal SumOf(IEnumerable<StateView> entities) => entities.Sum(view => view.Query(new GetSum()));

    private static TestCommand AnyCommand(Random random, ApplicationState state) => random.Next(11) switch
    {
        < 2 => TestCommand.To<Customer>($"shop{random.Next(2)}", new Owe(random.Next())),
        < 5 => TestCommand.To<Customer>($"c{random.Next()}", new Buy(random.Next())),
        10 => TestCommand.To<Wallet>($"w{random.Next(5)}", DepositOf(random.Next())),
        _ => TestCommand.To<Customer>($"c{random.Next(Customers)}", new Bill(random.Next(1, 5000))),
    };
}
