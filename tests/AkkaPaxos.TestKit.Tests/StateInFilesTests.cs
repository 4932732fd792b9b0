using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Tests;

/// <summary>
/// Simulated clusters whose state machine keeps files of its own: after each crash a replica goes on from the last checkpoint, and executes
/// nothing twice and leaves nothing out (R3, R5).
/// </summary>
public sealed class StateInFilesTests
{
    [Theory]
    [InlineData(SimulationProfile.Swarm)]
    [InlineData(SimulationProfile.Liveness)]
    [Trait("Cost", "full")]
    public void It_stands_every_fault(SimulationProfile profile)
    {
        var journals = Enum.GetValues<JournalModel>();
        var campaign = Campaign.Run(Enumerable.Range(1, 20).Select(seed =>
            new SimulationCase(seed) { Profile = profile, HasFiles = true, Journal = journals[seed / 2 % journals.Length] }), 2);
        Assert.True(campaign.Failed is null, $"{campaign.Failed?.Violation}: {campaign.Failed?.Case}");
        Assert.Equal(20, campaign.Runs);
    }
}
