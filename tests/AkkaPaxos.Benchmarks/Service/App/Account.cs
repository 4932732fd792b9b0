namespace AkkaPaxos.Benchmarks.Service;

internal sealed record Save(string Document) : ICommand;

internal sealed record Deposit(long Amount) : ICommand<long>;

internal sealed record SetRows(long From, int Count, string Value) : ICommand;

internal sealed record Transfer(string To) : ICommand;

internal sealed record Notify : ICommand;

internal sealed record Remind(string Name, TimeSpan After) : ICommand;

internal sealed record Compute(int Milliseconds) : ICommand;

internal sealed record Render(int Bytes) : ICommand<string>;

internal sealed record Delete : ICommand;

internal sealed record Credit : ICommand;

internal sealed record Mail;

internal sealed record GetCommands : IQuery<long>;

internal sealed record GetReport(int Milliseconds) : IQuery<long>;

internal sealed record GetTotals : IQuery<Totals>;

/// <summary>The state of one account, or the sum over many.</summary>
/// <param name="Commands">The saves, transfers, notifications and reminders that were executed.</param>
/// <param name="Balance">Each message, effect and timer takes 1 and later credits it, so the sum is 0 if each was processed once.</param>
internal sealed record Totals(long Accounts, long Commands, long Balance, long DocumentBytes)
{
    public Totals Add(Totals other) =>
        new(Accounts + other.Accounts, Commands + other.Commands, Balance + other.Balance, DocumentBytes + other.DocumentBytes);
}

/// <summary>An entity that uses every feature that keeps state: values, rows, messages, effects and timers.</summary>
internal abstract class Account<TSelf> : ReplicatedEntity where TSelf : Account<TSelf>
{
    protected Account()
    {
        var commands = Value<long>("commands");
        var balance = Value<long>("balance");
        var document = Value<string>("document");
        var rows = Map<long, string>("rows");
        Sends<TSelf, Credit>();
        Emits<Mail>();

        Command<Save>((save, _) =>
        {
            commands.Value++;
            document.Value = save.Document;
        });
        Command<SetRows>((set, _) =>
        {
            for (var i = 0; i < set.Count; i++) rows[set.From + i] = set.Value;
        });
        Command<Transfer>((transfer, context) =>
        {
            Debit();
            context.Send<TSelf>(transfer.To, new Credit());
        });
        Command<Notify>((_, context) =>
        {
            Debit();
            context.Emit(new Mail());
        });
        Command<Remind>((remind, context) =>
        {
            Debit();
            context.Schedule(remind.Name, remind.After, new Credit());
        });
        // Sleeping limits the group's capacity without taking the CPU from the other nodes of the machine.
        Command<Compute>((compute, _) => Thread.Sleep(compute.Milliseconds));
        Command<Deposit, long>((deposit, _) => balance.Value += deposit.Amount);
        Command<Render, string>((render, _) => new string('x', render.Bytes));
        Command<Delete>((_, context) => context.DeleteEntity());
        Command<Credit>((_, _) => balance.Value++);
        Query<GetCommands, long>(_ => commands.Value);
        Query<GetReport, long>(report =>
        {
            Thread.Sleep(report.Milliseconds);
            return balance.Value;
        });
        Query<GetTotals, Totals>(_ => new Totals(1, commands.Value, balance.Value, document.Value?.Length ?? 0));

        void Debit()
        {
            commands.Value++;
            balance.Value--;
        }
    }
}

internal sealed class InMemory : Account<InMemory>;

internal sealed class OnDisk : Account<OnDisk>, IStoredOnDisk;

internal sealed class Mailer : IEffectHandler<Mail>
{
    public Task<ICommand?> HandleAsync(Mail effect, EffectContext context, CancellationToken cancellationToken) =>
        Task.FromResult<ICommand?>(new Credit());
}
