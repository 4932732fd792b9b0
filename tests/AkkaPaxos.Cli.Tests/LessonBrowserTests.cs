using AkkaPaxos.Consensus;
using AkkaPaxos.Synod;
using AkkaPaxos.TestKit.Exercises;
using AkkaPaxos.TestKit.Scenarios;

namespace AkkaPaxos.Cli.Tests;

/// <summary>Plays the answers of each lesson through the page's controls, without typing commands.</summary>
[Collection(nameof(PlaygroundBrowser)), Trait("Cost", "full")]
public sealed class LessonBrowserTests(PlaygroundBrowser browser)
{
    public static TheoryData<int> Lessons() => [.. Lesson.All.Where(l => l.Exercise is null).Select(l => l.Number)];

    [TheoryWithBrowser, MemberData(nameof(Lessons))]
    public Task Lesson_accepts_the_right_answers_and_rejects_the_wrong_one(int number) => PlayAnswers(number);

    [FactWithBrowser]
    public async Task First_page_lists_the_lessons_and_counts_only_those_the_user_solved()
    {
        var lessons = Lesson.All.OrderBy(l => l.Place).ToList();
        await using var page = await browser.Open("");
        Assert.Equal(lessons.Select(l => l.Title), await page.Texts("#parts b"));
        Assert.Contains("accept-everything", await page.Texts("#wrong b"));

        await page.Click("#continue");
        await page.WaitFor("#playground:not([hidden]) #title", lessons[0].Title);
        await page.Click("#hints summary");
        Assert.Contains(lessons[0].Way[0], await page.Text("#hint"));
        await page.ClickSteps(lessons[0].Way);

        await page.Click("#next");
        await page.WaitFor("#goal", lessons[1].Checklist[0]);
        await page.Click("#solutions summary");
        await page.Click("#answers button");
        await page.WaitFor("#lines .later");
        await page.Tab.SelectAsync("#speed", "150");
        await page.Click("#play");
        await page.WaitFor("#solved");
        await page.ClickSteps("advance 100ms");

        await page.Click("#all");
        await page.WaitFor("#home:not([hidden]) #progress", $"1 of {lessons.Count} lessons solved"); // or the lesson could be reloaded
        await page.Tab.ReloadAsync();
        await page.WaitFor("#progress", $"1 of {lessons.Count} lessons solved");
        Assert.Equal([lessons[0].Title], await page.Texts("#parts .solved b"));
    }

    [TheoryWithBrowser]
    [InlineData(nameof(CorrectStudentAcceptor), true)]
    [InlineData(nameof(ReorderedStudentAcceptor), true)]
    [InlineData(nameof(ForgetfulStudentAcceptor), false)]
    public async Task Grade_passes_a_correct_acceptor_and_plays_a_counterexample_for_a_wrong_one(string className, bool isCorrect)
    {
        var lesson = Lesson.All.First(l => l.Exercise is not null);
        lesson = Exercise.Attach(lesson with { Exercise = lesson.Exercise! with { ClassName = className } }, [GetType().Assembly]);
        await using var server = await PlayServer.Start(0, null, lessons: [lesson]);
        await using var page = await browser.Open($"#lesson={lesson.Number}", server);
        await page.Tab.SelectAsync("#speed", "150");

        await page.Click("#grade");

        await (isCorrect ? page.WaitFor("#verdict", "Passed") : page.WaitFor("#broken", "Violated"));
        await page.Click("#all");
        await page.WaitFor("#progress", $"{(isCorrect ? 1 : 0)} of 1");
    }

    private async Task PlayAnswers(int number)
    {
        var lesson = Lesson.All[number - 1];
        Assert.True(lesson.Answers.Where(a => a.IsRight).DistinctBy(a => string.Join('\n', a.Steps)).Count() >= 2);
        Assert.Contains(lesson.Answers, a => !a.IsRight);
        await using var page = await browser.Open($"#lesson={number}");
        foreach (var (index, answer) in LessonTests.Clickable(lesson).Index())
        {
            Assert.Equal(0, await page.Count("#solved"));

            await (index % 2 == 0 ? page.ClickSteps(answer.Steps) : page.PressSteps(answer.Steps));

            Assert.Equal((answer.Title, answer.IsRight), (answer.Title, await page.Count("#solved") == 1));
            Assert.Equal(answer.IsRight, await page.Count("#goal .done") == lesson.Checklist.Count);
            await page.Click("#copy");
            await page.WaitFor("#say", "The scenario was copied.");
            var copied = await page.Tab.EvaluateExpressionAsync<string>("navigator.clipboard.readText()");
            Assert.Empty(ScenarioRun.Of(ScenarioFile.Parse("copied", copied)).Problems);
            await page.Click("#first");
            await page.WaitFor("#first:disabled");
        }
    }

    public class CorrectStudentAcceptor : ExerciseAcceptor
    {
        protected override AcceptorReply OnPrepare(Ballot ballot)
        {
            if (ballot < Promised) return AcceptorReply.Reject;
            Promised = ballot;
            Save();
            return AcceptorReply.Promise(Accepted);
        }

        protected override AcceptorReply OnAccept(Proposal proposal)
        {
            if (proposal.Ballot < Promised) return AcceptorReply.Reject;
            (Promised, Accepted) = (proposal.Ballot, proposal);
            Save();
            return AcceptorReply.Accept;
        }
    }

    /// <summary>Also correct: it rejects a Prepare that arrives after the Accept of the same ballot.</summary>
    public sealed class ReorderedStudentAcceptor : CorrectStudentAcceptor
    {
        protected override AcceptorReply OnPrepare(Ballot ballot) =>
            Accepted?.Ballot == ballot ? AcceptorReply.Reject : base.OnPrepare(ballot);
    }

    /// <summary>Wrong: its promises omit the accepted proposal.</summary>
    public sealed class ForgetfulStudentAcceptor : CorrectStudentAcceptor
    {
        protected override AcceptorReply OnPrepare(Ballot ballot) =>
            base.OnPrepare(ballot) == AcceptorReply.Reject ? AcceptorReply.Reject : AcceptorReply.Promise(null);
    }
}
