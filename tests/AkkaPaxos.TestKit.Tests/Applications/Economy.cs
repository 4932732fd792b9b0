namespace AkkaPaxos.TestKit.Tests.Applications;

public sealed record Pay(string To, int Amount) : ICommand;

public sealed record PayLater(string To, int Amount) : ICommand;

public sealed record Credit(string From, int Number, int Amount) : ICommand;

public sealed record Refund(int Amount) : ICommand;

public sealed record Fee(string From, int Number) : ICommand;

public sealed record Notify(int Number);

public sealed record Notified(int Number) : ICommand;

public sealed record GetMoney : IQuery<int>;

public sealed record IsInOrder : IQuery<bool>;

/// <summary>Numbers its own messages and effects, so that the invariants check X1 without the simulator's ledger.</summary>
public class Purse : ReplicatedEntity
{
    public const int RefusedAmount = 7;

    public Purse(int version = 1) : base(version)
    {
        var (money, payments, answers) = (Value<int>("money"), Value<int>("payments"), Value<int>("answers"));
        var (latest, isDisordered) = (Map<string, int>("latest"), Value<bool>("disordered"));
        Sends<Purse, Credit>();
        Sends<Treasury, Fee>();
        Emits<Notify>();
        Command<Pay>((pay, context) =>
        {
            var number = ++payments.Value;
            money.Value -= pay.Amount + 1;
            context.Send<Purse>(pay.To, new Credit(context.EntityId, number, pay.Amount), onFailure: new Refund(pay.Amount));
            context.Send<Treasury>(new Fee(context.EntityId, number));
            context.Emit(new Notify(number));
        });
        Command<PayLater>((pay, context) => context.Schedule("pay", TimeSpan.FromMinutes(5), new Pay(pay.To, pay.Amount)));
        Command<Credit>((credit, _) =>
        {
            if (credit.Amount == RefusedAmount) throw new InvalidOperationException("refused");
            isDisordered.Value |= credit.Number <= latest.GetValueOrDefault(credit.From);
            latest[credit.From] = credit.Number;
            money.Value += credit.Amount;
        });
        Command<Refund>((refund, _) => money.Value += refund.Amount);
        Command<Notified>((notified, _) => isDisordered.Value |= notified.Number != 2 * ++answers.Value);
        Query<GetMoney, int>(_ => money.Value);
        Query<IsInOrder, bool>(_ => !isDisordered.Value && answers.Value == payments.Value / 2);
    }
}

[WireName("Purse")]
public sealed class PurseOnDisk : Purse, IStoredOnDisk;

public sealed class Treasury : ReplicatedStateMachine
{
    public Treasury()
    {
        var money = Value<int>("money");
        Command<Fee>((_, _) => money.Value++);
        Query<GetMoney, int>(_ => money.Value);
    }
}

internal static class Economy
{
    public static TestApplication With(Func<Purse> purse) => new TestApplication()
        .AddEntities(purse)
        .AddStateMachine(() => new Treasury())
        .AddEffect<Notify>((notify, _) => notify.Number % 2 == 0 ? new Notified(notify.Number) : null)
        .AddInvariant("money", state => state.Entities<Purse>().Sum(view => view.Query(new GetMoney())) + FeesOf(state) == 0)
        .AddInvariant("order", state => state.Entities<Purse>().All(view => view.Query(new IsInOrder())));

    public static TestApplication Create() => With(() => new Purse());

    public static int FeesOf(ApplicationState state) => state.StateMachine<Treasury>().Query(new GetMoney());

    public static TestCommand AnyPayment(Random random, ApplicationState state)
    {
        var (to, amount) = ($"p{random.Next(8)}", random.Next(1, 9));
        return TestCommand.To<Purse>($"p{random.Next(8)}", random.Next(8) == 0 ? new PayLater(to, amount) : new Pay(to, amount));
    }

    public static RecordedLog SaveAndLoad(RecordedLog log)
    {
        var path = Path.GetTempFileName();
        log.Save(path);
        var loaded = RecordedLog.Load(path);
        File.Delete(path);
        return loaded;
    }
}
