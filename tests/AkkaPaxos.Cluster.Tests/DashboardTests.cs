using System.Net.Http.Json;
using System.Text.RegularExpressions;
using AkkaPaxos.Cli;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>What a node's page shows in a real browser.</summary>
[Trait("Cost", "process"), Trait("Area", "etcd")]
public sealed partial class DashboardTests : RealProcesses
{
    [FactWithBrowser]
    [Trait("Cost", "full")]
    public async Task It_says_whether_the_cluster_serves_what_to_do_and_how_far_each_member_is()
    {
        using var cluster = Cluster(3);
        cluster.StartAll();
        var leader = await cluster.WaitForLeader(Patience);
        foreach (var one in cluster.Nodes)
            foreach (var other in cluster.Nodes) await Until($"node {one.Id} does not reach node {other.Id}", () => Reaches(one, other));
        using (var put = await leader.Http.PostAsJsonAsync("/v3/kv/put", new { key = "Zm9v", value = "YmFy" }))
            put.EnsureSuccessStatusCode();
        LocalNode shown = null!;
        var page = "";
        // While a busy machine starts the nodes the lead may move once more.
        await Until(() => $"the page of node {shown.Id} does not say that node {leader.Id} leads: {page}", async () =>
        {
            leader = await cluster.WaitForLeader(Patience);
            shown = cluster.Nodes.First(n => n != leader);
            page = await Page(shown);
            return page.Contains($"\nHealthy\nGroup default, as seen by node {shown.Id}: node {leader.Id} is the leader.",
                StringComparison.Ordinal);
        });
        var gone = cluster.Nodes.Last(n => n != leader);
        Assert.Contains("No action needed.", page);
        Assert.Matches($@"\n{leader.Id} leader \d+ – {Regex.Escape(leader.Http.BaseAddress!.ToString().TrimEnd('/'))}", page);
        Assert.Matches($@"\n{shown.Id} \(this node\) follower \d", page);
        Assert.Matches(@"keys 1\n", page);
        Assert.Matches(@"durability full\n", page);

        LocalCluster.Kill(gone);
        await Until($"node {shown.Id} still reaches node {gone.Id}", async () => !await Reaches(shown, gone));
        page = await Page(shown);
        Assert.Contains($"\n{gone.Id} unreachable ", page);
        Assert.Contains("\nDegraded: 1 node down\n", page);
        Assert.Contains($"Restart node {gone.Id}. If it is permanently lost: akkapaxos member replace {gone.Id} ", page);
        Assert.Contains("Do not stop another node, or writes will fail.", page);

        LocalCluster.Kill(leader);
        await Until($"node {shown.Id} still reaches node {leader.Id}", async () => !await Reaches(shown, leader));
        page = await Page(shown);
        Assert.Contains("\nUnavailable\n", page);
        Assert.Contains($"Restart node {leader.Id}.", page);
        Assert.Contains("2 of 3 nodes must be running", page);
    }

    /// <summary>The text of a node's page once its script has looked a few times, a line for each row.</summary>
    private async Task<string> Page(LocalNode node)
    {
        using var browser = Programs.Start(Folder,
        [
            Browsers.Chromium, "--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage",
            $"--user-data-dir={Folder}/browser", "--no-first-run", "--disable-background-networking", "--disable-component-update",
            "--disable-sync", "--virtual-time-budget=5000", "--dump-dom", $"{node.Http.BaseAddress}",
        ]);
        var page = Rows().Replace((await browser.ReadToEndAsync()).Output, "\n");
        return Spaces().Replace(Tags().Replace(page, " "), " ").Replace("\n ", "\n").Replace(" \n", "\n");
    }

    [GeneratedRegex(@"\s*(<tr>|</div>|</p>|</h1>)\s*")]
    private static partial Regex Rows();

    [GeneratedRegex("<[^>]*>")]
    private static partial Regex Tags();

    [GeneratedRegex(" +")]
    private static partial Regex Spaces();
}
