using System.Net.Http.Json;
using AkkaPaxos.Cli;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>The store's dashboard, open in Chromium during an outage and after it.</summary>
[Collection(Alone.Name)]
[Trait("Cost", "full"), Trait("Area", "etcd")]
public sealed class DashboardOutageTests : RealProcesses
{
    private const string Figures = "section:has(.figures)";

    [FactWithBrowser]
    public async Task Over_TLS_a_lone_survivor_marks_its_figures_and_they_recover_with_the_cluster()
    {
        using var cluster = new LocalCluster([.. Enumerable.Repeat(LocalHost.Loopback, 3)], Folder, withTls: true,
            [.. Pair, "akkapaxos.gateway.tls.require-client-certificate=off"]);
        cluster.StartAll();
        var leader = await cluster.WaitForLeader(Patience);
        foreach (var node in cluster.Nodes) await IsHealthy(node);
        var survivor = cluster.Nodes.First(node => node != leader);
        var others = cluster.Nodes.Where(node => node != survivor).ToList();
        await PutAsync(leader, 0);
        await using var browser = await BrowserPages.LaunchAsync();
        var page = await browser.OpenAsync(survivor.Endpoint);
        await page.HasAsync("keys\n1\n", Figures);
        await page.LacksAsync("stale", Figures);

        Signal(survivor, "STOP");
        await Until("the paused node is still reachable", async () => !await Reaches(leader, survivor));
        foreach (var keys in Enumerable.Range(1, 500).Chunk(10)) await Task.WhenAll(keys.Select(key => PutAsync(leader, key)));
        others.ForEach(LocalCluster.Kill);
        Signal(survivor, "CONT");
        await page.HasAsync("akkapaxos recover");
        await page.HasAsync("Possibly stale", Figures);
        Assert.Matches(@"\(this node\)\t.*\t\d+\tunknown\t", await page.TextAsync());

        LocalCluster.Kill(survivor);
        await page.HasAsync("No response");
        await page.HasAsync("Not current", Figures);
        cluster.Start(survivor);
        await page.HasAsync("Possibly stale", Figures);
        Assert.DoesNotContain("NaN", await page.TextAsync());

        others.ForEach(cluster.Start);
        await page.HasAsync("Healthy");
        await page.HasAsync("keys\n501\n", Figures);
        await page.HasAsync("now ", "section:has(#writes)");
        foreach (var mark in (string[])["NaN", "stale", "Not current", "last known", "unknown"]) await page.LacksAsync(mark);
        Assert.Matches(@"^(M[-\d.,L]+)+$", await page.EvaluateExpressionAsync<string>("$('writes').lastChild.getAttribute('d')"));
    }

    [FactWithBrowser]
    public async Task Without_a_majority_the_store_offers_no_stale_state_and_explains_why()
    {
        using var cluster = Cluster(3);
        cluster.StartAll();
        foreach (var node in cluster.Nodes) await IsHealthy(node);
        await PostAsync(cluster.Nodes[0], "/v3/auth/user/add", new { name = "root", password = "secret" });
        await PostAsync(cluster.Nodes[0], "/v3/auth/user/grant", new { user = "root", role = "root" });
        await PostAsync(cluster.Nodes[0], "/v3/auth/enable", new { });
        await using var browser = await BrowserPages.LaunchAsync();
        var page = await browser.OpenAsync($"{cluster.Nodes[0].Http.BaseAddress}#activity");
        await (await page.WaitForSelectorAsync("input[type=text]")).TypeAsync("root");
        await page.SignInAsync("secret");
        await page.HasAsync("Recent events");

        foreach (var node in cluster.Nodes.Skip(1)) LocalCluster.Kill(node);
        Assert.DoesNotContain("Show possibly stale state", await page.HasAsync("timed out", "#failure"));
        await page.HasAsync("Not current", "#view section");
        await page.PressAsync("Entities");
        Assert.DoesNotContain("Show possibly stale state", await page.HasAsync("root role cannot be checked", "#failure"));

        cluster.Start(cluster.Nodes[1]);
        await page.HasAsync("None.", "#view");
        Assert.Empty(await page.TextAsync("#failure"));
    }

    [FactWithBrowser]
    public async Task A_leader_whose_followers_die_names_no_other_node_and_a_catch_up_is_no_traffic()
    {
        using var cluster = Cluster(3);
        cluster.StartAll();
        var leader = await cluster.WaitForLeader(Patience);
        foreach (var node in cluster.Nodes) await IsHealthy(node);
        await using var browser = await BrowserPages.LaunchAsync();
        var page = await browser.OpenAsync($"{leader.Http.BaseAddress}");
        await page.HasAsync("Healthy");
        await page.EvaluateExpressionAsync("const headers = []; "
            + "new MutationObserver(() => headers.push($('state').innerText)).observe($('state'), { subtree: true, childList: true })");

        // These last too briefly for a poll to be sure of them.
        Assert.True(await page.EvaluateFunctionAsync<bool>("""
            async () => {
              const status = await poll(home, '/status'), metrics = await poll(home, '/metrics');
              showFigures({ ...status, notReady: 'it replays its log' }, metrics);
              showFigures(status, metrics);
              return points.at(-1).writes === undefined && judge({ ...status, problem: 'the read timed out' }).word === 'Unavailable';
            }
            """));

        foreach (var node in cluster.Nodes.Where(node => node != leader)) LocalCluster.Kill(node);
        await page.HasAsync("2 of 3 nodes must be running");
        Assert.DoesNotContain("Use another node", await page.EvaluateExpressionAsync<string>("headers.join()"));
    }

    private static Task PutAsync(LocalNode node, int key) => PostAsync(node, "/v3/kv/put", new { key = BitConverter.GetBytes(key) });

    private static Task PostAsync(LocalNode node, string path, object body) => Until($"{path} fails at node {node.Id}", async () =>
    {
        using var response = await node.Http.PostAsJsonAsync(path, body);
        return response.IsSuccessStatusCode;
    });
}
