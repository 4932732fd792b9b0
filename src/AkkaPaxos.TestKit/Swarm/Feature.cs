namespace AkkaPaxos.TestKit.Swarm;

/// <summary>Something that a seed may enable.</summary>
/// <param name="Name">Its name in reports, and for <c>--without</c>.</param>
/// <param name="Chance">The share of the seeds that enable it, among those that may.</param>
/// <param name="Create">Creates its step; null if it only changes what other steps do.</param>
internal sealed record Feature(string Name, double Chance, Func<SwarmRun, Step>? Create = null)
{
    public static readonly Feature
        TwoClusters = new("two-clusters", 0, run => new TwoClusters(run)),
        Bank = new("bank", 1) { Excludes = [TwoClusters] },
        Orchestrator = new("orchestrator", 0.4, run => new Orchestrator(run)) { Excludes = [TwoClusters] },
        Joins = new("joins", 1, run => new Joins(run)) { Excludes = [TwoClusters, Orchestrator] },
        Storm = new("storm", 0.3, run => new Storm(run)) { Excludes = [TwoClusters], ComesWith = Joins },
        Versions = new("versions", 0.6) { Needs = [Bank] },
        Types = new("types", 0.7) { Needs = [Bank, Orchestrator] },
        HeldUpgrades = new("held-upgrades", 0.3) { Needs = [Versions, Orchestrator] },
        Rollouts = new("rollouts", 1, run => new Rollouts(run)) { Needs = [Bank, Orchestrator] },
        Upgrade = new("upgrade", 1, run => new Upgrade(run)) { Needs = [Versions, Joins] },
        LongLife = new("long-life", 0, run => new LongLife(run)) { Needs = [Orchestrator] },
        Transfers = new("transfers", 0.6, run => new Transfers(run)) { Needs = [Bank] },
        Trades = new("trades", 0.25, run => new Trades(run)) { Needs = [Bank] },
        TinyLimits = new("tiny-limits", 0.3) { Needs = [Bank] },
        TightMemory = new("tight-memory", 0.2, run => new TightMemory(run)) { Needs = [Bank] },
        ClockSkips = new("clock-skips", 0.25, run => new ClockSkips(run)) { Needs = [Bank] },
        Operator = new("operator", 1, run => new OutboxOperator(run)) { Needs = [Bank] },
        Pauses = new("pauses", 0.7) { Needs = [Trades] },
        Regroupings = new("regroupings", 0.3, run => new Regroupings(run)) { Needs = [Bank] },
        Clients = new("clients", 1, run => new Clients(run)) { Needs = [Bank] },
        LastingBugs = new("lasting-bugs", 0.3, run => new LastingBugs(run)) { Needs = [TinyLimits] },
        Payments = new("payments", 0.25, run => new Payments(run)) { Needs = [Bank] },
        Erasures = new("erasures", 0.25, run => new Erasures(run)) { Needs = [Bank] },
        OldRevision = new("old-revision", 0.5) { Needs = [Erasures], Excludes = [TinyLimits, ClockSkips] },
        Backups = new("backups", 0.4, run => new Backups(run)) { Needs = [Bank] },
        Convergence = new("convergence", 1, run => new Converging(run)) { Needs = [Joins] },
        Store = new("store", 0.1, run => new StoreCalls(run)) { Excludes = [TwoClusters] },
        TotalLoss = new("total-loss", 0.1, run => new TotalLoss(run)) { Needs = [Orchestrator] };

    /// <summary>The features in the order in which they are drawn, and in which their steps run in each phase.</summary>
    public static IReadOnlyList<Feature> All { get; } =
    [
        TwoClusters, Bank, Orchestrator, Joins, Storm, Versions, Types, HeldUpgrades, Rollouts, Upgrade, LongLife, Transfers, Trades,
        TinyLimits, TightMemory, ClockSkips, Operator, Pauses, Regroupings, Clients, LastingBugs, Payments, Erasures, OldRevision,
        Backups, Convergence, Store, TotalLoss,
    ];

    /// <summary>The earlier features without which it is not enabled.</summary>
    public IReadOnlyList<Feature> Needs { get; private init; } = [];

    /// <summary>The earlier features with which it is not enabled.</summary>
    public IReadOnlyList<Feature> Excludes { get; private init; } = [];

    /// <summary>An earlier feature with which it is always enabled.</summary>
    public Feature? ComesWith { get; private init; }

    public override string ToString() => Name;
}
