namespace AkkaPaxos.TestKit.Swarm;

/// <summary>Pays an invoice through the payment provider.</summary>
internal sealed record Buy(int Id) : IRequest;

/// <summary>Queues an invoice, which a timer pays.</summary>
internal sealed record Owe(int Id) : IRequest;

/// <summary>Takes money from a <see cref="Savings"/> account.</summary>
internal sealed record Bill(int Id, string From, int Cents) : IRequest;

internal sealed record PayOut(int Rounds) : ICommand;

internal sealed record Wire(int Invoice) : ICommand;

internal sealed record Payment(int Invoice);

internal sealed record Paid(int Invoice) : ICommand;

internal sealed record Failed(int Invoice) : ICommand;

internal sealed record Charged : ICommand;

internal enum InvoiceState
{
    Open,
    Paid,
    Declined,
    Unknown,
}

internal sealed record GetInvoices(InvoiceState State) : IQuery<int[]>;

/// <summary>The account with the bank's payments (X3), and with messages whose format changes.</summary>
[WireName(Name)]
internal sealed partial class Checking : Account
{
    public const string Name = "checking";

    private static readonly TimeSpan PayOutInterval = TimeSpan.FromSeconds(3);

    public Checking(int version, Typed.OutboxLimits limits) : base(version, limits)
    {
        DeclarePayments();
        DeclareBills(version);
        DeclareTrades(version);
        DeclareSubscriptions();
    }

    private void DeclarePayments()
    {
        var invoices = Map<int, InvoiceState>("invoices");
        var owed = Queue<int>("owed");
        Emits<Payment>(new() { MaxAttempts = 2, Timeout = TimeSpan.FromSeconds(11), MaxConcurrencyPerNode = 8 },
            payment => new Failed(payment.Invoice));
        Sends<Checking, Wire>();
        Request<Buy>((buy, context) => Pay(buy.Id, context));
        Request<Owe>((owe, context) =>
        {
            owed.Enqueue(owe.Id);
            Scheduled.Value++;
            if (!context.IsTimerPending("payout")) context.Schedule("payout", PayOutInterval, new PayOut(2));
        });
        Command<PayOut>((payOut, context) =>
        {
            while (owed.TryDequeue(out var invoice))
            {
                context.Send<Checking>(context.EntityId, new Wire(invoice));
                Scheduled.Value--;
                Open.Value++;
            }
            if (payOut.Rounds > 0) context.Schedule("payout", PayOutInterval, new PayOut(payOut.Rounds - 1));
        });
        Command<Wire>((wire, context) =>
        {
            Conclude(context);
            Pay(wire.Invoice, context);
        });
        Command<Paid>((paid, context) => Book(paid.Invoice, InvoiceState.Paid, context));
        Command<Failed>((failed, context) =>
            Book(failed.Invoice, context.MayHaveSucceeded ? InvoiceState.Unknown : InvoiceState.Declined, context));
        Query<GetInvoices, int[]>(query => [.. invoices.Where(entry => entry.Value == query.State).Select(entry => entry.Key)]);

        void Pay(int invoice, CommandContext context)
        {
            context.Emit(new Payment(invoice));
            invoices[invoice] = InvoiceState.Open;
            Open.Value++;
        }

        // A success may follow the failure.
        void Book(int invoice, InvoiceState state, CommandContext context)
        {
            if (invoices.GetValueOrDefault(invoice) == InvoiceState.Open) Conclude(context);
            invoices[invoice] = state;
        }
    }

    private void DeclareBills(int version)
    {
        if (version == 1) Sends<Savings, Version1.Charge>();
        else
        {
            Sends<Savings, Charge>(until: 2);
            Sends<Savings, Charge>(since: 2, receiverVersion: 2);
        }
        Request<Bill>((bill, context) =>
        {
            ICommand charge = version == 1 ? new Version1.Charge(bill.Cents) : new Charge(bill.Cents, bill.Cents / 100m);
            context.Send<Savings>(bill.From, charge, onReply: new Charged());
            Open.Value++;
        });
        Command<Charged>((_, context) =>
        {
            Conclude(context);
            var receipt = version == 1 ? new(context.GetReply<Version1.Receipt>().Cents, 0) : context.GetReply<Receipt>();
            Balance.Value += receipt.Cents + (context.Version >= 2 ? (long)(100 * receipt.Amount) : 0);
        });
    }
}
