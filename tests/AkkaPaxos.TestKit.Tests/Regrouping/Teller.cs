namespace AkkaPaxos.TestKit.Tests.Regrouping;

/// <summary>What a client asks for. Every request also counts itself.</summary>
public sealed record Work(int Id, WorkKind Kind, bool ToEast, string To, string Note) : ICommand<int>;

public enum WorkKind
{
    Transfer,
    Gamble,
    Pay,
    Later,
    Note,
}

public sealed record Credit(int Number) : ICommand<int>;

public sealed record Credited(int Number) : ICommand;

public sealed record Bet : ICommand;

public sealed record Due(bool ToEast, string To) : ICommand;

public sealed record Payment(string Type, string Entity, int Number);

public sealed record Paid(int Number) : ICommand;

/// <summary>Returns how many such commands the entity has executed before.</summary>
public sealed record TakeNumber : ICommand<int>;

public sealed record GetBooks : IQuery<Books>;

/// <param name="Requests">The ids of the requests that were executed.</param>
/// <param name="Open">The work that was accepted here, minus the work that was done here.</param>
/// <param name="Payments">The number of payments that were emitted.</param>
/// <param name="Problem">The first thing that has gone wrong; null if nothing has.</param>
public sealed record Books(int[] Requests, int Open, int Payments, string? Problem);

/// <summary>Has everything that moves with an entity, and checks from within that nothing is lost, repeated or reordered.</summary>
public abstract class Teller : ReplicatedEntity
{
    protected Teller()
    {
        var (requests, notes) = (Map<int, int>("requests"), Map<int, string>("notes"));
        var (sent, received) = (Map<string, int>("sent"), Map<string, int>("received"));
        var (open, payments, paid) = (Value<int>("open"), Value<int>("payments"), Value<int>("paid"));
        var (seen, problem) = (Value<long[]>("seen"), Value<string>("problem"));
        var numbers = Value<int>("numbers");
        Sends<East, Credit>();
        Sends<West, Credit>();
        Sends<East, Bet>();
        Sends<West, Bet>();
        Emits<Payment>(new() { Timeout = TimeSpan.FromSeconds(11) });

        Command<Work, int>((work, context) =>
        {
            Observe(context);
            Require(!requests.ContainsKey(work.Id), $"request {work.Id} was executed twice");
            requests[work.Id] = work.Note.Length;
            if (work.Kind == WorkKind.Transfer) Transfer(work.ToEast, work.To, context);
            else if (work.Kind == WorkKind.Note) notes[work.Id] = work.Note;
            else
            {
                open.Value++;
                if (work.Kind == WorkKind.Pay) context.Emit(new Payment(GetType().Name, context.EntityId, ++payments.Value));
                else if (work.Kind == WorkKind.Later)
                    context.Schedule($"timer-{work.Id}", TimeSpan.FromSeconds(context.Random.Next(8)), new Due(work.ToEast, work.To));
                else if (work.ToEast) context.Send<East>(work.To, new Bet());
                else context.Send<West>(work.To, new Bet());
            }

            return work.Id;
        });
        Command<Credit, int>((credit, context) =>
        {
            Finish(context);
            var sender = $"{context.Sender}";
            Require(credit.Number == received.GetValueOrDefault(sender) + 1, $"X1: credit {credit.Number} of {sender} is out of turn");
            return received[sender] = credit.Number;
        });
        Command<Credited>((credited, context) =>
        {
            Finish(context);
            Require(context.GetReply<int>() == credited.Number, $"credit {credited.Number} got the reply to another one");
        });
        // It is parked until a retry succeeds.
        Command<Bet>((_, context) =>
        {
            Finish(context);
            if (context.Random.Next(2) == 0) throw new InvalidOperationException("a bug");
        });
        Command<Due>((due, context) =>
        {
            Finish(context);
            Transfer(due.ToEast, due.To, context);
        });
        Command<Paid>((answer, context) =>
        {
            Finish(context);
            Require(answer.Number == ++paid.Value, $"X1: the answer to payment {answer.Number} is out of turn");
        });
        Command<TakeNumber, int>((_, _) => numbers.Value++);
        Query<GetBooks, Books>(_ => new([.. requests.Keys], open.Value, payments.Value,
            requests.Any(request => request.Value != (notes.GetValueOrDefault(request.Key)?.Length ?? 0)) ? "a note was lost"
            : problem.Value));

        void Transfer(bool toEast, string to, CommandContext context)
        {
            var number = sent[$"{toEast} {to}"] = sent.GetValueOrDefault($"{toEast} {to}") + 1;
            if (toEast) context.Send<East>(to, new Credit(number), onReply: new Credited(number), onFailure: null);
            else context.Send<West>(to, new Credit(number), onReply: new Credited(number), onFailure: null);
            open.Value += 2;
        }

        void Finish(CommandContext context)
        {
            Observe(context);
            open.Value--;
        }

        void Observe(CommandContext context)
        {
            long[] now = [context.Epoch, context.Slot, context.Time.UtcTicks];
            Require((seen.Value ?? now).Zip(now).All(pair => pair.First <= pair.Second), "the epoch, the slot or the time went back");
            seen.Value = now;
        }

        void Require(bool holds, string what)
        {
            if (!holds) problem.Value ??= what;
        }
    }
}

public sealed class East : Teller;

public sealed class West : Teller;
