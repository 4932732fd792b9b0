using AkkaPaxos.TestKit.Playground;
using AkkaPaxos.TestKit.Runner;

namespace AkkaPaxos.Cli.Tests;

/// <summary>Exported runs in a real browser, opened from a file while the browser is offline.</summary>
[Collection(nameof(PlaygroundBrowser)), Trait("Cost", "full")]
public sealed class ExportBrowserTests(PlaygroundBrowser browser) : IDisposable
{
    private const string End = "This is the end of the run.";

    private readonly string _folder = Directory.CreateTempSubdirectory().FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [FactWithBrowser]
    public async Task Exported_scenario_plays_by_itself_with_its_scout_and_commander()
    {
        const string Markup = "</script><b>ü";
        var file = Path.Combine(_folder, "run.scenario");
        File.WriteAllText(file, $"# {Markup}\n{Beginnings.MultiPaxos(3)}note {Markup}\npropose c -> r1 X\nrun until quiet\n");

        await using var page = await Export(file);

        await page.WaitFor(".child.scout");
        await page.Tab.SelectAsync("#speed", "600");
        await page.WaitFor(".child.commander");
        await page.WaitFor("#say", End);
        Assert.Equal(Markup, await page.Text("#text"));
        Assert.Equal(3, await page.Count("#grid .executed"));
        Assert.Equal((await CommandLine.Run("scenario", "draw", file)).Output, await page.Text("#drawing"));
        Assert.Equal(0, await page.Count("#stage [data-line]"));

        await page.Click("#play");
        await page.WaitForCount("#grid .executed", 0);
    }

    [FactWithBrowser]
    public async Task Exported_scenario_stops_at_its_violation()
    {
        await using var page = await Export(Repository.PathOf("tests", "AkkaPaxos.Scenarios", "choosing", "conflicting-choices.scenario"));
        await page.Tab.SelectAsync("#speed", "150");

        await page.WaitFor("#broken", "two values are chosen");

        Assert.Equal(["deliver p1 -> a1 a2 Accept", "deliver p2 -> a2 a3 Accept"], await page.Texts("#lines .guilty"));
        await page.WaitFor("#play", "Play");
    }

    [FactWithBrowser]
    public async Task Export_button_saves_the_run_of_a_lesson()
    {
        await using var playground = await browser.Open("#lesson=8");
        await playground.ClickSteps("run until quiet", "crash n1");

        await using var page = await Export(playground);

        await page.WaitFor("#say", End);
        Assert.Equal("Leader, scout and commander", await page.Text("#title"));
        Assert.Equal(await playground.Text("#grid"), await page.Text("#grid"));
    }

    [FactWithBrowser]
    public async Task Export_button_saves_a_simulated_run()
    {
        var outcome = new SimulationCase(1) { Mutant = "decides-on-minority" }.Run(8);
        var recording = new Recording("a run", outcome.Diagram, (outcome.Violation!.Invariant, "the problem"));
        await using var server = await PlayServer.Start(0, null, _ => Task.FromResult(recording));
        await using var playground = await browser.Open("", server);

        await using var page = await Export(playground);

        await page.WaitFor("#broken", "the problem");
        Assert.Equal(outcome.Drawing, await page.Text("#drawing"));
    }

    private async Task<PlaygroundPage> Export(string scenario)
    {
        var file = Path.Combine(_folder, "page.html");
        Assert.Equal(0, (await CommandLine.Run("scenario", "export", scenario, "--out", file)).Code);
        return await browser.OpenFile(file);
    }

    private async Task<PlaygroundPage> Export(PlaygroundPage playground)
    {
        var file = Path.Combine(_folder, "run.html");
        await browser.Download(playground, "#export", file);
        var page = await browser.OpenFile(file);
        await page.Tab.SelectAsync("#speed", "150");
        return page;
    }
}
