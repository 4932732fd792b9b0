using System.Text;
using AkkaPaxos.Consensus;
using AkkaPaxos.Synod;
using AkkaPaxos.TestKit.Exercises;
using AkkaPaxos.TestKit.Playground;

namespace AkkaPaxos.Cli.Tests;

/// <summary>The built-in course, and the lessons that teachers load.</summary>
public sealed class LessonTests : IDisposable
{
    private static readonly string Example =
        File.ReadAllText(Repository.PathOf("src/AkkaPaxos.Cli/Lab/Play/README.md")).ReplaceLineEndings("\n")
            .Split("```lesson\n")[1].Split("```")[0];

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory();

    public sealed class MyAcceptor : ExerciseAcceptor
    {
        protected override AcceptorReply OnPrepare(Ballot ballot) => AcceptorReply.Promise(null);

        protected override AcceptorReply OnAccept(Proposal proposal) => AcceptorReply.Accept;
    }

    public static TheoryData<int> Numbers() => [.. Lesson.All.Where(l => l.Exercise is null).Select(l => l.Number)];

    /// <summary>The answers that need no typed commands, which are all but some wrong ones.</summary>
    internal static IEnumerable<Answer> Clickable(Lesson lesson) =>
        lesson.Answers.Where(a => a.IsRight || !a.Title.EndsWith("(typed)", StringComparison.Ordinal));

    public void Dispose() => _folder.Delete(recursive: true);

    private static bool IsSolved(Moment moment) => moment.Task.All(t => t.Missing is null);

    private string Write(string text, string name = "slow.lesson")
    {
        var path = Path.Combine(_folder.FullName, name);
        File.WriteAllText(path, text.ReplaceLineEndings("\r\n"), new UTF8Encoding(encoderShouldEmitUTF8Identifier: true));
        return path;
    }

    [Theory]
    [MemberData(nameof(Numbers))]
    [Trait("Cost", "slow")]
    public void Only_the_right_answers_solve_a_lesson(int number)
    {
        var lesson = Lesson.All[number - 1];
        var isCorrectProtocol = number != 11 && lesson.Start.Split('\n')[0] is "protocol synod" or "protocol multipaxos"; // 11 wipes a disk

        Assert.True(lesson.Answers.Count(a => a.IsRight) >= 2 && lesson.Answers.Any(a => !a.IsRight));
        var stage = new Stage();
        Assert.False(IsSolved(stage.Play(lesson.Start, lesson.Goal)));
        foreach (var answer in lesson.Answers)
        {
            var end = stage.Play(lesson.Start + string.Join('\n', answer.Steps), lesson.Goal);
            Assert.All(end.Lines, l => Assert.Null(l.Problem));
            Assert.Equal((answer.Title, answer.IsRight), (answer.Title, IsSolved(end)));
            if (isCorrectProtocol) Assert.All(end.Invariants, i => Assert.Null(i.Problem));
        }
    }

    [Theory, Trait("Cost", "full")]
    [MemberData(nameof(Numbers))]
    public void Every_step_of_an_answer_is_a_button(int number)
    {
        var (lesson, stage) = (Lesson.All[number - 1], new Stage());
        foreach (var answer in Clickable(lesson))
            for (var i = 0; i < answer.Steps.Count; i++)
            {
                var (moment, step) = (stage.Play(lesson.Start + string.Join('\n', answer.Steps.Take(i))), answer.Steps[i]);
                var hands = moment.Hands.Concat(moment.Messages.SelectMany(m => m.Hands))
                    .Concat(moment.Nodes.SelectMany(n => n.Hands.Concat(n.Roles.SelectMany(r => r.Hands))));
                Assert.True(hands.Any(h => h.TakesValue ? step.StartsWith(h.Line, StringComparison.Ordinal) : step == h.Line), step);
            }
    }

    [Fact, Trait("Cost", "full")]
    public void A_wiped_disk_is_not_a_truncated_log()
    {
        var lesson = Lesson.All.Single(l => l.Id == "18-snapshots");

        var moment = new Stage().Play($"{lesson.Start}crash n3\nlose-disk n3\nrestart n3", lesson.Goal);

        Assert.NotNull(moment.Task[0].Missing);
    }

    [Fact]
    public void A_hint_continues_a_run_that_no_answer_begins_with()
    {
        var lesson = Lesson.All.Single(l => l.Id == "01-one-acceptor");
        var run = $"{lesson.Start}propose c1 -> p1 Q\ndeliver first c1 -> p1 Request(Q)\n";

        var solution = new HintSearch(lesson, CancellationToken.None).Find(run, lesson.Start.Count('\n'));

        Assert.Equal($"{run}run until quiet\ncrash a1\nrestart a1", string.Join('\n', solution));
    }

    [Theory, Trait("Cost", "full")]
    [InlineData("crash n2\ndeliver all\n", "")]
    [InlineData("crash n2\ndeliver all\n", "crash n1\ncrash n3\nlose-disk n1\nlose-disk n3\n")]
    public void A_hint_keeps_the_steps_after_which_a_repair_leads_to_the_goal(string repairable, string later)
    {
        var lesson = Lesson.All[7];

        var solution = new HintSearch(lesson, CancellationToken.None).Find(lesson.Start + repairable + later, lesson.Start.Count('\n'));

        Assert.StartsWith(lesson.Start + repairable, string.Join('\n', solution));
        Assert.True(IsSolved(new Stage().Play(string.Join('\n', solution), lesson.Goal)));
    }

    [Fact]
    [Trait("Cost", "full")]
    public void Exactly_the_six_splits_solve_lesson_2()
    {
        var (lesson, proposers) = (Lesson.All[1], Enumerable.Range(1, 3));
        var solved = from a in proposers
                     from b in proposers
                     from c in proposers
                     let steps = $"deliver p{a} -> a1\ndeliver p{b} -> a2\ndeliver p{c} -> a3"
                     where IsSolved(new Stage().Play(lesson.Start + steps, lesson.Goal))
                     select $"{a}{b}{c}";

        Assert.Equal(["123", "132", "213", "231", "312", "321"], solved);
    }

    [Fact]
    public void Every_beginning_plays_and_multi_paxos_has_a_leader()
    {
        foreach (var moment in Beginnings.All.Select(b => new Stage().Play(b.Text)))
        {
            Assert.All(moment.Lines, l => Assert.Null(l.Problem));
            Assert.Empty(moment.Messages);
        }
        Assert.True(IsSolved(new Stage().Play(Beginnings.MultiPaxos(5), ["l1 has active=yes"])));
    }

    [Fact]
    public async Task A_teachers_lesson_follows_the_course_and_can_be_checked()
    {
        var path = Write(Example);

        var lesson = new CourseFiles([_folder.FullName], []).Lessons[^1];
        Assert.Equal((Lesson.All.Count + 1, "A slow acceptor", "Week 3"), (lesson.Number, lesson.Title, lesson.Part));
        Assert.Equal(["A value is chosen.", "Acceptor a3 had not accepted it by then."], lesson.Checklist);
        var passed = await CommandLine.Run("play", "--lessons", path, "--check");
        Assert.Equal((0, $"{path}: ok, 1 right and 1 wrong answers\n"), (passed.Code, passed.Output));

        Write(Example.Replace("crash a1", "crash a3"));
        var failed = await CommandLine.Run("play", "--lessons", path, "--check");
        Assert.Equal((1, $"{path}:28: this wrong answer meets the goal\n"), (failed.Code, failed.Output));
    }

    [Theory]
    [InlineData("# A slow", "A slow", "1: expected a title")]
    [InlineData("part: Week 3", "place: soon", "2: \"soon\", expected a whole number")]
    [InlineData("## Task", "## Tusk", "7: \"Tusk\", expected one of Task, ")]
    [InlineData("## Goal", "## Task", "17: the section \"## Task\" appears twice")]
    [InlineData("learners l1", "lerners l1", "15: \"lerners\", expected one of ")]
    [InlineData("learners l1", "learners l1\ndeliver Prepare", "16: no pending message matches Prepare")]
    [InlineData("A value is chosen.\n", "", "18: expected a sentence")]
    [InlineData("not a3 accepts", "not a4 accepts", "21: \"a4\", expected one of c1, ")]
    [InlineData("a3 accepts $v", "A55 is violated", "21: \"A55\", expected one of one-value, ")]
    [InlineData("a3 accepts $v", "a3 receives Acept", "21: \"Acept\" is not a message")]
    [InlineData("while not a3 accepts $v", "and not a3 has acepted=X", "21: \"acepted\", expected one of promised, accepted")]
    [InlineData("crash a1", "crush a1", "29: \"crush\", expected one of ")]
    public async Task An_invalid_lesson_is_reported_with_its_line(string before, string after, string problem)
    {
        var path = Write(Example.Replace(before, after));

        var outcome = await CommandLine.Run("play", "--lessons", path, "--check");

        Assert.Equal(2, outcome.Code);
        Assert.StartsWith($"akkapaxos: {path}:{problem}", Assert.Single(outcome.ErrorLines));
    }

    [Fact]
    public void An_exercise_runs_the_students_class_once_it_is_loaded()
    {
        Assert.False(Lesson.All.Single(l => l.Exercise is not null).Exercise!.IsLoaded);

        var lesson = new CourseFiles([], [typeof(MyAcceptor).Assembly.Location]).Lessons.Single(l => l.Exercise is not null);

        Assert.True(lesson.Exercise!.IsLoaded);
        Assert.True(IsSolved(new Stage().Play($"{lesson.Start}propose c1 -> p1 X\nrun until quiet\npropose c2 -> p2 Y\nrun until quiet",
            ["one-value is violated"])));
    }
}
