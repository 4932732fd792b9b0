using AkkaPaxos.TestKit.Linearizability;
using AkkaPaxos.TestKit.Playground;
using AkkaPaxos.TestKit.Scenarios;

namespace AkkaPaxos.Cli.Tests;

/// <summary>The parsers of the lab lose no input, and refuse what is malformed or too large with a line number.</summary>
public sealed class LabInputTests
{
    private const string Synod =
        "protocol synod\nclients c1\nproposers p1\nacceptors a1 a2 a3\npropose c1 -> p1 XXXXXXXXXXXXXXXXXXXXXXXX\nrun until quiet\n";

    private static string Repeat(string text, int count) => string.Concat(Enumerable.Repeat(text, count));

    private static ScenarioRun Run(string text) => ScenarioRun.Of(ScenarioFile.Parse("test", text));

    [Fact]
    public void Rewrite_keeps_what_is_typed_below_the_output()
    {
        var text = Run(Synod).Rewritten;
        foreach (var line in (string[])["crash a1", "  heal", "# a comment"]) Assert.Contains($"\n\n{line}\n", Run(text + line).Rewritten);
        Assert.Contains("\"crsh\"", Assert.Throws<ScenarioException>(() => Run(text + "crsh a1")).Message);
    }

    [Theory]
    [InlineData("##\u00a0Wrong\u00a0answer")]
    [InlineData("##Wrong answer")]
    [InlineData(" ### Wrong answer")]
    public void Mistyped_heading_merges_no_answers(string heading) => Assert.Equal(2, new LessonFile("a.lesson",
        $"# T\n## Task\nDo.\n## Start\n{Synod}## Goal\nA.\n  X is chosen\n## Right answer\nheal\n{heading}: b\nheal").Lesson.Answers.Count);

    [Fact, Trait("Cost", "slow")]
    public void Large_goal_is_answered_or_refused()
    {
        var stage = new Stage();
        Assert.NotNull(stage.Play(Synod, [Repeat("*X", 12) + Repeat("*", 30) + "Y is chosen"]).Task[0].Missing);
        Assert.Null(stage.Play(Synod, [Repeat("*X", 24) + "* is chosen"]).Task[0].Missing);
        foreach (var goal in (string[])[Repeat("(", 50_000), Repeat("not ", 2000), Repeat("(1 = 1 or 1 = 1) and ", 40) + "1 = 2"])
            Assert.Contains("goal", Assert.Throws<ScenarioException>(() => stage.Play(Synod, [goal])).Message);
    }

    [Theory]
    [InlineData(999, "waiting", 2)]
    [InlineData(3, "advance 9999m", 3)]
    [InlineData(3, "hide heartbeats\nadvance 9999m", 4)]
    [Trait("Cost", "slow")]
    public void Large_scenario_is_refused(int nodes, string commands, int line) => Assert.Equal(line, Assert.Throws<ScenarioException>(
        () => Run($"protocol multipaxos\nnodes {string.Join(' ', Enumerable.Range(1, nodes).Select(n => $"n{n}"))}\n{commands}")).Line);

    [Fact]
    public void Mutated_histories_are_read_or_refused() => Fuzz<HistoryFormatException>(
        [.. File.ReadAllText(Repository.PathOf("docs", "testing", "linearizability.md")).Split("```history ").Skip(1)
            .Select(block => block.Split("```")[0].Split('\n', 2)[1])],
        text => HistoryCheck.Check(new StringReader(text), text.Contains("\"key\"") ? "kv" : "cas-register"));

    [Fact]
    public void Mutated_scenarios_are_read_or_refused() =>
        Fuzz<ScenarioException>([.. Lesson.All.Select(l => l.Start + string.Join('\n', l.Way))], text => ScenarioFile.Parse("test", text));

    [Fact]
    public void Mutated_lessons_are_read_or_refused() => Fuzz<CliException>(
        [.. Lesson.All.Select(lesson => PlayServer.Resource($"play/lessons/{lesson.Id}.lesson"))],
        text => _ = new LessonFile("a.lesson", text));

    [Fact]
    public void Mutated_goals_are_evaluated_or_refused()
    {
        var run = ScenarioRun.Open(ScenarioFile.Parse("test", Synod), _ => { });
        while (run.Step()) { }
        Fuzz<ScenarioException>([.. Lesson.All.SelectMany(lesson => lesson.Goal)], goal => run.Against(goal, ["A1"]));
    }

    private static void Fuzz<TRefusal>(string[] samples, Action<string> read)
    {
        string[] pieces = [.. "()[]{}\"\\#;:*$=.\n\t \0\u00a0".Select(c => $"{c}"), "", "\\ud800", "99999999999999999999", "\n----\n"];
        var (runs, refused) = (Suite.IsFull ? 20_000 : 1000, 0);
        for (var seed = 0; seed < runs; seed++)
        {
            var (random, text) = (new Random(seed), samples[seed % samples.Length]);
            for (var edits = random.Next(1, 4); edits > 0; edits--)
            {
                var at = random.Next(text.Length + 1);
                text = text[..at] + pieces[random.Next(pieces.Length)] + text[Math.Clamp(at + random.Next(-4, 5), 0, text.Length)..];
            }
            var failure = Record.Exception(() => read(text));
            if (failure is TRefusal) refused++;
            else Assert.True(failure is null, $"seed {seed}:\n{text}\n{failure}");
        }
        Assert.InRange(refused, 1, runs - 1);
    }
}
