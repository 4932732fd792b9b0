using System.Text.RegularExpressions;
using PuppeteerSharp;
using PuppeteerSharp.Input;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>The dashboard of three Market processes marks what is not current, and a click acts only on what it was aimed at.</summary>
[Collection(Alone.Name)]
[Trait("Cost", "full"), Trait("Area", "market")]
public sealed class MarketDashboardTests : MarketBrowserTestBase
{
    [FactWithBrowser]
    public async Task A_section_with_selected_text_is_marked_once_it_is_outdated()
    {
        const string State = "#view section";
        await Market.StartAsync(Market.Nodes);
        await DepositAsync("ann", 5);
        var page = await OpenAsync("entity?type=Wallet&id=ann");
        await page.HasAsync("balance\t5");
        await page.EvaluateExpressionAsync("getSelection().selectAllChildren(document.querySelector('#view td'))");
        for (var polls = 0; polls < 2; polls++) await page.WaitForResponseAsync(response => response.Url.Contains("/entities/show"));
        Assert.DoesNotContain("selected", await page.TextAsync(State));

        await DepositAsync("ann", 500);
        await page.HasAsync("\"Amount\":500");
        await page.HasAsync("Not current while text is selected", State);
        Assert.Equal("balance", await page.EvaluateExpressionAsync<string>("`${getSelection()}`.trim()"));

        await page.EvaluateExpressionAsync("getSelection().removeAllRanges()");
        Assert.DoesNotContain("Not current", await page.HasAsync("balance\t505", State));
    }

    [FactWithBrowser]
    public async Task A_list_from_an_outage_fills_in_afterwards_and_has_a_time_a_position_and_links_back()
    {
        await Market.StartAsync(Market.Nodes);
        await Task.WhenAll(Enumerable.Range(100, 120).Select(id => DepositAsync($"w{id}", 1)));
        await LoseMajorityAsync();
        var page = await OpenAsync("entities?type=Wallet");
        Assert.DoesNotContain("No entity matches", await page.HasAsync("The result lacks"));

        await Market.StartAsync(Market.Nodes[1..]);
        await page.LacksAsync("The result lacks");
        var first = await page.HasAsync("Wallet w100");
        var count = Regex.Count(first, "Wallet w"); // a page may be short
        Assert.Matches($@"Page 1: {count} entities, read at \d{{4}}-", first);
        await page.PressAsync("Next page");
        Assert.Matches($"Page 2: \\d+ entities after \"w{99 + count}\"", await page.HasAsync("Page 2"));
        await page.PressAsync("Next page");
        await page.HasAsync("Page 3");
        await page.PressAsync("Previous page");
        await page.HasAsync("Page 2");
        await page.PressAsync("First page");
        await page.HasAsync("Page 1");

        // A complete list is not polled, because that wakes its groups.
        await DepositAsync("ann", 1);
        Assert.DoesNotContain("Wallet ann", await page.HasAsync("Not current", "#view"));
        await page.PressAsync("Refresh");
        await page.HasAsync("Wallet ann");
        await page.GoToAsync(DashboardUrl("entities?type=Wallet&prefix=x"));
        await page.HasAsync("No entity matches");

        string[] ids = ["y", "y ", "y z", "y  z", "y\u00a0z", "y\\u00a0z"];
        foreach (var id in ids) await DepositAsync(Uri.EscapeDataString(id), 1);
        await page.GoToAsync(DashboardUrl("entities?type=Wallet&prefix=y"));
        var names = Regex.Matches(await page.HasAsync($"{ids.Length} entities"), "Wallet (.*)\t.*\t").Select(row => row.Groups[1].Value);
        Assert.Equivalent((string[])["y", "\"y \"", "y z", "\"y \\u0020z\"", "\"y\\u00a0z\"", "\"y\\\\u00a0z\""], names, strict: true);
        await page.PressAsync("Wallet \"y \"");
        await page.HasAsync("Wallet \"y \"", "#view section:has([data-label=name]) h2");
    }

    [FactWithBrowser]
    public async Task The_advice_claims_only_what_the_page_knows()
    {
        await Market.StartAsync(Market.Nodes);
        var page = await Browser.OpenAsync(DashboardUrl(""));
        await page.HasAsync("Healthy");
        foreach (var part in (string[])["#todo li", "#who", "#nodes td"])
        {
            await page.EvaluateFunctionAsync("part => getSelection().selectAllChildren(document.querySelector(part))", part);
            for (var polls = 0; polls < 2; polls++) await page.WaitForResponseAsync(response => response.Url.Contains("/metrics"));
            Assert.NotEmpty(await page.EvaluateExpressionAsync<string>("`${getSelection()}`"));
        }
        await ChangeReceiptsAsync("pause");
        Assert.DoesNotContain("No action needed", await page.HasAsync("SendReceipt is paused", "header"));
        await ChangeReceiptsAsync("resume");
        Assert.DoesNotContain("paused", await page.HasAsync("No action needed", "header"));

        await Server.KillAsync();
        var advice = await page.HasAsync("No response", "header");
        Assert.DoesNotContain("No node is reachable", advice);
        Assert.Contains($"{DashboardUrl("").TrimEnd('#')} does not answer", advice);
        Assert.Contains("Other nodes may still be serving", advice);
        await page.HasAsync("Not current", "#placed-nodes");

        await Market.StartAsync(Server);
        await page.HasAsync("Healthy");
        await page.LacksAsync("Not current");
        await LoseMajorityAsync();
        await page.HasAsync("groups unavailable");
        Assert.DoesNotContain("keep serving", await page.HasAsync("placement group does not answer"));
        Assert.Equal(1, Regex.Count(await page.HasAsync("with their data", "header"), "with their data"));

        async Task ChangeReceiptsAsync(string action) => Assert.True(await page.EvaluateFunctionAsync<bool>(
            "async (url, token) => (await fetch(url, { method: 'POST', headers: { 'akkapaxos-admin-token': token } })).ok",
            $"/paxos/outbox/{action}?type=SendReceipt", await File.ReadAllTextAsync(Server.TokenFile)));
    }

    [FactWithBrowser]
    public async Task An_action_changes_only_the_item_that_was_aimed_at_and_the_result_names_it_in_view()
    {
        const int Orders = 12;
        await Market.StartAsync(Market.Nodes);
        await Market.PostAsync("/products/tea/100/at/5");
        await DepositAsync("ann", 100);
        await Market.PostAsync("/wallets/ann/frozen/true");
        for (var order = 1; order < Orders; order++) await ParkAsync(order);
        var page = await OpenAsync("entities");
        await HasRowsAsync(Orders - 1);
        var focused = await page.TextAsync($"{Row(5)} a");
        await page.FocusAsync($"{Row(5)} button");
        await ParkAsync(Orders);
        await HasRowsAsync(Orders);
        Assert.Equal(("Retry", focused), (await page.TextAsync("button:focus"), await page.TextAsync("tr:has(:focus) a")));
        await Market.PostAsync("/wallets/ann/frozen/false");
        var (changes, questions) = (0, new List<string>());
        page.Request += (_, sent) => changes += sent.Request.Url.Contains("/outbox/") ? 1 : 0;
        page.Dialog += (_, asked) =>
        {
            questions.Add(asked.Dialog.Message);
            _ = asked.Dialog.Accept();
        };

        var retried = await ClickRepeatedlyAsync("Retry", "retried");
        await HasRowsAsync(Orders - 1);
        var discarded = await ClickRepeatedlyAsync("Discard", "discarded");
        await HasRowsAsync(Orders - 2);
        Assert.NotEqual(retried, discarded);
        Assert.Contains(discarded, Assert.Single(questions));
        Assert.Equal(95, await Market.GetAsync<int>("/wallets/ann"));

        // A row is pushed away from a resting pointer, and then from one that is on its way.
        await page.EvaluateExpressionAsync("scrollTo(0, 0)");
        await AimAsync($"{Row(2)} button");
        var (first, second) = (await BoxAsync(1), await BoxAsync(2));
        await PushRowsAsync(second.Y - first.Y);
        await TwoPollsAsync();
        await ClickInVainAsync();
        await page.EvaluateExpressionAsync("{ const frozen = performance.now(); performance.now = () => frozen; }");
        await PushRowsAsync(0);
        await page.HoverAsync($"{Row(2)} button");
        await ClickInVainAsync();
        await page.EvaluateExpressionAsync("delete performance.now");

        // A button that moves but stays under the pointer acts.
        var aimed = await page.TextAsync($"{Row(2)} a");
        await AimAsync($"{Row(2)} button");
        await PushRowsAsync(2);
        await ClickAsync(1);
        await page.HasAsync($"{aimed} to Wallet ann: Transfer was retried", "#outcome");
        await page.Mouse.MoveAsync(0, 0);
        await HasRowsAsync(Orders - 3);

        // The focus does not pass to the row that takes the place of a retried one.
        aimed = await page.TextAsync($"{Row(1)} a");
        await page.FocusAsync($"{Row(1)} button");
        await page.Keyboard.PressAsync("Enter");
        await page.HasAsync($"{aimed} to Wallet ann: Transfer was retried", "#outcome");
        await HasRowsAsync(Orders - 4);
        Assert.StartsWith("Parked", await page.TextAsync("section:focus h2"));
        Assert.Equal(4, changes);

        // A finger leaves its hover behind.
        await page.EvaluateExpressionAsync("scrollTo(0, 0)");
        await TwoPollsAsync();
        await page.TapAsync($"{Row(1)} button");
        await HasRowsAsync(Orders - 5);

        static string Row(int position) => $"#view tbody tr:nth-child({position})";

        async Task ParkAsync(int order)
        {
            await Market.PostAsync($"/orders/{order}/tea/for/ann");
            await Until("the order is not reserved", async () => await Market.PostAsync($"/orders/{order}/pay") == "true");
        }

        async Task<BoundingBox> BoxAsync(int row) => await (await page.QuerySelectorAsync($"{Row(row)} button")).BoundingBoxAsync();

        Task PushRowsAsync(decimal pixels) =>
            page.EvaluateFunctionAsync("pixels => { document.querySelector('header').style.paddingTop = `${pixels}px`; }", pixels);

        async Task TwoPollsAsync()
        {
            for (var polls = 0; polls < 2; polls++) await page.WaitForResponseAsync(response => response.Url.Contains("/entities/stuck"));
        }

        // Polls are at least a second apart, and a button must have been in its place for that long.
        async Task AimAsync(string button)
        {
            await page.HoverAsync(button); // scrolls
            await page.Mouse.MoveAsync(0, 0);
            await page.HasAsync("Some work is parked", "header");
            await TwoPollsAsync();
            await page.HoverAsync(button);
        }

        async Task ClickInVainAsync()
        {
            var before = changes;
            await page.EvaluateExpressionAsync("document.querySelector('#outcome').textContent = ''");
            await ClickAsync(1);
            await page.HasAsync("click was ignored", "#outcome");
            Assert.Equal(before, changes);
        }

        Task HasRowsAsync(int count) => Until($"the list does not have {count} parked items",
            async () => (await page.QuerySelectorAllAsync("#view tbody .actions")).Length == count);

        // The later clicks come when the list has been read again: the second of a double click, and then a separate one.
        async Task<string> ClickRepeatedlyAsync(string label, string result)
        {
            var (order, before) = (await page.TextAsync($"{Row(9)} a"), changes);
            await AimAsync($"{Row(9)} button:{(label == "Retry" ? "first" : "last")}-child");
            await ClickAsync(1);
            await page.HasAsync($"was {result}", "#outcome");
            await TwoPollsAsync();
            Assert.StartsWith(result, await page.TextAsync(Row(9)));
            await ClickAsync(2);
            await ClickAsync(1);
            await page.WaitForResponseAsync(response => response.Url.Contains("/entities/stuck"));
            Assert.Equal(before + 1, changes);
            Assert.StartsWith($"{order} to Wallet ann: Transfer was {result}", await page.TextAsync("#outcome"));
            Assert.True(await (await page.QuerySelectorAsync("#outcome")).IsIntersectingViewportAsync());
            await page.Mouse.MoveAsync(0, 0);
            return order;
        }

        async Task ClickAsync(int count)
        {
            await page.Mouse.DownAsync(new ClickOptions { Count = count });
            await page.Mouse.UpAsync(new ClickOptions { Count = count });
        }
    }

    private string DashboardUrl(string view) => UrlOf($"/paxos#{view}");

    private Task<string> DepositAsync(string wallet, int amount) =>
        Market.PostAsync($"/wallets/{wallet}/deposit/{amount}?key={Guid.NewGuid()}");

    private async Task<IPage> OpenAsync(string view)
    {
        var page = await Browser.OpenAsync(DashboardUrl(view));
        await page.SignInAsync(await File.ReadAllTextAsync(Server.TokenFile));
        return page;
    }
}
