using AkkaPaxos.TestKit.Placed;

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>After the <see cref="Storm"/>, the placement must repair and balance all groups, also after one more fault.</summary>
internal sealed class Converging(SwarmRun run) : Step(run)
{
    public override void Check()
    {
        Converge();
        // These faults need groups that have moved away from the first nodes, and back. They may destroy one.
        var faults = Run.Find<Storm>()!.Faults;
        if (!Run.Has(Feature.Store) || Observer.Destroyed.Count > 0 || !faults.InjectLast(Run.Random)) return;
        faults.End();
        Converge();
    }

    // A destroyed group keeps its nodes, which may hold up the moves of others.
    private void Converge()
    {
        if (Observer.Destroyed.Count > 0) Run.RunFor(Cluster.Shape.RepairAfter);
        else Run.Await("convergence", () => Convergence.Missing(Cluster));
    }
}
