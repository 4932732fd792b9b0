using System.Buffers.Text;
using System.Collections.Concurrent;
using System.IO.Compression;
using System.Text;
using System.Text.Json.Nodes;
using AkkaPaxos.TestKit.Scenarios;
using PuppeteerSharp;
using Xunit.Abstractions;

namespace AkkaPaxos.Cli.Tests;

/// <summary>The playground in a real browser, played by clicks and by keyboard.</summary>
public sealed class PlaygroundTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const int Patience = 120_000; // ms; a busy machine takes its time
    private const int MostBytes = 120_000; // of a picture in the documentation

    private readonly ConcurrentQueue<string> _errors = new();
    private PlayServer _server = null!;
    private IBrowser _browser = null!;

    public async Task InitializeAsync()
    {
        if (!File.Exists(Browsers.Chromium)) return; // the tests are skipped
        _server = await PlayServer.Start(0, Beginnings.Synod("synod"));
        _browser = await Puppeteer.LaunchAsync(new LaunchOptions
        {
            ExecutablePath = Browsers.Chromium,
            Args = ["--no-sandbox"],
            Timeout = Patience,
            ProtocolTimeout = Patience,
            DefaultViewport = new ViewPortOptions { Width = 1280, Height = 720 },
        });
    }

    public async Task DisposeAsync()
    {
        if (_browser is not null) await _browser.DisposeAsync();
        if (_server is not null) await _server.DisposeAsync();
        Assert.Empty(_errors);
    }

    [TheoryWithBrowser]
    [InlineData(5)]
    [OuterData(1)]
    [OuterData(2)]
    [OuterData(3)]
    [OuterData(4)]
    [OuterData(6)]
    [OuterData(7)]
    [OuterData(8)]
    [OuterData(9)]
    [OuterData(10)]
    [OuterData(11)]
    [OuterData(12)]
    [Trait("Circle", "outer")]
    public async Task A_lesson_is_played_to_its_end(int number)
    {
        var page = await Open($"#lesson={number}");
        Assert.Null(await page.QuerySelectorAsync("#solved"));
        var isClicked = false;
        foreach (var line in Lesson.All[number - 1].Way) await Do(page, line, isClicked = !isClicked);
        await page.WaitForSelectorAsync("#solved");

        await page.ClickAsync("#back");
        await page.WaitForSelectorAsync("#solved", new() { Hidden = true });
        await Press(page, "#forward");
        await page.WaitForSelectorAsync("#solved");

        await page.ClickAsync("#copy");
        await Says(page, "#say", "The scenario was copied.");
        var copied = await page.EvaluateExpressionAsync<string>("navigator.clipboard.readText()");
        Assert.Empty(ScenarioRun.Of(ScenarioFile.Parse("copied", copied)).Problems);
    }

    [FactWithBrowser]
    [Trait("Circle", "outer")]
    public async Task A_link_made_in_one_browser_opens_in_another_with_the_same_state()
    {
        var page = await Open("#lesson=6");
        await Do(page, "deliver all", true);
        await Do(page, "deliver all", true);
        await page.ClickAsync("#back");
        await Says(page, "#drawing", "Prepare(1.2)");
        await page.WaitForFunctionAsync("() => document.querySelector('.later') && location.hash.includes('run=')");
        await page.ClickAsync("#link");
        await Says(page, "#say", "The link was copied.");
        var link = new Uri(await page.EvaluateExpressionAsync<string>("navigator.clipboard.readText()"));

        var other = await Open(link.Fragment);

        foreach (var part in (string[])["#title", "#goal", "#lamps", "#chosen", "#messages", "#lines", ".later", "#roles", "#drawing"])
            Assert.Equal(await Text(page, part), await Text(other, part));
    }

    [FactWithBrowser]
    [Trait("Circle", "outer")]
    public async Task Enter_again_and_again_has_a_value_chosen()
    {
        var page = await Open("");
        await Press(page, "button[data-line='propose c1 -> p1 X']");
        await page.WaitForSelectorAsync("#messages button");
        await page.FocusAsync("#messages button");
        for (var lines = await Count(page); !(await Text(page, "#chosen")).Contains("X is chosen under 1.1"); lines++)
        {
            await page.Keyboard.PressAsync("Enter");
            await page.WaitForFunctionAsync("lines => document.querySelectorAll('#lines li').length > lines", lines);
        }
    }

    [FactWithBrowser]
    [Trait("Circle", "outer")]
    public async Task A_wrong_design_stops_at_the_step_that_breaks_it()
    {
        var page = await OpenWrongDesign();
        await page.SelectAsync("#speed", "150");
        await page.ClickAsync("#play");

        await Says(page, "#broken", "two values are chosen: X under 1.1 and Y under 1.2");
        Assert.Equal("Play", await Text(page, "#play"));
        Assert.Equal(2, (await page.QuerySelectorAllAsync("#lines .guilty")).Length);
    }

    [FactWithBrowser]
    [Trait("Circle", "outer")]
    public async Task A_line_that_is_none_is_refused_and_the_run_stays()
    {
        var page = await Open("");
        await Do(page, "propose c1 -> p1 X", true);
        foreach (var (line, problem) in new[]
        {
            ("crash a9", "run:7:7: \"a9\", expected one of"), ("deliver Promise", "no pending message matches Promise"),
            ("hello", "run:7:1: \"hello\", expected one of"),
        })
        {
            await Type(page, line);
            await Says(page, "#say", problem);
            Assert.Equal("propose c1 -> p1 X", await Text(page, "#lines .at"));
        }
    }

    [FactWithBrowser]
    [Trait("Circle", "outer")]
    public async Task The_explorer_plays_what_it_finds()
    {
        var page = await OpenWrongDesign();
        await page.ClickAsync("#find");
        await Says(page, "#say", "Found: ");
        // Two lines may have the same text, so their places are compared.
        const string At = "[...document.querySelectorAll('#lines > *')].findIndex(l => l.querySelector('.at'))";
        while (await page.QuerySelectorAsync("#forward:enabled") is not null)
        {
            var at = await page.EvaluateExpressionAsync<int>(At);
            await page.ClickAsync("#forward");
            await page.WaitForFunctionAsync($"at => {At} !== at", at);
        }
        Assert.Contains("two values are chosen", await Text(page, "#broken"));
    }

    /// <summary>What has not changed stays as it is: ten times the messages may not take ten times the script.</summary>
    [FactWithBrowser]
    [Trait("Circle", "outer")]
    public async Task A_step_takes_little_more_script_with_200_messages_in_flight_than_with_20()
    {
        var (few, many) = (await ScriptOfAStep(1), await ScriptOfAStep(10));
        output.WriteLine($"script of a step: {few:0.0} ms with 20 messages in flight, {many:0.0} ms with 200");

        Assert.True(many < 5 * few, $"{many:0.0} ms with 200 messages, {few:0.0} ms with 20");
    }

    /// <summary>With AKKAPAXOS_REWRITE=1 the documentation gets this picture.</summary>
    [FactWithBrowser]
    [Trait("Circle", "outer")]
    public async Task The_documentation_has_a_picture_of_it()
    {
        var page = await Open("");
        string[] run = ["propose c1 -> p1 X", "deliver Request", "deliver Prepare", "deliver Promise", "deliver p1 -> a1 Accept",
            "propose c2 -> p2 Y", "deliver Request"];
        foreach (var line in run) await Do(page, line, false);
        await page.EvaluateExpressionAsync("document.activeElement.blur()");
        await page.EvaluateExpressionAsync("Promise.all(document.getAnimations().map(a => a.finished))");
        await page.SetViewportAsync(new() { Width = 1280, Height = 550 }); // down to the end of the stage
        var picture = await page.ScreenshotDataAsync();
        var file = Repository.PathOf("docs", "lab", "playground.png");
        if (Environment.GetEnvironmentVariable("AKKAPAXOS_REWRITE") == "1") await File.WriteAllBytesAsync(file, picture);

        Assert.InRange(picture.Length, 10_000, MostBytes);
        Assert.InRange(new FileInfo(file).Length, 10_000, MostBytes);
    }

    /// <summary>
    /// The processor time in ms that the script takes of the frame which shows a step, while each of some proposers has a message on its
    /// way to each of 20 acceptors: the median of 15 steps.
    /// </summary>
    private async Task<double> ScriptOfAStep(int proposers)
    {
        const int Steps = 15;
        var page = await Open("");
        var names = Enumerable.Range(1, proposers).Select(i => $"p{i}").ToList();
        var run = $"""
            protocol synod
            clients c1
            proposers {string.Join(' ', names)}
            acceptors {string.Join(' ', Enumerable.Range(1, 20).Select(i => $"a{i}"))}
            learners l1

            """ + string.Concat(names.Select(name => $"elect {name}\n"));
        await page.EvaluateFunctionAsync("run => { location.hash = `run=${run}`; }", Packed(run));
        await page.WaitForFunctionAsync("count => document.querySelectorAll('#messages li').length === count", 20 * proposers);
        await page.Tracing.StartAsync(new TracingOptions { Categories = ["v8.execute"] });
        for (var i = 0; i < Steps; i++)
        {
            var before = await Count(page);
            await page.EvaluateExpressionAsync("document.querySelector('#messages button').click()");
            await page.WaitForFunctionAsync("before => document.querySelectorAll('#lines li').length > before", before);
        }
        var trace = JsonNode.Parse(await page.Tracing.StopAsync())!;
        // The page is drawn when the server's answer has come, which is a microtask; the others are short.
        var took = trace["traceEvents"]!.AsArray().Where(e => $"{e!["name"]}" == "RunMicrotasks" && e["tdur"] is not null)
            .Select(e => (double)e!["tdur"]! / 1000).OrderDescending().Take(Steps).ToList();
        return took[Steps / 2];
    }

    /// <summary>A run as a link has it.</summary>
    private static string Packed(string run)
    {
        using var bytes = new MemoryStream();
        using (var deflate = new DeflateStream(bytes, CompressionLevel.Optimal)) deflate.Write(Encoding.UTF8.GetBytes(run));
        return Base64Url.EncodeToString(bytes.ToArray());
    }

    /// <summary>Opens the page with acceptors that accept everything, of which two clients want different values.</summary>
    private async Task<IPage> OpenWrongDesign()
    {
        var page = await Open("");
        await page.SelectAsync("#begin", $"run {Beginnings.All.ToList().FindIndex(b => b.Title == "Incorrect design: accept-everything")}");
        await Says(page, "#lines", "protocol accept-everything");
        await Do(page, "propose c1 -> p1 X", true);
        await Do(page, "propose c2 -> p2 Y", true);
        return page;
    }

    /// <summary>Opens the page in a browser that knows nothing of the others.</summary>
    private async Task<IPage> Open(string fragment)
    {
        var context = await _browser.CreateBrowserContextAsync();
        await context.SetPermissionAsync(_server.Address.TrimEnd('/'),
            new PermissionEntry { Permission = new() { Name = "clipboard-read" }, State = PermissionState.Granted });
        var page = await context.NewPageAsync();
        page.DefaultTimeout = Patience;
        page.PageError += (_, error) => _errors.Enqueue(error.Message);
        await page.EmulateFocusedPageAsync(true);
        await page.GoToAsync($"{_server.Address}{fragment}");
        await page.WaitForSelectorAsync("#lines button");
        return page;
    }

    private static Task<string> Text(IPage page, string selector) =>
        page.EvaluateFunctionAsync<string>("selector => document.querySelector(selector)?.textContent ?? ''", selector);

    private static Task<int> Count(IPage page) => page.EvaluateExpressionAsync<int>("document.querySelectorAll('#lines li').length");

    /// <summary>Waits until an element has a text in it.</summary>
    private static Task Says(IPage page, string selector, string text) => page.WaitForFunctionAsync(
        "(selector, text) => document.querySelector(selector)?.textContent.includes(text)", selector, text);

    private static async Task Press(IPage page, string selector)
    {
        await page.FocusAsync(selector);
        await page.Keyboard.PressAsync("Enter");
    }

    private static async Task Type(IPage page, string line)
    {
        await page.Locator("#line").FillAsync(line);
        await Press(page, "#line");
    }

    /// <summary>Does what a line says: by the button that has it where there is one, else by typing it.</summary>
    private static async Task Do(IPage page, string line, bool byClick)
    {
        var before = await Count(page);
        // A value is typed, and then whoever is to get it is clicked.
        if (line.Split(' ') is ["propose", var client, _, _, var value])
            await page.Locator($"[aria-label='Value proposed by {client}']").FillAsync(value);
        var button = $"button[data-line='{line}']";
        if (await page.QuerySelectorAsync(button) is null) await Type(page, line);
        else if (byClick) await page.Locator(button).ClickAsync();
        else await Press(page, button);
        await page.WaitForFunctionAsync(
            """
            (before, line) => document.querySelectorAll('#lines li').length > before
                && document.querySelector('#lines .at')?.textContent === line
            """, before, line);
    }
}
