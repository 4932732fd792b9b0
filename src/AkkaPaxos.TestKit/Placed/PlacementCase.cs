using System.Globalization;
using AkkaPaxos.Placement;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Placed;

/// <summary>The outcome of a <see cref="PlacementCase"/>.</summary>
/// <param name="Case">The run.</param>
/// <param name="Shape">Its cluster.</param>
/// <param name="Violation">The first violation; null if every invariant held.</param>
/// <param name="Events">See <see cref="PlacedCluster.Notes"/>.</param>
/// <param name="Faults">How often each fault happened.</param>
/// <param name="Checks">How often each invariant was checked.</param>
/// <param name="Answered">The number of calls that were answered.</param>
/// <param name="VirtualTime">The time at the end.</param>
/// <param name="TraceHash">A hash of all that happened, which is equal for equal runs.</param>
internal sealed record PlacementOutcome(PlacementCase Case, ClusterShape Shape, Violation? Violation, IReadOnlyList<string> Events,
    IReadOnlyDictionary<string, long> Faults, IReadOnlyDictionary<string, long> Checks, long Answered, TimeSpan VirtualTime,
    ulong TraceHash);

/// <summary>
/// One seeded run of a <see cref="PlacedCluster"/>. A few nodes bootstrap it, and the others join while clients call entities and a state
/// machine, and faults happen. Then the faults end, the placement must converge, and every acknowledged write must still be there. Of
/// four seeds, one runs <see cref="TwoClusters"/> instead, and one an <see cref="Orchestrator"/>.
/// </summary>
/// <param name="Seed">Determines the whole run, and whatever is not set here.</param>
internal sealed record PlacementCase(int Seed)
{
    /// <summary>The fewest nodes that leave room for zones, routers and nodes that leave.</summary>
    public const int MinNodes = 9;

    private const int MaxNodes = 30;
    private const int EntitiesPerGroup = 3;
    private const int MaxPendingPerGroup = 10;
    // Slow timers and a small window keep a run cheap. Frequent snapshots make moves transfer state.
    public const string Protocol = """
        leader { heartbeat-interval = 150ms, timeout = 450ms }
        resend-interval = 250ms, progress-interval = 200ms, window = 4
        snapshot { slots = 30, keep-slots = 5 }
        """;

    private static readonly TimeSpan DefaultTime = TimeSpan.FromSeconds(15);
    // A creation that a fault has stalled is abandoned only after 30 s, and a node whose replica has failed gets no groups for a while.
    private static readonly TimeSpan TimeToConverge = TimeSpan.FromSeconds(90) + FaultWatch.ProgressTimeout;
    private static readonly TimeSpan TimeToAnswer = TimeSpan.FromSeconds(60);

    public int? Nodes { get; init; }

    public int? Groups { get; init; }

    /// <summary>When the faults end; null for 15 s.</summary>
    public TimeSpan? Time { get; init; }

    /// <summary>The faults that are disabled: kinds, or single faults such as <c>crash.2</c>.</summary>
    public IReadOnlyList<string> Without { get; init; } = [];

    public PlacementMutant? Mutant { get; init; }

    public PlacementOutcome Run()
    {
        var random = PlacedCluster.RandomFor(Seed, "case");
        if (Seed % 4 == 0 && !Without.Contains(TwoClusters.Name)) return RunTwoClusters(random);
        if (Seed % 4 == 2 && !Without.Contains(Orchestrator.Name)) return RunOrchestrator(random);
        var (shape, time) = (DrawShape(random), Time ?? DefaultTime);
        using var cluster = new PlacedCluster(Seed, shape, DrawFaults(random), Mutant);
        var faults = new PlacementFaults(cluster);
        var founders = Math.Max(shape.Replicas, shape.PlacementReplicas) + random.Next(3);
        foreach (var machine in cluster.Machines.Take(founders)) cluster.Start(machine);
        cluster.RunFor(BootstrapGuard.ListenTime);
        // A node that joins before the bootstrap delays it, because it listens too.
        foreach (var machine in cluster.Machines.Skip(founders))
            cluster.Faults.After(time * Math.Sqrt(random.NextDouble()), () => cluster.Start(machine));
        // One run in four has faults during the bootstrap.
        cluster.Faults.After(random.Next(4) == 0 ? TimeSpan.Zero : time / 5, () => faults.Begin(random));
        CallUntil(cluster.Now + time, cluster, PlacedCluster.RandomFor(Seed, "clients"));
        cluster.RunFor(time);
        CheckEnd(cluster, faults, random);
        // These faults need groups that have moved away from the first nodes, and back.
        if (cluster.Observer is { Violation: null, Destroyed.Count: 0 } && faults.InjectLast(random)) CheckEnd(cluster, faults, random);
        if (cluster.Observer.Violation is null) cluster.Clients.CheckHistories();
        return OutcomeOf(cluster);
    }

    private PlacementOutcome RunTwoClusters(Random random)
    {
        var settings = DrawMessageFaults(random);
        using var cluster = new PlacedCluster(Seed, new(TwoClusters.Machines, Groups ?? random.Next(2, 5), Protocol), settings, Mutant);
        new TwoClusters(cluster, random).Run();
        return OutcomeOf(cluster);
    }

    // With the default of five minutes, no repair that merely waits for a lost node comes to the rescue.
    private PlacementOutcome RunOrchestrator(Random random)
    {
        var replicas = random.Next(8) switch { 0 => 1, 1 => 5, _ => 3 };
        var shape = new ClusterShape(Fleet.Machines, Groups ?? random.Next(2, 6), Protocol)
        {
            HasStateMachine = true,
            Replicas = replicas,
            Zones = replicas == 3 && random.Next(4) == 0 ? 3 : 0,
            RepairAfter = TimeSpan.FromMinutes(5),
            SnapshotDelay = TimeSpan.FromMilliseconds(random.Next(2) == 0 ? 5 : 50),
        };
        using var cluster = new PlacedCluster(Seed, shape, DrawMessageFaults(random), Mutant);
        new Orchestrator(cluster, random).Run();
        return OutcomeOf(cluster);
    }

    // They are all that can happen in a run whose faults never end.
    private SimulationSettings DrawMessageFaults(Random random)
    {
        var lossy = random.Next(2) * 0.02;
        return new SimulationSettings
        {
            Without = Without.ToHashSet(),
            Drop = lossy,
            Duplicate = lossy,
            Delay = lossy,
            Reorder = lossy > 0,
            TornWrites = 0.5,
        };
    }

    private PlacementOutcome OutcomeOf(PlacedCluster cluster) => new(this, cluster.Shape, cluster.Observer.Violation, cluster.Notes,
        cluster.Faults.Counts, cluster.Observer.Checks, cluster.Clients.Answered, cluster.Now, cluster.Driver.Trace.Value);

    /// <summary>The command that replays the run.</summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"akkapaxos simulate --placement --seed {Seed}")
        + (Nodes is null ? "" : $" --nodes {Nodes}") + (Groups is null ? "" : $" --groups {Groups}")
        + (Time is { } time ? string.Create(CultureInfo.InvariantCulture, $" --time {time.TotalMilliseconds}ms") : "")
        + (Without.Count == 0 ? "" : $" --without {string.Join(',', Without)}") + (Mutant is null ? "" : $" --mutant {Mutant}");

    // The faults of every cluster. PlacementFaults aims crashes, partitions and lost disks itself.
    public SimulationSettings DrawFaults(Random random)
    {
        var settings = DrawMessageFaults(random) with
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
        return settings.WithApplicationFaults(Seed, all: false);

        TimeSpan? Mean() => random.Next(3) == 0 ? TimeSpan.FromSeconds(5) : null;
    }

    // Small clusters are more frequent, because they are cheaper and their nodes hold several groups.
    private ClusterShape DrawShape(Random random)
    {
        var (nodes, groups) = (MinNodes + (int)((MaxNodes - MinNodes + 1) * Math.Pow(random.NextDouble(), 2)), random.Next(3, 8));
        var replicas = random.Next(10) switch { 0 => 1, 1 => 5, _ => 3 };
        return new ClusterShape(Nodes ?? nodes, Groups ?? groups, Protocol)
        {
            HasStateMachine = true,
            Replicas = replicas,
            PlacementReplicas = random.Next(6) == 0 ? 5 : 3,
            Zones = random.Next(2) * (Math.Max(replicas, 3) + random.Next(2)),
            Routers = random.Next(3),
            MaxMoves = 1 << random.Next(3),
            SnapshotDelay = TimeSpan.FromMilliseconds(random.Next(2) == 0 ? 5 : 200),
        };
    }

    // The state machine gets a quarter of the calls. The last entity groups get few, so that idle groups move too.
    private static void CallUntil(TimeSpan end, PlacedCluster cluster, Random random) =>
        cluster.Faults.After(TimeSpan.FromMilliseconds(random.Next(150)), () =>
        {
            if (cluster.Now >= end) return;
            CallUntil(end, cluster, random);
            var group = random.Next(4) == 0 ? cluster.Shape.StoreGroups.Last()
                : cluster.Shape.Entities.GroupNames.ElementAt((int)(cluster.Shape.Groups * Math.Pow(random.NextDouble(), 3)));
            if (cluster.Running.ToList() is not { Count: > 0 } nodes
                || cluster.Clients.Pending.Count(call => call.Group == group) >= MaxPendingPerGroup) return;
            var (node, entity) = (nodes[random.Next(nodes.Count)], random.Next(EntitiesPerGroup));
            if (random.Next(3) == 0) cluster.Clients.Read(node, group, entity);
            else cluster.Clients.Write(node, group, entity);
        });

    private static void CheckEnd(PlacedCluster cluster, PlacementFaults faults, Random random)
    {
        if (cluster.Observer.Violation is not null) return;
        faults.End();
        var destroyed = cluster.Observer.Destroyed;
        AwaitAnswers(cluster);
        // A destroyed group keeps its nodes, which may hold up the moves of others.
        if (destroyed.Count > 0) cluster.RunFor(cluster.Shape.RepairAfter);
        else cluster.Await("convergence", () => Convergence.Missing(cluster), TimeToConverge);
        if (cluster.Observer.Violation is not null) return;
        var nodes = cluster.Running.ToList();
        foreach (var group in cluster.Shape.StoreGroups)
            for (var entity = 0; entity < EntitiesPerGroup; entity++) cluster.Clients.Read(nodes[random.Next(nodes.Count)], group, entity);
        AwaitAnswers(cluster);
    }

    private static void AwaitAnswers(PlacedCluster cluster) =>
        cluster.Await("P2", () => cluster.Clients.Pending.Where(call => !cluster.Observer.Destroyed.Contains(call.Group))
            .Select(call => $"group {call.Group} has not answered {call.Node.Machine}").FirstOrDefault(), TimeToAnswer);
}
