namespace AkkaPaxos.TestKit.Swarm;

/// <summary>Sends money to an account, for a fee.</summary>
internal sealed record Transfer(int Id, Payee To, int Amount) : IRequest;

internal sealed record TransferLater(int Id, Payee To, int Amount) : IRequest;

/// <summary>Sends a <see cref="Bet"/>, which often fails and is parked.</summary>
internal sealed record Gamble(int Id, Payee To) : IRequest;

/// <summary>Emits a <see cref="Notice"/>.</summary>
internal sealed record Notify(int Id) : IRequest;

internal sealed record Annotate(int Id, string Text) : IRequest;

internal sealed record Payee(bool IsSavings, string Entity);

internal sealed record Due(Payee To, int Amount) : ICommand;

internal sealed record Credit(int Number, int Amount) : ICommand<int>;

internal sealed record Credited(int Number) : ICommand;

internal sealed record Refund(int Amount) : ICommand;

internal sealed record Bet : ICommand;

/// <summary>An effect that is retried until it succeeds. An entity numbers its notices.</summary>
internal sealed record Notice(string Type, string Entity, int Number);

internal sealed record Noticed(int Number) : ICommand;

// This part has the messages, timers and effects whose order matters (X1).
internal abstract partial class Account
{
    private const int RefusedAmount = 7;

    /// <returns>A function that reports a note whose text is missing.</returns>
    private Func<string?> DeclareTransfers()
    {
        var (sent, received) = (Value<int>("sent"), Map<string, int>("received"));
        var (notices, noticed) = (Value<int>("notices"), Value<int>("noticed"));
        var (notes, lengths) = (Map<int, string>("notes"), Map<int, int>("lengths"));
        Sends<Checking, Credit>();
        Sends<Savings, Credit>();
        Sends<Checking, Bet>();
        Sends<Savings, Bet>();
        Sends<Treasury, Fee>();
        Emits<Notice>(new() { Timeout = TimeSpan.FromSeconds(11) });

        Request<Transfer>((transfer, context) => Pay(transfer.To, transfer.Amount, context));
        Request<TransferLater>((later, context) =>
        {
            context.Schedule($"transfer-{later.Id}", TimeSpan.FromSeconds(context.Random.Next(8)), new Due(later.To, later.Amount));
            Scheduled.Value++;
        });
        Command<Due>((due, context) =>
        {
            CheckPosition(context);
            Scheduled.Value--;
            Pay(due.To, due.Amount, context);
        });
        Command<Credit, int>((credit, context) =>
        {
            if (credit.Amount == RefusedAmount) throw new InvalidOperationException("refused");
            var sender = $"{context.Sender}";
            Require(credit.Number > received.GetValueOrDefault(sender), $"X1: credit {credit.Number} of {sender} is out of turn");
            Balance.Value += credit.Amount;
            return received[sender] = credit.Number;
        });
        Command<Credited>((credited, context) =>
        {
            Conclude(context);
            Require(context.GetReply<int>() == credited.Number, $"X1: credit {credited.Number} got the reply to another one");
        });
        Command<Refund>((refund, context) =>
        {
            Conclude(context);
            Balance.Value += refund.Amount;
        });

        Request<Gamble>((gamble, context) =>
        {
            if (gamble.To.IsSavings) context.Send<Savings>(gamble.To.Entity, new Bet());
            else context.Send<Checking>(gamble.To.Entity, new Bet());
            Open.Value++;
        });
        Command<Bet>((_, context) =>
        {
            ThrowByChance(context, percent: 50);
            Conclude(context);
        });

        Request<Notify>((_, context) =>
        {
            context.Emit(new Notice(Contract.Name, context.EntityId, ++notices.Value));
            Open.Value++;
        });
        Command<Noticed>((answer, context) =>
        {
            Conclude(context);
            Require(answer.Number == ++noticed.Value, $"X1: the answer to notice {answer.Number} is out of turn");
        });

        Request<Annotate>((note, _) =>
        {
            notes[note.Id] = note.Text;
            lengths[note.Id] = note.Text.Length;
        });
        return () => lengths.Any(note => note.Value != notes.GetValueOrDefault(note.Key)?.Length) ? "a note was lost" : null;

        void Pay(Payee to, int amount, CommandContext context)
        {
            var credit = new Credit(++sent.Value, amount);
            if (to.IsSavings) context.Send<Savings>(to.Entity, credit, new Credited(credit.Number), new Refund(amount));
            else context.Send<Checking>(to.Entity, credit, new Credited(credit.Number), new Refund(amount));
            context.Send<Treasury>(new Fee());
            Balance.Value -= amount + Fee.Amount;
            Open.Value++;
        }
    }
}
