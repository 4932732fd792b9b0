using System.Text.RegularExpressions;
using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Simulation;
using Xunit.Abstractions;

namespace AkkaPaxos.Experiments.Tests;

/// <summary>The snapshots and reconfigurations of <c>dotnet new akkapaxos-experiment --role all</c>, in simulation.</summary>
public sealed class WholePaperTests(ITestOutputHelper output)
{
    [Fact, Trait("Cost", "slow")]
    public void Nodes_return_from_a_long_absence_and_journals_stay_bounded()
    {
        using var project = PaperProject.Linked();

        var outcome = (project.Load().Case(1) with { Time = TimeSpan.FromSeconds(1), Without = ["reconfiguration"] }).Run();

        Assert.Null(outcome.Violation);
        Assert.Equal((1, 9), (outcome.Faults["long-absence"], outcome.Checks["B1"]));
    }

    [Fact, Trait("Cost", "full")]
    public void Every_invariant_holds_while_members_change_and_logs_are_truncated()
    {
        using var project = PaperProject.Linked();
        var sizes = new CheckedSizes(project.Load(), null);

        var campaign = Campaign.Run(Enumerable.Range(1, 48).Select(seed => sizes.Case(seed, null)), Environment.ProcessorCount);

        Assert.True(campaign.Failed is null, $"{campaign.Failed}");
        Assert.All(["configuration", "B1", "L1"], check => Assert.True(campaign.Checks[check] > 20, check));
    }

    [Theory, Trait("Cost", "full")]
    [InlineData("M1|R[12]|C2", @"Membership\.(Acceptors|Leaders)\([\w.]+\)", "Membership.Latest.Voters")] // governs at once
    [InlineData("A3", @"new Truncate\(belowSlot\)", "new Truncate(SlotOut)")] // before a majority has the state
    [InlineData("B1", @"DeleteMessages\(_sequenceNrs.*", "")]
    public async Task A_classic_mistake_fails_the_check(string invariant, string right, string wrong)
    {
        using var project = PaperProject.Compile($"Paper{Guid.NewGuid():N}", source => Regex.Replace(source, right, wrong));

        await AssertCheckFails(project, invariant);
    }

    // The frontend saves the sessions, so only a faulty snapshotter can lose them.
    [Fact, Trait("Cost", "full")]
    public async Task A_snapshot_without_the_sessions_fails_the_check()
    {
        using var project = PaperProject.Linked();
        await File.AppendAllTextAsync(project.Conf,
            "akkapaxos.role.snapshotter = \"AkkaPaxos.TestKit.Mutants.SnapshotsWithoutSessions, AkkaPaxos.TestKit\"");

        await AssertCheckFails(project, "R[35]|U1|linearizability");
    }

    [Fact, Trait("Cost", "slow")]
    public void The_diagram_of_a_slot_has_both_phases_replies_and_readable_commands()
    {
        using var project = PaperProject.Linked();
        var run = project.Load().Case(1) with { Profile = SimulationProfile.Calm, Time = TimeSpan.FromSeconds(1), Operations = 10 };

        var (ofSlot, last) = (run.Run(60, ofSlot: 1).Drawing, run.Run(400).Drawing);

        Assert.All(["P1b(", "P2b(", "Propose(Slot=1, Command=open#"], label => Assert.Contains(label, ofSlot));
        Assert.Matches(@"P2a\(PValue=\d+:[\d.]+:(put|append|cas)#\d\.\d", last);
        Assert.DoesNotMatch(@"/\d{9}", ofSlot + last);
    }

    [Fact, Trait("Cost", "full")]
    public void A_failure_with_many_faults_is_replaced_by_a_guided_one()
    {
        using var project = PaperProject.WithTests("paper", PaperSubmissions.Mistakes["commander counts repeated votes"].Edits);
        var runs = Enumerable.Range(1, 20).Select(seed => project.Load().Case(seed) with { Profile = SimulationProfile.Liveness });
        var failed = runs.Select(run => run.Run()).First(run => run.Violation is not null && run.Faults.Values.Sum() > 100);

        var simpler = SimplerFailure.Find(failed, failed.Case, default)!.Smallest;

        Assert.Equal(failed.Violation!.Invariant, simpler.Violation!.Invariant);
        Assert.InRange(simpler.Faults.Values.Sum(), 0, 20);
    }

    private async Task AssertCheckFails(PaperProject project, string invariant)
    {
        var (code, text, error) = await Tool.Run(project.Conf, "--check");
        output.WriteLine(text);
        Assert.True(code == 1 && Regex.IsMatch(text, $" ms: ({invariant}): "), text + error);
    }
}
