using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Gateway;
using AkkaPaxos.Kv;
using AkkaPaxos.Node;
using Google.Protobuf;

namespace AkkaPaxos.Client.Tests;

/// <summary>The operations of etcd's services by way of Akka: a node and two clients in actor systems of their own, over TCP.</summary>
public sealed class ServicesTests : IAsyncLifetime
{
    private readonly CancellationTokenSource _patience = new(TimeSpan.FromSeconds(60));
    private readonly ActorSystem _node;
    private readonly ActorSystem _program = ActorSystem.Create("program", PaxosClient.DefaultConfig());
    private readonly PaxosClient _client;
    private readonly PaxosClient _other;

    public ServicesTests()
    {
        (_node, var address) = EndToEndTests.StartNode();
        (_client, _other) = (new PaxosClient(_program, [address]), new PaxosClient(_program, [address]));
    }

    private CancellationToken Patience => _patience.Token;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _program.Terminate();
        await _node.Terminate();
        _patience.Dispose();
    }

    [Fact]
    public async Task The_example_of_the_documentation()
    {
        var client = _client;
        using var done = CancellationTokenSource.CreateLinkedTokenSource(Patience);
        var stop = done.Token;
        var console = new ConcurrentQueue<string>();

        // A lock for as long as this program lives: it is given up 10 s after nobody has renewed the lease.
        var lease = await client.LeaseGrantAsync(new() { TTL = 10 });
        var renewing = Task.Run(async () =>
        {
            await foreach (var renewed in client.LeaseKeepAliveAsync(new() { ID = lease.ID }, stop))
                console.Enqueue($"{renewed.TTL} s left");
        });
        var held = await client.LockAsync(new() { Name = ByteString.CopyFromUtf8("deploy"), Lease = lease.ID });
        await client.PutAsync("release", "1.4");
        await client.UnlockAsync(new() { Key = held.Key });

        // Each change of a key from revision 1 on, once and in order.
        var watch = new WatchCreateRequest { Key = ByteString.CopyFromUtf8("release"), StartRevision = 1, PrevKv = true };
        var watching = Task.Run(async () =>
        {
            await foreach (var response in client.WatchAsync(watch, stop))
                foreach (var change in response.Events) console.Enqueue($"{change.Type} {change.Kv.Value.ToStringUtf8()}");
        });

        while (((string[])["10 s left", "Put 1.4"]).Except(console).Any()) await Task.Delay(10, Patience);
        await done.CancelAsync();
        foreach (var stream in (Task[])[renewing, watching]) await Assert.ThrowsAnyAsync<OperationCanceledException>(() => stream);
    }

    [Fact]
    [Trait("Cost", "slow")]
    public async Task Pipelined_writes_keep_their_order_while_roles_change()
    {
        await using var backend = new PaxosBackend(Paxos.Get(_node));
        var settings = new GatewaySettings(ConfigurationFactory.ParseString("akkapaxos.gateway.port = 0"));
        await using var gateway = await HttpGateway.StartAsync(backend, settings);
        gateway.ServeIn(_node, "default");
        await _client.UserAddAsync(new() { Name = "root", Password = "secret" }, Patience);
        await _client.UserGrantRoleAsync(new() { User = "root", Role = "root" }, Patience);
        await _client.AuthEnableAsync(Patience);
        await _client.AuthenticateAsync(new() { Name = "root", Password = "secret" }, Patience);

        // The store checks the credentials' revision for a put, but not for a new role, which would overtake it.
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("k"), PrevKv = true };
        List<(Task<AuthRoleAddResponse> Role, Task<PutResponse> Put)> calls = [];
        for (var i = 0; i < 10; i++)
        {
            put.Value = ByteString.CopyFromUtf8($"{i}");
            calls.Add((_client.RoleAddAsync(new() { Name = $"role{i}" }, Patience), _client.PutAsync(put, Patience)));
        }
        for (var i = 0; i < calls.Count; i++)
        {
            var (role, written) = (await calls[i].Role, await calls[i].Put);
            Assert.Equal((i + 1, i + 2), (role.Header.Revision, written.Header.Revision));
            Assert.Equal(i == 0 ? null : $"{i - 1}", written.PrevKv?.Value.ToStringUtf8());
        }

        // Any other refusal is final, and holds nothing back.
        var (refused, next) = (_client.PutAsync("", "v", Patience), _client.PutAsync("k", "v", Patience));
        await Assert.ThrowsAsync<KvException>(() => refused);
        Assert.Equal(12, (await next).Header.Revision);

        var (disabled, anonymous) = (_client.AuthDisableAsync(Patience), _client.PutAsync("k", "v", Patience));
        Assert.Equal((12, 13), ((await disabled).Header.Revision, (await anonymous).Header.Revision));
    }

    [Fact]
    public async Task A_watch_tells_what_was_and_what_comes_with_what_was_before_and_without_what_is_left_out()
    {
        await _other.PutAsync("a1", "1", Patience);
        await _other.PutAsync("b", "1", Patience);
        await _other.PutAsync("a1", "2", Patience);
        var watch = new WatchCreateRequest
        {
            Key = Bytes("a"),
            RangeEnd = KvOperations.PrefixEnd("a"u8),
            StartRevision = 2,
            PrevKv = true,
            Filters = { WatchCreateRequest.Types.FilterType.Nodelete },
        };
        await using var told = _client.WatchAsync(watch, Patience).GetAsyncEnumerator();
        Assert.True(await told.MoveNextAsync() && told.Current.Created);
        Assert.Equal(["a1 1 after nothing", "a1 2 after 1"], await Next(told, 2));
        var next = Next(told, 1);
        Assert.False(next.IsCompleted);
        await _other.PutAsync("b", "2", Patience);
        await _other.DeleteAsync("a1", Patience);
        Assert.False(next.IsCompleted);
        var put = new RequestOp { RequestPut = new() { Key = Bytes("a2"), Value = Bytes("3") } };
        await _other.TxnAsync(new TxnRequest { Success = { put } }, Patience);
        Assert.Equal(["a2 3 after nothing"], await next);
    }

    [Fact]
    public async Task A_watch_from_now_on_tells_nothing_older_and_says_how_far_it_is()
    {
        var before = await _other.PutAsync("a", "1", Patience);
        await using var told = _client.WatchAsync(new WatchCreateRequest { Key = Bytes("a"), ProgressNotify = true }, Patience)
            .GetAsyncEnumerator();
        Assert.True(await told.MoveNextAsync() && told.Current.Created);
        Assert.True(await told.MoveNextAsync());
        Assert.Equal((0, before.Header.Revision), (told.Current.Events.Count, told.Current.Header.Revision));
        await _other.PutAsync("a", "2", Patience);
        Assert.Equal(["a 2 after nothing"], await Next(told, 1));
    }

    [Fact]
    public async Task A_watch_from_what_was_compacted_ends_and_says_from_where_one_can_begin()
    {
        for (var i = 0; i < 5; i++) await _other.PutAsync("a", $"{i}", Patience);
        await _other.CompactAsync(new CompactionRequest { Revision = 4 }, Patience);
        List<WatchResponse> told = [];
        await foreach (var response in _client.WatchAsync(new WatchCreateRequest { Key = Bytes("a"), StartRevision = 2 }, Patience))
            told.Add(response);
        Assert.True(told is [{ Created: true }, { Canceled: true, CompactRevision: > 2 }], string.Join('\n', told));
        await using var rest = _client.WatchAsync(new WatchCreateRequest
        {
            Key = Bytes("a"),
            StartRevision = told[^1].CompactRevision
        }, Patience).GetAsyncEnumerator();
        Assert.Equal("a 4 after nothing", (await Next(rest, (int)(6 - told[^1].CompactRevision + 1)))[^1]);
        await Assert.ThrowsAsync<KvException>(() => _other.CompactAsync(new CompactionRequest { Revision = 4 }, Patience));
    }

    [Fact]
    public async Task A_lock_goes_to_the_next_when_it_is_given_back_and_when_its_lease_ends()
    {
        var name = Bytes("lock");
        var leases = new[] { (await _client.LeaseGrantAsync(new() { TTL = 1000 }, Patience)).ID,
            (await _client.LeaseGrantAsync(new() { TTL = 1000 }, Patience)).ID };
        Assert.Equal(leases.Order(), (await _client.LeaseLeasesAsync(Patience)).Leases.Select(l => l.ID).Order());
        var first = await _client.LockAsync(new() { Name = name, Lease = leases[0] }, Patience);
        Assert.Equal(first.Key, (await _client.LockAsync(new() { Name = name, Lease = leases[0] }, Patience)).Key);
        var second = _other.LockAsync(new() { Name = name, Lease = leases[1] }, Patience);
        using var leaves = new CancellationTokenSource();
        var third = _client.LockAsync(new() { Name = name }, leaves.Token);
        while ((await _client.RangeAsync(new RangeRequest
        {
            Key = Bytes("lock/"),
            RangeEnd = KvOperations.PrefixEnd("lock/"u8)
        }, Patience)).Count < 3) await Task.Delay(10, Patience);
        Assert.False(second.IsCompleted || third.IsCompleted);
        await leaves.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => third);
        // he waits no longer
        Assert.Equal(2,
            (await _client.RangeAsync(new RangeRequest
            {
                Key = Bytes("lock/"),
                RangeEnd = KvOperations.PrefixEnd("lock/"u8)
            }, Patience)).Count);
        await _client.LeaseRevokeAsync(new() { ID = leases[0] }, Patience);
        Assert.NotEqual(first.Key, (await second).Key);
        Assert.Equal("etcdserver: requested lease not found",
            (await Assert.ThrowsAsync<KvException>(() => _client.LockAsync(new() { Name = name, Lease = leases[0] }, Patience))).Message);
        var gone = _client.LeaseKeepAliveAsync(new() { ID = leases[0] }, Patience);
        await foreach (var renewed in gone) Assert.Equal(0, renewed.TTL); // once
    }

    [Fact]
    public async Task An_election_has_one_leader_at_a_time_and_who_observes_hears_of_each()
    {
        var name = Bytes("election");
        Assert.Equal("election: no leader",
            (await Assert.ThrowsAsync<KvException>(() => _client.LeaderAsync(new() { Name = name }, Patience))).Message);
        await using var observed = _other.ObserveAsync(new() { Name = name }, Patience).GetAsyncEnumerator();
        async Task<string> Observed() => await observed.MoveNextAsync() ? observed.Current.Kv.Value.ToStringUtf8() : "the end";
        var heard = Observed();
        var first = (await _client.CampaignAsync(new() { Name = name, Value = Bytes("one") }, Patience)).Leader;
        Assert.Equal("one", await heard);
        var second = _other.CampaignAsync(new() { Name = name, Value = Bytes("two") }, Patience);
        await _client.ProclaimAsync(new() { Leader = first, Value = Bytes("one again") }, Patience);
        Assert.Equal("one again", await Observed());
        Assert.False(second.IsCompleted);
        await _client.ResignAsync(new() { Leader = first }, Patience);
        Assert.Equal((await second).Leader.Key, (await _client.LeaderAsync(new() { Name = name }, Patience)).Kv.Key);
        Assert.Equal("two", await Observed());
        Assert.Equal("election: not leader",
            (await Assert.ThrowsAsync<KvException>(() => _client.ProclaimAsync(new()
            {
                Leader = first,
                Value = Bytes("no")
            }, Patience))).Message);
    }

    [Fact]
    public async Task What_only_a_node_of_the_program_answers_is_refused_by_one_that_serves_no_clients()
    {
        var refused = await Assert.ThrowsAsync<KvException>(() => _client.StatusAsync(Patience));
        Assert.Equal(KvErrors.Unimplemented, refused.Code);
        Assert.Contains("does not serve clients", refused.Message);
        Assert.Throws<InvalidOperationException>(() => new PaxosClient(PaxosSession.Open(_program, [ActorRefs.Nobody]))
            .StatusAsync(Patience).GetAwaiter().GetResult());
    }

    [Fact]
    public async Task A_member_change_that_timed_out_at_the_node_is_not_reported_as_refused()
    {
        _node.ActorOf(Props.Create(() => new FailingServices()), ServiceCall.ActorName("default"));
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => _client.MemberRemoveAsync(new() { ID = 1 }, Patience));
        await Assert.ThrowsAsync<KvException>(() => _client.MemberPromoteAsync(new() { ID = 1 }, Patience));
    }

    /// <summary>Times out on a removal, and refuses everything else.</summary>
    private sealed class FailingServices : ReceiveActor
    {
        public FailingServices() => Receive<ServiceCall>(call => Sender.Tell(new ServiceAnswer
        {
            Code = call.Method.EndsWith("MemberRemove", StringComparison.Ordinal) ? KvErrors.Unavailable : KvErrors.FailedPrecondition
        }));
    }

    private static async Task<List<string>> Next(IAsyncEnumerator<WatchResponse> told, int count)
    {
        List<string> events = [];
        while (events.Count < count && await told.MoveNextAsync())
            events.AddRange(told.Current.Events.Select(
                e => $"{e.Kv.Key.ToStringUtf8()} {e.Kv.Value.ToStringUtf8()} after {e.PrevKv?.Value.ToStringUtf8() ?? "nothing"}"));
        return events;
    }

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);
}
