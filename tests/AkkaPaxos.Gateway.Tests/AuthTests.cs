using System.Security.Cryptography;
using Akka.Configuration;
using AkkaPaxos.Gateway.Access;
using AkkaPaxos.Kv;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using static AkkaPaxos.Kv.Services.Auth;
using static AkkaPaxos.Kv.Services.KV;
using static AkkaPaxos.Kv.Services.Lease;
using static AkkaPaxos.Kv.Services.Maintenance;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>etcd's Auth service, tokens, and the rights of users.</summary>
public sealed class AuthTests : IAsyncLifetime
{
    private static readonly TimeSpan Short = TimeSpan.FromMilliseconds(200);

    private readonly FakeNode _node = new();
    private HttpGateway _gateway = null!;
    private GrpcChannel _channel = null!;
    private AuthClient _auth = null!;
    private KVClient _kv = null!;

    public async Task InitializeAsync()
    {
        _gateway = await Gateway("");
        _channel = GrpcChannel.ForAddress(_gateway.Address);
        (_auth, _kv) = (new AuthClient(_channel), new KVClient(_channel));
        await _auth.UserAddAsync(new AuthUserAddRequest { Name = "root", Password = "r" });
        await _auth.UserGrantRoleAsync(new AuthUserGrantRoleRequest { User = "root", Role = "root" });
        await _auth.UserAddAsync(new AuthUserAddRequest { Name = "ann", Password = "a" });
        await _auth.RoleAddAsync(new AuthRoleAddRequest { Name = "role" });
        await _auth.RoleGrantPermissionAsync(new AuthRoleGrantPermissionRequest
        {
            Name = "role",
            Perm = new Permission { Key = Bytes("a"), PermType = Permission.Types.Type.Readwrite }
        });
        await _auth.UserGrantRoleAsync(new AuthUserGrantRoleRequest { User = "ann", Role = "role" });
        await _auth.AuthEnableAsync(new AuthEnableRequest());
    }

    public async Task DisposeAsync()
    {
        _channel.Dispose();
        await _gateway.DisposeAsync();
    }

    private Task<HttpGateway> Gateway(string settings) =>
        HttpGateway.StartAsync(_node,
            new GatewaySettings(ConfigurationFactory.ParseString($"akkapaxos.gateway {{ port = 0, request-timeout = 60s, {settings} }}")));

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    private async Task<Metadata> As(string name, string password, GrpcChannel? channel = null)
    {
        var known = await new AuthClient(channel ?? _channel)
            .AuthenticateAsync(new AuthenticateRequest { Name = name, Password = password });
        return new() { { "token", known.Token } };
    }

    private static async Task<(StatusCode, string)> Refused<T>(AsyncUnaryCall<T> call)
    {
        var refusal = await Assert.ThrowsAsync<RpcException>(async () => await call);
        return (refusal.StatusCode, refusal.Status.Detail);
    }

    private static readonly (StatusCode, string) Denied = (StatusCode.PermissionDenied, "etcdserver: permission denied");
    private static readonly (StatusCode, string) BadToken = (StatusCode.Unauthenticated, "etcdserver: invalid auth token");
    private static readonly (StatusCode, string) Nobody = (StatusCode.InvalidArgument, "etcdserver: user name is empty");

    [Fact]
    public async Task A_token_says_who_asks_at_both_doors()
    {
        Assert.Equal((StatusCode.InvalidArgument, "etcdserver: authentication failed, invalid user ID or password"),
            await Refused(_auth.AuthenticateAsync(new AuthenticateRequest { Name = "ann", Password = "b" })));
        var ann = await As("ann", "a");
        await _kv.PutAsync(new PutRequest { Key = Bytes("a"), Value = Bytes("1") }, ann);
        Assert.Equal(Denied, await Refused(_kv.PutAsync(new PutRequest { Key = Bytes("b") }, ann)));
        Assert.Equal(Nobody, await Refused(_kv.PutAsync(new PutRequest { Key = Bytes("a") })));
        foreach (var token in (string[])["abc.5", "YWJj.YWJj.YWJj", "e30.e30.e30", $"{ann.GetValue("token")}x"])
            Assert.Equal(BadToken, await Refused(_kv.PutAsync(new PutRequest { Key = Bytes("a") }, new Metadata { { "token", token } })));

        using var http = new HttpClient();
        http.DefaultRequestHeaders.TryAddWithoutValidation("Authorization", ann.GetValue("token"));
        using var read = await http.PostAsync($"{_gateway.Address}/v3/kv/range", new StringContent("""{"key":"YQ=="}"""));
        Assert.Equal(Bytes("1"), KvJson.Parse<RangeResponse>(await read.Content.ReadAsStringAsync()).Kvs.Single().Value);
        using var denied = await http.PostAsync($"{_gateway.Address}/v3/kv/range", new StringContent("""{"key":"Yg=="}"""));
        Assert.Equal((403, """{"error":"etcdserver: permission denied","message":"etcdserver: permission denied","code":7}"""),
            ((int)denied.StatusCode, await denied.Content.ReadAsStringAsync()));
    }

    [Fact]
    public async Task A_token_lasts_as_long_as_the_password_and_rights_change_at_once()
    {
        var (root, ann) = (await As("root", "r"), await As("ann", "a"));
        await _kv.PutAsync(new PutRequest { Key = Bytes("a") }, ann);
        await _auth.RoleGrantPermissionAsync(new AuthRoleGrantPermissionRequest
        {
            Name = "role",
            Perm = new Permission { Key = Bytes("b"), PermType = Permission.Types.Type.Write }
        }, root);
        await _kv.PutAsync(new PutRequest { Key = Bytes("b") }, ann);
        await _auth.UserRevokeRoleAsync(new AuthUserRevokeRoleRequest { Name = "ann", Role = "role" }, root);
        Assert.Equal(Denied, await Refused(_kv.PutAsync(new PutRequest { Key = Bytes("a") }, ann)));
        await _auth.UserChangePasswordAsync(new AuthUserChangePasswordRequest { Name = "ann", Password = "new" }, root);
        Assert.Equal(BadToken, await Refused(_kv.PutAsync(new PutRequest { Key = Bytes("a") }, ann)));
        ann = await As("ann", "new");
        Assert.Equal(Denied, await Refused(_kv.PutAsync(new PutRequest { Key = Bytes("a") }, ann)));
        await _auth.UserDeleteAsync(new AuthUserDeleteRequest { Name = "ann" }, root);
        Assert.Equal(BadToken, await Refused(_kv.PutAsync(new PutRequest { Key = Bytes("a") }, ann)));
        await _auth.AuthDisableAsync(new AuthDisableRequest(), root);
        await _kv.PutAsync(new PutRequest { Key = Bytes("a") }, root); // the token is ignored
        await _kv.PutAsync(new PutRequest { Key = Bytes("a") });
        await _auth.AuthEnableAsync(new AuthEnableRequest());
        Assert.Equal(BadToken, await Refused(_kv.PutAsync(new PutRequest { Key = Bytes("a") }, root)));
    }

    [Fact]
    public async Task What_no_key_has_a_part_in_is_refused_to_whom_it_is_not_for()
    {
        var ann = await As("ann", "a");
        var (maintenance, cluster, leases) =
            (new MaintenanceClient(_channel), new AkkaPaxos.Kv.Services.Cluster.ClusterClient(_channel), new LeaseClient(_channel));
        foreach (var (who, answer) in ((Metadata, (StatusCode, string))[])[(ann, Denied), ([], Nobody)])
        {
            Assert.Equal(answer, await Refused(maintenance.HashKVAsync(new HashKVRequest(), who)));
            Assert.Equal(answer, await Refused(maintenance.MoveLeaderAsync(new MoveLeaderRequest { TargetID = 1 }, who)));
            Assert.Equal(answer, await Refused(cluster.MemberRemoveAsync(new MemberRemoveRequest { ID = 1 }, who)));
            Assert.Equal(answer, await Refused(_kv.CompactAsync(new CompactionRequest { Revision = 1 }, who)));
            using var snapshot = maintenance.Snapshot(new SnapshotRequest(), who);
            var refusal = await Assert.ThrowsAsync<RpcException>(() => snapshot.ResponseStream.MoveNext(default));
            Assert.Equal(answer, (refusal.StatusCode, refusal.Status.Detail));
        }
        using var http = new HttpClient();
        Assert.Equal(400, (int)(await http.GetAsync($"{_gateway.Address}/backup")).StatusCode);
        Assert.Equal(200, (int)(await http.GetAsync($"{_gateway.Address}/health")).StatusCode);
        Assert.Equal(Nobody, await Refused(leases.LeaseGrantAsync(new LeaseGrantRequest { TTL = 5 })));
        await leases.LeaseGrantAsync(new LeaseGrantRequest { TTL = 5 }, ann);
        using var renewal = leases.LeaseKeepAlive();
        Assert.Equal(StatusCode.InvalidArgument,
            (await Assert.ThrowsAsync<RpcException>(() => renewal.ResponseStream.MoveNext(default))).StatusCode);
    }

    [Fact]
    public async Task A_watch_needs_the_right_to_read_its_keys()
    {
        async Task<string> Watch(string key, string end, Metadata who)
        {
            using var watch = new AkkaPaxos.Kv.Services.Watch.WatchClient(_channel).Watch(who);
            await watch.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new() { Key = Bytes(key), RangeEnd = Bytes(end) } });
            Assert.True(await watch.ResponseStream.MoveNext(default));
            return $"{watch.ResponseStream.Current.WatchId} {watch.ResponseStream.Current.Canceled} "
                + $"{watch.ResponseStream.Current.CancelReason}";
        }
        var ann = await As("ann", "a");
        Assert.Equal("0 False ", await Watch("a", "", ann));
        Assert.Equal("-1 True rpc error: code = PermissionDenied desc = etcdserver: permission denied", await Watch("a", "\0", ann));
        Assert.Equal("-1 True rpc error: code = InvalidArgument desc = etcdserver: user name is empty", await Watch("a", "", []));
        Assert.Equal("-1 True rpc error: code = Unauthenticated desc = etcdserver: invalid auth token",
            await Watch("a", "", new Metadata { { "token", "x" } }));
    }

    [Theory, InlineData("delete", true), InlineData("revoke", true), InlineData("unrelated", false)]
    public async Task An_open_watch_gets_no_value_after_its_user_has_lost_the_right(string change, bool isCanceled)
    {
        var root = await As("root", "r");
        using var watch = new AkkaPaxos.Kv.Services.Watch.WatchClient(_channel).Watch(await As("ann", "a"));
        await watch.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new() { Key = Bytes("a") } });
        Assert.True(await watch.ResponseStream.MoveNext(default));

        if (change == "delete") await _auth.UserDeleteAsync(new() { Name = "ann" }, root);
        else if (change == "revoke") await _auth.UserRevokeRoleAsync(new() { Name = "ann", Role = "role" }, root);
        else await _auth.RoleAddAsync(new() { Name = "other" }, root);

        foreach (var value in isCanceled ? ["secret"] : (string[])["first", "second"])
        {
            await _kv.PutAsync(new() { Key = Bytes("a"), Value = Bytes(value) }, root);
            Assert.True(await watch.ResponseStream.MoveNext(default));
            var response = watch.ResponseStream.Current;
            Assert.Equal(isCanceled, response.Canceled && response.CancelReason.Contains("permission denied"));
            Assert.Equal(isCanceled ? [] : [value], response.Events.Select(change => change.Kv.Value.ToStringUtf8()));
        }
    }

    [Fact]
    public async Task A_token_that_nobody_uses_ends_and_one_with_a_key_of_ones_own_is_good_on_every_node_that_has_it()
    {
        var file = Path.GetTempFileName();
        try
        {
            using var rsa = RSA.Create(2048);
            await File.WriteAllTextAsync(file, rsa.ExportPkcs8PrivateKeyPem());
            await using var brief = await Gateway("token-ttl = 200ms");
            await using var one = await Gateway($"token-key = \"{file}\"");
            await using var other = await Gateway($"token-key = \"{file}\"");
            using var toBrief = GrpcChannel.ForAddress(brief.Address);
            using var toOne = GrpcChannel.ForAddress(one.Address);
            using var toOther = GrpcChannel.ForAddress(other.Address);
            var ann = await As("ann", "a", toBrief);
            await Task.Delay(2 * Short);
            Assert.Equal(BadToken, await Refused(new KVClient(toBrief).PutAsync(new PutRequest { Key = Bytes("a") }, ann)));
            ann = await As("ann", "a", toOne);
            await new KVClient(toOther).PutAsync(new PutRequest { Key = Bytes("a") }, ann);
            Assert.Equal(BadToken, await Refused(_kv.PutAsync(new PutRequest { Key = Bytes("a") }, ann)));
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact, Trait("Cost", "full")]
    public async Task A_JWT_that_is_first_used_shortly_before_its_expiry_is_not_cached_beyond_it()
    {
        var file = Path.GetTempFileName();
        try
        {
            await File.WriteAllBytesAsync(file, new byte[32]);
            await using var gateway = await Gateway($"token-key = \"{file}\", token-ttl = 5s");
            using var channel = GrpcChannel.ForAddress(gateway.Address);
            var (kv, put, ann) = (new KVClient(channel), new PutRequest { Key = Bytes("a") }, await As("ann", "a", channel));
            await kv.PutAsync(put, ann);
            await Task.Delay(TimeSpan.FromSeconds(6));
            Assert.Equal(BadToken, await Refused(kv.PutAsync(put, ann)));
        }
        finally
        {
            File.Delete(file);
        }
    }

    /// <summary>The clocks of two nodes need not agree.</summary>
    [Theory]
    [InlineData(StatusCode.OK, true)]
    [InlineData(StatusCode.PermissionDenied, true)]
    [InlineData(StatusCode.Unauthenticated, false)]
    [InlineData(StatusCode.Unavailable, false)]
    [InlineData(null, false)]
    public async Task When_a_token_has_ended_the_node_says_that_made_it(StatusCode? answer, bool isGood)
    {
        var ann = new CredentialsResponse { HashedPassword = "one", TokenKey = ByteString.CopyFrom(new byte[32]), AuthRevision = 5 };
        var token = new Tokens(null, TimeSpan.FromHours(-1)).Issue("ann", ann, node: 3); // an hour behind
        List<(int, string)> asked = [];
        var settings = new GatewaySettings(ConfigurationFactory.Empty);
        using var authenticator = new Authenticator(settings, (_, _) => Task.FromResult(ann), node: 2)
        {
            CallOtherNode = (node, call) =>
            {
                asked.Add((node, call.Token));
                return answer is { } code ? Task.FromResult(new ServiceAnswer { Code = (int)code })
                    : Task.FromException<ServiceAnswer>(new Akka.Actor.AskTimeoutException("node 3 is silent"));
            },
        };
        for (var i = 0; i < 2; i++)
        {
            var caller = authenticator.Identify(new PlainCallContext("", token, default), haveChanged: false).AsTask();
            if (isGood) Assert.Equal(new Caller("ann", 5), await caller);
            else Assert.Equal(BadToken, (await Assert.ThrowsAsync<RpcException>(() => caller)) is var refused
                ? (refused.StatusCode, refused.Status.Detail) : default);
        }
        Assert.Equal(Enumerable.Repeat((3, token), isGood ? 1 : 2), asked);
    }

    [Fact]
    public async Task Every_kind_of_key_signs_and_only_its_own_tokens_are_good()
    {
        using var rsa = RSA.Create(2048);
        using var curve = ECDsa.Create(ECCurve.NamedCurves.nistP384);
        byte[][] keys =
        [
            [.. Enumerable.Range(0, 32).Select(i => (byte)i)],
            .. new[] { rsa.ExportRSAPrivateKeyPem(), rsa.ExportPkcs8PrivateKeyPem(), curve.ExportECPrivateKeyPem(),
                curve.ExportPkcs8PrivateKeyPem() }
                .Select(System.Text.Encoding.ASCII.GetBytes),
        ];
        var ann = new CredentialsResponse { HashedPassword = "one", TokenKey = ByteString.CopyFrom(new byte[32]) };
        var clusters = new Tokens(null, TimeSpan.FromHours(1)).Issue("ann", ann, node: 1);
        foreach (var key in keys)
        {
            var (tokens, late) = (new Tokens(Tokens.ReadKey(key), TimeSpan.FromHours(1)),
                new Tokens(Tokens.ReadKey(key), TimeSpan.FromHours(-1)));
            var (token, old) = (tokens.Issue("ann", ann, node: 1), late.Issue("ann", ann, node: 1));
            Assert.Equal("ann", tokens.Read(token)!.Value.User);
            Assert.Equal((true, false, true),
                (await tokens.IsGood(token, ann, mayBeOld: false), await tokens.IsGood(old, ann, mayBeOld: false),
                    await tokens.IsGood(old, ann, mayBeOld: true)));
            Assert.False(await tokens.IsGood(token, new CredentialsResponse { HashedPassword = "other" }, mayBeOld: true));
            Assert.False(await tokens.IsGood(clusters, ann, mayBeOld: true));
        }
        foreach (var wrong in (byte[][])[new byte[31], [], "-----BEGIN PUBLIC KEY-----\n"u8.ToArray(),
            System.Text.Encoding.ASCII.GetBytes(rsa.ExportSubjectPublicKeyInfoPem().Replace("PUBLIC", "PRIVATE"))])
            Assert.Throws<FormatException>(() => Tokens.ReadKey(wrong));
        Assert.Contains("akkapaxos.gateway.token-key",
            Assert.ThrowsAny<ConfigurationException>(
                () => new GatewaySettings(ConfigurationFactory.ParseString("akkapaxos.gateway.token-key = /no/such/file"))).Message);
    }
}
