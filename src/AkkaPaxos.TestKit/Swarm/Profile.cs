using AkkaPaxos.TestKit.Placed;
using static AkkaPaxos.TestKit.Swarm.Feature;

namespace AkkaPaxos.TestKit.Swarm;

/// <summary>A way to draw the features of a seed. All but <see cref="Service"/> aim at one area, which finds its faults sooner.</summary>
/// <param name="Name">Its name in reports.</param>
/// <param name="ChanceOf">The chance of a feature in a seed.</param>
internal sealed record Profile(string Name, Func<Feature, int, double> ChanceOf)
{
    /// <summary>A random subset of everything.</summary>
    public static Profile Service { get; } = new("service", (feature, _) => feature.Chance);

    /// <summary>The store on many nodes, without the bank. Of four seeds, one has two clusters and one the orchestrator.</summary>
    public static Profile Placement { get; } = new("placement", (feature, seed) =>
    {
        if (feature == Feature.TwoClusters) return seed % 4 == 0 ? 1 : 0;
        if (feature == Feature.Orchestrator) return seed % 4 == 2 ? 1 : 0;
        if (feature == Feature.TotalLoss) return 0.25;
        return feature == Feature.Joins || feature == Feature.Convergence || feature == Store ? 1 : 0;
    });

    public static Profile Deployments { get; } =
        Of("deployments", always: [Feature.Orchestrator, Versions, Types], often: [HeldUpgrades, Feature.Transfers]);

    public static Profile Messages { get; } = Of("messages", always: [Feature.Transfers, Feature.Backups], often: [Versions]);

    public static Profile Parking { get; } =
        Of("parking", always: [Feature.Trades, TinyLimits, Pauses, Feature.ClockSkips, Feature.Backups],
            often: [Versions, Feature.LastingBugs]);

    public static Profile Billing { get; } =
        Of("billing", always: [Feature.Payments, Versions, Feature.Backups], often: [TinyLimits, Feature.ClockSkips]);

    public static Profile Regrouping { get; } = Of("regrouping", always: [Feature.Transfers, Feature.Regroupings], often: []);

    public static Profile Erasure { get; } = Of("erasure", always: [Feature.Erasures, Types],
        often: [Feature.Orchestrator, Versions, OldRevision, Feature.Regroupings]);

    /// <summary>Hundreds of deployments. A seed takes minutes.</summary>
    public static Profile LongLife { get; } = Of("long-life", always: [Feature.Orchestrator, Feature.LongLife, Versions, Types],
        often: [HeldUpgrades, Feature.Transfers, Feature.Regroupings]);

    public static IReadOnlyList<Profile> All { get; } =
        [Service, Placement, Deployments, Messages, Parking, Billing, Regrouping, Erasure, LongLife];

    /// <param name="seed">The seed.</param>
    /// <param name="without">The names of features to leave out. The others are drawn as with them.</param>
    public List<Feature> Draw(int seed, IReadOnlyList<string> without)
    {
        List<Feature> drawn = [];
        foreach (var feature in Feature.All)
        {
            var isWanted = drawn.Contains(feature.ComesWith!)
                || PlacedCluster.RandomFor(seed, $"feature {feature}").Chance(ChanceOf(feature, seed));
            var fits = feature.Needs.All(drawn.Contains) && !feature.Excludes.Any(drawn.Contains);
            if (isWanted && fits && !without.Contains(feature.Name)) drawn.Add(feature);
        }
        return drawn;
    }

    public override string ToString() => Name;

    private static Profile Of(string name, Feature[] always, Feature[] often) =>
        new(name, (feature, _) => always.Contains(feature) || feature.Chance == 1 ? 1 : often.Contains(feature) ? 0.5 : 0);
}
