using System.Threading.RateLimiting;
using AkkaPaxos.Hosting;
using AkkaPaxos.Node;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Timeouts;
using Microsoft.Extensions.DependencyInjection;

namespace AkkaPaxos.Cli.Tests;

/// <summary><c>MapPaxos</c> behind ASP.NET Core's standard middleware.</summary>
public sealed class HostMiddlewareTests : WebServiceTestBase
{
    private string Operator => $"akkapaxos-admin-token: {Token()}";

    // Takes the place of the middleware's timer, so that the test need not outwait it.
    private sealed class RecordedTimeout : IHttpRequestTimeoutFeature
    {
        public bool IsDisabled { get; private set; }

        public CancellationToken RequestTimeoutToken => default;

        public void DisableTimeout() => IsDisabled = true;
    }

    [Fact]
    public async Task Caches_serve_nothing_and_neither_a_timeout_nor_compression_truncates_a_backup()
    {
        var timeout = new RecordedTimeout();
        await Start(
            add: services => services.AddOutputCache(options => options.AddBasePolicy(policy => policy.Expire(TimeSpan.FromHours(1))))
                .AddResponseCaching().AddResponseCompression(options => options.MimeTypes = ["*/*"])
                .AddRequestTimeouts(options => options.DefaultPolicy = new() { Timeout = TimeSpan.FromHours(1) }),
            map: app =>
            {
                // Before routing, where the endpoints' metadata is not known.
                app.UseResponseCompression().UseResponseCaching().UseOutputCache().UseRequestTimeouts().UseRouting();
                app.Use((context, next) =>
                {
                    context.Features.Set<IHttpRequestTimeoutFeature>(timeout);
                    return next(context);
                });
                app.MapPaxos();
            });
        await Ready(1);
        var backup = await Send("GET /paxos/backup", Operator);
        Assert.Equal((200, true), (backup.Status, timeout.IsDisabled));
        Assert.Equal(403, (await Send("GET /paxos/backup")).Status);
        Assert.Equal(200, (await Send("GET /paxos/readyz")).Status);
        Assert.Equal(403, (await Send("GET /paxos/readyz", "Via: 1.1 proxy")).Status);

        var orders = Paxos.Get(SystemOf(1), "orders");
        await orders.Submit(default);
        Assert.NotEqual(backup, await Send("GET /paxos/backup", Operator));
        await orders.Submit(Orders.BreakSnapshots);
        await Assert.ThrowsAsync<HttpRequestException>(() => Send("GET /paxos/backup", Operator, "Accept-Encoding: gzip"));
        await Assert.ThrowsAnyAsync<PaxosException>(() => orders.Submit(Orders.Poison));
        Assert.Equal(503, (await Send("GET /paxos/readyz")).Status);
    }

    [Fact]
    public async Task Commands_report_a_login_redirect_as_access_denied_and_name_a_rate_limit()
    {
        await Start(
            add: services =>
            {
                services.AddAuthentication().AddCookie(options => options.LoginPath = "/login");
                services.AddAuthorizationBuilder().AddPolicy("operators", policy => policy.RequireRole("operator"));
                services.AddRateLimiter(options => options.AddPolicy("one", _ => RateLimitPartition.GetFixedWindowLimiter(0,
                    _ => new() { PermitLimit = 1, Window = TimeSpan.FromHours(1) })));
            },
            map: app =>
            {
                app.UseRateLimiter();
                app.MapGet("/login", () => Results.Content("<html>login</html>", "text/html"));
                app.MapFallback(() => Results.Content("<html>home</html>", "text/html"));
                app.MapPaxos("/cookie", "operators");
                app.Map("/sso/{*route}", (string route) => Results.Redirect($"/login?back={route}")); // as OpenID Connect does
                app.Map("/moved/{*route}", (string route) => Results.Redirect($"/paxos/{route}", preserveMethod: true));
                app.MapPaxos();
                app.MapPaxos("/limited").RequireRateLimiting("one");
            });
        await Ready(1);
        Assert.Equal(302, (await Send("GET /cookie")).Status); // a browser still gets the login page
        var file = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName());
        foreach (var command in (string[])["status", "member list", "move-leader 1", $"snapshot save {file}"])
        {
            Assert.Contains("access denied (HTTP 401)", await Fails(command, "/cookie"));
            Assert.Contains($"access denied (redirected to {Url()}/login)", await Fails(command, "/sso"));
        }
        Assert.Contains("append the prefix of MapPaxos", await Fails($"snapshot save {file}", prefix: ""));
        Assert.False(File.Exists(file));
        await Succeeds("move-leader 1", "/moved");

        Assert.Equal(200, (await Send("GET /limited/version")).Status);
        Assert.Contains("HTTP 503 from a proxy or the service's middleware", await Fails($"snapshot save {file}", "/limited"));
    }
}
