using System.Net;
using Akka.Actor;
using AkkaPaxos.Cluster.Tests;
using AkkaPaxos.Hosting;
using AkkaPaxos.Node;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace AkkaPaxos.Cli.Tests;

/// <summary>How an operator gets into the dashboard of a web service.</summary>
public sealed class DashboardSignInTests : WebServiceTestBase
{
    private const string Proxy = "X-Forwarded-For: 192.0.2.7", Html = "Accept: text/html";

    [Fact]
    public async Task A_browser_that_lacks_only_the_token_gets_the_page_but_no_data()
    {
        await Start(add: services => TestLogin.AddTo(services), map: app =>
        {
            app.MapPaxos();
            app.MapPaxos("/policy", "operators");
        });
        var (status, page) = await Send("GET /paxos", Proxy, Html);
        Assert.Equal(403, status);
        Assert.StartsWith("<!doctype html>", page);
        Assert.Equal(200, (await Send("GET /paxos?file=js", Proxy)).Status);

        Assert.Contains("access denied", (await Send("GET /paxos", Proxy)).Body);
        Assert.Contains("access denied", (await Send("GET /paxos/status?file=js", Proxy, Html)).Body);
        Assert.Contains("from other sites", (await Send("GET /paxos", Proxy, Html, "Sec-Fetch-Site: cross-site")).Body);
        Assert.Equal((401, ""), await Send("GET /policy?file=js", Proxy, Html));
    }

    [Fact]
    public async Task A_refusal_does_not_depend_on_the_nodes_start()
    {
        using var system = ActorSystem.Create("shop", $"{TestLogs.Hocon("node")}\nakkapaxos.node-id = none");
        var token = AdminToken.Of(system);
        await IsRefused(new DefaultHttpContext());
        Assert.False(system.HasExtension<NodeExtension>());
        Assert.ThrowsAny<Exception>(() => NodeExtension.Of(system));
        await IsRefused(new DefaultHttpContext());
        var local = new DefaultHttpContext
        {
            Connection = { RemoteIpAddress = IPAddress.Loopback, LocalIpAddress = IPAddress.Loopback },
            Request = { Host = new("localhost") },
        };
        Assert.Equal(AdminRole.Observer, await AdminAccess.AuthorizeAsync(local, AdminRole.Observer, token));
        await IsRefused(local, AdminRole.Operator);
        Assert.Empty(local.Response.Headers);
        await system.Terminate();
        await IsRefused(new DefaultHttpContext());

        async Task IsRefused(HttpContext context, AdminRole required = AdminRole.Observer) => Assert.Contains("data directory of this node",
            (await Assert.ThrowsAsync<RpcException>(() => AdminAccess.AuthorizeAsync(context, required, token))).Status.Detail);
    }

    [FactWithBrowser, Trait("Cost", "full")]
    public async Task The_form_names_the_node_whose_token_it_needs_and_works_behind_a_proxy()
    {
        await Task.WhenAll(Start(1, members: 2), Start(2, members: 2));
        await Ready(1, 2);
        await using var browser = await BrowserPages.LaunchAsync();
        var page = await browser.NewPageAsync();
        await page.SetExtraHttpHeadersAsync(new() { ["X-Forwarded-For"] = "192.0.2.7" });
        await page.GoToAsync($"{Url(2)}/paxos");
        Assert.DoesNotContain("\"code\"", await page.TextAsync());
        Assert.DoesNotContain(TokenFile(2), await page.HasAsync("admin.token from the data directory of node 2"));
        await page.SignInAsync(Token(1));
        await page.HasAsync("the admin token is wrong");
        await page.SignInAsync(Token(2));
        await page.HasAsync("Healthy");
        await page.HasAsync("peak ");
        await page.PressAsync("Activity");
        await page.HasAsync("Recent events");

        var local = await browser.OpenAsync($"{Url(1)}/paxos");
        Assert.DoesNotContain("Sign in", await local.HasAsync("Healthy"));
        await local.PressAsync("Activity");
        Assert.Contains(TokenFile(1), await local.HasAsync("admin.token from the data directory of node 1"));
    }

    [FactWithBrowser, Trait("Cost", "full")]
    public async Task With_a_policy_it_needs_no_token_and_reports_an_expired_login_instead_of_an_outage()
    {
        await Start(add: services => TestLogin.AddTo(services), map: app => app.MapPaxos(authorizationPolicy: "operators"));
        await Ready(1);
        await using var browser = await BrowserPages.LaunchAsync();
        var page = await browser.NewPageAsync();
        await page.SetExtraHttpHeadersAsync(new() { ["X-Api-Key"] = "olga" });
        await page.GoToAsync($"{Url()}/paxos#activity");
        await page.HasAsync("Healthy");
        await page.HasAsync("Recent events");

        await page.SetExtraHttpHeadersAsync([]);
        Assert.StartsWith("Not signed in", await page.LacksAsync("Healthy", "h1"));
        Assert.DoesNotMatch("token|Recent events", await page.HasAsync("sign in as an operator"));

        await page.SetExtraHttpHeadersAsync(new() { ["X-Api-Key"] = "olga" });
        await page.HasAsync("Recent events");
    }
}
