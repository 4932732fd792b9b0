namespace AkkaPaxos.TestKit.Swarm;

/// <summary>In the end the orchestrator loses all disks. No rule can save the data, but no empty cluster may take its place (P1).</summary>
internal sealed class TotalLoss(SwarmRun run) : Step(run)
{
    public override void Check()
    {
        var orchestrator = Run.Find<Orchestrator>()!;
        var fleet = orchestrator.Fleet;
        if (fleet.Unused < orchestrator.MinNodes) return;
        Cluster.Faults.Count("all disks lost");
        foreach (var machine in fleet.Members.ToList()) fleet.Remove(machine, TimeSpan.Zero);
        Run.RunFor(TimeSpan.Zero);
        while (fleet.Members.Count < orchestrator.MinNodes) fleet.Add(null, orchestrator.Release);
        var stall = orchestrator.AwaitReady([fleet.Members[0]], stall => stall.Names("akkapaxos init"));
        Run.Require("P1", stall is null ? "a node is ready although all disks are lost" : null);
    }
}
