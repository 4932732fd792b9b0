using AkkaPaxos;

public sealed record Credit(int Amount) : ICommand;
public sealed record Transfer(string To, int Amount) : ICommand<bool>;
public sealed record Charge(string Order, int Amount) : ICommand;
public sealed record GetBalance : IQuery<long>;

public sealed class Wallet : ReplicatedEntity
{
    public Wallet()
    {
        var balance = Value<long>("balance");
        Sends<Wallet, Credit>();
        Sends<Order, Charged>();

        Command<Credit>((c, _) => balance.Value += c.Amount);
        Command<Transfer, bool>((c, context) => TryTransfer(c.To, c.Amount, context));
        Command<Charge>((c, context) =>
        {
            if (!TryTransfer("shop", c.Amount, context)) throw new InvalidOperationException("insufficient funds");
            context.Send<Order>(c.Order, new Charged());
        });
        Query<GetBalance, long>(_ => balance.Value);

        bool TryTransfer(string to, int amount, CommandContext context)
        {
            if (amount > balance.Value) return false;
            balance.Value -= amount;
            context.Send<Wallet>(to, new Credit(amount), onFailure: new Credit(amount));
            return true;
        }
    }
}
