using AkkaPaxos.TestKit.Diagrams;
using AkkaPaxos.TestKit.Playground;
using AkkaPaxos.TestKit.Scenarios;

namespace AkkaPaxos.Scenarios;

/// <summary>The steps of an exported run.</summary>
public sealed class ReplayTests
{
    [Theory]
    [InlineData("")]
    [InlineData("hide heartbeats\n")]
    public void Run_until_quiet_is_split_into_rounds_without_changing_the_run(string heartbeats)
    {
        var file = ScenarioFile.Parse("run", $"protocol multipaxos\nclients c\nnodes n1 n2 n3\n{heartbeats}elect l1\nrun until quiet\n"
            + "propose c -> r2 V\nrun until quiet\n");

        var frames = Replay.Of(file).Frames;

        Assert.Equal(["Prepare", "Promise", "Accept", "Accepted", "Decision"], frames.SelectMany(f => f.Moment.Messages)
            .Where(m => (m.FromChild ?? m.ToChild) is not null).Select(m => m.Text.Split('(')[0]).Distinct());
        Assert.Equal(heartbeats == "", frames.Any(f => f.Moment.Messages.Any(m => m.Text.StartsWith("Heartbeat"))));
        Assert.Equal(TextDiagram.Draw(ScenarioRun.Of(file).Diagram),
            frames.Aggregate("", (drawing, frame) => drawing[..frame.KeptDrawing] + frame.Moment.Drawing));
    }

    [Fact]
    public void Violation_names_the_steps_as_the_replay_numbers_them()
    {
        var replay = Replay.Of(ScenarioFile.Read(Path.Combine(ScenarioTests.Folder, "choosing", "conflicting-choices.scenario")));

        var broken = replay.Frames.SelectMany(f => f.Moment.Invariants).First(lamp => lamp.Problem is not null);
        Assert.Equal(["deliver p1 -> a1 a2 Accept", "deliver p2 -> a2 a3 Accept"],
            broken.Lines.Select(n => replay.Text.Split('\n')[n - 1]));
        Assert.Empty(replay.Problems);
    }
}
