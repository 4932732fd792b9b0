namespace AkkaPaxos.TestKit.Swarm;

/// <summary>Orders messages, timers and effects that must run once and in order (X1), some that are parked, and notes to be kept.</summary>
internal sealed class Transfers(SwarmRun run) : BankStep(run), IWorkload
{
    // A regrouping moves it in pieces.
    private const int LongNote = 20_000;

    public Order NextOrder()
    {
        var (id, to, amount) = (Ledger.NextId(), new Payee(IsSavings: Random.Next(2) == 0, Clients.AnyAccount(Random)), Random.Next(1, 9));
        ICommand command = Random.Next(8) switch
        {
            0 => new TransferLater(id, to, amount),
            1 => new Gamble(id, to),
            2 => new Notify(id),
            3 => new Annotate(id, new('x', Random.Next(20) == 0 ? LongNote : 300)),
            _ => new Transfer(id, to, amount),
        };
        return new(Random.Pick(Checking.Name, Savings.Name), Clients.AnyAccount(Random), command);
    }
}
