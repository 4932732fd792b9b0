using System.Globalization;
using System.Runtime.Serialization;
using Akka.Configuration;
using AkkaPaxos.Consensus;
using AkkaPaxos.TestKit.Mutants;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Runner;

/// <summary>The profile of a run. The run's settings follow from this and from the seed.</summary>
public enum SimulationProfile
{
    /// <summary>A random subset of all faults happens (<see cref="SimulationSettings.Swarm"/>), then quiet.</summary>
    Swarm,

    /// <summary>Nothing goes wrong.</summary>
    Calm,

    /// <summary>
    /// Every fault happens (<see cref="SimulationSettings.Chaos"/>), then quiet. The cluster must then decide again within a bounded
    /// virtual time.
    /// </summary>
    Liveness,

    /// <summary>
    /// As <see cref="Liveness"/>, but in every seed nodes start with the bootstrap handshake and disks are rolled back. In half of the
    /// seeds the state machine keeps files of its own.
    /// </summary>
    All,
}

/// <summary>
/// A run of a simulated cluster, described by a few words. The same words replay it, on a command line or from a file. Everything that they
/// do not say follows from the seed and the profile.
/// </summary>
/// <param name="Seed">The seed.</param>
public sealed record SimulationCase(int Seed)
{
    /// <summary>The name of the option for the seed.</summary>
    public const string SeedOption = "--seed";

    /// <summary>The kinds of faults that can be left out.</summary>
    public static IReadOnlyList<string> FaultKinds { get; } =
    [
        "changed-release", "clock-drift", "clock-jump", "corrupt-record", "crash", "delay", "drop", "duplicate", "failing-disk",
        "lost-disk", "partition", "reconfiguration", "reconnect", "reorder",
        "role-crash", "rolled-back-disk", "slow-disk", "storage-error", "throwing-code", "torn-write",
    ];

    /// <summary>Whether a text names a fault that can be left out: a kind, or one fault of a kind, as in <c>crash.2</c>.</summary>
    public static bool IsFault(string text) =>
        text.Split('.') is [var kind, .. var rest] && FaultKinds.Contains(kind)
        && (rest is [] || (rest is [var digits] && int.TryParse(digits, CultureInfo.InvariantCulture, out var number) && number > 0));

    /// <summary>The profile from which the settings are drawn.</summary>
    public SimulationProfile Profile { get; init; }

    /// <summary>The kind of journal that the nodes have. A mutant of the log runs on the log in any case.</summary>
    public JournalModel Journal { get; init; }

    /// <summary>Whether the state machine keeps files of its own, as in <see cref="SimulationSettings.HasFiles"/>.</summary>
    public bool HasFiles { get; init; }

    /// <summary>Whether the log has no epochs and no time, as in <see cref="SimulationSettings.OldRelease"/>.</summary>
    public bool OldRelease { get; init; }

    /// <summary>The number of groups, as in <see cref="SimulationSettings.Groups"/>; null: one, unless a mutant needs more.</summary>
    public int? Groups { get; init; }

    /// <summary>The number of nodes; by default 3 or 5.</summary>
    public int Nodes { get; init; } = Seed % 2 == 0 ? 3 : 5;

    /// <summary>The quorums; null: majorities.</summary>
    public QuorumSystem? Quorums { get; init; }

    /// <summary>
    /// Roles of an experiment's own, as in <see cref="SimulationSettings.Roles"/>; null: those of the mutant or the product.
    /// <see cref="Arguments"/> do not name them.
    /// </summary>
    public IReadOnlyDictionary<string, Type>? Roles { get; init; }

    /// <summary>The nodes' configuration for these roles, as in <see cref="SimulationSettings.Config"/>.</summary>
    public Config? Config { get; init; }

    /// <summary>The invariants that do not apply to these roles, as in <see cref="SimulationSettings.Exempt"/>.</summary>
    public IReadOnlySet<string> Exempt { get; init; } = new HashSet<string>();

    /// <summary>The slots that their owners skip, as in <see cref="SimulationSettings.Skips"/>.</summary>
    public Func<object, SkippedSlots?>? Skips { get; init; }

    /// <summary>The virtual time until the faults end.</summary>
    public TimeSpan Time { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>The faults that are left out, as in <see cref="SimulationSettings.Without"/>.</summary>
    public IReadOnlyList<string> Without { get; init; } = [];

    /// <summary>The number of clients; null: that of the profile.</summary>
    public int? Clients { get; init; }

    /// <summary>The most operations that all clients together begin; null: as many as there is time for.</summary>
    public long? Operations { get; init; }

    /// <summary>The virtual time from which messages are lost, repeated, late or reordered; null: the start.</summary>
    public TimeSpan? MessageFaultsFrom { get; init; }

    /// <summary>The virtual time until which messages are lost, repeated, late or reordered; null: the end.</summary>
    public TimeSpan? MessageFaultsUntil { get; init; }

    /// <summary>
    /// The mutant whose wrong roles run in the place of the product's, by its <see cref="Mutants.Mutant.Name"/>; null: none.
    /// </summary>
    public string? Mutant { get; init; }

    /// <summary>The settings of the run.</summary>
    /// <exception cref="KeyNotFoundException">There is no such mutant.</exception>
    public SimulationSettings Settings()
    {
        var drawn = Profile switch
        {
            SimulationProfile.Swarm => SimulationSettings.Swarm(Seed),
            SimulationProfile.Liveness => SimulationSettings.Chaos(Seed),
            SimulationProfile.All => SimulationSettings.AllFaults(Seed),
            _ => SimulationSettings.Calm,
        };
        var mutant = Mutant is null ? null : Mutants.Mutant.Named(Mutant);
        // A variant of the protocol need not have the product's replica.
        if (mutant is null && Roles is null && Profile != SimulationProfile.Calm)
            drawn = drawn.WithApplicationFaults(Seed, all: Profile != SimulationProfile.Swarm);
        drawn = mutant?.Under?.Invoke(drawn) ?? drawn;
        return drawn with
        {
            Journal = mutant is { IsOfLog: true } ? JournalModel.Log : Journal,
            LogFlaw = mutant?.LogFlaw,
            HasFiles = HasFiles || drawn.HasFiles,
            OldRelease = OldRelease,
            // Half of the seeds have masters, which a variant of the protocol need not keep apart.
            HasMasters = mutant is not null ? drawn.HasMasters
                : Roles is null && !OldRelease && new SeededChance(Seed, "masters").Next(2) == 0,
            Groups = Groups ?? drawn.Groups,
            Quorums = Quorums ?? drawn.Quorums,
            Clients = Clients ?? drawn.Clients,
            Operations = Operations ?? drawn.Operations,
            Without = Without.ToHashSet(),
            MessageFaultsFrom = MessageFaultsFrom ?? drawn.MessageFaultsFrom,
            MessageFaultsUntil = MessageFaultsUntil ?? drawn.MessageFaultsUntil,
            Roles = Roles ?? mutant?.Roles ?? drawn.Roles,
            Config = Config,
            Exempt = Exempt,
            Skips = Skips,
        };
    }

    /// <summary>Runs the simulation.</summary>
    /// <param name="keepEvents">The number of last events to keep for a drawing.</param>
    /// <exception cref="KeyNotFoundException">There is no such mutant.</exception>
    /// <exception cref="ArgumentOutOfRangeException">There is no node.</exception>
    public SimulationOutcome Run(int keepEvents = 0)
    {
        var outcome = Run(keepEvents, null);
        // The last events of a run that hangs show that it hangs, but not why. Only now the slot that it waits for is known, so a second
        // run keeps that slot's events.
        return keepEvents > 0 && outcome.Hanging is { } slot && Run(keepEvents, slot) is { HasDrawing: true } ofSlot ? ofSlot : outcome;
    }

    private SimulationOutcome Run(int keepEvents, long? ofSlot)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(Nodes, 1);
        var settings = Settings() with { KeepEvents = keepEvents, KeepSlot = ofSlot };
        SimulatedCluster? cluster = null;
        try
        {
            cluster = SimulatedCluster.Start(Seed, Nodes, settings, true);
            cluster.Run(Time);
            cluster.End();
            return new SimulationOutcome(this, cluster, cluster.Violations.Count > 0 ? cluster.Violations[0] : null);
        }
        catch (Exception e)
        {
            // The simulation cannot go on. A role left its thread or never came to rest, or the simulation itself has a mistake.
            var why = e is SerializationException ? e.Message : e.ToString();
            return new SimulationOutcome(this, cluster, new Violation(cluster?.Now ?? TimeSpan.Zero, "failure", why));
        }
    }

    /// <summary>The options of <c>akkapaxos simulate</c> that replay the run.</summary>
    public IReadOnlyList<string> Arguments
    {
        get
        {
            List<string> words =
            [
                SeedOption, Number(Seed), "--profile", $"{Profile}".ToLowerInvariant(), "--nodes", Number(Nodes), "--time", Duration(Time),
            ];
            if (Quorums is not null) words.AddRange(["--quorums", $"{Quorums}".Replace(" ", "")]);
            if (Journal != default) words.AddRange(["--journal", $"{Journal}".ToLowerInvariant()]);
            if (HasFiles) words.Add("--files");
            if (OldRelease) words.Add("--old-release");
            if (Groups is { } groups) words.AddRange(["--groups", Number(groups)]);
            if (Without.Count > 0) words.AddRange(["--without", string.Join(',', Without)]);
            if (Clients is { } clients) words.AddRange(["--clients", Number(clients)]);
            if (Operations is { } operations) words.AddRange(["--operations", Number(operations)]);
            if (MessageFaultsFrom is { } from) words.AddRange(["--message-faults-from", Duration(from)]);
            if (MessageFaultsUntil is { } until) words.AddRange(["--message-faults-until", Duration(until)]);
            if (Mutant is not null) words.AddRange(["--mutant", Mutant]);
            return words;
        }
    }

    /// <summary>The command that replays the run.</summary>
    public override string ToString() => $"akkapaxos simulate {string.Join(' ', Arguments.Select(a => a.Contains('(') ? $"'{a}'" : a))}";

    private static string Number(long number) => number.ToString(CultureInfo.InvariantCulture);

    // The time is exact to the tick, so that the replayed run is the same.
    private static string Duration(TimeSpan time) => time.TotalSeconds.ToString("0.#######", CultureInfo.InvariantCulture) + "s";
}
