using System.Globalization;
using AkkaPaxos.TestKit.Placed;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>The outcome of a <see cref="SwarmCase"/>.</summary>
/// <param name="Case">The run.</param>
/// <param name="Features">What it has enabled.</param>
/// <param name="Shape">Its cluster.</param>
/// <param name="Violation">The first violation; null if every invariant held.</param>
/// <param name="Events">See <see cref="PlacedCluster.Notes"/>.</param>
/// <param name="Faults">How often each fault, and each action of an operator or orchestrator, happened.</param>
/// <param name="Checks">How often each invariant was checked.</param>
/// <param name="Answered">The number of calls that were answered.</param>
/// <param name="VirtualTime">The time at the end.</param>
/// <param name="TraceHash">A hash of all that happened, which is equal for equal runs.</param>
internal sealed record SwarmOutcome(SwarmCase Case, IReadOnlyList<Feature> Features, ClusterShape Shape, Violation? Violation,
    IReadOnlyList<string> Events, IReadOnlyDictionary<string, long> Faults, IReadOnlyDictionary<string, long> Checks, long Answered,
    TimeSpan VirtualTime, ulong TraceHash);

/// <summary>One seed of the swarm; see <see cref="SwarmRun"/>.</summary>
/// <param name="Profile">Draws the features.</param>
/// <param name="Seed">Determines the whole run, and whatever is not set here.</param>
internal sealed record SwarmCase(Profile Profile, int Seed)
{
    /// <summary>The fewest <see cref="Nodes"/> that leave room for zones, routers and nodes that leave.</summary>
    public const int MinNodes = 9;

    /// <summary>The size of a cluster that no orchestrator deploys.</summary>
    public int? Nodes { get; init; }

    /// <summary>The number of the store's entity groups.</summary>
    public int? Groups { get; init; }

    /// <summary>How long the <see cref="Storm"/> lasts.</summary>
    public TimeSpan? Time { get; init; }

    /// <summary>What is disabled: features, kinds of faults, or single faults such as <c>crash.2</c>.</summary>
    public IReadOnlyList<string> Without { get; init; } = [];

    public PlacementMutant? Mutant { get; init; }

    public BankFlaw Flaw { get; init; } = new();

    public SwarmOutcome Run()
    {
        using var run = new SwarmRun(this);
        run.Execute();
        var cluster = run.Cluster;
        return new(this, run.Features, cluster.Shape, cluster.Observer.Violation, cluster.Notes, cluster.Faults.Counts,
            cluster.Observer.Checks, cluster.Clients.Answered + (run.Ledger?.Answered ?? 0), cluster.Now, cluster.Driver.Trace.Value);
    }

    /// <summary>The command that replays the run.</summary>
    public override string ToString() => Profile != Profile.Placement ? $"scripts/swarm {Profile} {Seed}"
        : string.Create(CultureInfo.InvariantCulture, $"akkapaxos simulate --placement --seed {Seed}")
        + (Nodes is null ? "" : $" --nodes {Nodes}") + (Groups is null ? "" : $" --groups {Groups}")
        + (Time is { } time ? string.Create(CultureInfo.InvariantCulture, $" --time {time.TotalMilliseconds}ms") : "")
        + (Without.Count == 0 ? "" : $" --without {string.Join(',', Without)}") + (Mutant is null ? "" : $" --mutant {Mutant}");
}
