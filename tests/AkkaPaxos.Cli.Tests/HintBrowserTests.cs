using Xunit.Abstractions;

namespace AkkaPaxos.Cli.Tests;

/// <summary>Hints lead to a lesson's goal from wherever the student is.</summary>
[Collection(nameof(PlaygroundBrowser)), Trait("Cost", "full")]
public sealed class HintBrowserTests(PlaygroundBrowser browser, ITestOutputHelper output)
{
    private const int MaxHints = 40;

    [FactWithBrowser]
    public async Task Hint_continues_after_a_click_on_the_request()
    {
        await using var page = await browser.Open("#lesson=1");
        await page.ClickSteps("propose c1 -> p1 X", "deliver first c1 -> p1 Request(X)");

        Assert.EndsWith("A good next step: run until quiet", await ReadHint(page));
    }

    [FactWithBrowser]
    public async Task Hint_undoes_only_the_steps_that_made_the_goal_unreachable()
    {
        await using var page = await browser.Open("#lesson=2");
        await page.ClickSteps("deliver first p3 -> a3 Accept(1.3, Z)", "deliver first p3 -> a1 Accept(1.3, Z)");

        await ReadHint(page);

        Assert.Contains("deliver first p3 -> a3", await page.Text("#hint button"));
    }

    [TheoryWithBrowser, MemberData(nameof(LessonBrowserTests.Lessons), MemberType = typeof(LessonBrowserTests))]
    public async Task Lesson_is_solved_by_clicking_messages_and_then_following_hints(int number)
    {
        await using var page = await browser.Open($"#lesson={number}");
        // No sample answer has this value, or delivers the newest messages first.
        if (await page.Count("#messages li") == 0)
            await page.ClickSteps($"{(await Lines(page, "#asks [data-line^=propose]"))[0][..^1]}Q");
        for (var clicks = 0; clicks < 3 && await Lines(page, "#messages button:first-of-type") is [.., var newest]; clicks++)
            await page.ClickSteps(newest);

        for (var hints = 0; await page.Count("#solved") == 0; hints++)
        {
            output.WriteLine(await ReadHint(page));
            Assert.InRange(hints, 0, MaxHints);
            if (await page.Count("#hint button") == 0)
            {
                await page.ClickSteps(Assert.Single(await page.Texts("#hint code")));
                continue;
            }
            Assert.Equal(0, hints); // a hint never leads to a dead end
            await page.Click("#hint button");
            await page.WaitFor("#lines .later");
        }

        Assert.Equal("Solved.", await page.Text("#solved"));
    }

    /// <summary>Opens the hint if it is closed, and waits for its text.</summary>
    private static async Task<string> ReadHint(PlaygroundPage page)
    {
        if (await page.Count("#hints[open]") == 0) await page.Click("#hints summary");
        await page.WaitFor("#hint:not([aria-busy=true], :empty)");
        return await page.Text("#hint");
    }

    private static Task<string[]> Lines(PlaygroundPage page, string selector) => page.Tab.EvaluateFunctionAsync<string[]>(
        "selector => [...document.querySelectorAll(selector)].map(control => control.dataset.line)", selector);
}
