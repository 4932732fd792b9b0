using AkkaPaxos.Hosting;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;
using Microsoft.AspNetCore.Builder;
using PuppeteerSharp;

namespace AkkaPaxos.Cli.Tests;

/// <summary>How <c>akkapaxos status</c> and a web service's dashboard show the versions of state machines.</summary>
public sealed class VersionDisplayTests : WebServiceTestBase
{
    public sealed class Bills : Orders, IVersionedStateMachine
    {
        public int Version => 2;

        public void Upgrade(int fromVersion, AppliedAt at)
        {
        }
    }

    protected override string More => $"groups.bills.state-machine = \"{typeof(Bills).FullName}, AkkaPaxos.Cli.Tests\"";

    private async Task StartAtVersion2()
    {
        await Start(map: app =>
        {
            app.Use((context, next) =>
            {
                context.Response.Headers.ContentSecurityPolicy = "default-src 'self'";
                context.Response.Headers.XContentTypeOptions = "nosniff";
                return next(context);
            });
            app.MapPaxos();
        });
        await Ready(1);
        await Eventually.Holds(async () => (await Paxos.Get(SystemOf(1), "bills").Status()).Version == 2);
    }

    [Fact]
    public async Task Status_has_a_line_only_for_a_group_beyond_version_1()
    {
        await StartAtVersion2();
        Assert.Equal("group bills is at version 2; supported: 2 on node 1",
            Assert.Single((await Cli("status")).Output.Split('\n'), line => line.Contains("version")));
        Assert.Equal("no upgrade is pending", (await Cli("finalize")).Output.Trim());
        Assert.Contains("no type or group is named \"bill\"; the types are", (await Cli("finalize bill")).Error);
    }

    [FactWithBrowser]
    [Trait("Cost", "full")]
    public async Task The_dashboard_works_below_a_prefix_without_a_store_and_under_a_content_security_policy()
    {
        await StartAtVersion2();
        await using var browser = await Puppeteer.LaunchAsync(new() { ExecutablePath = Browsers.Chromium, Args = ["--no-sandbox"] });
        await using var page = await browser.NewPageAsync();
        await page.GoToAsync($"{Url()}/paxos");
        var text = "";
        await Eventually.Holds(async () => (text = await page.EvaluateExpressionAsync<string>("document.body.innerText"))
            .StartsWith("Healthy") && text.Contains("peak "), () => text);
        Assert.Equal("grid", await page.EvaluateExpressionAsync<string>("getComputedStyle(document.querySelector('.figures')).display"));
        Assert.Contains("Slots applied per second", text);
        Assert.Contains("state machine version\n2", text);
        Assert.Matches(@"orders\tavailable\tnode 1\t1\t\d+\t1", text);
        Assert.DoesNotMatch("NaN|keys|undefined", text);
    }
}
