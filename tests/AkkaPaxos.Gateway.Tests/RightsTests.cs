using Akka.Configuration;
using AkkaPaxos.Kv;
using AkkaPaxos.Kv.Services;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Grpc.Net.Client;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>Every RPC, and every field that we add to requests, called with no user, by a user without rights, and by root.</summary>
public sealed class RightsTests : IAsyncLifetime
{
    private const string Served = "served";
    private const string NoUser = "etcdserver: user name is empty";
    private const string Denied = "etcdserver: permission denied";

    private enum Needs
    {
        Nothing,
        User,
        Rights,
    }

    // Root's key "k" (aw==) has lease 1, and root leads the election "e" (ZQ==) with the key "e/1" (ZS8x). Lease 2 has no keys.
    private const string Leader = "leader: { name: 'ZQ==', key: 'ZS8x', rev: 3, lease: 1 }";

    // Root executes the rows in this order, so each may rely on those above it.
    private static readonly (string Method, string Request, Needs Needs)[] Calls =
    [
        ("Range", "key: 'aw=='", Needs.Rights),
        ("Range", "key: 'aw==', serializable: true", Needs.Rights),
        ("Range", "key: 'aw==', with_epoch: true", Needs.Rights),
        ("Put", "key: 'eA=='", Needs.Rights),
        ("Put", "key: 'eA==', epoch: 1", Needs.Rights),
        ("DeleteRange", "key: 'eA=='", Needs.Rights),
        ("DeleteRange", "key: 'eA==', epoch: 1", Needs.Rights),
        ("Txn", "compare: [{ key: 'aw==' }]", Needs.Rights),
        ("Txn", "failure: [{ request_txn: { success: [{ request_put: { key: 'eA==' } }] } }]", Needs.Rights),
        ("Txn", "success: [{ request_put: { key: 'eA==' } }], epoch: 1", Needs.Rights),
        ("Compact", "revision: 2", Needs.Rights),
        ("Compact", "revision: 100, go_on: true", Needs.Rights),
        ("Watch", "create_request: { key: 'aw==' }", Needs.Rights),

        ("LeaseGrant", "TTL: 60", Needs.User),
        ("LeaseLeases", "", Needs.User),
        ("LeaseTimeToLive", "ID: 1", Needs.User),
        ("LeaseTimeToLive", "ID: 1, keys: true", Needs.Rights),
        ("LeaseKeepAlive", "ID: 1", Needs.Rights),
        ("LeaseKeepAlive", "ID: 1, remaining: 1", Needs.Rights),
        ("LeaseKeepAlive", "ID: 2", Needs.User),
        ("LeaseKeepAlive", "ID: 2, remaining: 1", Needs.Rights),

        ("Lock", "name: 'bA==', lease: 1", Needs.Rights),
        ("Unlock", "key: 'bC8x'", Needs.Rights),
        ("Campaign", "name: 'ZQ==', lease: 1", Needs.Rights),
        ("Proclaim", Leader, Needs.Rights),
        ("Leader", "name: 'ZQ=='", Needs.Rights),
        ("Observe", "name: 'ZQ=='", Needs.Rights),
        ("Resign", Leader, Needs.Rights),
        ("LeaseRevoke", "ID: 1", Needs.Rights),

        ("MemberList", "", Needs.Nothing),
        ("MemberAdd", "peerURLs: ['http://127.0.0.1:4053'], isLearner: true", Needs.Rights),
        ("MemberAdd", "peerURLs: ['http://127.0.0.1:4059'], isLearner: true, ID: 9", Needs.Rights),
        ("MemberUpdate", "ID: 9, peerURLs: ['http://127.0.0.1:4060']", Needs.Rights),
        ("MemberPromote", "ID: 3", Needs.Rights),
        ("MemberPromote", "ID: 9, force: true, replaces: 3", Needs.Rights),
        ("MemberRemove", "ID: 9", Needs.Rights),
        ("MemberRemove", "ID: 1, force: true", Needs.Rights),

        ("Status", "", Needs.Nothing),
        ("Alarm", "action: 'GET'", Needs.User),
        ("Alarm", "action: 'ACTIVATE', alarm: 'NOSPACE'", Needs.Rights),
        ("Alarm", "action: 'DEACTIVATE', alarm: 'NOSPACE'", Needs.Rights),
        ("Defragment", "", Needs.Rights),
        ("Hash", "", Needs.Rights),
        ("HashKV", "", Needs.Rights),
        ("Snapshot", "", Needs.Rights),
        ("MoveLeader", "targetID: 1", Needs.Rights),

        ("Authenticate", "name: 'ann', password: 'secret'", Needs.Nothing),
        ("AuthStatus", "", Needs.Rights),
        ("AuthEnable", "", Needs.Rights),
        ("RoleAdd", "name: 'r'", Needs.Rights),
        ("RoleGrantPermission", "name: 'r', perm: { key: 'aw==' }", Needs.Rights),
        ("RoleGet", "role: 'r'", Needs.Rights),
        ("RoleList", "", Needs.Rights),
        ("UserAdd", "name: 'bob', options: { no_password: true }", Needs.Rights),
        ("UserGet", "name: 'bob'", Needs.Rights),
        ("UserGet", "name: 'ann'", Needs.User), // her own roles
        ("UserList", "", Needs.Rights),
        ("UserChangePassword", "name: 'bob', password: 'b'", Needs.Rights),
        ("UserGrantRole", "user: 'bob', role: 'r'", Needs.Rights),
        ("UserRevokeRole", "name: 'bob', role: 'r'", Needs.Rights),
        ("UserDelete", "name: 'bob'", Needs.Rights),
        ("RoleRevokePermission", "role: 'r', key: 'aw=='", Needs.Rights),
        ("RoleDelete", "role: 'r'", Needs.Rights),
        ("AuthDisable", "", Needs.Rights),
    ];

    private static readonly Dictionary<string, MethodDescriptor> Methods =
        new[] { ServicesReflection.Descriptor, LockReflection.Descriptor, ElectionReflection.Descriptor }
            .SelectMany(file => file.Services).SelectMany(service => service.Methods).ToDictionary(method => method.Name);

    private static readonly string Hash = BCrypt.Net.BCrypt.HashPassword("secret", workFactor: 4);

    private readonly NodeInEpoch _node = new();
    private HttpGateway _gateway = null!;
    private GrpcChannel _channel = null!;
    private Metadata _root = null!;
    private Metadata _ann = null!;

    private sealed class NodeInEpoch : FakeNode
    {
        public override Task<ReadOnlyMemory<byte>> Submit(ReadOnlyMemory<byte> operation, long epoch, CancellationToken cancel) =>
            Submit(operation, cancel);
    }

    public async Task InitializeAsync()
    {
        Apply(new() { LeaseGrant = new() { ID = 1, TTL = 1000 } });
        Apply(new() { LeaseGrant = new() { ID = 2, TTL = 1000 } });
        Apply(new() { Put = new() { Key = ByteString.CopyFromUtf8("k"), Lease = 1 } });
        Apply(new() { Put = new() { Key = ByteString.CopyFromUtf8("e/1"), Lease = 1 } });
        Apply(new() { UserAdd = new() { Name = "root", HashedPassword = Hash } });
        Apply(new() { UserAdd = new() { Name = "ann", HashedPassword = Hash } });
        Apply(new() { UserGrantRole = new() { User = "root", Role = "root" } });
        Apply(new() { AuthEnable = new() });
        _gateway = await HttpGateway.StartAsync(_node,
            new GatewaySettings(ConfigurationFactory.ParseString("akkapaxos.gateway { port = 0, request-timeout = 60s }")));
        _channel = GrpcChannel.ForAddress(_gateway.Address);
        (_root, _ann) = (await LogIn("root"), await LogIn("ann"));
    }

    public async Task DisposeAsync()
    {
        _channel.Dispose();
        await _gateway.DisposeAsync();
    }

    [Fact]
    public async Task Each_call_is_served_only_with_the_rights_it_needs_and_a_refused_one_changes_nothing()
    {
        foreach (var (method, request, needs) in Calls)
        {
            await Expect("no user", [], needs == Needs.Nothing ? Served : NoUser);
            await Expect("ann", _ann, needs == Needs.Rights ? Denied : Served);
            await Expect("root", _root, Served);

            async Task Expect(string who, Metadata token, string outcome)
            {
                var (call, before) = ($"{method} {{ {request} }} by {who}", State());
                Assert.Equal($"{call}: {outcome}", $"{call}: {await Call(method, request, token)}");
                if (outcome != Served) Assert.Equal((call, before), (call, State()));
            }
        }
    }

    [Fact]
    public async Task The_table_covers_every_RPC_and_every_added_field()
    {
        Assert.Equal(["Downgrade"], Methods.Keys.Except(Calls.Select(call => call.Method)));
        Assert.Equal(Denied, await Call("Downgrade", "", _ann));
        Assert.Equal("etcdserver: invalid downgrade target version", await Call("Downgrade", "", _root));

        // etcd's own request fields have numbers below 15.
        var added = Methods.Values.SelectMany(method => method.InputType.Fields.InFieldNumberOrder()).Where(f => f.FieldNumber >= 15);
        Assert.NotEmpty(added);
        Assert.All(added, field => Assert.Contains(Calls,
            call => Methods[call.Method].InputType == field.ContainingType && call.Request.Contains($"{field.Name}:")));
    }

    [Fact]
    public async Task Each_renewal_on_a_stream_needs_the_current_right_to_write_all_keys_of_the_lease()
    {
        await AsRoot("RoleAdd", "name: 'r'");
        await AsRoot("UserGrantRole", "user: 'ann', role: 'r'");
        await AsRoot("RoleGrantPermission", "name: 'r', perm: { key: 'aw==', permType: 'WRITE' }");
        await AsRoot("RoleGrantPermission", "name: 'r', perm: { key: 'ZS8x', permType: 'READ' }");
        Assert.Equal(Denied, await Call("LeaseKeepAlive", "ID: 1", _ann));
        await AsRoot("RoleGrantPermission", "name: 'r', perm: { key: 'ZS8x', permType: 'WRITE' }");
        Assert.Equal(Denied, await Call("LeaseKeepAlive", "ID: 1, remaining: 1", _ann));

        using var stream = new Lease.LeaseClient(_channel).LeaseKeepAlive(_ann);
        Assert.Equal(1000, await Renew());
        await AsRoot("RoleAdd", "name: 'unrelated'");
        Assert.Equal(1000, await Renew());
        await AsRoot("UserRevokeRole", "name: 'ann', role: 'r'");
        Assert.Equal(Denied, (await Assert.ThrowsAsync<RpcException>(Renew)).Status.Detail);

        async Task<long> Renew()
        {
            await stream.RequestStream.WriteAsync(new() { ID = 1 });
            await stream.ResponseStream.MoveNext(default);
            return stream.ResponseStream.Current.TTL;
        }
    }

    [Fact]
    public async Task A_cached_token_is_refused_for_every_call_once_the_password_has_changed()
    {
        var guarded = Calls.Where(call => call.Needs != Needs.Nothing).ToList();
        var tokens = new List<Metadata>();
        // Each call gets a token of its own, as the first refusal removes a token from the cache. Tokens differ by their user.
        foreach (var name in guarded.Select((_, i) => $"admin{i}"))
        {
            Apply(new() { UserAdd = new() { Name = name, HashedPassword = Hash } });
            Apply(new() { UserGrantRole = new() { User = name, Role = "root" } });
            tokens.Add(await LogIn(name));
            Assert.Equal(Served, await Call("AuthStatus", "", tokens[^1]));
            Apply(new() { UserChangePassword = new() { Name = name, HashedPassword = "another" } });
        }
        foreach (var (call, token) in guarded.Zip(tokens))
            Assert.Equal($"{call}: etcdserver: invalid auth token", $"{call}: {await Call(call.Method, call.Request, token)}");
    }

    [Theory]
    [InlineData("LeaseKeepAlive", "ID: 2, remaining: 1")]
    [InlineData("MemberRemove", "ID: 1")]
    [InlineData("Snapshot", "")]
    public async Task A_node_that_lags_does_not_authorize_from_its_own_state(string method, string request)
    {
        await using var gateway = await HttpGateway.StartAsync(new LaggingNode(_node),
            new GatewaySettings(ConfigurationFactory.ParseString("akkapaxos.gateway { port = 0, request-timeout = 60s }")));
        using var channel = GrpcChannel.ForAddress(gateway.Address);
        Assert.Equal(NoUser, await Call(method, request, [], channel));
    }

    /// <summary>Has not yet executed the command that turned access control on.</summary>
    private sealed class LaggingNode(FakeNode current) : FakeNode, IKvBackend
    {
        public new Task<ReadOnlyMemory<byte>> Query(ReadOnlyMemory<byte> query, bool serializable, CancellationToken cancel) =>
            serializable ? base.Query(query, serializable, cancel) : current.Query(query, serializable, cancel);
    }

    private void Apply(Operation op)
    {
        op.User = "root";
        Assert.Null(KvOperations.Decode(_node.Apply(KvOperations.Encode(op))).Error);
    }

    private async Task<Metadata> LogIn(string name) =>
        new() { { "token", (await new Auth.AuthClient(_channel).AuthenticateAsync(new() { Name = name, Password = "secret" })).Token } };

    private (ulong, long, int) State() => (_node.Machine.Checksum, _node.Members.Version, _node.Leader);

    private async Task AsRoot(string method, string request) => Assert.Equal(Served, await Call(method, request, _root));

    /// <summary>Sends one request, and returns <see cref="Served"/> or the text of the refusal.</summary>
    private async Task<string> Call(string name, string fields, Metadata token, GrpcChannel? channel = null)
    {
        var rpc = Methods[name];
        var json = System.Text.RegularExpressions.Regex.Replace(fields, @"(\w+): ", "'$1': ").Replace('\'', '"');
        var bytes = Marshallers.Create<byte[]>(message => message, message => message);
        // On the wire every kind of call is a stream in both directions.
        using var call = (channel ?? _channel).CreateCallInvoker().AsyncDuplexStreamingCall(
            new Method<byte[], byte[]>(MethodType.DuplexStreaming, rpc.Service.FullName, name, bytes, bytes), null, new(token));
        try
        {
            await Send();
            Assert.True(await call.ResponseStream.MoveNext(default));
        }
        catch (RpcException e)
        {
            return e.Status.Detail;
        }
        return name == "Watch" && WatchResponse.Parser.ParseFrom(call.ResponseStream.Current) is { Canceled: true } refused
            ? refused.CancelReason.Split("desc = ")[1] : Served;

        async Task Send()
        {
            try
            {
                await call.RequestStream.WriteAsync(JsonParser.Default.Parse($"{{{json}}}", rpc.InputType).ToByteArray());
                await call.RequestStream.CompleteAsync();
            }
            catch (RpcException)
            {
                // A stream can be refused before its first request; the response has the status.
            }
        }
    }
}
