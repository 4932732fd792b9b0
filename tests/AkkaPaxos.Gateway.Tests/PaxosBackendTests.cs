using System.Net;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Nodes;
using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>The gateway in front of a real Paxos node.</summary>
public sealed class PaxosBackendTests : IAsyncLifetime
{
    private readonly HttpClient _http = new();
    private string _address = null!;
    private ActorSystem _system = null!;
    private PaxosBackend _backend = null!;
    private HttpGateway _gateway = null!;

    public async Task InitializeAsync()
    {
        var port = Ports.Free();
        _address = $"akka.tcp://akkapaxos@127.0.0.1:{port}";
        var config = ConfigurationFactory.ParseString($$"""
            {{TestLogs.Hocon("node")}}
            akka {
              actor.provider = remote
              remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}} }
              persistence.journal.plugin = "akka.persistence.journal.inmem"
              persistence.snapshot-store.plugin = "akka.persistence.snapshot-store.inmem"
            }
            akkapaxos {
              node-id = 1
              members = [{ id = 1, address = "{{_address}}" }]
              state-machine = "AkkaPaxos.Kv.KvStateMachine, AkkaPaxos.Kv"
              trace-slots = 1000
              gateway { port = 0, request-timeout = 30s }
            }
            """).WithFallback(PaxosSettings.DefaultConfig());
        _system = ActorSystem.Create("akkapaxos", config);
        _backend = new PaxosBackend(Paxos.Get(_system));
        _gateway = await HttpGateway.StartAsync(_backend, new GatewaySettings(config));
        _http.BaseAddress = new Uri(_gateway.Address);
    }

    public async Task DisposeAsync()
    {
        _http.Dispose();
        await _gateway.DisposeAsync();
        await _backend.DisposeAsync();
        await _system.Terminate();
    }

    [Fact]
    public async Task A_node_serves_what_is_put_and_shows_how_it_is()
    {
        var put = await Post(_http, "/v3/kv/put", new { key = "Zm9v", value = "YmFy" });
        Assert.Equal(("2", "1"), ((string?)put["header"]!["revision"], (string?)put["header"]!["member_id"]));
        Assert.Equal("YmFy", (string?)(await Post(_http, "/v3/kv/range", new { key = "Zm9v" }))["kvs"]![0]!["value"]);
        Assert.Equal("""{"health":"true"}""", await _http.GetStringAsync("/health"));

        var status = await Until(_http, s => s.Leader == 1 && s.Peers[0].Disk is not null);
        Assert.Equal((1, _address, null), (status.Node, status.Address, status.Problem));
        // The leader's first slot, the session and the put; the founding recorded the disk.
        Assert.Equal((4, 0), (status.SlotOut, status.Configuration));
        Assert.Equal(["acceptor", "leader", "snapshotter", "replica", "fetcher", "admission"],
            status.Roles.Where(r => r.Running).Select(r => r.Name));
        var peer = Assert.Single(status.Peers);
        Assert.Equal(new PeerReport(1, _address, true, false, status.SlotOut, Disk: peer.Disk, ClientUrl: _gateway.Address)
        {
            SupportedVersion = 1,
        }, peer);
        Assert.Matches("^[0-9a-f]{16}$", status.Checksum);
        Assert.Equal("in memory", status.Durability!.Level);
        Assert.Contains("journal in memory", status.Durability.Detail);

        Assert.Equal(status.Ballot, $"{(string?)(await Post(_http, "/v3/kv/range", new { key = "Zm9v" }))["header"]!["raft_term"]}.1");

        var added = await Post(_http, "/v3/cluster/member/add",
            new { peerURLs = new[] { "akka.tcp://akkapaxos@127.0.0.1:9" }, isLearner = true });
        Assert.Equal(("2", true), ((string?)added["member"]!["ID"], (bool)added["member"]!["isLearner"]!));
        // the cluster's id is made of its founding members
        Assert.Equal(added["header"]!["cluster_id"]!.ToString(), put["header"]!["cluster_id"]!.ToString());
        Assert.Single(
            (await Post(_http, "/v3/cluster/member/remove", new Dictionary<string, string> { ["ID"] = "2" }))["members"]!.AsArray());

        var lease = (string?)(await Post(_http, "/v3/lease/grant", new { TTL = "1" }))["ID"];
        await Post(_http, "/v3/kv/put", new { key = "TGVhc2Vk", lease });
        var left = (string?)(await Post(_http, "/v3/lease/timetolive", new Dictionary<string, string?> { ["ID"] = lease }))["TTL"];
        Assert.InRange(int.Parse(left ?? "0"), 0, 2);
        for (var end = DateTime.UtcNow.AddSeconds(60); (await Post(_http, "/v3/kv/range", new { key = "TGVhc2Vk" }))["kvs"]
            is not null; await Task.Delay(50))
            Assert.True(DateTime.UtcNow < end, "the lease does not end");

        Assert.Null((await _http.GetFromJsonAsync<ResourceReport>("/resources"))!.JournalCommits); // a journal in memory counts none

        await _http.GetStringAsync("/metrics"); // the first page begins to time requests
        await Post(_http, "/v3/kv/put", new { key = "bQ==" });
        var metrics = await _http.GetStringAsync("/metrics");
        Assert.Contains("""
            # TYPE akkapaxos_leader gauge
            akkapaxos_leader{group="default",node="1"} 1
            """, metrics);
        Assert.Matches("""(?m)^akkapaxos_slots_executed_total\{group="default",node="1"\} [1-9][0-9]*$""", metrics);
        Assert.Matches("""(?m)^akkapaxos_store_keys\{node="1"\} [0-9]+$""", metrics);
        Assert.Matches("""(?m)^akkapaxos_requests_duration_seconds_bucket\{node="1",method="/etcdserverpb.KV/Put","""
            + """code="OK",le="4.096"\} [1-9][0-9]*$""", metrics);
        Assert.Matches("(?m)^dotnet_process_memory_working_set_bytes [1-9][0-9]*$", metrics);

        var trace = JsonSerializer.Deserialize<TraceReport>(await _http.GetStringAsync("/trace?from=3&to=3"),
            JsonSerializerOptions.Web)!;
        Assert.Equal(1, trace.Node);
        foreach (var message in (string[])["Request(1/1)", "Propose(3, 1/1)", "Accept(1.1, 3, 1/1 of epoch 1.1)",
            "Learned(1.1, 3)", "Accepted(1.1, 3)",
            "Decision(3, 1.1)", "Response(1/1)"])
            Assert.Contains(message, trace.Events.Select(e => e.Message));
        Assert.All(trace.Events, e => Assert.Equal(3, e.Slot));

        var failures = Paxos.Get(_system).Runtime.BackgroundFailures;
        for (var i = 0; i < BackgroundFailures.MinFailures; i++) failures.RecordFailure("work", new FormatException("why"));
        Assert.Null((await Until(_http, s => s.Warning?.Contains("work keeps failing: why") == true)).NotReady);
        failures.RecordSuccess("work");
        await Until(_http, s => s.Warning?.Contains("keeps failing") != true);
    }

    [Fact]
    public async Task A_traced_write_is_described_only_to_a_user_who_may_read_its_key()
    {
        var key = "color"u8.ToArray();
        await Post(_http, "/v3/kv/put", new { key, value = "red"u8.ToArray() });
        await Post(_http, "/v3/auth/user/add", new { name = "root", options = new { no_password = true } });
        await Post(_http, "/v3/auth/user/grant", new { user = "root", role = "root" });
        foreach (var (name, permType) in new[] { ("reader", "READ"), ("writer", "WRITE") })
        {
            await Post(_http, "/v3/auth/role/add", new { name });
            await Post(_http, "/v3/auth/role/grant", new { name, perm = new { permType, key } });
            await Post(_http, "/v3/auth/user/add", new { name, password = "secret" });
            await Post(_http, "/v3/auth/user/grant", new { user = name, role = name });
        }
        await Post(_http, "/v3/auth/enable", new { });

        Assert.Equal(["put color=red"], await CommandsShownTo("reader"));
        Assert.Empty(await CommandsShownTo("writer"));

        async Task<IEnumerable<string>> CommandsShownTo(string name)
        {
            var token = (string?)(await Post(_http, "/v3/auth/authenticate", new { name, password = "secret" }))["token"];
            using var user = new HttpClient { BaseAddress = _http.BaseAddress };
            user.DefaultRequestHeaders.TryAddWithoutValidation("Authorization", token);
            return (await user.GetFromJsonAsync<TracedCommand[]>("/trace/commands?from=1&to=100"))!.Select(command => command.Text);
        }
    }

    private static async Task<NodeReport> Until(HttpClient http, Func<NodeReport, bool> condition)
    {
        for (var end = DateTime.UtcNow.AddSeconds(30); ; await Task.Delay(50))
        {
            var status = JsonSerializer.Deserialize<NodeReport>(await http.GetStringAsync("/status"), JsonSerializerOptions.Web)!;
            if (condition(status)) return status;
            Assert.True(DateTime.UtcNow < end, $"not in time; the last status: {status}");
        }
    }

    private static async Task<JsonNode> Post(HttpClient http, string path, object body)
    {
        using var response = await http.PostAsJsonAsync(path, body);
        var text = await response.Content.ReadAsStringAsync();
        Assert.True(response.IsSuccessStatusCode, text);
        return JsonNode.Parse(text)!;
    }
}
