using AkkaPaxos;

public sealed record Credit(int Amount) : ICommand;
public sealed record Transfer(string To, int Amount) : ICommand<bool>;
public sealed record Freeze(bool IsFrozen) : ICommand;
public sealed record GetBalance : IQuery<long>;

public sealed class Wallet : ReplicatedEntity
{
    public Wallet()
    {
        var balance = Value<long>("balance");
        var frozen = Value<bool>("frozen");
        Sends<Wallet, Credit>();

        Command<Credit>((c, _) => balance.Value += c.Amount);
        Command<Freeze>((c, _) => frozen.Value = c.IsFrozen);
        Command<Transfer, bool>((c, context) =>
        {
            if (frozen.Value) throw new InvalidOperationException("the wallet is frozen");
            if (c.Amount > balance.Value) return false;
            balance.Value -= c.Amount;
            context.Send<Wallet>(c.To, new Credit(c.Amount));
            return true;
        });
        Query<GetBalance, long>(_ => balance.Value);
    }
}
