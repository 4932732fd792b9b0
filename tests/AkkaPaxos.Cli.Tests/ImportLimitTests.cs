using Akka.Configuration;
using AkkaPaxos.Gateway;
using AkkaPaxos.Gateway.Tests;
using AkkaPaxos.Kv;
using Google.Protobuf;

namespace AkkaPaxos.Cli.Tests;

/// <summary>An import from a source that returns short pages into a store with limits.</summary>
public sealed class ImportLimitTests
{
    private readonly ShortPages _source = new();
    private readonly FakeNode _store = new();

    /// <summary>Returns at most three keys of a range.</summary>
    private sealed class ShortPages : FakeNode, IKvBackend
    {
        ulong IKvBackend.ClusterId => 1;

        Task<ReadOnlyMemory<byte>> IKvBackend.Query(ReadOnlyMemory<byte> query, bool serializable, CancellationToken cancel)
        {
            var operation = Operation.Parser.ParseFrom(query.Span);
            if (operation.Range is { Limit: > 3 } range) range.Limit = 3;
            return Query(KvOperations.Encode(operation), serializable, cancel);
        }
    }

    private void Put(string key, int bytes) => _source.Apply(KvOperations.Encode(new Operation
    {
        Put = new() { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFrom(new byte[bytes]) }
    }));

    private async Task Import(Action<string>? say = null, int maxTxnOps = KvRules.MaxTxnOps)
    {
        var settings = new GatewaySettings(ConfigurationFactory.ParseString("akkapaxos.gateway { port = 0, request-timeout = 60s }"));
        await using var source = await HttpGateway.StartAsync(_source, settings);
        await using var store = await HttpGateway.StartAsync(_store, settings with { MaxRequestBytes = 10_000, MaxTxnOps = maxTxnOps });
        var timeout = TimeSpan.FromSeconds(60);
        using var from = new EtcdSource([source.Address["http://".Length..]], null, new(), timeout, timeout);
        using var to = Endpoints.Parse(store.Address, timeout);
        await new Import(from, to, say ?? (_ => { })).Run(Task.CompletedTask, CancellationToken.None);
    }

    [Fact]
    public async Task Short_pages_are_followed_and_batches_shrink_to_the_request_limit()
    {
        for (var i = 0; i < 40; i++) Put($"k{i}", 5000);
        await Import();
        Assert.Equal(40, _store.Machine.Count);
    }

    [Fact]
    public async Task Batches_shrink_to_a_lowered_limit_of_operations()
    {
        for (var i = 0; i < 40; i++) Put($"k{i}", 1);
        await Import(maxTxnOps: 8);
        Assert.Equal(40, _store.Machine.Count);
    }

    [Fact]
    public async Task A_value_that_is_too_large_is_named_with_the_setting()
    {
        Put("a", 1);
        Put("big\n", 100_000);
        Put("c", 1);
        Assert.StartsWith("key \"big\\x0a\" has a value of 100,000 bytes, too large for the store: raise akkapaxos.max-request-bytes",
            (await Assert.ThrowsAsync<CliException>(() => Import())).Message);
    }

    [Theory]
    [InlineData("copying ", "key \"a\" does not fit in the store: ")]
    [InlineData("both stores match", "all keys are copied, but the store rejects further writes: ")]
    public async Task A_full_quota_is_named_with_the_setting(string fullAfter, string error)
    {
        Put("a", 1);
        var alarm = new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Activate, Alarm = AlarmType.Nospace, MemberID = 2 };
        var refusal = await Assert.ThrowsAsync<CliException>(() => Import(line =>
        {
            if (line.StartsWith(fullAfter, StringComparison.Ordinal)) _store.Apply(KvOperations.Encode(new Operation { Alarm = alarm }));
        }));
        Assert.StartsWith(error, refusal.Message);
        Assert.Contains("raise akkapaxos.kv.quota", refusal.Message);
    }
}
