using AkkaPaxos.TestKit.Placed;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>Draws the cluster of a run, and the faults that suit its features.</summary>
internal sealed class ClusterDraw(SwarmRun run)
{
    private const int MaxNodes = 30;

    private SwarmCase Case => run.Case;

    private Random Random => run.Random;

    private bool HasBank => run.Has(Feature.Bank);

    public PlacedCluster Create()
    {
        if (run.Has(Feature.TwoClusters))
        {
            var faults = FaultDraw.MessageFaults(Random, Case.Without);
            return new(Case.Seed, new(TwoClusters.Machines, Case.Groups ?? Random.Next(2, 5), ClusterShape.Cheap), faults, Case.Mutant);
        }
        var shape = run.Has(Feature.Orchestrator) ? DrawFleet() : HasBank ? DrawSmallCluster() : DrawLargeCluster();
        if (HasBank) shape = ForBank(shape);
        return new(Case.Seed, shape, DrawFaults(), Case.Mutant);
    }

    // With the default of five minutes, no repair that merely waits for a lost node comes to the rescue.
    private ClusterShape DrawFleet()
    {
        var replicas = Random.Next(8) switch { 0 => 1, 1 when !HasBank => 5, _ => 3 };
        var machines = run.Has(Feature.LongLife) ? LongLife.Machines : Fleet.Machines;
        return new ClusterShape(machines, Case.Groups ?? Random.Next(2, 6), ClusterShape.Cheap)
        {
            HasStateMachine = true,
            Replicas = replicas,
            Zones = replicas == 3 && Random.Next(4) == 0 ? 3 : 0,
            RepairAfter = TimeSpan.FromMinutes(5),
            SnapshotDelay = TimeSpan.FromMilliseconds(Random.Next(2) == 0 ? 5 : 50),
        };
    }

    // Small clusters are more frequent, because they are cheaper and their nodes hold several groups.
    private ClusterShape DrawLargeCluster()
    {
        var nodes = SwarmCase.MinNodes + (int)((MaxNodes - SwarmCase.MinNodes + 1) * Math.Pow(Random.NextDouble(), 2));
        var groups = Random.Next(3, 8);
        var replicas = Random.Next(10) switch { 0 => 1, 1 => 5, _ => 3 };
        return new ClusterShape(Case.Nodes ?? nodes, Case.Groups ?? groups, ClusterShape.Cheap)
        {
            HasStateMachine = true,
            Replicas = replicas,
            PlacementReplicas = Random.Next(6) == 0 ? 5 : 3,
            Zones = Random.Next(2) * (Math.Max(replicas, 3) + Random.Next(2)),
            Routers = Random.Next(3),
            MaxMoves = 1 << Random.Next(3),
            SnapshotDelay = TimeSpan.FromMilliseconds(Random.Next(2) == 0 ? 5 : 200),
        };
    }

    private ClusterShape DrawSmallCluster() => new(Case.Nodes ?? Random.Next(5, 8), Groups: 1, ClusterShape.Cheap) { Routers = 1 };

    // All clocks skip ahead at once, which a node would take for a fault of its own clock.
    private ClusterShape ForBank(ClusterShape shape) => shape with
    {
        HasStore = run.Has(Feature.Store),
        Groups = Case.Groups ?? 1,
        HasStateMachine = false,
        Protocol = shape.Protocol + "\nleader.max-clock-skew = off" + (run.Has(Feature.HeldUpgrades) ? "\nhold-upgrades = on" : ""),
        Memory = run.Has(Feature.TightMemory) ? TightMemory.Budget : null,
    };

    private SimulationSettings DrawFaults()
    {
        if (!run.Has(Feature.Storm)) return FaultDraw.MessageFaults(Random, Case.Without);
        var faults = FaultDraw.AllFaults(Case.Seed, Random, [.. Case.Without, .. UnfitFaults()]);
        // A slow disk keeps a command in flight while its successor is submitted.
        if (run.Has(Feature.Regroupings) && Random.Next(2) == 0) faults = faults with { SlowDisks = TimeSpan.FromSeconds(1) };
        // Naming a state machine disables the faults of the store.
        return run.Has(Feature.Store) ? faults : faults with { HasFiles = false, StateMachine = () => new Treasury(version: 1) };
    }

    private IEnumerable<string> UnfitFaults() =>
    [
        // The books need every group, and the bank's releases are real ones.
        .. HasBank ? (string[])["destroyed-group", "changed-contract", "mixed-releases"] : [],
        // Only the orchestrator retires machines and gives out addresses, and no deployment follows the runbook of a skip.
        .. run.Has(Feature.Orchestrator) ? (string[])["drain", "new-address", "poison"] : [],
        // Once a clock has jumped ahead, regroupings are canceled.
        .. run.Has(Feature.Regroupings) && Case.Seed % 8 > 0 ? (string[])["clock-jump"] : [],
    ];
}
