using System.Collections.Concurrent;
using System.Net;
using AkkaPaxos.Gateway.Access;
using AkkaPaxos.Hosting;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.HttpOverrides;
using Microsoft.AspNetCore.Rewrite;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Cli.Tests;

/// <summary>How <c>MapPaxos</c> identifies a caller. <see cref="RouteAccessTests"/> has what each caller may do.</summary>
public sealed class AdminAccessTests : WebServiceTestBase
{
    [Fact]
    public async Task Without_a_policy_only_direct_local_requests_see_the_status()
    {
        await Start(map: app =>
        {
            // Simulates a connection from another machine.
            app.Use((context, next) =>
            {
                if (context.Request.Headers.ContainsKey("Test-Remote")) context.Connection.RemoteIpAddress = IPAddress.Parse("192.0.2.7");
                return next(context);
            });
            app.UseForwardedHeaders(new() { ForwardedHeaders = ForwardedHeaders.XForwardedFor });
            app.MapPaxos();
        });
        foreach (var header in (string[])["Test-Remote: 1", "X-Forwarded-For: 127.0.0.1", "X-Forwarded-Proto: https", "Via: 1.1 proxy",
            "Forwarded: for=192.0.2.7", "X-Real-IP: 192.0.2.7", "Host: rebound.example", "Host: notlocalhost"])
        {
            var (status, body) = await Send("GET /paxos/status", header);
            Assert.Equal((header, 403), (header, status));
            Assert.Contains("or give MapPaxos an authorizationPolicy", body);
        }
        foreach (var header in (string[])["Origin: http://site.example", "Origin: null", "Sec-Fetch-Site: same-site"])
        {
            Assert.Equal(403, (await Send("GET /paxos/status", header)).Status);
            Assert.Equal(403, (await Send("POST /paxos/v3/cluster/member/list", header, "Sec-Fetch-Dest: document")).Status);
        }
        foreach (var header in (string[])["Host: localhost:80", "Host: [::1]:80", $"Origin: {Url()}", "Sec-Fetch-Site: same-origin"])
            Assert.Equal((header, 200), (header, (await Send("GET /paxos/version", header)).Status));
        Assert.Equal(200, (await Send("GET /paxos/", "Sec-Fetch-Site: cross-site", "Sec-Fetch-Dest: document")).Status);
        foreach (var token in (string[])["", Token()[..^1], $"{Token()}0"])
            Assert.Equal(403, (await Send("GET /paxos/backup", $"Authorization: Bearer {token}")).Status);
        Assert.Contains("the admin token is wrong", (await Send("GET /paxos/backup", $"Authorization: Bearer {new string('0', 64)}")).Body);
    }

    [Fact]
    public async Task An_unknown_policy_is_logged_at_startup()
    {
        ConcurrentQueue<string> log = [];
        await using var services = new ServiceCollection().AddLogging(logging => logging.AddProvider(new TestLogProvider("service", log)))
            .AddAuthorizationCore(options => options.AddPolicy("operators", policy => policy.RequireRole("operator")))
            .BuildServiceProvider();
        foreach (var name in (string[])["operators", "operator"]) await AdminPolicy.LogIfUnknownAsync(name, services);
        Assert.Contains("there is no authorization policy \"operator\"", Assert.Single(log));
    }

    [Fact]
    public async Task A_command_sends_the_token_only_to_the_service_that_wrote_it()
    {
        await Start();
        await Ready(1);
        await Succeeds("move-leader 1");

        // This server relays the service's offer.
        using var http = new HttpClient();
        var offer = (await http.GetAsync($"{Url()}/paxos/backup")).Headers.GetValues(AdminTokenOffer.OfferHeader).Single();
        var builder = WebApplication.CreateSlimBuilder(["--urls=http://127.0.0.1:0"]);
        builder.Logging.ClearProviders();
        await using var other = builder.Build();
        List<bool> hadToken = [];
        other.Run(context =>
        {
            hadToken.Add(context.Request.Headers.ContainsKey(AdminTokenOffer.TokenHeader));
            context.Response.Headers[AdminTokenOffer.OfferHeader] = offer;
            return Results.StatusCode(403).ExecuteAsync(context);
        });
        await other.StartAsync();
        Assert.Equal(1, (await CommandLine.Run("move-leader", "1", "--endpoints", $"{other.Urls.Single()}/paxos")).Code);
        Assert.Equal([false], hadToken.Distinct());

        // Through a proxy the operator has to name the file.
        using var proxy = new TcpProxy(new Uri(Url()).Port);
        string[] command = ["move-leader", "1", "--endpoints", $"127.0.0.1:{proxy.Port}/paxos"];
        Assert.Contains("pass --token-file with admin.token", Assert.Single((await CommandLine.Run(command)).ErrorLines));
        Assert.Equal(0, (await CommandLine.Run([.. command, "--token-file", TokenFile()])).Code);
    }

    [Fact]
    public async Task Only_a_policy_of_the_endpoints_themselves_makes_an_operator()
    {
        await Start(
            add: services => TestLogin.AddTo(services).SetFallbackPolicy(new AuthorizationPolicyBuilder().RequireUserName("olga").Build()),
            map: app =>
            {
                // Authorization has already run, for another endpoint.
                app.UseRewriter(new RewriteOptions().AddRewrite("^old/(.*)", "named/$1", skipRemainingRules: true));
                app.MapGet("/old/{*rest}", () => "").AllowAnonymous();
                app.MapPaxos("/named", "operators");
                app.MapPaxos("/chained").RequireAuthorization(policy => policy.RequireUserName("olga"));
                app.MapGroup("/nested").RequireAuthorization().MapPaxos("", "operators");
                app.MapPaxos("/fallback");
                app.MapPaxos("/default").RequireAuthorization();
                app.MapGroup("/group").RequireAuthorization().MapPaxos("");
                app.MapGroup("/customers").RequireAuthorization("customers").MapPaxos("");
                app.MapGroup("/inline").RequireAuthorization(policy => policy.RequireAuthenticatedUser()).MapPaxos("");
                app.MapGroup("/open").AllowAnonymous().MapPaxos("", "operators");
            });
        await Ready(1);
        string[] remoteOlga = ["Authorization: Bearer olga", "X-Forwarded-For: 192.0.2.7", "Host: shop.example"];
        foreach (var prefix in (string[])["/named", "/chained", "/nested"])
        {
            Assert.Equal(401, (await Send($"GET {prefix}/version", $"{AdminTokenOffer.TokenHeader}: {Token()}")).Status);
            Assert.Equal(200, (await Send($"GET {prefix}/backup", remoteOlga)).Status);
            foreach (var request in (string[])[$"GET {prefix}/backup", $"POST {prefix}/skip"])
                Assert.Equal(403, (await Send(request, [.. remoteOlga, "Origin: http://site.example"])).Status);
        }
        foreach (var prefix in (string[])["/fallback", "/default", "/group", "/customers", "/inline", "/open"])
        {
            Assert.Equal((prefix, 403), (prefix, (await Send($"GET {prefix}/version", remoteOlga)).Status));
            Assert.Equal((prefix, 403), (prefix, (await Send($"GET {prefix}/backup", remoteOlga[0])).Status));
        }
        Assert.Equal(403, (await Send("GET /old/backup")).Status);
        Assert.Equal(200, (await Send("GET /old/backup", remoteOlga)).Status);

        Assert.Contains("access denied (HTTP 401): pass credentials", await Fails("member list", "/named"));
        var file = Path.GetTempFileName();
        await File.WriteAllTextAsync(file, "olga\n");
        await Succeeds($"move-leader 1 --token-file {file}", "/named");
        await Succeeds($"move-leader 1 --token-file {file}", "/group"); // with both the login and the admin token
        var malformed = await Cli($"status --header-file {file}", "/named");
        Assert.Equal((2, false), (malformed.Code, malformed.Error.Contains("olga")));
        await File.WriteAllTextAsync(file, "X-Api-Key: olga\n");
        await Succeeds($"member list --header-file {file}", "/chained");
        File.Delete(file);
    }

    [Theory]
    [InlineData("replica: the state machine failed in slot 7: FormatException: ann", "replica: the state machine failed in slot 7")]
    [InlineData("the upgrade threw IOException for entity \"ann\": ann", "the upgrade threw IOException for entity")]
    [InlineData("entity 'ann' failed in Apply: ann", "entity")]
    [InlineData("the snapshot of slot 7 could not be saved: ann", "the snapshot of slot 7 could not be saved")]
    [InlineData("its data cannot be read: ann", "its data cannot be read")]
    public void An_observer_does_not_see_the_cause_of_a_failure(string text, string shown) =>
        Assert.Equal($"{shown} (`akkapaxos status` shows the cause)", FailureCauses.Hide(text));

    [Fact]
    public void An_observer_does_not_see_why_background_work_fails()
    {
        var failures = new AkkaPaxos.Node.BackgroundFailures();
        for (var i = 0; i < AkkaPaxos.Node.BackgroundFailures.MinFailures; i++) failures.RecordFailure("delivery", new IOException("ann"));

        Assert.Contains("ann", failures.Problem);
        Assert.Equal("delivery keeps failing (`akkapaxos status` shows the cause)", FailureCauses.Hide(failures.Problem!));
    }
}
