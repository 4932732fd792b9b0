using AkkaPaxos.TestKit.Simulation;
using static System.TimeSpan;

namespace AkkaPaxos.TestKit.Runner;

/// <summary>
/// Concentrates the faults of half of the swarm's seeds on one mechanism. Independent random faults rarely leave a leader cut off with its
/// clients while another one serves, for example.
/// </summary>
internal static class SwarmFocus
{
    /// <summary>Its name among the faults that can be disabled.</summary>
    public const string Name = "focus";

    private static readonly Func<SimulationSettings, SimulationSettings>[] All =
    [
        Lease, Masters, LeaseAndCrashes, LeaseAndDrift, FastFailover, Members, Members, LongLogs, OlderDisks, Files, Repairs,
        drawn => drawn with { Groups = 3 },
    ];

    public static SimulationSettings Apply(SimulationSettings drawn, int seed) =>
        All.ElementAtOrDefault(new SeededChance(seed, Name).Next(2 * All.Length))?.Invoke(drawn) ?? drawn;

    // Other faults would keep the new leader from serving before the old one notices that it is cut off.
    private static SimulationSettings Failover(SimulationSettings drawn) => drawn.WithoutFaults() with
    {
        Partitions = FromSeconds(1.5),
        PartitionTime = FromSeconds(3),
        IsolatesLeaders = true,
        ClockDrift = 0.02,
        Clients = 4,
        Think = FromMilliseconds(120),
        Questions = 0.5,
        Sticky = true,
        Protocol = drawn.Protocol! with { LeaderJitter = 0.5, Sessions = 10_000 },
    };

    // The peers are told that the leader is lost, so they elect another before any timeout.
    private static SimulationSettings FastFailover(SimulationSettings drawn) =>
        Failover(drawn).WithReadLease(Zero) with { LostPeers = FromSeconds(5) };

    private static SimulationSettings Lease(SimulationSettings drawn) => FastFailover(drawn).WithReadLease(FromSeconds(2.5));

    public static SimulationSettings Masters(SimulationSettings drawn) =>
        FastFailover(drawn).WithReadLease(FromSeconds(0.3)) with { HasMasters = true };

    // Acceptors restart while a lease binds them.
    private static SimulationSettings LeaseAndCrashes(SimulationSettings drawn) =>
        Failover(drawn).WithReadLease(FromSeconds(6)) with { RoleCrashes = FromSeconds(0.2), PartitionTime = FromSeconds(8) };

    public static SimulationSettings LeaseAndDrift(SimulationSettings drawn) =>
        (FastFailover(drawn) with { ClockDrift = 0.49 }).WithReadLease(FromSeconds(1.1));

    private static SimulationSettings Members(SimulationSettings drawn) => drawn with
    {
        Reconfigurations = FromSeconds(0.5),
        LostDisks = FromSeconds(1),
        Questions = Math.Max(drawn.Questions, 0.4),
        Protocol = drawn.Protocol! with { Window = Math.Min(drawn.Protocol.Window, 8) },
    };

    // A leader that is cut off leaves pvalues that are not chosen. Its node replays its log if it restarts before the next snapshot.
    private static SimulationSettings LongLogs(SimulationSettings drawn) => Failover(drawn) with
    {
        Crashes = FromSeconds(1),
        Downtime = FromMilliseconds(100),
        Protocol = drawn.Protocol! with { SnapshotSlots = 20_000, ReadLease = Zero },
    };

    private static SimulationSettings OlderDisks(SimulationSettings drawn) => drawn with { RolledBackDisks = FromSeconds(0.5) };

    // A node repairs itself only while its peers are serving, which frequent faults would prevent.
    public static SimulationSettings Repairs(SimulationSettings drawn) => drawn.WithoutFaults() with
    {
        HasFiles = true,
        DamagedFiles = FromSeconds(4),
        Poison = FromSeconds(8),
        CorruptRecords = FromSeconds(10),
        PartitionTime = FromSeconds(10),
        CleanStops = FromSeconds(8),
        Crashes = FromSeconds(8),
        Drop = drawn.Drop,
        Protocol = drawn.Protocol! with { SnapshotSlots = 20 },
    };

    public static SimulationSettings Files(SimulationSettings drawn) =>
        drawn with { HasFiles = true, StorageErrors = FromSeconds(0.5), Questions = 0.5, Crashes = FromSeconds(1) };
}
