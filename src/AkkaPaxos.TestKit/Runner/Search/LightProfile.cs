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
            Protocol = swarm.Protocol! with { Sessions = 10_000, LeaderJitter = 0.5, PageBytes = (long)Pick(150, 1000, 524_288) },
            Clients = nodes,
            Think = FromMilliseconds(nodes * Pick(100, 200, 400)),
            Questions = 0.25,
            PinsClients = chance.Next(3) > 0,
            ReadBack = Pick(0, 0.3, 1),
            ClockDrift = Pick(0, 0.1, 0.4),
            TornWrites = 0.5,
            Downtime = FromMilliseconds(300),
            LostPeers = chance.Next(3) > 0 ? FromMinutes(1) : null,
            Reorder = chance.Next(2) == 0,
            Drop = Rarely() ? 0.1 : 0,
            Duplicate = Rarely() ? 0.1 : 0,
            SlowDisks = Rarely() ? FromSeconds(1) : null,
            FailingDisks = Rarely() ? FromSeconds(0.5) : null,
            Reconfigurations = chance.Next(6) == 0 ? FromSeconds(0.1) : null,
            LostDisks = Rarely() ? FromSeconds(1) : null,
            CleanStops = Rarely() ? FromSeconds(1) : null,
        }).WithReadLease(FromMilliseconds(Pick(0, 0, 250, 800)));

        double Pick(params double[] choices) => choices[chance.Next(choices.Length)];
        bool Rarely() => chance.Next(8) == 0;
    }
}
