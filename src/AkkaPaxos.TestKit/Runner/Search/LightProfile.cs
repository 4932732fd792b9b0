using AkkaPaxos.TestKit.Simulation;
using static System.TimeSpan;

namespace AkkaPaxos.TestKit.Runner;

/// <summary><see cref="SimulationProfile.Light"/>: few operations make a run cheap, and few faults keep it serving.</summary>
internal static class LightProfile
{
    public static SimulationSettings Of(int seed, int nodes)
    {
        var (swarm, chance) = (SimulationSettings.Swarm(seed), new SeededChance(seed, "light"));
        return (swarm.WithoutFaults() with
        {
            Protocol = swarm.Protocol! with
            {
                Sessions = 10_000,
                LeaderJitter = 0.5,
                Window = (long)Pick(1, 2, 4, 8), // each reconfiguration fills it with no-ops
                WindowBytes = Rarely() ? 1 : swarm.Protocol.WindowBytes,
                PageBytes = (long)Pick(150, 1000, 524_288),
                ProgressInterval = FromMilliseconds(Pick(100, 300, 300)),
            },
            Clients = nodes,
            Think = FromMilliseconds(nodes * Pick(150, 400, 1000)),
            Questions = 0.25,
            PinsClients = chance.Next(3) > 0,
            ReadsBack = true,
            ClockDrift = Pick(0, 0.1, 0.1, 0.3),
            TornWrites = 0.5,
            Downtime = FromMilliseconds(300),
            LostPeers = chance.Next(3) > 0 ? FromMinutes(1) : null,
            Reorder = chance.Next(2) == 0,
            Drop = Rarely() ? 0.1 : 0,
            Duplicate = Rarely() ? 0.1 : 0,
            SlowTurns = Pick(0, 0, 0, 0.1),
            SyncDelay = chance.Next(5) == 0 ? FromMilliseconds(20) : null,
            SlowDisks = Rarely() ? FromSeconds(1) : null,
            FailingDisks = Rarely() ? FromSeconds(0.5) : null,
            Reconfigurations = chance.Next(5) == 0 ? FromSeconds(0.1) : null,
            CleanStops = Rarely() ? FromSeconds(1) : null,
        }).WithReadLease(FromMilliseconds(Pick(0, 0, 0, 0, 250, 800)));

        double Pick(params double[] choices) => choices[chance.Next(choices.Length)];
        bool Rarely() => chance.Next(12) == 0;
    }
}
