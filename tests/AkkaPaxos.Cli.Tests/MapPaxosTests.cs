using System.Net;
using System.Text.Json.Nodes;
using AkkaPaxos.Hosting;
using AkkaPaxos.Node;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Cli.Tests;

/// <summary>The admin endpoints of a web service, through HTTP and through the program.</summary>
public sealed class MapPaxosTests : WebServiceTestBase
{
    private static readonly HttpClient Http = new();

    private string Operator => $"Authorization: Bearer {Token()}";

    [Fact]
    public async Task Commands_apply_to_all_groups_or_to_the_selected_ones()
    {
        await Start();
        await Ready(1);
        Assert.Contains("<title>AkkaPaxos</title>", (await Send("GET /paxos")).Body);
        await Eventually.Holds(async () => (await Send("GET /paxos/readyz")).Status == 200);
        Assert.Contains("[+]carts-2 ok\n", (await Send("GET /paxos/readyz?verbose")).Body);
        Assert.Contains("akkapaxos_leader{group=\"orders\",node=\"1\"} 1\n", (await Send("GET /paxos/metrics")).Body);
        Assert.Equal(AllGroups, (await Succeeds("status --all-groups --json")).Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => (string?)JsonNode.Parse(line)!["status"]!["group"]).Order());
        var unknown = await Cli("status --group halls");
        Assert.Equal((1, ""), (unknown.Code, unknown.Output));
        Assert.Contains("node 1 has no group \"halls\": it has ", unknown.Error);
        Assert.Contains("append the prefix of MapPaxos", await Fails("status", prefix: ""));
        Assert.Matches(@"^election in group carts-2 .* node 1 won[\s\S]*Scout", await Succeeds("trace --election --group carts-2"));
        Assert.Contains("name one with --group", await Fails("trace --election"));
        Assert.Contains("append the prefix of MapPaxos", await Fails("trace --election", prefix: ""));

        await Succeeds($"member add 2 {Address(2)} --group carts");
        Assert.Equal(["1, learner 2", "1, learner 2", "1"], AllGroups.Select(group => Members(group)));
        var added = await Succeeds($"member add 2 {Address(2)}");
        Assert.Contains("node 2 is already a member in group carts-1\n", added);
        Assert.Contains("node 2 is a learner in group orders; voters: 1; learners: 2\n", added);
        Assert.Equal(3, (await Succeeds("member list")).Split('\n').Count(line => line.Contains(Address(2))));
        Assert.Contains("node 2 is a learner, and only a voter can lead", await Fails("move-leader 2"));
        Assert.Equal("node 1 is the leader in group orders\n", await Succeeds("move-leader 1 --group orders"));
        Assert.Contains("name one in the header", (await Send("""POST /paxos/v3/cluster/member/remove {"ID":2}""", Operator)).Body);
        Assert.Equal(400, (await Send("POST /paxos/v3/cluster/member/remove {", "akkapaxos-group: orders", Operator)).Status);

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
        Assert.Equal(AllGroups, await BackedUp($"{Url()}/paxos/backup", Token()));
        Assert.Equal(["carts-1", "carts-2"], await BackedUp($"{Url()}/paxos/backup?group=carts", Token()));
        Assert.Equal(404, (await Send("GET /paxos/backup?group=halls", Operator)).Status);

        await Paxos.Get(SystemOf(1), "orders").Submit(Orders.BreakSnapshots);
        await Assert.ThrowsAsync<HttpRequestException>(() => Send("GET /paxos/backup", Operator));
        await Eventually.Holds(async () => (await Send("GET /paxos/backup?group=carts", Operator)).Status == 200);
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
        Assert.Contains("a private text", (await Cli("status --all-groups --json")).Output);
        foreach (var page in (string[])["status", "readyz"])
        {
            Assert.Contains("a private text", (await Send($"GET /paxos/{page}", Operator)).Body);
            var shown = (await Send($"GET /paxos/{page}")).Body;
            Assert.Contains($"failed in slot {slot} (", shown);
            Assert.DoesNotContain("private", shown);
        }
        Assert.EndsWith($"; group orders has stopped in slot {slot}", await Fails($"skip {slot + 1}"));
        Assert.Equal(412, (await Send($"POST /paxos/skip?slot={slot}", "akkapaxos-group: carts-1", Operator)).Status);
        Assert.Contains("node 7 is not a member", await Fails($"skip {slot} --absent 7"));

        Assert.Equal($"the operation in slot {slot} of group orders was skipped\n", await Succeeds($"skip {slot}"));
        await Ready(1);
        Assert.Equal(2, BitConverter.ToInt64((await orders.Submit(default)).Span));
        Assert.Contains("no running group's time is in the future", await Succeeds("reset-time"));
    }

    /// <summary>Downloads and verifies a backup, and returns the names of its groups.</summary>
    internal static async Task<string[]> BackedUp(string url, string token = "none")
    {
        var file = Path.GetTempFileName();
        using var http = new HttpClient { DefaultRequestHeaders = { { "akkapaxos-admin-token", token } } };
        await File.WriteAllBytesAsync(file, await http.GetByteArrayAsync(url));
        var backup = await PaxosBackup.InspectAsync(file);
        File.Delete(file);
        return [.. backup.Groups.Select(group => group.Name).Order()];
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
    public async Task A_service_with_AddPaxos_and_one_group_is_initialized_and_needs_no_group_name()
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
            await Eventually.Holds(async () => (await CommandLine.Run("status", "--endpoints", endpoint)).Error.Contains("akkapaxos init"));
            Assert.Equal("the cluster is initialized\n", (await CommandLine.Run("init", "--endpoints", endpoint)).Output);
            Assert.Equal("the cluster was already initialized\n", (await CommandLine.Run("init", "--endpoints", endpoint)).Output);
            await Eventually.Holds(async () => (await CommandLine.Run("status", "--endpoints", endpoint)).Code == 0);
            Assert.Contains("Prepare(1.1, ", (await CommandLine.Run("trace", "--election", "--endpoints", endpoint)).Output);
            using var members = await Http.PostAsync($"{endpoint}/v3/cluster/member/list", null);
            Assert.Contains("node-1", await members.Content.ReadAsStringAsync());
            var tokenFile = Path.Combine(folder, "admin.token");
            Assert.Single(await BackedUp($"{endpoint}/backup", await File.ReadAllTextAsync(tokenFile)));
            if (!OperatingSystem.IsWindows())
                Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(tokenFile));

            // Commands also work if the token cannot be written there.
            File.Delete(tokenFile);
            Directory.CreateDirectory(tokenFile);
            Assert.Equal(0, (await CommandLine.Run("move-leader", "1", "--endpoints", endpoint.Replace("127.0.0.1", "localhost"))).Code);
            await app.StopAsync();
        }
        Directory.Delete(folder, recursive: true);
    }

    [Fact]
    public async Task A_PaxosException_becomes_a_503_with_its_outcome_unless_the_command_was_rejected()
    {
        await using var app = Empty();
        app.UsePaxosExceptionHandler();
        app.MapGet("/unknown", string () => throw new OutcomeUnknownException("at 10.0.0.1"));
        app.MapGet("/refused", string () => throw new OverloadedException("at 10.0.0.1"));
        app.MapGet("/422", string () => throw new HandlerException("SoldOut", ""));
        app.MapGet("/409", string () => throw new CommandRefusedException(""));
        app.MapGet("/503", string () => throw new CommandRefusedException("") { IsTemporary = true });
        app.MapGet("/500", string () => throw new InvalidOperationException());
        Assert.Contains("call builder.AddPaxos()", Assert.Throws<InvalidOperationException>(() => app.MapPaxos()).Message);
        await app.StartAsync();
        foreach (var (path, isUnknown) in ((string, bool)[])[("/unknown", true), ("/refused", false)])
        {
            using var response = await Http.GetAsync($"{app.Urls.Single()}{path}");
            var body = await response.Content.ReadAsStringAsync();
            Assert.Equal((HttpStatusCode.ServiceUnavailable, "application/problem+json", isUnknown),
                (response.StatusCode, response.Content.Headers.ContentType?.MediaType, (bool)JsonNode.Parse(body)!["outcomeUnknown"]!));
            Assert.DoesNotContain("10.0.0.1", body);
            Assert.Equal(isUnknown ? null : TimeSpan.FromSeconds(1), response.Headers.RetryAfter?.Delta);
        }
        foreach (var status in (int[])[422, 409, 503, 500])
        {
            using var response = await Http.GetAsync($"{app.Urls.Single()}/{status}");
            Assert.Equal(status, (int)response.StatusCode);
        }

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
