using Akka.Configuration;
using AkkaPaxos.Consensus;
using AkkaPaxos.Journal;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>The kinds of journal that a simulated cluster may have.</summary>
public enum JournalModel
{
    /// <summary>A table, as a database has it. Each event is there or not, and a crash may tear apart the events of one write.</summary>
    Sql,

    /// <summary>
    /// The log that real nodes have with <c>akkapaxos.journal = log</c>, on a disk that loses what was not synced, sector by sector.
    /// </summary>
    Log,
}

/// <summary>Slots that their owner skips.</summary>
/// <param name="Ballot">The ballot under which the owner skips them.</param>
/// <param name="Slots">The slots.</param>
public sealed record SkippedSlots(Ballot Ballot, IReadOnlyList<long> Slots);

/// <summary>
/// The settings of a simulated cluster and of its faults. Rates are probabilities from 0 to 1. All chance is drawn from the seed.
/// </summary>
public sealed record SimulationSettings
{
    /// <summary>The settings without faults: messages take a few milliseconds and stay in order.</summary>
    public static readonly SimulationSettings Calm = new();

    /// <summary>The protocol's settings; null for the defaults.</summary>
    public ProtocolSettings? Protocol { get; init; }

    /// <summary>The priority of each node as a leader, by its number; null where all have the same.</summary>
    public Func<int, int>? LeaderPriorities { get; init; }

    /// <summary>
    /// The number of groups, which share the nodes with their disks and links, and have clients of their own. Every fault and
    /// reconfiguration applies to every group.
    /// </summary>
    public int Groups { get; init; } = 1;

    /// <summary>
    /// The number of nodes that found a group: the second group has n2, which it prefers as its leader, and those after it. Null for all
    /// nodes, with <see cref="LeaderPriorities"/>.
    /// </summary>
    public int? GroupSize { get; init; }

    /// <summary>Whether each node wants to be the master, which takes a read lease.</summary>
    public bool HasMasters { get; init; }

    /// <summary>
    /// Whether the cluster behaves as if a node still ran a release without epochs and log time: <see cref="AppliedAt.Epoch"/> stays 0 and
    /// <see cref="AppliedAt.Time"/> stays at 1970. It has no effect with <see cref="HasMasters"/> or <see cref="RolledBackDisks"/>.
    /// </summary>
    public bool OldRelease { get; init; }

    /// <summary>The quorums of the nodes that found the cluster; null for majorities.</summary>
    public QuorumSystem? Quorums { get; init; }

    /// <summary>
    /// Makes an empty application of a test's own, which keeps its state in memory, and gets its operations by
    /// <c>SimulatedCluster.Submit</c>; null for the simulation's key-value store, on which <see cref="Clients"/> work. The simulation
    /// compares the answers and snapshot bytes of its replicas, for which it takes snapshots and makes instances of its own.
    /// </summary>
    public Func<IStateMachine>? StateMachine { get; init; }

    /// <summary>
    /// Whether the simulation's key-value store keeps its state in files of its own, as an <see cref="IDurableStateMachine"/> does.
    /// </summary>
    public bool HasFiles { get; init; }

    /// <summary>Whether these files get the state as it is when they are synced, and not the checkpoint's, for a mutant.</summary>
    internal bool SyncsLaterState { get; init; }

    /// <summary>
    /// Roles of one's own by name, in place of the product's or beside them; see <see cref="MultiPaxosNode"/>.
    /// </summary>
    public IReadOnlyDictionary<string, Type> Roles { get; init; } = new Dictionary<string, Type>();

    /// <summary>
    /// The configuration that <see cref="Roles"/> read beside the defaults; null for none. Runs with the same object can share actor
    /// systems, which take long to create.
    /// </summary>
    public Config? Config { get; init; }

    /// <summary>
    /// The invariants that do not apply to <see cref="Roles"/> and are not checked, by their names in docs/lab/simulation.md.
    /// </summary>
    public IReadOnlySet<string> Exempt { get; init; } = new HashSet<string>();

    /// <summary>
    /// Finds the slots that a message skips, in a variant of the protocol in which slots have owners; null where they have none. The owner
    /// of a skipped slot has proposed nothing there, and never will. The slot is decided as soon as a higher one is chosen under the same
    /// ballot.
    /// </summary>
    public Func<object, SkippedSlots?>? Skips { get; init; }

    /// <summary>The kind of journal that the nodes have.</summary>
    public JournalModel Journal { get; init; }

    /// <summary>Makes a faulty folder out of a good one, for a mutant of the log; null for none.</summary>
    internal Func<ILogFolder, ILogFolder>? LogFlaw { get; init; }

    /// <summary>Whether nodes run on their disks whatever others know of these, for a mutant.</summary>
    internal bool TrustsOwnDisk { get; init; }

    /// <summary>The number of clients, which write and read all the time.</summary>
    public int Clients { get; init; } = 3;

    /// <summary>The largest number of writes, and also of reads, that a client has under way at once.</summary>
    public int Outstanding { get; init; } = 2;

    /// <summary>The share of reads among the clients' operations.</summary>
    public double Questions { get; init; } = 0.25;

    /// <summary>Whether a client stays with one replica for as long as that answers. If not, it picks one for each message.</summary>
    public bool Sticky { get; init; }

    /// <summary>The share of transactions over two keys among the writes.</summary>
    public double Transactions { get; init; } = 0.05;

    /// <summary>The longest time that a client waits between two operations.</summary>
    public TimeSpan Think { get; init; } = TimeSpan.FromMilliseconds(20);

    /// <summary>The largest number of operations that all clients together begin.</summary>
    public long Operations { get; init; } = long.MaxValue;

    /// <summary>
    /// The faults that do not happen although a rate below says so: a kind, as <see cref="SimulatedCluster.Faults"/> counts it, or one
    /// fault by its number, <c>crash.2</c>. All others stay when and where they were, so that a failing run can be made smaller.
    /// </summary>
    public IReadOnlySet<string> Without { get; init; } = new HashSet<string>();

    /// <summary>The time that every message takes from one node to another; null for 0.1 to 3 ms, drawn for each.</summary>
    public TimeSpan? LinkDelay { get; init; }

    /// <summary>
    /// The time for which a message between nodes keeps the sender's processor busy, and then the receiver's; zero where only links and
    /// disks take time. A processor handles one message after the other, so the busiest node limits the cluster. Clients have processors
    /// enough.
    /// </summary>
    public TimeSpan MessageCost { get; init; }

    /// <summary>The time that a disk takes to make a write safe; null for 0.05 to 2 ms, drawn for each.</summary>
    public TimeSpan? SyncDelay { get; init; }

    /// <summary>The virtual time from which messages are lost, repeated, late or reordered.</summary>
    public TimeSpan MessageFaultsFrom { get; init; } = TimeSpan.Zero;

    /// <summary>The virtual time until which messages are lost, repeated, late or reordered.</summary>
    public TimeSpan MessageFaultsUntil { get; init; } = TimeSpan.MaxValue;

    /// <summary>The rate at which messages are lost.</summary>
    public double Drop { get; init; }

    /// <summary>The rate at which messages come twice.</summary>
    public double Duplicate { get; init; }

    /// <summary>The rate at which messages are late, by up to <see cref="LongDelay"/>.</summary>
    public double Delay { get; init; }

    /// <summary>The longest time by which a message is late.</summary>
    public TimeSpan LongDelay { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>Whether messages between two nodes overtake each other.</summary>
    public bool Reorder { get; init; }

    /// <summary>
    /// The mean time between two crashes; null for none. A crash loses the writes that are not synced, or the last ones of them.
    /// </summary>
    public TimeSpan? Crashes { get; init; }

    /// <summary>The longest time that a crashed node stays down.</summary>
    public TimeSpan Downtime { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// The mean time between two crashes of a single role, which starts again while its node's other roles go on; null for none.
    /// </summary>
    public TimeSpan? RoleCrashes { get; init; }

    /// <summary>The rate at which a crash leaves only some records of the last write on a disk.</summary>
    public double TornWrites { get; init; }

    /// <summary>
    /// The mean time between two partitions; null for none. A partition makes two sides, makes one node deaf or mute, cuts one link, leaves
    /// a chain, or leaves one node alone.
    /// </summary>
    public TimeSpan? Partitions { get; init; }

    /// <summary>The longest time that a partition lasts.</summary>
    public TimeSpan PartitionTime { get; init; } = TimeSpan.FromSeconds(4);

    /// <summary>The mean time between two spells of a slow disk; null for none.</summary>
    public TimeSpan? SlowDisks { get; init; }

    /// <summary>
    /// The mean time between two spells in which a disk refuses some writes; null for none. The disk may store such a write all the same.
    /// The roles that hear of a refusal stop, and are started again.
    /// </summary>
    public TimeSpan? FailingDisks { get; init; }

    /// <summary>
    /// The mean time between two crashes after which a node finds one bit of a record on its disk flipped; null for none. After a while the
    /// bit is as it was.
    /// </summary>
    public TimeSpan? CorruptRecords { get; init; }

    /// <summary>The mean time between two jumps of some node's wall clock, by up to an hour ahead or back; null for none.</summary>
    public TimeSpan? ClockJumps { get; init; }

    /// <summary>The largest share by which a node's timers take longer or shorter than virtual time: 0.2 is from 0.8 to 1.2.</summary>
    public double ClockDrift { get; init; }

    /// <summary>
    /// The mean time between two requests to change the members; null for none. Two spare nodes are there, which may be added, promoted and
    /// take the place of others. A removed member loses its disk, once a quorum of the others has on its disks what that member had.
    /// </summary>
    public TimeSpan? Reconfigurations { get; init; }

    /// <summary>
    /// The mean time between two crashes after which a node comes back with an empty disk; null for none. It happens only where a cluster
    /// can bear it: a majority has, on disks that the log knows, all that was chosen.
    /// </summary>
    public TimeSpan? LostDisks { get; init; }

    /// <summary>
    /// The mean time between two crashes after which a node's disk is as it was at an earlier crash; null for none. It happens only where a
    /// cluster can bear it, and every other member has heard of this one since. Where <see cref="Crashes"/> is null, nodes also crash as
    /// often as this.
    /// <para>
    /// With such faults nodes begin as real ones do: together they found the cluster, and at each start a majority has to welcome the disk.
    /// Without them roles run as soon as their node does.
    /// </para>
    /// </summary>
    public TimeSpan? RolledBackDisks { get; init; }

    /// <summary>
    /// The mean time between two times that a client forgets its session, with the operations under way in it, and opens a new one; null
    /// for never.
    /// </summary>
    public TimeSpan? Reconnects { get; init; }

    /// <summary>
    /// The mean time between two bugs that make the simulation's own state machine throw in <c>Apply</c>, <c>Query</c> or <c>Snapshot</c>,
    /// on one node or on all; null for none. Within <see cref="Downtime"/> each node is restarted with a fixed release.
    /// </summary>
    public TimeSpan? ThrowingCode { get; init; }

    /// <summary>
    /// The mean time between two storage errors of the simulation's own state machine, with <see cref="HasFiles"/>; null for none. Each
    /// rolls its state back to the last checkpoint.
    /// </summary>
    public TimeSpan? StorageErrors { get; init; }

    /// <summary>
    /// The mean time between two restarts of one node, or of all, with a release of the simulation's own state machine that executes past
    /// operations differently; null for none. Within <see cref="Downtime"/> each node is rolled back to the previous release.
    /// </summary>
    public TimeSpan? ChangedReleases { get; init; }

    /// <summary>
    /// The virtual time that the cluster has, after the last fault, to answer every client and to bring all replicas to one slot.
    /// </summary>
    public TimeSpan TimeToDecide { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>The number of the latest events that are kept, for <see cref="SimulatedCluster.Draw"/>.</summary>
    public int KeepEvents { get; init; }

    /// <summary>The slot whose events are kept, from its first message on and each once; null for the latest events of the run.</summary>
    internal long? KeepSlot { get; init; }

    /// <summary>Whether no fault happens, except by the test's own calls.</summary>
    public bool IsCalm =>
        this is
        {
            Drop: 0, Duplicate: 0, Delay: 0, Reorder: false, Crashes: null, Partitions: null, SlowDisks: null, FailingDisks: null,
            CorruptRecords: null, ClockJumps: null, ClockDrift: 0, Reconnects: null, RoleCrashes: null,
            Reconfigurations: null, LostDisks: null,
            RolledBackDisks: null, ThrowingCode: null, StorageErrors: null, ChangedReleases: null,
        };

    /// <summary>
    /// The settings for swarm testing: a random subset of all faults at random rates, and random settings of the protocol. Some of these
    /// are small, so that windows fill, promises take pages, and replicas need snapshots.
    /// </summary>
    public static SimulationSettings Swarm(int seed)
    {
        var random = new Random(seed);
        return WithRolledBackDisks(seed, WithReconfigurations(seed, WithReadLease(seed, new SimulationSettings
        {
            Protocol = RandomProtocol(random),
            LeaderPriorities = RandomPriorities(seed),
            Clients = random.Next(1, 5),
            Outstanding = random.Next(1, 5),
            Questions = new[] { 0, 0.2, 0.4, 0.8 }[random.Next(4)],
            Sticky = random.Next(2) == 0,
            Transactions = random.Next(2) * 0.1,
            Think = TimeSpan.FromMilliseconds(random.Next(1, 60)),
            Drop = Rate(0.15),
            Duplicate = Rate(0.15),
            Delay = Rate(0.1),
            LongDelay = TimeSpan.FromMilliseconds(random.Next(20, 2000)),
            Reorder = random.Next(2) == 0,
            Crashes = Mean(),
            Downtime = TimeSpan.FromMilliseconds(random.Next(10, 5000)),
            Partitions = Mean(),
            PartitionTime = TimeSpan.FromMilliseconds(random.Next(100, 6000)),
            SlowDisks = Mean(),
            ClockDrift = Rate(0.3),
            FailingDisks = Mean(),
            ClockJumps = Mean(),
            TornWrites = Rate(1),
            CorruptRecords = Mean(),
            Reconnects = Mean(),
            RoleCrashes = Mean(),
        })));

        double Rate(double most) => random.Next(2) == 0 ? 0 : random.NextDouble() * most;
        TimeSpan? Mean() => random.Next(2) == 0 ? null : TimeSpan.FromMilliseconds(random.Next(300, 6000));
    }

    /// <summary>
    /// The settings for chaos, after which a cluster must decide again. Every fault happens, but disks are rolled back only where
    /// <see cref="Swarm"/> does so. The settings of the protocol are those that <see cref="Swarm"/> draws.
    /// </summary>
    public static SimulationSettings Chaos(int seed) => WithReadLease(seed, Swarm(seed) with
    {
        Drop = 0.1,
        Duplicate = 0.1,
        Delay = 0.05,
        Reorder = true,
        TornWrites = 0.5,
        ClockDrift = 0.2,
        Crashes = TimeSpan.FromSeconds(2),
        Partitions = TimeSpan.FromSeconds(2),
        SlowDisks = TimeSpan.FromSeconds(4),
        FailingDisks = TimeSpan.FromSeconds(4),
        CorruptRecords = TimeSpan.FromSeconds(6),
        ClockJumps = TimeSpan.FromSeconds(4),
        Reconnects = TimeSpan.FromSeconds(5),
        RoleCrashes = TimeSpan.FromSeconds(2),
        Reconfigurations = TimeSpan.FromSeconds(2),
        LostDisks = TimeSpan.FromSeconds(5),
        TimeToDecide = TimeSpan.FromSeconds(20), // twice a leader's longest time-out, with its random part
    });

    /// <summary>
    /// <see cref="Chaos"/> with the bootstrap handshake and disk rollbacks in every seed. A disk is lost or rolled back only at a moment
    /// when every group tolerates that, so rollbacks are tried often, and faults that keep nodes down are rarer.
    /// </summary>
    internal static SimulationSettings AllFaults(int seed) => Chaos(seed) with
    {
        HasFiles = new SeededChance(seed, "files").Next(2) == 0,
        RolledBackDisks = TimeSpan.FromMilliseconds(150),
        LostDisks = TimeSpan.FromSeconds(3),
        Reconfigurations = TimeSpan.FromSeconds(1),
        Downtime = TimeSpan.FromSeconds(1),
        PartitionTime = TimeSpan.FromSeconds(2),
    };

    /// <summary>These settings with the faults of the state machine: with all of them, or with each in a third of the seeds.</summary>
    internal SimulationSettings WithApplicationFaults(int seed, bool all)
    {
        var random = new SeededChance(seed, "application-faults");
        return this with { ThrowingCode = Mean(8), StorageErrors = Mean(1), ChangedReleases = Mean(8) };

        TimeSpan? Mean(double seconds) =>
            all ? TimeSpan.FromSeconds(seconds) : random.Next(3) > 0 ? null : TimeSpan.FromSeconds(seconds * (0.2 + random.NextDouble()));
    }

    // Half of the seeds have a read lease. It may be longer than the time-out after which others try to lead. A node's settings do not
    // allow that, but safety must not rest on it.
    private static SimulationSettings WithReadLease(int seed, SimulationSettings settings)
    {
        var random = new SeededChance(seed, "read-lease");
        return settings.WithReadLease(random.Next(2) == 0 ? TimeSpan.Zero : TimeSpan.FromMilliseconds(random.Next(20, 2500)));
    }

    // Half of the seeds change the members, and half of them lose disks.
    private static SimulationSettings WithReconfigurations(int seed, SimulationSettings settings)
    {
        var random = new SeededChance(seed, "reconfigurations");
        return settings with { Reconfigurations = Mean(), LostDisks = Mean() };

        TimeSpan? Mean() => random.Next(2) == 0 ? null : TimeSpan.FromMilliseconds(random.Next(200, 4000));
    }

    // A quarter of the seeds roll disks back.
    private static SimulationSettings WithRolledBackDisks(int seed, SimulationSettings settings)
    {
        var random = new SeededChance(seed, "rolled-back-disks");
        return random.Next(4) > 0 ? settings : settings with { RolledBackDisks = TimeSpan.FromMilliseconds(random.Next(100, 1500)) };
    }

    /// <summary>
    /// These settings with a read lease, whose leader knows how far clocks drift. A timer that takes 1.2 times as long belongs to a clock
    /// that is 1/1.2 times as fast.
    /// </summary>
    internal SimulationSettings WithReadLease(TimeSpan lease) =>
        this with
        {
            Protocol = (Protocol ?? MultiPaxosNode.Settings())
            with
            { ReadLease = lease, ClockDrift = ClockDrift / (1 - ClockDrift) }
        };

    /// <summary>
    /// These settings without any fault except the drift of clocks. A cluster gets them after chaos, to show that it decides again.
    /// </summary>
    public SimulationSettings WithoutFaults() => this with
    {
        Drop = 0,
        Duplicate = 0,
        Delay = 0,
        Reorder = false,
        TornWrites = 0,
        Crashes = null,
        Partitions = null,
        SlowDisks = null,
        FailingDisks = null,
        CorruptRecords = null,
        ClockJumps = null,
        Reconnects = null,
        RoleCrashes = null,
        Reconfigurations = null,
        LostDisks = null,
        RolledBackDisks = null,
        ThrowingCode = null,
        StorageErrors = null,
        ChangedReleases = null,
    };

    // In half of the seeds nodes take the lead from each other.
    private static Func<int, int>? RandomPriorities(int seed) =>
        new SeededChance(seed, "priorities").Next(2) == 0 ? null : node => new SeededChance(seed, "priority", node).Next(1, 4);

    private static ProtocolSettings RandomProtocol(Random random)
    {
        return MultiPaxosNode.Settings() with
        {
            Window = Pick(1, 2, 8, 64),
            BatchCommands = (int)Pick(1, 4, 1024),
            PageBytes = Pick(40, 200, 524288),
            SnapshotSlots = Pick(5, 20, 100, 20000),
            SnapshotKeepSlots = Pick(1, 10, 1000),
            Sessions = (int)Pick(2, 10000, 10000),
            LeaderJitter = random.Next(2) == 0 ? 0.5 : 2,
        };

        long Pick(params long[] choices) => choices[random.Next(choices.Length)];
    }
}
