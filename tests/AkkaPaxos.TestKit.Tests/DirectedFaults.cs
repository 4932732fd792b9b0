using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Simulation;
using static System.TimeSpan;

namespace AkkaPaxos.TestKit.Tests;

/// <summary>
/// The faults for each mutant that few ordinary seeds catch. They create the situation in which its flaw matters, so that a change to the
/// schedule of a seed does not lose the mutant.
/// </summary>
internal static class DirectedFaults
{
    // The leader alone accepts a value, and the others choose another one for that slot.
    private const string LostValue = "send:Accept,from=1s/drop:self,for=2s";

    // The former leader then campaigns before it has caught up.
    private const string StaleLeader = $"{LostValue}/drop:self,only=Decisions,for=5s/drop:self,only=SnapshotOffer,for=5s"
        + "/drop:self,only=Progress,for=5s/elect:self,after=2001ms/elect:self,after=2100ms/elect:self,after=2500ms";

    private static readonly (string[] Mutants, Func<SimulationCase, Violation?> Run)[] Table =
    [
        (["adopts-lowest-ballot", "adopts-first-page"], Inject(StaleLeader, ("page-bytes", "200"))),
        (["ignores-truncation"], Inject(StaleLeader, ("snapshot.slots", "5"), ("snapshot.keep-slots", "1"))),
        (["recalls-any-ballot"], Inject($"{LostValue}/crash:self,after=2300ms,for=10ms/crash:self,after=3500ms,for=10ms")),
        (["forgets-promise"], run => Simulate(run, calm => calm, RestartAfterPromise)),
        (["reuses-round"], Inject(
            "send:Prepare/drop:self,only=Prepare,for=5ms/drop:self,only=Poll,for=200ms/crash:self,for=1ms/elect:self,after=100ms")),
        (["skips-phase-one"], Only(WithElections)),
        (["commands-beyond-window"], Only(calm => WithElections(SmallWindow(calm)) with
        {
            Reconfigurations = FromMilliseconds(20),
        })),
        (["counts-repeated-accepted"], run => Only(calm => calm with
        {
            Duplicate = 0.5,
            Delay = 0.2,
            Reorder = true,
            Partitions = FromSeconds(1),
            PartitionTime = FromSeconds(1),
        })(run with { Nodes = 5 })),
        (["executes-without-session"], ProposeLate(world => Value.Batch(LastCommands(world)))),
        (["changes-out-of-turn"], ProposeLate(world => Value.Reconfiguration(
            new Configuration(world.Observer.Members.Members.Where(member => $"n{member.Id}" == world.Leader()))))),
        (["log-begins-unsynced", "log-trusts-second-sync"], Only(calm => calm with
        {
            Crashes = FromMilliseconds(300),
            Downtime = Zero,
            TornWrites = 1,
            FailingDisks = FromSeconds(1),
            Injections = [FaultInjection.Parse("write:DiskStarted/crash:all")],
        })),
        // It needs a full log and state files, and no peer that requests the snapshot.
        (["saves-by-replicas-log"], run => Enumerable.Range(1, int.MaxValue)
            .Select(seed => new SimulationCase(seed) { Mutant = run.Mutant, Nodes = 1 })
            .Where(each => each.Settings() is { HasFiles: true, Protocol.Memory: MemberCluster.TinyBudget })
            .ElementAt(run.Seed - 1).Run().Violation),
        (["reads-another-group"], Only(calm => calm with { Groups = 2, Crashes = FromSeconds(0.5), Downtime = Zero })),
        (["blames-the-disk", "blames-disk-for-bug"], Only(calm => calm with { HasFiles = true, ThrowingCode = FromSeconds(0.3) })),
        (["swallows-storage-errors", "checkpoints-later-state"], Only(calm => SwarmFocus.Files(calm) with
        {
            Downtime = Zero,
            Think = FromMilliseconds(10),
            Protocol = calm.Protocol! with { SnapshotSlots = 5 },
        })),
        (["rebuilds-in-place"], Only(calm => SwarmFocus.Repairs(calm) with { Poison = null, CorruptRecords = null })),
        (["trusts-its-disk", "stays-on-old-disk"], Only(calm => calm with
        {
            RolledBackDisks = FromSeconds(0.5),
            Downtime = Zero,
            Protocol = calm.Protocol! with { SnapshotSlots = 20 },
        })),
        (["denies-execution"], Only(calm => calm with { Drop = 0.1, Protocol = calm.Protocol! with { Sessions = 2 } })),
        (["outlives-its-lease", "confirms-on-minority"], Only(SwarmFocus.Masters)),
        (["forgets-its-lease"], Only(calm => calm.WithReadLease(FromSeconds(6)) with
        {
            Injections = [FaultInjection.Parse("send:Accept,from=2s/drop:self,for=5s/restart:others,only=acceptor,after=10ms")],
        })),
        (["trusts-its-clock"], Only(calm => SwarmFocus.LeaseAndDrift(calm) with
        {
            HasMasters = true,
            Partitions = null,
            Injections = [FaultInjection.Parse("send:Accept,from=2s/skew:self/drop:self,after=1s,for=5s")],
        })),
        (["ignores-log-limit"], run => Simulate(run,
            calm => calm with { Protocol = calm.Protocol! with { Memory = MemberCluster.TinyBudget } }, cluster =>
            {
                cluster.Quiet();
                using (cluster.World.Driver.Enter()) cluster.World.CheckLogLimit();
            })),
        (["leads-while-stalled"], Episode(world => world.CheckStalledLeader("hung-disk"))),
        (["leads-while-behind"], Episode(world => world.CheckFaultyMinority(
            world.Nodes[world.Leader()!], [world.Nodes[FollowerOf(world)]], "far behind", "move"))),
        (["hands-over-without-callers"], Episode(world => world.CheckMasterWork(hasCallers: false))),
        (["takes-over-from-equals"], Episode(world => world.CheckMasterWork(hasCallers: true))),
        (["accepts-every-offer"], Episode(world => world.CheckSlowFollower())),
    ];

    /// <summary>The mutants that share each set of faults.</summary>
    public static IEnumerable<string[]> Rows => Table.Select(row => row.Mutants);

    /// <summary>Runs a seed with the faults for a mutant, or with the seed's own if the mutant needs no others.</summary>
    public static Violation? Run(string mutant, SimulationCase run) =>
        Array.Find(Table, row => row.Mutants.Contains(mutant)).Run is { } directed
            ? directed(run with { Profile = SimulationProfile.Calm, Nodes = 3 }) : run.Run().Violation;

    private static Func<SimulationCase, Violation?> Inject(string injection, params (string Key, string Value)[] settings) =>
        run => Only(calm => calm)(run with
        {
            Time = FromSeconds(6),
            Injections = [FaultInjection.Parse(injection)],
            Protocol = settings.ToDictionary(setting => $"akkapaxos.{setting.Key}", setting => setting.Value),
        });

    private static Func<SimulationCase, Violation?> Only(Func<SimulationSettings, SimulationSettings> faults) =>
        run => Simulate(run, faults, cluster => cluster.Run(run.Time));

    private static Func<SimulationCase, Violation?> Episode(Action<MemberCluster> check) => run => Simulate(run, SmallWindow, cluster =>
    {
        cluster.Quiet();
        cluster.RunFor(FromSeconds(30)); // beyond the rules for a node that has just started
        cluster.Quiet();
        using (cluster.World.Driver.Enter()) check(cluster.World);
    });

    // As a replica does that has missed the latest decisions.
    private static Func<SimulationCase, Violation?> ProposeLate(Func<MemberCluster, Value> value) =>
        run => Simulate(run, calm => calm, cluster =>
        {
            var world = cluster.World;
            using var _ = world.Driver.Enter();
            cluster.RunFor(FromSeconds(1));
            cluster.Quiet();
            cluster.Tell(cluster.Leader!, "leader", new Propose(world.Observer.Log.Count + 1, value(world)));
            cluster.RunFor(FromSeconds(1));
            cluster.Quiet();
        });

    private static IReadOnlyList<Command> LastCommands(MemberCluster world) => Enumerable.Range(1, (int)world.Observer.Log.Count)
        .Select(slot => world.Observer.Log[slot]?.Value!.Commands).Last(commands => commands.Any(command => command.Client != 0));

    // No leader uses the promised ballot, so the next Accept has a lower one.
    private static void RestartAfterPromise(SimulatedCluster cluster)
    {
        using var _ = cluster.World.Driver.Enter();
        cluster.RunFor(FromSeconds(1));
        var follower = FollowerOf(cluster.World);
        cluster.Partition(follower);
        cluster.Tell(follower, "acceptor", new Prepare(new Ballot(100, new NodeId(1)), 1));
        cluster.RunFor(FromMilliseconds(10));
        cluster.Crash(follower);
        cluster.Heal();
        cluster.Restart(follower);
        cluster.RunFor(FromSeconds(2));
    }

    private static string FollowerOf(MemberCluster world) => world.Leader() == "n3" ? "n2" : "n3";

    // A follower campaigns while proposals are in flight, and lost messages keep some replicas behind.
    private static SimulationSettings WithElections(SimulationSettings settings) => settings with
    {
        Drop = 0.15,
        Injections = [.. Enumerable.Range(1, 70).Select(i => FaultInjection.Parse($"send:Accept,from={200 * i}ms/elect:peer"))],
    };

    private static SimulationSettings SmallWindow(SimulationSettings settings) =>
        settings with { Protocol = settings.Protocol! with { Window = 2 } };

    private static Violation? Simulate(
        SimulationCase run, Func<SimulationSettings, SimulationSettings> faults, Action<SimulatedCluster> drive)
    {
        var calm = run.Settings();
        var settings = faults(calm with { Think = FromMilliseconds(100), Protocol = calm.Protocol ?? MultiPaxosNode.Settings() });
        var cluster = SimulatedCluster.Start(run.Seed, run.Nodes, settings, keepsSystems: true);
        drive(cluster);
        cluster.End();
        return cluster.Violations is [var first, ..] ? first : null;
    }
}
