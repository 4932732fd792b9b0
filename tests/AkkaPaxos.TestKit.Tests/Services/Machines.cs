namespace AkkaPaxos.TestKit.Tests.Services;

public sealed record Reserve(string Seat, string Who, TimeSpan Hold) : ICommand<Guid?>;

public sealed record Expire(string Seat) : ICommand;

public sealed record Holders : IQuery<string[]>;

public sealed record Deposit(int Amount) : ICommand<int>;

public sealed record PayInterest(int Times) : ICommand;

public sealed record Balance : IQuery<int>;

public class Seats : ReplicatedStateMachine
{
    public Seats()
    {
        var seats = Map<string, string>("seats");
        Command<Reserve, Guid?>((reserve, context) =>
        {
            // The message differs on every node, which must not count as a difference.
            if (reserve.Who.Length == 0) throw new ArgumentException($"no name {Guid.NewGuid()}");
            if (!seats.TryAdd(reserve.Seat, reserve.Who)) return null;
            context.Schedule($"hold/{reserve.Seat}", reserve.Hold, new Expire(reserve.Seat));
            return context.NewGuid();
        });
        Command<Expire>((expire, _) => seats.Remove(expire.Seat));
        Query<Holders, string[]>(_ => [.. seats.Values]);
    }
}

public class Account : ReplicatedEntity
{
    public Account()
    {
        var balance = Value<int>("balance");
        Command<Deposit, int>((deposit, _) => balance.Value += deposit.Amount);
        Command<PayInterest>((pay, context) =>
        {
            balance.Value++;
            if (pay.Times > 1) context.Schedule("interest", TimeSpan.FromDays(1), new PayInterest(pay.Times - 1));
        });
        Query<Balance, int>(_ => balance.Value);
    }
}

public sealed class AccountOnDisk : Account, IStoredOnDisk;

/// <summary>A sum whose releases a test declares inline.</summary>
public sealed class Till : ReplicatedStateMachine
{
    public Till(Func<int, Deposit, CommandContext, int>? add = null, int version = 1, Func<int, int>? upgrade = null,
        IStateSerializer? serializer = null) : base(version, serializer)
    {
        var balance = Value<int>("balance");
        Command<Deposit, int>((deposit, context) =>
            balance.Value = add?.Invoke(balance.Value, deposit, context) ?? balance.Value + deposit.Amount);
        Query<Balance, int>(_ => balance.Value);
        if (upgrade is not null) OnUpgrade(version, _ => balance.Value = upgrade(balance.Value));
    }
}

public sealed class TillWithAnotherCommand : ReplicatedStateMachine
{
    public TillWithAnotherCommand()
    {
        var balance = Value<int>("balance");
        Command<Deposit, int>((deposit, _) => balance.Value += deposit.Amount);
        Command<PayInterest>((_, _) => balance.Value++);
    }
}
