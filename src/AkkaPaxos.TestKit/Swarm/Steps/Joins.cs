using AkkaPaxos.Placement;

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>A few nodes bootstrap the cluster from their seed nodes, and the others join during the <see cref="Storm"/>.</summary>
internal sealed class Joins(SwarmRun run) : Step(run)
{
    public override void Install()
    {
        foreach (var machine in Cluster.Machines) machine.Service = Run.FirstRelease;
        var first = Math.Max(Cluster.Shape.Replicas, Cluster.Shape.PlacementReplicas) + Run.Random.Next(3);
        foreach (var machine in Cluster.Machines.Take(first)) Cluster.Start(machine);
        Run.RunFor(BootstrapGuard.ListenTime);
        // A node that joins before the bootstrap delays it, because it listens too.
        var time = Run.Find<Storm>()!.Time;
        foreach (var machine in Cluster.Machines.Skip(first))
            Cluster.Faults.After(time * Math.Sqrt(Run.Random.NextDouble()), () => Cluster.Start(machine));
    }
}
