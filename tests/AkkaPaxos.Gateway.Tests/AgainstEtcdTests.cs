using System.Text.RegularExpressions;
using Akka.Configuration;
using AkkaPaxos.Kv;
using Google.Protobuf;
using WatchClient = AkkaPaxos.Kv.Services.Watch.WatchClient;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>
/// etcd and the gateway get the same random requests, and must answer alike. docs/store/etcd.md lists the differences on purpose.
/// </summary>
[Trait("Cost", "process")]
public sealed partial class AgainstEtcdTests : IAsyncLifetime
{
    // These seeds have found differences before.
    private static readonly int[] Kept = [1130809965];

    public static IEnumerable<object[]> KeptSeeds =>
        RealEtcd.Programs.SelectMany((object[] row) => Kept.Select(seed => (object[])[row[0], seed]));

    private readonly FakeNode _node = new();
    private HttpGateway _gateway = null!;
    private RealEtcd _etcd = null!;
    private EtcdServer _theirs = null!;
    private EtcdServer _ours = null!;

    public Task InitializeAsync() => Task.CompletedTask;

    private async Task Start(string program)
    {
        _gateway = await HttpGateway.StartAsync(_node,
            new GatewaySettings(ConfigurationFactory.ParseString("akkapaxos { max-request-bytes = 1536 KiB, gateway.port = 0 }")));
        _etcd = await RealEtcd.Start(program);
        (_theirs, _ours) = (new EtcdServer("etcd", _etcd.Address), new EtcdServer("the gateway", _gateway.Address));
    }

    public async Task DisposeAsync()
    {
        if (_ours is null) return;
        _theirs.Dispose();
        _ours.Dispose();
        await _gateway.DisposeAsync();
        _etcd.Dispose();
    }

    [TheoryWithEtcd, MemberData(nameof(RealEtcd.Programs), MemberType = typeof(RealEtcd))]
    public async Task Requests_are_answered_alike(string program)
    {
        await Start(program);
        var seed = Suite.Seed;
        await Compare(new RandomRequests(seed), 500, $"seed {seed}, to be kept");
    }

    // A seed repeats its requests only on an empty store.
    [TheoryWithEtcd, MemberData(nameof(KeptSeeds))]
    public async Task Requests_of_a_kept_seed_are_answered_alike(string program, int seed)
    {
        await Start(program);
        await Compare(new RandomRequests(seed), 1000, $"seed {seed}");
    }

    [TheoryWithEtcd, MemberData(nameof(RealEtcd.Programs), MemberType = typeof(RealEtcd)), Trait("Cost", "full")]
    public async Task Ten_thousand_requests_are_answered_alike(string program)
    {
        await Start(program);
        var seed = Random.Shared.Next();
        await Compare(new RandomRequests(seed), 10_000, $"seed {seed}, to be kept");
    }

    [TheoryWithEtcd, MemberData(nameof(RealEtcd.Programs), MemberType = typeof(RealEtcd))]
    public async Task Watches_see_the_same(string program)
    {
        await Start(program);
        var seed = Suite.Seed;
        var requests = new RandomRequests(seed);
        await Compare(requests, 300, $"seed {seed}");
        requests.MayCompact = false; // a compaction may come before or after etcd has sent a watch its old events
        using var theirs = new Watching(_theirs);
        using var ours = new Watching(_ours);
        for (var i = 0; i < 30; i++)
        {
            var create = new WatchRequest { CreateRequest = requests.Watch() };
            await Task.WhenAll(theirs.Ask(create), ours.Ask(create));
            if (requests.Is(20))
            {
                await Settle(theirs, ours, $"seed {seed}"); // etcd sends a new watch its old events some time later
                var cancel = new WatchRequest { CancelRequest = new() { WatchId = i / 2 } };
                await Task.WhenAll(theirs.Ask(cancel), ours.Ask(cancel));
            }
            await Compare(requests, 20, $"seed {seed}");
        }
        var last = new WatchRequest { CreateRequest = new() { Key = ByteString.CopyFromUtf8("last"), WatchId = 1000 } };
        await Task.WhenAll(theirs.Ask(last), ours.Ask(last));
        await Both(new PutRequest { Key = ByteString.CopyFromUtf8("last") }, json: null);
        await Settle(theirs, ours, $"seed {seed}");
        Assert.Contains("\"bGFzdA==\"", theirs.Seen());
    }

    [TheoryWithEtcd, MemberData(nameof(RealEtcd.Programs), MemberType = typeof(RealEtcd))]
    public async Task Counts_and_watches_at_past_revisions_match_after_deletions_and_compactions(string program)
    {
        await Start(program);
        var seed = Suite.Seed;
        var random = new Random(seed);
        (ByteString Key, ByteString End)[] ranges = [(Key(7), ByteString.Empty), (Key(5), Key(10)), (Key(0), KvOperations.FromKey)];
        for (var round = 0; round < 2; round++)
        {
            for (var i = 0; i < 70; i++)
            {
                var at = random.Next(40);
                await Same(i % 5 == 4
                    ? new DeleteRangeRequest { Key = Key(at), RangeEnd = Key(at + 3) }
                    : new TxnRequest { Success = { Put(at + 2), Put(at) } });
            }
            var now = _node.Machine.Revision;
            var compacted = now - 45;
            await Same(new CompactionRequest { Revision = compacted, Physical = true });
            using var theirs = new Watching(_theirs);
            using var ours = new Watching(_ours);
            foreach (var revision in (long[])[compacted, compacted + 1, now - 25, now - 10, now - 3, now - 1])
                foreach (var (key, end) in ranges)
                {
                    var order = (RangeRequest.Types.SortOrder)random.Next(3);
                    await Same(new RangeRequest { Key = key, RangeEnd = end, Revision = revision, Limit = 2, SortOrder = order });
                    var watch = new WatchRequest { CreateRequest = new() { Key = key, RangeEnd = end, StartRevision = revision + 1 } };
                    await Task.WhenAll(theirs.Ask(watch), ours.Ask(watch));
                }
            await Same(new PutRequest { Key = Key(7), Value = ByteString.CopyFromUtf8("last") });
            await Eventually.Holds(() => Regex.Count(theirs.Seen(), "bGFzdA==") == 6 * ranges.Length);
            await Settle(theirs, ours, $"seed {seed}");
        }

        static ByteString Key(int number) => ByteString.CopyFromUtf8($"{number:00}");
        static RequestOp Put(int key) => new() { RequestPut = new() { Key = Key(key) } };

        async Task Same(IMessage request)
        {
            var (theirs, ours) = await Both(request, json: null);
            Assert.True(theirs == ours, $"seed {seed}: {KvJson.Format(request)}\n etcd: {theirs}\n ours: {ours}");
        }
    }

    [TheoryWithEtcd, MemberData(nameof(RealEtcd.Programs), MemberType = typeof(RealEtcd))]
    public async Task Requests_that_none_should_send_are_refused_alike(string program)
    {
        await Start(program);
        List<string> differences = [];
        foreach (var (path, body) in ((string, string)[])
            [
                ("kv/put", """{"key":"YQ==","value":"MQ==","nobody":{"knows":1}}"""),
                ("kv/range", """{"key":"YQ==","rangeEnd":"Yg==","limit":1}"""), ("kv/range", """{"key":"YQ==","sort_order":9}"""),
                ("kv/put", ""), ("kv/txn", "{}"), ("kv/txn", """{"success":[{}]}"""),
                ("lease/timetolive", """{"ID":"5"}"""), ("lease/revoke", """{"ID":"5"}"""),
                ("lease/keepalive", """{"ID":"5"}"""), ("lock/lock", """{"name":"bA==","lease":"5"}"""),
                ("lease/grant", """{"ID":"5","TTL":"10000"}"""), ("lease/grant", """{"ID":"5","TTL":"10000"}"""),
                ("lease/grant", """{"ID":"6","TTL":"9000000001"}"""), ("lease/grant", """{"ID":"6","TTL":"-1"}"""),
                ("lease/revoke", """{"ID":"6"}"""), ("lease/keepalive", """{"ID":"5"}"""),
                ("lock/lock", """{"name":"bA==","lease":"5"}"""), ("lock/lock", """{"name":"bA==","lease":"5"}"""),
                ("lease/timetolive", """{"ID":"5","keys":true}"""),
                ("lock/unlock", """{"key":"bC81"}"""), ("lock/unlock", """{"key":"bC81"}"""), ("lock/unlock", "{}"),
                ("election/leader", """{"name":"ZQ=="}"""), ("election/campaign", """{"name":"ZQ==","lease":"5","value":"MQ=="}"""),
                ("election/campaign", """{"name":"ZQ==","lease":"5","value":"MQ=="}"""),
                ("election/campaign", """{"name":"ZQ==","lease":"5","value":"Mg=="}"""),
                ("election/leader", """{"name":"ZQ=="}"""), ("election/proclaim", "{}"), ("election/resign", "{}"),
                ("election/proclaim", """{"leader":{"name":"ZQ==","key":"ZS81","rev":"1","lease":"5"},"value":"Mw=="}"""),
                ("election/resign", """{"leader":{"name":"ZQ==","key":"ZS81","rev":"1","lease":"5"}}"""),
                ("lease/revoke", """{"ID":"5"}"""), ("election/leader", """{"name":"ZQ=="}"""), ("maintenance/alarm", "{}"),
                ("maintenance/defragment", "{}"), ("maintenance/alarm", """{"action":"ACTIVATE","alarm":"NOSPACE"}"""),
                ("kv/put", """{"key":"YQ=="}"""), ("kv/deleterange", """{"key":"YQ=="}"""),
                ("maintenance/alarm", """{"action":"DEACTIVATE","alarm":"NOSPACE"}"""), ("kv/put", """{"key":"YQ=="}"""),
                // Raft takes one membership change at a time. The put ensures that etcd has finished the first.
                ("cluster/member/remove", """{"ID":"5"}"""), ("kv/put", """{"key":"YQ=="}"""), ("cluster/member/promote", """{"ID":"5"}"""),
                ("maintenance/transfer-leadership", """{"targetID":"5"}"""),
                ("kv/put", $$"""{"key":"YQ==","value":"{{Convert.ToBase64String(new byte[2_200_000])}}"}"""),
            ])
            Compare(await _theirs.Post($"/v3/{path}", body), await _ours.Post($"/v3/{path}", body),
                $"{path} {body[..Math.Min(body.Length, 100)]}");
        // The two parsers describe invalid JSON in other words.
        foreach (var body in (string[])["{", "[]", "x", """{"key":5}""", """{"key":"%"}""", """{"key":"YQ==","limit":"x"}""",
            """{"key":"YQ==","limit":1.5}"""])
            Compare((await _theirs.Post("/v3/kv/range", body))[..4], (await _ours.Post("/v3/kv/range", body))[..4], body);
        Assert.True(differences.Count == 0, string.Join('\n', differences));

        void Compare(string theirs, string ours, string request)
        {
            if (theirs != ours) differences.Add($"{request}\n etcd: {theirs}\n ours: {ours}");
        }
    }

    private static async Task Settle(Watching theirs, Watching ours, string name)
    {
        for (var end = DateTime.UtcNow.AddSeconds(30); theirs.Seen() != ours.Seen(); await Task.Delay(20))
            Assert.True(DateTime.UtcNow < end, $"{name}\n{FirstDifference(theirs.Seen(), ours.Seen())}");
    }

    // The comparison goes on after a difference while both have the same keys, and reports all that it found.
    private async Task Compare(RandomRequests requests, int count, string name)
    {
        List<string> before = [];
        List<string> differences = [];
        for (var i = 0; i < count; i++)
        {
            var request = requests.Next();
            before.Add($"{request.Descriptor.Name} {KvJson.Format(request)}");
            var (theirs, ours) = await Both(request, requests.Is(50) ? requests.Is(50) ? KvJson.FormatNumbers : KvJson.Format : null);
            if (theirs != ours)
            {
                differences.Add($"request {i}:\n{string.Join('\n', before.TakeLast(5))}\n etcd: {theirs}\n ours: {ours}");
                var (all, allOfOurs) = await Both(All, json: null);
                if (all != allOfOurs || differences.Count == 8) break;
            }
            if (Revision().Match(theirs) is { Success: true } found) requests.Revision = long.Parse(found.Groups[1].ValueSpan);
        }
        Assert.True(differences.Count == 0, $"{name}\n{string.Join("\n\n", differences)}");
    }

    private static readonly RangeRequest All = new() { Key = KvOperations.FromKey, RangeEnd = KvOperations.FromKey };

    private async Task<(string Theirs, string Ours)> Both(IMessage request, Func<IMessage, string>? json)
    {
        var answers = await Task.WhenAll(((EtcdServer[])[_theirs, _ours])
            .Select(server => json is not null ? server.Post(EtcdServer.Path(request), json(request)) : server.Call(request)));
        return (answers[0], answers[1]);
    }

    private static string FirstDifference(string theirs, string ours)
    {
        var (one, other) = (theirs.Split('\n'), ours.Split('\n'));
        var at = one.Zip(other).TakeWhile(p => p.First == p.Second).Count();
        return $"line {at} of {one.Length} and {other.Length}\n etcd: {one.ElementAtOrDefault(at)}\n ours: {other.ElementAtOrDefault(at)}";
    }

    [GeneratedRegex("\"header\":{\"revision\":\"(\\d+)\"")]
    private static partial Regex Revision();

    /// <summary>
    /// A stream of watches, and the events of each in their order. A server may divide them into responses as it likes.
    /// </summary>
    private sealed class Watching : IDisposable
    {
        private readonly Grpc.Core.AsyncDuplexStreamingCall<WatchRequest, WatchResponse> _stream;
        private readonly SortedDictionary<long, List<string>> _seen = [];
        private int _created;

        public Watching(EtcdServer server)
        {
            _stream = new WatchClient(server.Channel).Watch();
            _ = Read();
        }

        // Refused, and so answered once all before it has been worked on. Progress, which could be asked for, etcd 3.5 does not tell while
        // a watch waits for a revision to come.
        private static readonly WatchRequest Impossible = new()
        {
            CreateRequest = new() { Key = ByteString.CopyFromUtf8("b"), RangeEnd = ByteString.CopyFromUtf8("a") }
        };

        /// <summary>Sends a request, and waits until it has been worked on.</summary>
        public async Task Ask(WatchRequest request)
        {
            var answered = Volatile.Read(ref _created) + (request.CreateRequest is null ? 1 : 2);
            await _stream.RequestStream.WriteAsync(request);
            await _stream.RequestStream.WriteAsync(Impossible);
            for (var end = DateTime.UtcNow.AddSeconds(60); Volatile.Read(ref _created) < answered; await Task.Delay(1))
                Assert.True(DateTime.UtcNow < end, "a watch is not answered");
        }

        public string Seen()
        {
            lock (_seen) return string.Join('\n', _seen.SelectMany(w => w.Value.Select(line => $"{w.Key} {line}")));
        }

        public void Dispose() => _stream.Dispose();

        private async Task Read()
        {
            try
            {
                while (await _stream.ResponseStream.MoveNext(default)) See(_stream.ResponseStream.Current);
            }
            catch (Grpc.Core.RpcException)
            {
                // The stream has ended.
            }
        }

        private void See(WatchResponse response)
        {
            lock (_seen)
            {
                if (!_seen.TryGetValue(response.WatchId, out var lines)) _seen.Add(response.WatchId, lines = []);
                lines.AddRange(response.Events.Select(KvJson.Format));
                if (response.Created || response.Canceled)
                    lines.Add($"created {response.Created} cancelled {response.Canceled} compacted {response.CompactRevision} at "
                        + $"{response.Header.Revision} {response.CancelReason}");
            }
            if (response.Created) Interlocked.Increment(ref _created);
        }
    }
}
