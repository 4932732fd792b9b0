using AkkaPaxos.Placement;
using AkkaPaxos.TestKit.Placed;

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>What one <see cref="Feature"/> does in a run. Each phase runs for all steps before the next one begins.</summary>
internal abstract class Step(SwarmRun run)
{
    protected SwarmRun Run => run;

    protected PlacedCluster Cluster => run.Cluster;

    protected PlacementObserver Observer => run.Cluster.Observer;

    protected ClusterMap Map => Observer.Map;

    /// <summary>Starts the first machines.</summary>
    public virtual void Install()
    {
    }

    /// <summary>Starts what happens in the background, with <see cref="SwarmRun.Every"/>.</summary>
    public virtual void Begin()
    {
    }

    /// <summary>Lets time pass while the background work of all steps continues.</summary>
    public virtual void Act()
    {
    }

    /// <summary>After the faults and deployments, waits for what it has begun, and judges the outcome.</summary>
    public virtual void Check()
    {
    }
}

/// <summary>A step that gives the bank's <see cref="Clients"/> orders to submit.</summary>
internal interface IWorkload
{
    Order NextOrder();
}

/// <summary>A step that uses the <see cref="Swarm.Bank"/>. It is not checked if a group has lost more disks than it tolerates.</summary>
internal abstract class BankStep(SwarmRun run) : Step(run)
{
    protected Bank Bank => Run.Bank!;

    protected Ledger Ledger => Run.Ledger!;

    /// <summary>Its own chance, so that it leaves that of other steps alone.</summary>
    protected Random Random => field ??= PlacedCluster.RandomFor(Cluster.Seed, GetType().Name);

    /// <summary>Runs an operation on a node that has some types, again after each failure, until it completes.</summary>
    protected void Complete(string invariant, string what, IReadOnlyList<string> types, Func<BankNode, Task> operation)
    {
        string? missing = $"{what} has no answer";
        (BankNode? Node, Task Task) attempt = (null, Task.CompletedTask);
        Run.Await(invariant, () =>
        {
            var isRunning = !attempt.Task.IsCompleted && attempt.Node!.Node.IsAlive;
            if (missing is not null && !isRunning && Bank.AnyNodeWith(types) is { } node)
                attempt = (node, node.RunAsync(() => AttemptAsync(node)));
            return missing;
        });

        async Task AttemptAsync(BankNode node)
        {
            try
            {
                await operation(node).ConfigureAwait(false);
                missing = null;
            }
            catch (PaxosException e)
            {
                missing = $"{what} fails on {node.Node.Machine}: {e.Message}";
            }
        }
    }
}
