using AkkaPaxos;

namespace Bank;

public sealed record Deposit(long Number, decimal Amount) : ICommand<decimal>;
public sealed record GetStatement : IQuery<Statement>;
public sealed record Statement(decimal Balance, long[] Deposits);

/// <summary>An account. It records the number of every deposit and ignores none, so a repeated deposit would show.</summary>
public sealed class Account : ReplicatedEntity
{
    public Account()
    {
        var balance = Value<decimal>("balance");
        var deposits = Queue<long>("deposits");

        Command<Deposit, decimal>((c, _) =>
        {
            deposits.Enqueue(c.Number);
            return balance.Value += c.Amount;
        });
        Query<GetStatement, Statement>(_ => new Statement(balance.Value, [.. deposits]));
    }
}
