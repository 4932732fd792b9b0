using AkkaPaxos.TestKit.Swarm;
using Xunit.Abstractions;

namespace AkkaPaxos.TestKit.Tests.Swarm;

[Trait("Area", "swarm")]
public sealed class SwarmTests
{
    private const int Seeds = 1000, SeedsPerRow = 50;

    public static TheoryData<int> FirstSeeds => [.. Enumerable.Range(0, Seeds / SeedsPerRow).Select(row => 1 + (row * SeedsPerRow))];

    [Fact]
    public void The_seeds_enable_each_feature_together_with_each_other_one_that_it_allows()
    {
        var drawn = Enumerable.Range(1, Seeds).Select(seed => Profile.Service.Draw(seed, without: [])).ToList();
        var features = Feature.All.Where(feature => feature.Chance > 0).ToList();

        Assert.Empty(
            from one in features
            from other in features
            let needed = Closure(one).Union(Closure(other)).ToList()
            where !needed.Exists(each => each.Excludes.Any(needed.Contains))
            where !drawn.Exists(enabled => enabled.Contains(one) && enabled.Contains(other))
            select $"{one} with {other}");

        static IEnumerable<Feature> Closure(Feature feature) => feature.Needs.SelectMany(Closure).Append(feature);
    }

    [Fact]
    public void A_feature_that_is_left_out_takes_along_only_those_that_need_it()
    {
        var all = Profile.Parking.Draw(seed: 1, without: []);

        Assert.Equal([Feature.Trades, Feature.Pauses], all.Except(Profile.Parking.Draw(seed: 1, without: [Feature.Trades.Name])));
    }

    [Fact, Trait("Cost", "slow")]
    public void A_seed_with_deployments_passes_and_replays_identically()
    {
        var run = new SwarmCase(Profile.Deployments, 8);

        var (first, second) = (run.Run(), run.Run());

        Assert.Null(first.Violation);
        Assert.All((string[])["rollout", "serving", "books"], check => Assert.Contains(check, first.Checks));
        Assert.Equal(first.Events, second.Events);
        Assert.Equal(first.TraceHash, second.TraceHash);
    }

    [Theory, Trait("Cost", "slow")]
    [InlineData("parking", 1, "deferred work")]
    [InlineData("regrouping", 1, "regrouping")]
    public void A_seed_of_a_profile_passes(string profile, int seed, string expected) =>
        Assert.Contains(expected, Pass(Profile.All.Single(each => each.Name == profile), seed, count: 1).Faults);

    [Theory, Trait("Cost", "full")]
    [MemberData(nameof(FirstSeeds))]
    public void Seeds_of_the_whole_service_pass(int first)
    {
        var campaign = Pass(Profile.Service, first, SeedsPerRow);

        Assert.InRange(campaign.Faults.GetValueOrDefault("lost group"), 0, SeedsPerRow / 10); // such a run does not check its books
    }

    internal static SwarmCampaign Pass(Profile profile, int first, int count)
    {
        var campaign = SwarmCampaign.Run(new(profile, first), count, Environment.ProcessorCount);
        Assert.True(campaign.Failed is null, $"{campaign.Failed?.Case}: {campaign.Failed?.Violation}");
        return campaign;
    }
}

[Trait("Area", "profiles")]
public sealed class SwarmProfileTests(ITestOutputHelper output)
{
    private static readonly RecordedSeeds Seeds = new("tests", "AkkaPaxos.TestKit.Tests", "Swarm", "swarm.seeds");

    public static TheoryData<string> Mutants => [.. SwarmMutant.All.Select(mutant => mutant.Name)];

    [Theory, Trait("Cost", "full")]
    [InlineData("deployments", "canary, rollback, rollback from all nodes, added type, omitted type, renamed type, dropped type, "
        + "restored type, stall for a version, finalized group, rollout on kept disks, rollout on new disks")]
    [InlineData("messages", "crash, partition, lost-disk, drain, clock-jump, failed-effect, restore with pending work")]
    [InlineData("parking", "parked work, deferred work, skipped work, pause of a type, refusal")]
    [InlineData("billing", "parked work, roll-back of running groups")]
    [InlineData("regrouping", "regrouping, canceled regrouping, lost-map, placement-outage")]
    [InlineData("erasure", "dropped type, regrouping")]
    public void Seeds_of_a_profile_pass_and_reach_what_it_is_for(string profile, string expected)
    {
        var campaign = SwarmTests.Pass(Profile.All.Single(each => each.Name == profile), first: 1, count: 50);

        Assert.Empty(expected.Split(", ").Except(campaign.Faults.Keys));
    }

    [Fact, Trait("Cost", "full")]
    public void A_cluster_lives_through_hundreds_of_deployments() =>
        Assert.Contains("age", SwarmTests.Pass(Profile.LongLife, first: 1, count: 1).Checks);

    [Theory, Trait("Cost", "full")]
    [MemberData(nameof(Mutants))]
    public void An_ordinary_seed_catches_the_mutant(string name)
    {
        var mutant = SwarmMutant.All.Single(each => each.Name == name);
        Seeds.AssertFound(name, seed => mutant.IsCaughtBy(mutant.CaseOf(seed).Run()), output);
    }
}
