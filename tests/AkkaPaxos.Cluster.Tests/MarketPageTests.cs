using PuppeteerSharp;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>The live page and the dashboard of the Market sample in Chromium, on three processes.</summary>
[Collection(Alone.Name)]
[Trait("Cost", "full"), Trait("Area", "market")]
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
        await using var browser = await LaunchAsync();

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

    [FactWithBrowser]
    public async Task An_operator_finds_a_parked_payment_retries_it_at_the_wallet_and_sees_the_order_become_paid()
    {
        const string Customer = "<img src=x onerror=alert(1)>&ann";
        var (id, wallet) = (Uri.EscapeDataString(Customer), $"/wallets/{Uri.EscapeDataString(Customer)}");
        using var cluster = new MarketCluster(3, OwnAddress, Folder, await SampleNode.BuildAsync("Market"));
        var server = cluster.Nodes[0];
        server.Settings = ["--Market:Hold=01:00:00"];
        await cluster.StartAsync(cluster.Nodes);
        foreach (var path in (string[])["/products/tea/10/at/5", $"{wallet}/deposit/20", $"{wallet}/frozen/true",
            $"/orders/7/tea/for/{id}"])
            await cluster.PostAsync(path);
        await Until("the order is not reserved", async () => await cluster.PostAsync("/orders/7/pay") == "true");
        await using var browser = await LaunchAsync();
        var page = await browser.NewPageAsync();
        await page.GoToAsync($"http://{server.Local.Endpoint}/paxos");

        await ClickAsync(page, "Entities");
        await SignInAsync("wrong");
        await HasAsync(page, "the admin token is wrong");
        await SignInAsync(await File.ReadAllTextAsync(server.TokenFile));
        await ClickAsync(page, "Order 7");
        await HasAsync(page, "\"Paying\"");
        await HasAsync(page, "System.InvalidOperationException: the wallet is frozen");
        await ClickAsync(page, $"Wallet {Customer}");
        await HasAsync(page, "frozen\ttrue");
        await cluster.PostAsync($"{wallet}/frozen/false", cluster.Nodes[1]);
        await HasAsync(page, "frozen\tfalse");
        await ClickAsync(page, "Retry");
        await HasAsync(page, "Transfer was retried");
        await ClickAsync(page, "Order 7");
        await HasAsync(page, "\"Paid\"");
        Assert.Null(await page.QuerySelectorAsync("img"));

        foreach (var node in cluster.Nodes[1..]) await node.StopAsync("KILL", Patience);
        await ClickAsync(page, "Show possibly stale state");
        await HasAsync(page, "Possibly stale");
        await ClickAsync(page, "Activity");
        await HasAsync(page, "became unreachable");
        Assert.DoesNotMatch(@"NaN|undefined|\d{9}", await page.EvaluateExpressionAsync<string>("document.body.innerText"));

        async Task SignInAsync(string token)
        {
            await (await page.WaitForSelectorAsync("input[type=password]")).TypeAsync(token);
            await ClickAsync(page, "Sign in");
        }
    }

    private static Task<IBrowser> LaunchAsync() => Puppeteer.LaunchAsync(new LaunchOptions
    {
        ExecutablePath = Browsers.Chromium,
        Args = ["--no-sandbox", "--no-proxy-server"],
        Timeout = (int)Patience.TotalMilliseconds,
    });

    private static Task ClickAsync(IPage page, string label) => Until($"the page has no link or button \"{label}\"",
        () => page.EvaluateFunctionAsync<bool>(
            "label => [...document.querySelectorAll('a, button')].some(found => found.textContent === label && !found.click())", label));

    private static Task HasAsync(IPage page, string expected)
    {
        var text = "";
        return Until(() => $"the page lacks {expected}: {text}",
            async () => (text = await page.EvaluateExpressionAsync<string>("document.body.innerText")).Contains(expected));
    }

    private static Task ShowsAsync(IPage page, string id, string expected)
    {
        var shown = "";
        return Until(() => $"the page shows the {id} \"{shown}\" instead of \"{expected}\"",
            async () => (shown = await page.EvaluateExpressionAsync<string>($"document.getElementById('{id}').value")) == expected);
    }
}
