using AkkaPaxos.TestKit.Simulation;
using static System.TimeSpan;

namespace AkkaPaxos.TestKit.Runner;

/// <summary>Adds the pauses of clients and processes to a seed.</summary>
internal static class IdlePeriods
{
    // A node that has just started keeps the normal pace for 5 s.
    private static readonly TimeSpan UntilQuiescent = FromSeconds(6);
    private static readonly TimeSpan Cycle = FromSeconds(15);

    /// <summary>Clients pause once per cycle. Some seeds begin their faults after that pause, to hit quiescent groups.</summary>
    public static SimulationSettings Apply(SimulationSettings drawn, SimulationCase run)
    {
        var chance = new SeededChance(run.Seed, "idle periods");
        var isSwarm = run.Profile == SimulationProfile.Swarm;
        if (!isSwarm || (chance.Next(3) == 0 && !drawn.IsolatesLeaders)) drawn = drawn with { Pauses = FromSeconds(5) };
        if (isSwarm && chance.Next(4) == 0 && run.Time > UntilQuiescent)
            return PauseClients(drawn, FromSeconds(0.5), UntilQuiescent) with
            {
                FaultsFrom = UntilQuiescent,
                MessageFaultsFrom = UntilQuiescent,
                Think = chance.Next(2) == 0 ? drawn.Think : FromSeconds(1),
            };
        var from = FromSeconds(2 + (8 * chance.NextDouble()));
        return PauseClients(drawn, from, from + FromSeconds(3 + (2 * chance.NextDouble())));
    }

    private static SimulationSettings PauseClients(SimulationSettings drawn, TimeSpan from, TimeSpan until) =>
        drawn with { AreClientsPaused = now => FromTicks(now.Ticks % Cycle.Ticks) is var time && time >= from && time < until };
}
