using PuppeteerSharp;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>The live page and the dashboard of the Market sample in Chromium, on three processes.</summary>
[Collection(Alone.Name)]
[Trait("Cost", "full"), Trait("Area", "market")]
public sealed class MarketPageTests : MarketBrowserTestBase
{
    [FactWithBrowser]
    public async Task The_page_follows_an_order_without_reloading_through_a_restart_and_a_kill()
    {
        await Market.StartAsync(Market.Nodes);
        await Market.PostAsync("/products/tea/10/at/5");
        await Market.PostAsync($"/wallets/ann/deposit/20?key={Guid.NewGuid()}");

        var page = await Browser.OpenAsync(UrlOf("/"));
        await ShowsAsync(page, "stage", "New");
        await page.ClickAsync("#place");
        await ShowsAsync(page, "stage", "Reserved");

        await Server.StopAsync("TERM", TimeSpan.FromSeconds(25)); // the host would wait 30 s for an open request
        await ShowsAsync(page, "stage", "Connecting");
        await Market.StartAsync(Server);
        await ShowsAsync(page, "stage", "Reserved");
        await page.ClickAsync("#pay");
        await ShowsAsync(page, "stage", "Paid");
        await Eventually.Holds(() => Market.MailedReceipts().Any());
        await ShowsAsync(page, "receipt", $"Receipt {Market.MailedReceipts().First().Id}");
        Assert.Equal(15, await Market.GetAsync<int>("/wallets/ann"));

        // This order is placed through another node, which has a short hold.
        page = await Browser.OpenAsync(UrlOf("/#unpaid"));
        await ShowsAsync(page, "stage", "New");
        await Market.PostAsync("/orders/unpaid/tea/for/ann", Market.Nodes[1]);
        await Market.Nodes[1].KillAsync();
        await ShowsAsync(page, "stage", "Expired");
        await Until("the stock is not released", async () => await Market.GetAsync<int>("/products/tea") == 9);
    }

    [FactWithBrowser]
    public async Task An_operator_finds_a_parked_payment_retries_it_at_the_wallet_and_sees_the_order_become_paid()
    {
        const string Customer = "<img src=x onerror=alert(1)>&ann";
        var (id, wallet) = (Uri.EscapeDataString(Customer), $"/wallets/{Uri.EscapeDataString(Customer)}");
        await Market.StartAsync(Market.Nodes);
        foreach (var path in (string[])["/products/tea/10/at/5", $"{wallet}/deposit/20", $"{wallet}/frozen/true",
            $"/orders/7/tea/for/{id}"])
            await Market.PostAsync(path);
        await Until("the order is not reserved", async () => await Market.PostAsync("/orders/7/pay") == "true");
        var page = await Browser.OpenAsync(UrlOf("/paxos"));

        await page.PressAsync("Entities");
        await page.SignInAsync("wrong");
        await page.HasAsync("the admin token is wrong");
        await page.SignInAsync(await File.ReadAllTextAsync(Server.TokenFile));
        await page.PressAsync("Order 7");
        await page.HasAsync("\"Paying\"");
        await page.HasAsync("System.InvalidOperationException: the wallet is frozen");
        await page.PressAsync($"Wallet {Customer}");
        await page.HasAsync("frozen\ttrue");
        await Market.PostAsync($"{wallet}/frozen/false", Market.Nodes[1]);
        await page.HasAsync("frozen\tfalse");
        await page.PressAsync("Retry");
        await page.HasAsync("Transfer was retried");
        await page.PressAsync("Order 7");
        await page.HasAsync("\"Paid\"");
        Assert.Null(await page.QuerySelectorAsync("img"));

        await LoseMajorityAsync();
        await page.PressAsync("Show possibly stale state");
        await page.HasAsync("Possibly stale");
        await page.PressAsync("Activity");
        await page.HasAsync("became unreachable");
        Assert.DoesNotMatch(@"NaN|undefined|\d{9}", await page.TextAsync());
    }

    [FactWithBrowser]
    public async Task The_page_shows_the_order_in_its_address_with_its_customer_in_any_number_of_windows()
    {
        await Market.StartAsync(Market.Nodes);
        foreach (var path in (string[])["/products/rum/10/at/5", "/wallets/bob/deposit/20", "/orders/1/rum/for/bob"])
            await Market.PostAsync(path);
        var page = await Browser.OpenAsync(UrlOf("/#1"));
        await ShowsAsync(page, "stage", "Reserved");
        await ShowsAsync(page, "customer", "bob");
        await ShowsAsync(page, "product", "rum");
        Assert.Null(await page.QuerySelectorAsync("input:enabled"));
        await page.ClickAsync("#pay");
        await page.HasAsync("Receipt ");

        await page.GoToAsync(UrlOf("/#2"));
        await ShowsAsync(page, "stage", "New");
        await ShowsAsync(page, "receipt", "");

        // A browser has six connections to a server.
        for (var order = 3; order < 10; order++)
            await ShowsAsync(await Browser.OpenAsync(UrlOf($"/#{order}")), "stage", "New");
        await page.BringToFrontAsync();
        await page.ClickAsync("#place");
        await ShowsAsync(page, "stage", "Reserved");
    }

    [FactWithBrowser]
    public async Task A_payment_without_a_majority_is_shown_as_unknown_until_the_order_has_moved_on()
    {
        await Market.StartAsync(Market.Nodes);
        foreach (var path in (string[])["/products/tea/10/at/5", "/wallets/a%2Fb/deposit/20", "/wallets/a%252Fb/deposit/7"])
            await Market.PostAsync(path);
        var page = await Browser.OpenAsync(UrlOf("/"));
        Assert.NotNull(await page.QuerySelectorAsync("meta[name=viewport]"));
        await ShowsAsync(page, "stage", "New");
        await page.EvaluateExpressionAsync("document.getElementById('customer').value = 'a/b'");
        await page.ClickAsync("#place");
        await ShowsAsync(page, "price", "Price 5");
        await ShowsAsync(page, "customer", "a/b");

        await LoseMajorityAsync();
        await page.ClickAsync("#pay");
        await page.HasAsync("Sending the payment");
        Assert.Null(await page.QuerySelectorAsync("#pay:enabled"));
        await page.HasAsync("may still go through");

        await Market.StartAsync(Market.Nodes[1..]);
        await Until("the order is not paid", async () =>
        {
            await page.EvaluateExpressionAsync("document.getElementById('pay').click()");
            return await page.TextAsync("#stage") == "Paid";
        });
        await ShowsAsync(page, "call", "");
        Assert.Equal((15, 7), (await Market.GetAsync<int>("/wallets/a%2Fb"), await Market.GetAsync<int>("/wallets/a%252Fb")));
    }

    private static Task ShowsAsync(IPage page, string id, string expected)
    {
        var shown = "";
        return Until(() => $"the page shows the {id} \"{shown}\" instead of \"{expected}\"",
            async () => (shown = await page.EvaluateExpressionAsync<string>($"document.getElementById('{id}').value")) == expected);
    }
}
