namespace AkkaPaxos.TestKit.Swarm;

/// <summary>Orders chains of messages whose handlers throw. With tiny limits they wait for each other in cycles (X2).</summary>
internal sealed class Trades(SwarmRun run) : BankStep(run), IWorkload
{
    public Order NextOrder()
    {
        var (id, chains) = (Ledger.NextId(), Random.Next(1, Run.Has(Feature.TinyLimits) ? 12 : 4));
        var trader = $"t{Random.Next(Checking.Traders)}";
        return new(Checking.Name, trader, Random.Next(3) == 0 ? new TradeLater(id, chains) : new Trade(id, chains));
    }
}
