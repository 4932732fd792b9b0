using AkkaPaxos;

public sealed record Credit(int Amount) : ICommand;
public sealed record Transfer(string To, int Amount) : ICommand<bool>;
public sealed record GetBalance : IQuery<long>;

public sealed class Wallet : ReplicatedEntity
{
    public Wallet()
    {
        var balance = Value<long>("balance");
        Sends<Wallet, Credit>();

        Command<Credit>((c, _) => balance.Value += c.Amount);
        Command<Transfer, bool>((c, context) =>
        {
            if (c.Amount > balance.Value) return false;
            balance.Value -= c.Amount;
            context.Send<Wallet>(c.To, new Credit(c.Amount));
            return true;
        });
        Query<GetBalance, long>(_ => balance.Value);
    }
}
