using System.Net.WebSockets;
using System.Text;
using System.Text.Json.Nodes;
using Akka.Configuration;
using AkkaPaxos.Kv;
using AkkaPaxos.Kv.Upkeep;
using Grpc.Core;
using static AkkaPaxos.Kv.Services.Auth;
using static AkkaPaxos.Kv.Services.Maintenance;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>What etcd 3.6 has added to the API, and the version that is reported.</summary>
public sealed class EtcdVersionTests : GatewayTestBase
{
    [Fact]
    public async Task The_status_and_snapshots_have_the_fields_of_3_6()
    {
        var maintenance = new MaintenanceClient(Channel);
        var status = await maintenance.StatusAsync(new());
        Assert.Equal((HttpGateway.EtcdVersion, "3.6.0", new UpkeepSettings().Quota, new DowngradeInfo()),
            (status.Version, status.StorageVersion, status.DbSizeQuota, status.DowngradeInfo));
        Assert.Equal(1, (await maintenance.AlarmAsync(new())).Header.Revision);
        using var snapshot = maintenance.Snapshot(new());
        await foreach (var piece in snapshot.ResponseStream.ReadAllAsync()) Assert.Equal("3.6.0", piece.Version);
    }

    [Fact]
    public async Task An_empty_store_has_a_size_that_etcdctl_can_divide_by()
    {
        var status = await new MaintenanceClient(Channel).StatusAsync(new());
        Assert.Equal((1, 1), (status.DbSize, status.DbSizeInUse));
    }

    [Theory]
    [InlineData("hashkv", "{}", "\"hash_revision\":\"1\"")]
    [InlineData("downgrade", """{"action":"ENABLE","version":"3.5"}""", "etcdserver: invalid downgrade target version")]
    [InlineData("downgrade", """{"action":"CANCEL"}""", "etcdserver: no inflight downgrade job")]
    public async Task The_paths_of_3_6_are_served(string path, string request, string part) =>
        Assert.Contains(part, await PostJson($"/v3/maintenance/{path}", request));

    [Theory]
    [InlineData("", "3.6.8", "3.6.0")]
    [InlineData("etcd-version = \"3.4.31\"", "3.4.31", "3.4.0")]
    public async Task The_reported_version_is_a_setting(string setting, string server, string storage)
    {
        await using var gateway = await HttpGateway.StartAsync(Node, Settings(setting));
        var versions = JsonNode.Parse(await Http.GetStringAsync($"{gateway.Address}/version"))!;
        var status = JsonNode.Parse(await PostJson($"{gateway.Address}/v3/maintenance/status", "{}"))!;
        Assert.Equal((server, server, storage), ($"{versions["etcdserver"]}", $"{status["version"]}", $"{versions["storage"]}"));
    }

    [Fact]
    public async Task The_version_page_reports_our_version_and_commit()
    {
        var page = JsonNode.Parse(await Http.GetStringAsync("/version"))!;
        Assert.Equal(BuildInfo.VersionAndCommit, $"{page["akkapaxos"]}+{page["commit"]}");
    }

    [Theory]
    [InlineData("3.6")]
    [InlineData("v3.6.0")]
    [InlineData("3.6.0.1")]
    [InlineData("2.3.8")]
    public void A_version_that_clients_cannot_use_is_refused(string version) => Assert.Contains("akkapaxos.gateway.etcd-version",
        Assert.ThrowsAny<ConfigurationException>(() => Settings($"etcd-version = \"{version}\"")).Message);

    [Fact]
    public async Task A_token_may_have_the_Bearer_prefix_and_is_ignored_while_access_control_is_off()
    {
        var auth = new AuthClient(Channel);
        Assert.False((await auth.AuthStatusAsync(new(), new Metadata { { "token", "stale" } })).Enabled);
        Operation[] setUp =
        [
            new() { UserAdd = new() { Name = "root", HashedPassword = BCrypt.Net.BCrypt.HashPassword("r", workFactor: 4) } },
            new() { UserGrantRole = new() { User = "root", Role = "root" } },
            new() { AuthEnable = new() },
        ];
        foreach (var op in setUp) Node.Apply(KvOperations.Encode(op));
        var token = (await auth.AuthenticateAsync(new() { Name = "root", Password = "r" })).Token;

        Assert.True((await auth.AuthStatusAsync(new(), new Metadata { { "authorization", $"bearer {token}" } })).Enabled);
        var refusal = await Assert.ThrowsAsync<RpcException>(
            async () => await auth.AuthStatusAsync(new(), new Metadata { { "authorization", "Bearer stale" } }));
        Assert.Equal(StatusCode.Unauthenticated, refusal.StatusCode);
        Http.DefaultRequestHeaders.Authorization = new("Bearer", token);
        Assert.Contains("\"enabled\":true", await PostJson("/v3/auth/status", "{}"));

        using var socket = new ClientWebSocket();
        socket.Options.AddSubProtocol("Bearer");
        socket.Options.AddSubProtocol(token);
        await socket.ConnectAsync(new Uri($"ws://{Http.BaseAddress!.Authority}/v3/watch"), default);
        await socket.SendAsync("""{"create_request":{"key":"YQ=="}}"""u8.ToArray(), WebSocketMessageType.Text, true, default);
        var buffer = new byte[1000];
        var created = Encoding.UTF8.GetString(buffer, 0, (await socket.ReceiveAsync(buffer, default)).Count);
        Assert.EndsWith("\"created\":true}}\n", created);
    }

    private static GatewaySettings Settings(string setting) =>
        new(ConfigurationFactory.ParseString($"akkapaxos.gateway {{ port = 0, {setting} }}"));
}
