using System.Threading.Channels;
using Akka.Configuration;
using AkkaPaxos.Gateway.Watches;
using AkkaPaxos.Kv;
using Google.Protobuf;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>All watch streams of a node share its memory.</summary>
public sealed class WatchBudgetTests : IAsyncLifetime, IDisposable
{
    private const int Limit = 400 << 10;
    private static readonly ByteString Key = ByteString.CopyFromUtf8("k");

    private readonly FakeNode _node = new();
    private readonly CancellationTokenSource _ended = new(TimeSpan.FromSeconds(60));
    private readonly WatchBudget _budget = new(Limit, heap: 2 * Limit);
    private readonly List<Client> _clients = [];
    private readonly ServedNode _served;
    private readonly WatchHub _hub;

    public WatchBudgetTests()
    {
        _served = new ServedNode(_node, new GatewaySettings(ConfigurationFactory.ParseString("akkapaxos.gateway.port = 0")));
        _hub = new WatchHub(_served, _budget);
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _ended.CancelAsync();
        foreach (var client in _clients)
        {
            await client.Sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            client.Stream.Leave();
        }
        await _hub.DisposeAsync();
        Assert.Equal((0, 0), (_budget.Watches.Taken, _budget.Events.Taken));
    }

    public void Dispose() => _ended.Dispose();

    [Fact]
    public async Task Stalled_streams_hold_a_bounded_total_and_no_stream_misses_an_event()
    {
        Client[] stalled = [Connect(), Connect(), Connect(), Connect()];
        var reading = Connect();
        foreach (var client in _clients) await Create(client);
        for (var revision = 2; revision < 200; revision++)
        {
            Put(bytes: 2000);
            Assert.Equal(revision, Assert.Single((await Next(reading)).Events).Kv.ModRevision);
        }
        Assert.InRange(_budget.Events.Taken, Limit / 8, (Limit / 4) + (_clients.Count * WatchBudget.BytesPerStream));

        await Task.WhenAll(stalled.Select(async client =>
        {
            for (var revision = 2; revision < 200;)
                foreach (var change in (await Next(client)).Events) Assert.Equal(revision++, change.Kv.ModRevision);
        }));
    }

    [Fact]
    public async Task A_large_response_waits_for_room_and_a_small_one_does_not()
    {
        var client = Connect();
        await Create(client);
        using (await _budget.SendingOf(Limit).Acquire(Limit, _ended.Token))
        {
            Put(bytes: 100);
            await Next(client);
            Assert.False(_budget.SendingOf(Limit).IsNeeded());
            Put(bytes: Limit);
            while (!_budget.SendingOf(Limit).IsNeeded()) await Task.Delay(1, _ended.Token);
            Assert.Equal(0, client.Responses.Count);
        }
        Assert.Equal(Limit, Assert.Single((await Next(client)).Events).Kv.Value.Length);
    }

    [Fact]
    public async Task A_response_does_not_wait_behind_much_larger_ones()
    {
        const int Large = 30 << 20;
        var client = Connect();
        await Create(client);
        using var taken = await _budget.SendingOf(Large).Acquire(Large, _ended.Token);
        Put(bytes: 10_000);
        Assert.Single((await Next(client)).Events);
    }

    [Fact]
    public async Task A_large_read_of_the_history_waits_for_room_and_a_small_one_does_not()
    {
        var client = Connect();
        using (await _budget.LargeReads.Acquire(Limit, _ended.Token))
        {
            Put(bytes: 10_000);
            await client.Stream.Take(new() { CreateRequest = new() { Key = Key, StartRevision = 1 } }, _ended.Token);
            await Next(client);
            Assert.Single((await Next(client)).Events);
            Put(bytes: Limit);
            Put(bytes: 1);
            var late = Connect();
            await late.Stream.Take(new() { CreateRequest = new() { Key = Key, StartRevision = 3 } }, _ended.Token);
            await Next(late);
            while (!_budget.LargeReads.IsNeeded()) await Task.Delay(1, _ended.Token);
            Assert.Equal(0, late.Responses.Count);
        }
        Assert.Equal(Limit, Assert.Single((await Next(_clients[1])).Events).Kv.Value.Length);
        Assert.Equal(4, Assert.Single((await Next(_clients[1])).Events).Kv.ModRevision);
    }

    [Theory]
    [InlineData(30, true)]
    [InlineData(3, false)]
    public async Task Watchers_share_the_values_of_a_large_revision_and_copy_those_of_a_small_one(int keys, bool isShared)
    {
        var value = ByteString.CopyFrom(new byte[100_000]);
        var slot = new byte[keys * (value.Length + 100)];
        for (var i = 0; i < keys; i++)
        {
            var put = KvOperations.Encode(new PutRequest { Key = ByteString.CopyFromUtf8($"k{i}"), Value = value });
            var command = slot.AsMemory(i * (value.Length + 100), put.Length);
            put.CopyTo(command);
            ((StateMachine.IRetainsOperations)_node.Machine).ApplyAndRetain(command);
        }
        var end = KvOperations.PrefixEnd(Key.Span);
        _node.Apply(KvOperations.Encode(new DeleteRangeRequest { Key = Key, RangeEnd = end }));
        var request = new WatchCreateRequest { Key = Key, RangeEnd = end, PrevKv = true, StartRevision = _node.Machine.Revision };
        List<ByteString> values = [];
        foreach (var client in new[] { Connect(), Connect() })
        {
            await client.Stream.Take(new() { CreateRequest = request }, _ended.Token);
            await Next(client);
            values.Add((await Next(client)).Events[0].PrevKv.Value);
        }
        Assert.Equal(isShared, ReferenceEquals(values[0], values[1]));
    }

    [Fact]
    public async Task A_full_node_refuses_more_watches_but_not_the_first_ones_of_a_stream()
    {
        var client = Connect();
        WatchResponse response;
        var count = 0;
        while (!(response = await Create(client)).Canceled) count++;
        Assert.InRange(count, 150, 250);
        Assert.Contains("has no memory for more watches", response.CancelReason);

        for (var id = 0; id < 3; id++)
        {
            await client.Stream.Take(new() { CancelRequest = new() { WatchId = id } }, _ended.Token);
            await Next(client);
        }
        Assert.False((await Create(client)).Canceled);
        var other = Connect();
        for (var i = 0; i < 10; i++) Assert.False((await Create(other)).Canceled);
    }

    [Fact]
    public async Task Watchers_read_the_history_if_one_revision_has_too_many_events_for_all_of_them()
    {
        const int Keys = 600;
        for (var i = 0; i < Keys; i++) _node.Apply(KvOperations.Encode(new PutRequest { Key = ByteString.CopyFromUtf8($"k{i}") }));
        await using var hub = new WatchHub(_served, new WatchBudget(limit: 1 << 30, heap: 1 << 30));
        var end = KvOperations.PrefixEnd(Key.Span);
        for (var i = 0; i < 450; i++)
        {
            var client = Connect(hub);
            await client.Stream.Take(new() { CreateRequest = new() { Key = Key, RangeEnd = end } }, _ended.Token);
            await Next(client);
        }
        _node.Apply(KvOperations.Encode(new DeleteRangeRequest { Key = Key, RangeEnd = end }));
        foreach (var client in _clients) Assert.Equal(Keys, (await Next(client)).Events.Count);
    }

    private Client Connect(WatchHub? hub = null)
    {
        var responses = Channel.CreateBounded<WatchResponse>(1);
        var stream = new WatchStream(_served, hub ?? _hub, response => responses.Writer.WriteAsync(response, _ended.Token).AsTask(),
            new PlainCallContext("watch", "", _ended.Token), fragmentBytes: 1000);
        _clients.Add(new(stream, responses.Reader, stream.SendAll(_ended.Token)));
        return _clients[^1];
    }

    private async Task<WatchResponse> Create(Client client)
    {
        await client.Stream.Take(new() { CreateRequest = new() { Key = Key } }, _ended.Token);
        return await Next(client);
    }

    private ValueTask<WatchResponse> Next(Client client) => client.Responses.ReadAsync(_ended.Token);

    private void Put(int bytes) =>
        _node.Apply(KvOperations.Encode(new PutRequest { Key = Key, Value = ByteString.CopyFrom(new byte[bytes]) }));

    private sealed record Client(WatchStream Stream, ChannelReader<WatchResponse> Responses, Task Sending);
}
