using AkkaPaxos.Node;

namespace AkkaPaxos.TestKit.Simulation;

// This part offers the leader's replica five times the expensive queries that it can answer (B2).
internal sealed partial class MemberCluster
{
    private static readonly TimeSpan QueryCost = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan OverloadTime = TimeSpan.FromSeconds(7);
    private static readonly TimeSpan TimeToDrain = TimeSpan.FromSeconds(2);

    public bool HasQueryOverload => Settings is { StateMachine: null, Topology: null }
        && HadStalls && HasStandardRoles && !HasTinyBudget && new SeededChance(Seed, "overload").Next(5) == 0;

    /// <summary>Runs the episode. Call it after the replicas converged.</summary>
    public void CheckQueryOverload()
    {
        if (!IsSound || !_groups.TrueForAll(group => group.Observer.Disks.CanDecide)) return;
        WaitForQuorums();
        if (Leader() is not { } name || Node(name) is not { Process: { } process } node) return;
        var runs = 0;
        ApplicationOf(First.Name, name).OnQuery = () =>
        {
            runs++;
            SpendInTurn(node);
        };
        var calls = OfferQueries(process);
        RunTo(Now + TimeToDrain);
        ApplicationOf(First.Name, name).OnQuery = null;

        var answered = calls.Count(call => call.Task.IsCompletedSuccessfully);
        var capacity = OverloadTime / QueryCost;
        Check("B2", answered >= 0.8 * Math.Max(capacity, runs), $"{name} ran {runs} queries of {capacity:0}, and answered {answered}");
        Check("B2", calls.TrueForAll(call => call.Task.IsCompleted), $"{TimeToDrain.TotalSeconds} s after an overload, queries wait");
        Check("B2", Write([node], 1, Now + TimeToServe), $"after an overload of queries, {name} serves no write");
    }

    private List<ClientCall> OfferQueries(SimulatedProcess process)
    {
        List<ClientCall> calls = [];
        for (var end = Now + OverloadTime; Now < end && IsSound; RunTo(Now + QueryCost))
        {
            var deadline = process.Waiter.CancelAfter(QueryTimeout).Token;
            for (var i = 0; i < 5; i++)
            {
                calls.Add(new(SimulatedCalls.EncodeRead(0), CallKind.SerializableRead) { Timeout = QueryTimeout });
                process[First.Name].Session.Begin(calls[^1], deadline);
            }
        }
        return calls;
    }

    private void SpendInTurn(SimulatedNode node)
    {
        node.TimeInTurn += QueryCost;
        if (node.TimeInTurn > 2 * QueryCost)
            Observer.Check("B2", false, () => $"decisions wait at {node.Name}, because its replica runs many slow queries in one turn");
        Stall(BlockedReplica, First.Name, node, node.TimeInTurn);
        Faults.After(TimeSpan.Zero, () => node.TimeInTurn = TimeSpan.Zero);
    }
}
