using System.Net;
using AkkaPaxos.Kv;
using Google.Protobuf;

namespace AkkaPaxos.Cli.Tests;

/// <summary><c>akkapaxos play --live</c> on a real node.</summary>
[Collection(nameof(PlaygroundBrowser)), Trait("Cost", "full")]
public sealed class LiveViewBrowserTests(PlaygroundBrowser browser) : NodeTestBase
{
    private const string Raft = """
        akkapaxos.role { replica = "AkkaPaxos.Experiments.Raft.RaftServer, AkkaPaxos.Experiments", leader = none, acceptor = none }
        """;

    [FactWithBrowser]
    public Task Live_view_opens_at_the_latest_write_with_the_grid_of_logs() => WhileNodeRuns(async () =>
    {
        await Cli("put color red", "put shape <b>\nround", "role add later");
        await using var served = await ServeLiveView();

        await using var page = await browser.Visit(served.Address);

        Assert.Contains("put color=red", await page.Text("[data-log=n1]"));
        Assert.Equal("put shape=<b>·round 1.1executed", await page.Text("[data-log=n1] td:last-child"));
        Assert.Contains("put color=red", await page.Text("#drawing"));
        await page.GoToStep(-1);
        Assert.Contains("RoleAdd", await page.Text("[data-log=Quorum]"));
    });

    [FactWithBrowser]
    public Task Raft_opens_at_the_latest_write_and_explains_the_missing_grid() => WhileNodeRuns(Config(Raft), async () =>
    {
        await Cli("put color red", "put shape round", "role add later");
        await using var served = await ServeLiveView();

        await using var page = await browser.Visit(served.Address);

        Assert.Contains("put shape=round", await page.Text("#lines .at"));
        Assert.Contains("Request([put color=red])", await page.Text("#lines"));
        Assert.Contains("no grid of logs", await page.Text("#text"));
    });

    [FactWithBrowser]
    public async Task After_a_restart_the_text_names_the_slots_that_are_shown()
    {
        await WhileNodeRuns(() => Cli("put color red"));
        await WhileNodeRuns(async () =>
        {
            await Cli("put shape round");
            await using var served = await ServeLiveView();

            await using var page = await browser.Visit(served.Address);

            Assert.StartsWith($"Slots {(await page.Texts("#slots th"))[1]} to ", await page.Text("#text"));
        });
    }

    [FactWithBrowser]
    public Task Keys_and_values_reach_only_a_caller_who_may_read_them() => WhileNodeRuns(async () =>
    {
        using var http = new HttpClient();
        var both = new TxnRequest { Success = { Put("/app/shared"), Put("/vault/shared") } };
        using var written = await http.PostAsync($"http://{Endpoint}/v3/kv/txn", new StringContent(KvJson.Format(both)));
        await Cli("put /app/color crimson", "put /vault/pin 9-9-9", "put /inbox/note psst", "del /vault/older",
            "user add root:hush", "user grant-role root root", "role add app", "role grant-permission app read --prefix /app/",
            "role grant-permission app write --prefix /inbox/", "user add ann:hers", "user grant-role ann app", "auth enable");

        var root = await Shown("--user", "root:hush");
        Assert.All(["/app/color=crimson", "/vault/pin=9-9-9", "delete /vault/older", "UserAdd"], text => Assert.Contains(text, root));
        Assert.Contains("[txn put /app/shared=1; put /vault/shared=1]", root);
        Assert.DoesNotMatch(@"hush|hers|\$2", root);

        var ann = await Shown("--user", "ann:hers");
        Assert.Contains("/app/color=crimson", ann);
        Assert.Contains("[txn put /app/shared=1]", ann);
        Assert.DoesNotMatch("vault|9-9-9|inbox|psst|UserAdd", ann);

        foreach (var stranger in (string[])[await Shown(), await Shown("--user", "ann:wrong")])
        {
            Assert.Contains("Keys and values are hidden", stranger);
            Assert.Contains("Accept(", stranger);
            Assert.DoesNotMatch("/app/|crimson|vault|9-9-9|inbox|psst|UserAdd", stranger);
        }
        Assert.Contains("access control is on, so pass --user", await Shown());
        Assert.DoesNotContain("--user", await Shown("--user", "ann:wrong"));
        Assert.DoesNotContain("crimson", await http.GetStringAsync($"http://{Endpoint}/trace?from=1&to=100"));
    });

    [FactWithBrowser]
    public Task Another_site_and_another_local_user_get_no_values() => WhileNodeRuns(async () =>
    {
        await Cli("put color crimson");
        await using var served = await ServeLiveView();
        var commands = $"http://{Endpoint}/trace/commands?from=1&to=100";
        using var http = new HttpClient();
        Assert.Contains("crimson", await http.GetStringAsync(new Uri(served.Address, "course")));
        Assert.Contains("crimson", await http.GetStringAsync(commands));

        using var guessed = await http.GetAsync(new Uri(served.Address, "/course"));
        http.DefaultRequestHeaders.Add("Origin", "http://paxos.example");
        using var crossSite = await http.GetAsync(commands);

        Assert.Equal((HttpStatusCode.Forbidden, HttpStatusCode.Forbidden), (guessed.StatusCode, crossSite.StatusCode));
        Assert.DoesNotContain(served.Address.AbsolutePath, await guessed.Content.ReadAsStringAsync());
    });

    private static RequestOp Put(string key) =>
        new() { RequestPut = new() { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8("1") } };

    private Task<ServedPlayground> ServeLiveView(params string[] options) =>
        ServedPlayground.Start(["play", "--live", "--endpoints", Endpoint, .. options]);

    /// <summary>All text of the page at the end of the recording.</summary>
    private async Task<string> Shown(params string[] options)
    {
        await using var served = await ServeLiveView(options);
        await using var page = await browser.Visit(served.Address);
        await page.GoToStep(-1);
        return await page.Text("#playground");
    }

    private async Task Cli(params string[] commands)
    {
        foreach (var command in commands) Assert.Equal("", (await CommandLine.Run([.. command.Split(' '), "--endpoints", Endpoint])).Error);
    }
}
