using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Placed;

/// <summary>Draws the faults of a <see cref="PlacedCluster"/>'s network, disks and clocks.</summary>
internal static class FaultDraw
{
    /// <summary>The faults of messages, which are all that can happen in a run whose faults never end.</summary>
    public static SimulationSettings MessageFaults(Random random, IEnumerable<string> without)
    {
        var lossy = random.Next(2) * 0.02;
        return new SimulationSettings
        {
            Without = without.ToHashSet(),
            Drop = lossy,
            Duplicate = lossy,
            Delay = lossy,
            Reorder = lossy > 0,
            TornWrites = 0.5,
        };
    }

    /// <summary>The faults of every cluster. <see cref="PlacementFaults"/> aims crashes, partitions and lost disks itself.</summary>
    public static SimulationSettings AllFaults(int seed, Random random, IEnumerable<string> without)
    {
        var settings = MessageFaults(random, without) with
        {
            Journal = random.Next(4) == 0 ? JournalModel.Log : JournalModel.Sql,
            HasFiles = random.Next(3) == 0,
            ClockDrift = random.Next(2) * 0.02,
            LostPeers = TimeSpan.FromSeconds(10),
            RoleCrashes = Mean(),
            SlowDisks = Mean(),
            FailingDisks = Mean(),
            CorruptRecords = Mean(),
            ClockJumps = Mean(),
            Stalls = Mean(),
            DamagedFiles = Mean() / 20, // most attempts find no checkpoint, or a node that some group needs
            Poison = Mean(),
        };
        return settings.WithApplicationFaults(seed, all: false);

        TimeSpan? Mean() => random.Next(3) == 0 ? TimeSpan.FromSeconds(5) : null;
    }
}
