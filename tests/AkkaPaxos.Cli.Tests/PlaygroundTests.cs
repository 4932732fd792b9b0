using System.Text.Json.Nodes;
using AkkaPaxos.TestKit.Playground;
using AkkaPaxos.TestKit.Runner;
using PuppeteerSharp;
using Xunit.Abstractions;

namespace AkkaPaxos.Cli.Tests;

/// <summary>The playground in a real browser, operated by mouse and keyboard.</summary>
[Collection(nameof(PlaygroundBrowser)), Trait("Cost", "full")]
public sealed class PlaygroundTests(PlaygroundBrowser browser, ITestOutputHelper output)
{
    private const int MaxPictureBytes = 300_000;
    private const string Synod = "#play=1";
    private const string MultiPaxos = "#play=2";

    // Three slots are executed, and the fourth is in progress.
    private static readonly string BusyCluster = PlaygroundPage.LinkTo(Beginnings.MultiPaxos(3) + """
        propose c -> r1 X
        run until quiet
        propose c -> r1 Y
        run until quiet
        crash n3
        propose c -> r1 Z
        run until quiet
        propose c -> r1 U
        deliver Request
        deliver Propose
        deliver l1 -> a1 Accept

        """);

    [FactWithBrowser]
    public async Task Shared_link_opens_the_same_state_in_another_browser()
    {
        await using var page = await browser.Open("#lesson=6");
        await page.ClickSteps("deliver all", "deliver all");
        await page.Click("#back");
        await page.WaitFor(".later");
        await page.Click("#link");
        await page.WaitFor("#say", "The link was copied.");
        var link = new Uri(await page.Tab.EvaluateExpressionAsync<string>("navigator.clipboard.readText()"));

        await using var other = await browser.Open(link.Fragment);

        foreach (var part in (string[])["#title", "#goal", "#lamps", "#chosen", "#messages", "#lines", ".later", "#roles", "#drawing"])
            Assert.Equal(await page.Text(part), await other.Text(part));
    }

    [FactWithBrowser]
    public async Task Shared_link_runs_only_after_it_is_accepted()
    {
        const string Runs = "performance.getEntriesByType('resource').filter(request => request.name.endsWith('/run')).length";
        await using var page = await browser.Visit(BusyCluster);
        Assert.Contains("crash n3", await page.Text("#shared:not([hidden]) pre"));
        Assert.Equal(0, await page.Tab.EvaluateExpressionAsync<int>(Runs));

        await page.Click("#accept");
        await page.WaitFor("#playground:not([hidden])");
        Assert.NotEqual(0, await page.Tab.EvaluateExpressionAsync<int>(Runs));
        await page.Tab.WaitForFunctionAsync("() => location.hash.includes('at=')"); // the page rewrites its address after a delay
        await page.Tab.ReloadAsync();
        await page.WaitFor("#playground:not([hidden])");

        // The consent does not cover another link in the same tab.
        await page.Tab.EvaluateFunctionAsync("link => { location.hash = link; }", PlaygroundPage.LinkTo(Beginnings.MultiPaxos(5)));
        await page.WaitFor("#shared:not([hidden])");
    }

    [FactWithBrowser]
    public async Task Corrupt_link_opens_the_first_page_with_an_explanation()
    {
        await using var page = await browser.Open("#run=abc");

        await page.WaitFor("#say", "The link is incomplete or corrupt.");
        Assert.Equal(1, await page.Count("#home:not([hidden])"));
    }

    [FactWithBrowser]
    public async Task Pressing_Enter_repeatedly_gets_a_value_chosen()
    {
        await using var page = await browser.Open(Synod);
        await page.PressSteps("propose c1 -> p1 X");
        await page.Tab.FocusAsync("#messages button");
        for (var lines = await page.Count("#lines li"); !(await page.Text("#chosen")).Contains("X is chosen under 1.1"); lines++)
        {
            await page.Tab.Keyboard.PressAsync("Enter");
            await page.WaitForCount("#lines li", lines + 1);
        }
    }

    [FactWithBrowser]
    public async Task Play_sends_a_request_in_a_fresh_run_and_explains_why_it_stops()
    {
        await using var page = await browser.Open(MultiPaxos);
        Assert.Contains("★ active", await page.Text("[data-node=n1]"));
        await page.Tab.SelectAsync("#speed", "150");

        await page.Click("#play");

        await page.WaitFor("#say", "No messages are in flight.");
        Assert.Equal(3, await page.Count("#grid .executed"));
    }

    [FactWithBrowser]
    public async Task Play_stops_at_the_step_that_violates_an_invariant()
    {
        await using var page = await OpenWrongDesign();
        await page.ClickSteps("propose c1 -> p1 X", "propose c2 -> p2 Y");

        await page.Click("#play");

        await page.WaitFor("#broken", "two values are chosen: X under 1.1 and Y under 1.2");
        Assert.Equal("Violated: Only one value is ever chosen.", await page.Text("#broken b"));
        Assert.Equal("Play", await page.Text("#play"));
        Assert.Equal(2, await page.Count("#lines .guilty"));
    }

    [FactWithBrowser]
    public async Task Invalid_command_is_rejected_and_the_run_is_kept()
    {
        await using var page = await browser.Open(Synod);
        await page.ClickSteps("propose c1 -> p1 X");
        foreach (var (line, problem) in new[]
        {
            ("crash a9", "run:7:7: \"a9\", expected one of"), ("deliver Promise", "no pending message matches Promise"),
            ("hello", "run:7:1: \"hello\", expected one of"),
        })
        {
            await page.Type(line);
            await page.WaitFor("#say", problem);
            Assert.Equal("propose c1 -> p1 X", await page.Text("#lines .at"));
        }
    }

    [FactWithBrowser]
    public async Task Messages_have_a_label_and_point_at_their_receiver()
    {
        await using var page = await browser.Open(Synod);

        await page.ClickSteps("propose c1 -> p1 X", "deliver first c1 -> p1 Request(X)", "deliver first p1 -> a2 Prepare(1.1)");

        Assert.Equal(["Prepare(1.1)", "Prepare(1.1)", "Promise(1.1, {null})"], await page.Texts("#labels text"));
        Assert.Equal(["a1", "a3", "p1"], await page.Tab.EvaluateExpressionAsync<string[]>(
            """
            [...document.querySelectorAll('.arrow')].map(arrow => {
              const tip = arrow.getPointAtLength(arrow.getTotalLength());
              return [...document.querySelectorAll('.node')].find(node => {
                const { x, y, width, height } = node.getBBox();
                return tip.x > x - 12 && tip.x < x + width + 12 && tip.y > y - 12 && tip.y < y + height + 12;
              }).dataset.node;
            })
            """));
    }

    [FactWithBrowser]
    public async Task Node_crashes_on_a_click_and_restarts_by_keyboard()
    {
        await using var page = await browser.Open(MultiPaxos);

        await page.Click("[data-node=n2]");
        await page.WaitFor("[data-node=n2].down");
        await page.Press("[data-node=n2]");
        await page.WaitFor("[data-node=n2]:not(.down):focus");

        Assert.Equal(["crash n2", "restart n2"], (await page.Texts("#lines button"))[^2..]);
    }

    [FactWithBrowser]
    public async Task Crashed_node_restarts_on_a_click_between_its_roles()
    {
        await using var page = await browser.Open(PlaygroundPage.LinkTo(Beginnings.MultiPaxos(3) + "crash n2\n"));
        await page.WaitFor("[data-node=n2].down");
        var frame = await (await page.Tab.QuerySelectorAsync("[data-node=n2] .frame")).BoundingBoxAsync();

        await page.Tab.Mouse.ClickAsync(frame.X + frame.Width - 10, frame.Y + 10);

        await page.WaitFor("[data-node=n2]:not(.down)");
    }

    [FactWithBrowser]
    public async Task Heartbeats_are_delivered_and_hidden_until_the_switch_shows_them()
    {
        await using var page = await browser.Open(MultiPaxos);

        await page.ClickSteps("advance 1s", "advance 1s");
        Assert.Equal(0, await page.Count("#labels .message, #messages li"));
        Assert.Contains("ballot 1.1", await page.Text("[data-node=n1]"));

        await page.Click("#heartbeats");
        await page.WaitFor("#lines .at", "show heartbeats");
        await page.ClickSteps("advance 100ms");
        Assert.Contains("2× Heartbeat(1.1)", await page.Texts("#labels text"));
    }

    [FactWithBrowser]
    public async Task Retransmissions_are_one_message_with_a_count()
    {
        await using var page = await browser.Open(MultiPaxos);

        await page.ClickSteps("crash n1", "advance 1s", "advance 1s", "advance 1s");

        var rows = await page.Texts("#messages .what");
        output.WriteLine(string.Join('\n', rows));
        Assert.Equal(rows.Distinct(), rows);
        Assert.InRange(rows.Length, 1, 12);
        Assert.Equal(rows.Length, await page.Count("#labels .message"));
        Assert.Contains(await page.Texts("#labels text"), label => label.Contains("× Prepare"));
    }

    [FactWithBrowser]
    public async Task Play_suggests_phase_1_if_there_is_no_leader()
    {
        await using var page = await browser.Open("#lesson=7");
        await page.Tab.SelectAsync("#speed", "150");

        await page.Click("#play");

        await page.WaitFor("#say", "No leader is active: start phase 1");
    }

    [FactWithBrowser]
    public async Task EPaxos_shows_only_its_own_roles_and_no_invariants_of_slots()
    {
        await using var page = await browser.Open(PlaygroundPage.LinkTo(
            "protocol multipaxos\nexperiment epaxos\nclients c\nnodes n1 n2 n3\npropose c -> r1 X\ndeliver Request\n"));

        Assert.Equal(["c", "r1", "r2", "r3"], await page.Texts(".role .name"));
        Assert.Contains("no read is stale", (await page.Texts("#lamps li"))[1]);
        Assert.Equal(["R3", "EP1", "EP2", "EP3", "EP4", "EP5", "EP6"], await page.Texts("#lamps small"));
        Assert.Equal(["PreAccept(R1.1, X, {})", "PreAccept(R1.1, X, {})"], await page.Texts("#labels text"));
    }

    [FactWithBrowser]
    public async Task A_candidate_is_labeled_and_Play_replaces_a_crashed_leader()
    {
        await using var page = await browser.Open(PlaygroundPage.LinkTo(
            "protocol multipaxos\nclients c\nnodes n1 n2 n3\nhide heartbeats\nelect l1\n"));
        await page.WaitFor("#scene", "phase 1");
        await page.Type("run until quiet");
        await page.Type("crash n1");
        await page.WaitFor("#scene", "crashed");
        await page.Tab.SelectAsync("#speed", "150");

        await page.Click("#play");

        await page.WaitFor("#scene", "★ active");
    }

    [TheoryWithBrowser]
    [InlineData("crash n3\npropose c -> r1 X\nrun until quiet\nrestart n3\n")]
    [InlineData("partition n3 | n1 n2\npropose c -> r1 X\nrun until quiet\nheal\n")]
    [InlineData("propose c -> r1 X\ndeliver Request\ndeliver Propose\ndrop all\n")]
    [InlineData("propose c -> r2 X\ndeliver Request\ndrop all\n")]
    public async Task Play_waits_until_every_replica_has_caught_up(string fault)
    {
        await using var page = await browser.Open(PlaygroundPage.LinkTo(Beginnings.MultiPaxos(3) + fault));
        await page.Tab.SelectAsync("#speed", "150");

        await page.Click("#play");

        await page.WaitFor("#say", "No messages are in flight.");
        Assert.Equal(3, await page.Count("#grid .executed"));
    }

    [FactWithBrowser]
    public async Task Play_waits_until_a_restarted_learner_has_learned_the_value()
    {
        await using var page = await browser.Open(PlaygroundPage.LinkTo(
            Beginnings.Synod("synod") + "crash l1\npropose c1 -> p1 X\nrun until quiet\nrestart l1\n"));
        await page.Tab.SelectAsync("#speed", "150");

        await page.Click("#play");

        await page.WaitFor("#say", "No messages are in flight.");
        Assert.Contains("chosen 1.1:X", await page.Text("[data-node=l1]"));
    }

    [FactWithBrowser]
    public async Task Scout_and_commander_are_drawn_below_their_leader_with_their_messages()
    {
        const string Senders = """
            [...document.querySelectorAll('.arrow')].map(arrow => {
              const tail = arrow.getPointAtLength(0);
              return [...document.querySelectorAll('.child')].find(child => {
                const { x, y, width, height } = child.querySelector('rect').getBBox();
                return tail.x > x - 12 && tail.x < x + width + 12 && tail.y > y - 12 && tail.y < y + height + 12;
              })?.querySelector('.name').textContent;
            })
            """;
        await using var page = await browser.Open("#lesson=8");

        await page.ClickSteps("elect l2");

        Assert.Equal(["commander", "slot 1: V · 0 votes"], await page.Texts("[data-node=n1] .child text"));
        Assert.Equal(["scout", "ballot 2.2 · 0 promises"], await page.Texts("[data-node=n2] .child text"));
        Assert.Equal(Enumerable.Repeat("commander", 3).Concat(Enumerable.Repeat("scout", 3)),
            await page.Tab.EvaluateExpressionAsync<string[]>(Senders));
        await page.ClickSteps("run until quiet");
        Assert.Equal(0, await page.Count(".child"));
    }

    [TheoryWithBrowser]
    [InlineData(3, 768)]
    [InlineData(3, 650)] // what a browser's toolbars leave of 768
    [InlineData(5, 768)]
    [InlineData(9, 768)]
    public async Task Newest_slot_of_the_log_grid_is_visible_without_scrolling(int nodes, int height)
    {
        var run = Beginnings.MultiPaxos(nodes) + string.Concat("ABCDEFGHI".Select(value => $"propose c -> r1 {value}\nrun until quiet\n"));
        await using var page = await browser.Open(PlaygroundPage.LinkTo(run), window: new() { Width = 1366, Height = height });
        await page.WaitFor("#grid td");

        Assert.Equal("Ichosen", await page.Tab.EvaluateExpressionAsync<string>(
            """
            (() => {
              const { right, bottom } = document.querySelector('#grid tr:last-child td:last-child').getBoundingClientRect();
              return document.elementFromPoint(right - 4, bottom - 2)?.closest('td')?.textContent;
            })()
            """));
    }

    [FactWithBrowser]
    public async Task Log_grid_marks_slots_in_a_snapshot_and_truncated_slots()
    {
        var lesson = Lesson.All.Single(l => l.Id == "18-snapshots");
        var untruncated = lesson.Start + string.Concat("XYZ".Select(value => $"propose c -> r1 {value}\nrun until quiet\n"));
        await using var page = await browser.Open(PlaygroundPage.LinkTo(untruncated));

        await page.ClickSteps("advance 100ms");
        Assert.Equal(4, await page.Count("[data-log=n1] .snapshot"));
        Assert.Equal(0, await page.Count("#grid .truncated"));

        await page.ClickSteps("advance 1s");

        Assert.Equal(4, await page.Count("[data-log=n1] .truncated"));
    }

    [FactWithBrowser]
    public async Task Logs_are_a_grid_of_nodes_by_slots()
    {
        await using var page = await browser.Open(BusyCluster);

        Assert.Equal(["Slot", "1", "2", "3", "4"], await page.Texts("#slots th"));
        Assert.Equal(["X 1.1executed", "Y 1.1executed", "Z 1.1executed", "U 1.1accepted"], await page.Texts("[data-log=n1] td"));
        Assert.Equal(["X 1.1accepted", "Y 1.1accepted", "", ""], await page.Texts("[data-log=n3] td"));
        Assert.Equal(["Xchosen", "Ychosen", "Zchosen", ""], await page.Texts("[data-log=Quorum] td"));
        Assert.DoesNotContain("1:1.1:X", await page.Text("#roles"));
    }

    [FactWithBrowser]
    public async Task Phone_layout_has_readable_text_large_controls_and_no_horizontal_scrolling()
    {
        var exercise = Lesson.All.First(l => l.Exercise is not null).Number;
        string[] fragments = ["", "#lesson=2", $"#lesson={exercise}", BusyCluster, PlaygroundPage.LinkTo(Beginnings.MultiPaxos(9))];
        foreach (var fragment in fragments)
        {
            await using var page = await browser.Open(fragment);
            await page.Tab.SetViewportAsync(new() { Width = 390, Height = 844, IsMobile = true, HasTouch = true });
            await page.WaitFor("main:not([hidden])");

            var sizes = await page.Tab.EvaluateExpressionAsync<double[]>(
                """
                (() => {
                  const visible = selector => [...document.querySelectorAll(selector)].filter(e => e.checkVisibility());
                  const fonts = visible('body *').filter(e => [...e.childNodes].some(n => n instanceof Text && n.data.trim()))
                    .map(e => parseFloat(getComputedStyle(e).fontSize) * (e.getScreenCTM?.().a ?? 1));
                  const controls = visible('button:not(#lines *), select, summary, a, .node').map(e => e.getBoundingClientRect())
                    .map(box => Math.min(box.width, box.height));
                  return [Math.min(...fonts), Math.min(...controls), document.documentElement.scrollWidth];
                })()
                """);

            Assert.InRange(sizes[0], 12, 16);
            Assert.InRange(sizes[1], 40, 60);
            Assert.Equal(390, sizes[2]);
        }
    }

    [FactWithBrowser]
    public async Task Find_plays_a_counterexample_on_a_fresh_wrong_design()
    {
        await using var page = await OpenWrongDesign();

        await page.Click("#find");

        await page.WaitFor("#broken", "two values are chosen");
        Assert.Contains("two values are chosen", await page.Text("#found"));
    }

    [FactWithBrowser]
    public async Task Find_can_be_canceled_and_states_its_bounds_if_it_finds_nothing()
    {
        await using var page = await browser.Open(Synod);
        await page.Click("#find");
        await page.WaitFor("#find", "Cancel");
        await page.Click("#find");
        await page.WaitFor("#find", "Find a run");
        Assert.Equal("", await page.Text("#found"));

        await page.Click("#find");
        await page.WaitFor("#find", "Cancel");
        await page.WaitFor("#find", "Find a run");

        // On an overloaded machine the time may be up before the first state.
        Assert.Matches("which is not a proof. Searched: .+|reached its limit", await page.Text("#found"));
    }

    [FactWithBrowser]
    public async Task Recording_is_played_to_its_violation()
    {
        var outcome = new SimulationCase(1) { Mutant = "decides-on-minority" }.Run(8);
        var recording = new Recording("a run", outcome.Diagram, (outcome.Violation!.Invariant, "the problem"));
        await using var server = await PlayServer.Start(0, null, _ => Task.FromResult(recording));
        await using var page = await browser.Open("", server);
        await page.Tab.SelectAsync("#speed", "150");

        await page.Click("#play");

        await page.WaitFor("#broken", "the problem");
        Assert.Equal(outcome.Drawing, await page.Text("#drawing"));
        Assert.Contains(await page.Texts("#lines button"), step => step.Contains(" -> "));
        Assert.Equal(0, await page.Count("#stage [data-line]"));
    }

    /// <summary>Unchanged elements are reused, so ten times the messages must not take ten times the script time.</summary>
    [FactWithBrowser]
    public async Task A_step_takes_little_more_script_with_200_messages_in_flight_than_with_20()
    {
        var (few, many) = (await ScriptTimeOfAStep(1), await ScriptTimeOfAStep(10));
        output.WriteLine($"script of a step: {few:0.0} ms with 20 messages in flight, {many:0.0} ms with 200");

        Assert.True(many < 5 * few, $"{many:0.0} ms with 200 messages, {few:0.0} ms with 20");
    }

    /// <summary>With AKKAPAXOS_REWRITE=1 this test updates the picture in the documentation.</summary>
    [FactWithBrowser]
    public async Task Documentation_has_a_picture_of_the_page()
    {
        await using var page = await browser.Open(BusyCluster);
        await page.ClickSteps("elect l2");
        await page.Tab.EvaluateExpressionAsync("scrollTo(0, 0)");
        await page.Tab.Mouse.MoveAsync(0, 0);
        var picture = await page.Tab.ScreenshotDataAsync();
        var file = Repository.PathOf("docs", "images", "playground.png");
        if (Environment.GetEnvironmentVariable("AKKAPAXOS_REWRITE") == "1") await File.WriteAllBytesAsync(file, picture);

        Assert.InRange(picture.Length, 10_000, MaxPictureBytes);
        Assert.InRange(new FileInfo(file).Length, 10_000, MaxPictureBytes);
    }

    /// <summary>The median CPU time in ms for rendering a step, while each proposer has messages in flight to 20 acceptors.</summary>
    private async Task<double> ScriptTimeOfAStep(int proposers)
    {
        const int Steps = 15;
        var names = Enumerable.Range(1, proposers).Select(i => $"p{i}").ToList();
        await using var page = await browser.Open(PlaygroundPage.LinkTo($"""
            protocol synod
            clients c1
            proposers {string.Join(' ', names)}
            acceptors {string.Join(' ', Enumerable.Range(1, 20).Select(i => $"a{i}"))}
            learners l1

            """ + string.Concat(names.Select(name => $"elect {name}\n"))));
        await page.WaitForCount("#messages li", 20 * proposers);
        await page.Tab.Tracing.StartAsync(new TracingOptions { Categories = ["v8.execute"] });
        for (var i = 0; i < Steps; i++)
        {
            var before = await page.Count("#lines li");
            await page.Tab.EvaluateExpressionAsync("document.querySelector('#messages button').click()");
            await page.WaitForCount("#lines li", before + 1);
        }
        var trace = JsonNode.Parse(await page.Tab.Tracing.StopAsync())!;
        // The page is rendered in the microtask that follows the server's response; other microtasks are short.
        var times = trace["traceEvents"]!.AsArray().Where(e => $"{e!["name"]}" == "RunMicrotasks" && e["tdur"] is not null)
            .Select(e => (double)e!["tdur"]! / 1000).OrderDescending().Take(Steps).ToList();
        return times[Steps / 2];
    }

    /// <summary>Opens the design in which acceptors accept everything from the first page, with fast playback.</summary>
    private async Task<PlaygroundPage> OpenWrongDesign()
    {
        var page = await browser.Open("");
        await page.Click($"#wrong a[href='#play={Beginnings.All.ToList().FindIndex(b => b.Title.Contains("accept-everything")) + 1}']");
        await page.WaitFor("#lines", "protocol accept-everything");
        await page.Tab.SelectAsync("#speed", "150");
        return page;
    }
}
