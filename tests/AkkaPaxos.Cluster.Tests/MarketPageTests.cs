using PuppeteerSharp;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>The live page of the Market sample in Chromium, on three processes.</summary>
[Collection(Alone.Name)]
[Trait("Circle", "outer")]
public sealed class MarketPageTests : RealProcesses
{
    [FactWithBrowser]
    public async Task The_page_follows_an_order_without_reloading_through_a_restart_and_a_kill()
    {
        using var cluster = new MarketCluster(3, OwnAddress, Folder, await SampleNode.BuildAsync("Market"));
        var server = cluster.Nodes[0];
        server.Settings = ["--Market:Hold=01:00:00", $"--webroot={Repository.PathOf("samples", "Market", "wwwroot")}"];
        await cluster.StartAsync(cluster.Nodes);
        await cluster.PostAsync("/products/tea/10/at/5");
        await cluster.PostAsync($"/wallets/ann/deposit/20?key={Guid.NewGuid()}");
        await using var browser = await Puppeteer.LaunchAsync(new LaunchOptions
        {
            ExecutablePath = Browsers.Chromium,
            Args = ["--no-sandbox", "--no-proxy-server"],
            Timeout = (int)Patience.TotalMilliseconds,
        });

        var page = await browser.NewPageAsync();
        await page.GoToAsync($"http://{server.Local.Endpoint}/");
        await ShowsAsync(page, "stage", "New");
        await page.ClickAsync("#place");
        await ShowsAsync(page, "stage", "Reserved");

        await server.StopAsync("TERM", TimeSpan.FromSeconds(25)); // the host would wait 30 s for an open request
        await ShowsAsync(page, "stage", "Connecting");
        await cluster.StartAsync(server);
        await ShowsAsync(page, "stage", "Reserved");
        await page.ClickAsync("#pay");
        await ShowsAsync(page, "stage", "Paid");
        await Eventually.Holds(() => cluster.MailedReceipts().Any());
        await ShowsAsync(page, "receipt", $"Receipt {cluster.MailedReceipts().First().Id}");
        Assert.Equal(15, await cluster.GetAsync<int>("/wallets/ann"));

        // This order is placed through another node, which has a short hold.
        page = await browser.NewPageAsync();
        await page.GoToAsync($"http://{server.Local.Endpoint}/#unpaid");
        await ShowsAsync(page, "stage", "New");
        await cluster.PostAsync("/orders/unpaid/tea/for/ann", cluster.Nodes[1]);
        await cluster.Nodes[1].StopAsync("KILL", Patience);
        await ShowsAsync(page, "stage", "Expired");
        await Until("the stock is not released", async () => await cluster.GetAsync<int>("/products/tea") == 9);
    }

    private static Task ShowsAsync(IPage page, string id, string expected)
    {
        var shown = "";
        return Until(() => $"the page shows the {id} \"{shown}\" instead of \"{expected}\"",
            async () => (shown = await page.EvaluateExpressionAsync<string>($"document.getElementById('{id}').value")) == expected);
    }
}
