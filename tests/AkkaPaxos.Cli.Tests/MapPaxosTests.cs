using System.Net;
using System.Security.Claims;
using System.Text.Encodings.Web;
using System.Text.Json.Nodes;
using AkkaPaxos.Hosting;
using AkkaPaxos.Node;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.HttpOverrides;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace AkkaPaxos.Cli.Tests;

/// <summary>The admin endpoints of a web service, through HTTP and through the program.</summary>
public sealed class MapPaxosTests : WebServiceTestBase
{
    private static readonly HttpClient Http = new();

    private async Task<(int Status, string Body)> Send(string request, params string[] headers)
    {
        var parts = request.Split(' ');
        using var message = new HttpRequestMessage(new HttpMethod(parts[0]), $"{Url()}{parts[1]}");
        if (parts.Length > 2) message.Content = new StringContent(parts[2]);
        foreach (var header in headers.Select(h => h.Split(": "))) message.Headers.TryAddWithoutValidation(header[0], header[1]);
        using var response = await Http.SendAsync(message);
        Assert.False(response.Headers.Contains("Access-Control-Allow-Origin"));
        return ((int)response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    [Fact]
    public async Task Commands_apply_to_all_groups_or_to_the_selected_ones()
    {
        await Start();
        await Ready(1);
        Assert.Contains("<title>AkkaPaxos</title>", (await Send("GET /paxos")).Body);
        await Eventually.Holds(async () => (await Send("GET /paxos/readyz")).Status == 200);
        Assert.Contains("[+]carts-2 ok\n", (await Send("GET /paxos/readyz?verbose")).Body);
        Assert.Contains("akkapaxos_leader{group=\"orders\",node=\"1\"} ", (await Send("GET /paxos/metrics")).Body);
        Assert.Equal(AllGroups, (await Succeeds("status --all-groups --json")).Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => (string?)JsonNode.Parse(line)!["status"]!["group"]).Order());
        var unknown = await Cli("status --group halls");
        Assert.Equal((1, ""), (unknown.Code, unknown.Output));
        Assert.Contains("node 1 has no group \"halls\": it has ", unknown.Error);
        Assert.Contains("append the prefix of MapPaxos", await Fails("status", prefix: ""));

        await Succeeds($"member add 2 {Address(2)} --group carts");
        Assert.Equal(["1, learner 2", "1, learner 2", "1"], AllGroups.Select(group => Members(group)));
        var added = await Succeeds($"member add 2 {Address(2)}");
        Assert.Contains("node 2 is already a member in group carts-1\n", added);
        Assert.Contains("node 2 is a learner in group orders; voters: 1; learners: 2\n", added);
        Assert.Equal(3, (await Succeeds("member list")).Split('\n').Count(line => line.Contains(Address(2))));
        Assert.Contains("node 2 is a learner, and only a voter can lead", await Fails("move-leader 2"));
        Assert.Equal("node 1 is the leader in group orders\n", await Succeeds("move-leader 1 --group orders"));
        Assert.Contains("name one in the header", (await Send("""POST /paxos/v3/cluster/member/remove {"ID":2}""")).Body);
        Assert.Equal(400, (await Send("POST /paxos/v3/cluster/member/remove {", "akkapaxos-group: orders")).Status);

        await Succeeds("member remove 2 --group carts-2");
        Assert.Contains("node 2 is not a member in group carts-2\n", await Succeeds("member remove 2"));
        Assert.All(AllGroups, group => Assert.Equal("1", Members(group)));
        Assert.EndsWith("node 2 is not a member of any of these groups", await Fails("member remove 2"));
    }

    [Fact]
    public async Task A_backup_has_the_selected_groups_and_a_failure_aborts_it()
    {
        await Start();
        await Ready(1);
        Assert.Equal(AllGroups, await BackedUp($"{Url()}/paxos/backup"));
        Assert.Equal(["carts-1", "carts-2"], await BackedUp($"{Url()}/paxos/backup?group=carts"));
        Assert.Equal(404, (await Send("GET /paxos/backup?group=halls")).Status);

        await Paxos.Get(SystemOf(1), "orders").Submit(Orders.BreakSnapshots);
        await Assert.ThrowsAsync<HttpRequestException>(() => Http.GetByteArrayAsync($"{Url()}/paxos/backup"));
        await Eventually.Holds(async () => (await Send("GET /paxos/backup?group=carts")).Status == 200);
    }

    [Fact]
    public async Task Status_names_a_poison_operation_and_skip_resumes_the_group()
    {
        await Start();
        await Ready(1);
        var orders = Paxos.Get(SystemOf(1), "orders");
        await orders.Submit(default);
        Assert.DoesNotContain("version", (await Cli("status")).Output);
        await Assert.ThrowsAnyAsync<PaxosException>(() => orders.Submit(Orders.Poison));
        long? slot = null;
        await Eventually.Holds(async () => (slot = (await orders.Status()).FailedSlot) is not null);
        Assert.Contains($"run `akkapaxos skip {slot} --group orders`", (await Cli("status")).Output);
        Assert.EndsWith($"; group orders has stopped in slot {slot}", await Fails($"skip {slot + 1}"));
        Assert.Equal(412, (await Send($"POST /paxos/skip?slot={slot}", "akkapaxos-group: carts-1")).Status);
        Assert.Contains("node 7 is not a member", await Fails($"skip {slot} --absent 7"));

        Assert.Equal($"the operation in slot {slot} of group orders was skipped\n", await Succeeds($"skip {slot}"));
        await Ready(1);
        Assert.Equal(2, BitConverter.ToInt64((await orders.Submit(default)).Span));
    }

    /// <summary>Downloads and verifies a backup, and returns the names of its groups.</summary>
    internal static async Task<string[]> BackedUp(string url)
    {
        var file = Path.GetTempFileName();
        await File.WriteAllBytesAsync(file, await Http.GetByteArrayAsync(url));
        var backup = await PaxosBackup.InspectAsync(file);
        File.Delete(file);
        return [.. backup.Groups.Select(group => group.Name).Order()];
    }

    [Fact]
    public async Task Without_a_policy_only_direct_local_requests_are_served()
    {
        await Start(map: app =>
        {
            // Stands in for a connection from another machine.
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
    }

    /// <summary>Takes the bearer token or the API key for the user's name.</summary>
    private sealed class NameAsToken(IOptionsMonitor<AuthenticationSchemeOptions> options, ILoggerFactory logs, UrlEncoder encoder)
        : AuthenticationHandler<AuthenticationSchemeOptions>(options, logs, encoder)
    {
        protected override Task<AuthenticateResult> HandleAuthenticateAsync() => Task.FromResult(
            (((string?)Request.Headers.Authorization)?["Bearer ".Length..] ?? Request.Headers["X-Api-Key"]) is { } name
                ? AuthenticateResult.Success(new(new(new ClaimsIdentity([new Claim(ClaimTypes.Name, name)], "test")), "test"))
                : AuthenticateResult.NoResult());
    }

    [Fact]
    public async Task A_policy_decides_for_local_and_remote_callers()
    {
        await Start(
            add: services =>
            {
                services.AddAuthentication("test").AddScheme<AuthenticationSchemeOptions, NameAsToken>("test", null);
                services.AddAuthorizationBuilder().AddPolicy("operators", policy => policy.RequireUserName("olga"))
                    .SetFallbackPolicy(new AuthorizationPolicyBuilder().RequireAuthenticatedUser().Build());
            },
            map: app =>
            {
                app.MapPaxos("/named", "operators");
                app.MapPaxos("/chained").RequireAuthorization(policy => policy.RequireUserName("olga"));
                app.MapPaxos("/fallback");
                app.MapGroup("/open").AllowAnonymous().MapPaxos(authorizationPolicy: "operators");
            });
        string[] remoteOlga = ["Authorization: Bearer olga", "X-Forwarded-For: 192.0.2.7", "Host: shop.example"];
        foreach (var prefix in (string[])["/named", "/chained"])
        {
            Assert.Equal(401, (await Send($"GET {prefix}/version")).Status);
            Assert.Equal(403, (await Send($"GET {prefix}/version", "Authorization: Bearer ann")).Status);
            Assert.Equal(200, (await Send($"GET {prefix}/version", remoteOlga)).Status);
            Assert.Equal(403, (await Send($"POST {prefix}/v3/cluster/member/list", [.. remoteOlga, "Origin: http://site.example"])).Status);
        }
        Assert.Equal(403, (await Send("GET /fallback/version", remoteOlga)).Status);
        Assert.Equal(403, (await Send("GET /open/paxos/version", remoteOlga)).Status);

        await Ready(1);
        Assert.Contains("access denied (HTTP 401): pass credentials", await Fails("member list", "/named"));
        var file = Path.GetTempFileName();
        await File.WriteAllTextAsync(file, "olga\n");
        await Succeeds($"move-leader 1 --token-file {file}", "/named");
        var malformed = await Cli($"status --header-file {file}", "/named");
        Assert.Equal((2, false), (malformed.Code, malformed.Error.Contains("olga")));
        await File.WriteAllTextAsync(file, "X-Api-Key: olga\n");
        await Succeeds($"member list --header-file {file}", "/chained");
        File.Delete(file);
    }

    public sealed record Take(string Name) : ICommand<bool>;

    public sealed class Names : ReplicatedStateMachine
    {
        public Names()
        {
            var taken = Map<string, bool>("taken");
            Command<Take, bool>((take, _) => taken.TryAdd(take.Name, true));
        }
    }

    [Fact]
    public async Task A_service_with_AddPaxos_and_one_group_needs_no_group_name()
    {
        var folder = Directory.CreateTempSubdirectory("akkapaxos-").FullName;
        var builder = WebApplication.CreateSlimBuilder([$"--AkkaPaxos:DataDirectory={folder}"]);
        builder.Logging.ClearProviders();
        builder.AddPaxos().AddStateMachine<Names>();
        await using (var app = builder.Build())
        {
            app.Urls.Add("http://127.0.0.1:0");
            app.MapPaxos();
            await app.StartAsync();
            var endpoint = $"{app.Urls.Single()}/paxos";
            await Eventually.Holds(async () => (await CommandLine.Run("status", "--endpoints", endpoint)).Code == 0);
            using var members = await Http.PostAsync($"{endpoint}/v3/cluster/member/list", null);
            Assert.Contains("node-1", await members.Content.ReadAsStringAsync());
            Assert.Single(await BackedUp($"{endpoint}/backup"));
            await app.StopAsync();
        }
        Directory.Delete(folder, recursive: true);
    }

    [Fact]
    public async Task A_PaxosException_becomes_a_503_that_says_whether_the_outcome_is_unknown()
    {
        await using var app = Empty();
        app.UsePaxosExceptionHandler();
        app.MapGet("/unknown", string () => throw new OutcomeUnknownException("at 10.0.0.1"));
        app.MapGet("/refused", string () => throw new OverloadedException("at 10.0.0.1"));
        app.MapGet("/other", string () => throw new InvalidOperationException());
        Assert.Contains("call builder.AddPaxos()", Assert.Throws<InvalidOperationException>(() => app.MapPaxos()).Message);
        await app.StartAsync();
        foreach (var (path, isUnknown) in ((string, bool)[])[("/unknown", true), ("/refused", false)])
        {
            using var response = await Http.GetAsync($"{app.Urls.Single()}{path}");
            var body = await response.Content.ReadAsStringAsync();
            Assert.Equal((HttpStatusCode.ServiceUnavailable, "application/problem+json", isUnknown),
                (response.StatusCode, response.Content.Headers.ContentType?.MediaType, (bool)JsonNode.Parse(body)!["outcomeUnknown"]!));
            Assert.DoesNotContain("10.0.0.1", body);
        }
        using var other = await Http.GetAsync($"{app.Urls.Single()}/other");
        Assert.Equal(HttpStatusCode.InternalServerError, other.StatusCode);

        static WebApplication Empty()
        {
            var builder = WebApplication.CreateSlimBuilder(new WebApplicationOptions { EnvironmentName = "Production" });
            builder.Logging.ClearProviders();
            var app = builder.Build();
            app.Urls.Add("http://127.0.0.1:0");
            return app;
        }
    }
}
