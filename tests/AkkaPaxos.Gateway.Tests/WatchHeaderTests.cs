using System.Threading.Channels;
using Akka.Configuration;
using AkkaPaxos.Gateway.Watches;
using AkkaPaxos.Kv;
using Google.Protobuf;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>The revisions in the headers of a watch, progress notifications included.</summary>
public sealed class WatchHeaderTests : IAsyncLifetime, IDisposable
{
    private static readonly ByteString Key = ByteString.CopyFromUtf8("k");

    private readonly LaggingNode _node = new();
    private readonly Channel<WatchResponse> _responses = Channel.CreateUnbounded<WatchResponse>();
    private readonly CancellationTokenSource _ended = new(TimeSpan.FromSeconds(60));
    private readonly WatchHub _hub;
    private readonly WatchStream _stream;

    public WatchHeaderTests()
    {
        var served = new ServedNode(_node, new GatewaySettings(ConfigurationFactory.ParseString("akkapaxos.gateway.port = 0")));
        _hub = new WatchHub(served, new WatchBudget(limit: 64 << 20, heap: 1 << 30));
        _stream = new WatchStream(served, _hub, response => _responses.Writer.WriteAsync(response).AsTask(),
            new PlainCallContext("watch", "", _ended.Token), fragmentBytes: 1000);
        _ = _stream.SendAll(_ended.Token);
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _ended.CancelAsync();
        await _hub.DisposeAsync();
    }

    public void Dispose() => _ended.Dispose();

    [Fact]
    public async Task Events_from_history_carry_the_current_revision_and_are_not_split_into_fragments()
    {
        for (var i = 0; i < 3; i++) Put(Key, bytes: 600);
        Put(ByteString.CopyFromUtf8("other"));
        Assert.Equal(5, (await Create(new() { Key = Key, StartRevision = 2 })).Header.Revision);
        for (var revision = 2; revision <= 4; revision++)
        {
            var response = await Next();
            Assert.Equal((5, revision, false), (response.Header.Revision, response.Events.Single().Kv.ModRevision, response.Fragment));
        }
    }

    [Fact]
    public async Task A_hub_that_lags_behind_the_store_sends_no_header_below_that_of_the_creation()
    {
        _node.Pushes = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await Create(new() { Key = ByteString.CopyFromUtf8("keeps the hub at revision 1") });
        Put(Key);
        Put(ByteString.CopyFromUtf8("other"));
        Assert.Equal(3, (await Create(new() { Key = Key, StartRevision = 2 })).Header.Revision);
        await Create(new() { Key = Key, ProgressNotify = true });
        _stream.TellQuiet();
        await RequestProgress();
        await AssertNothingWasSent();

        _node.Pushes.SetResult();
        var (events, progress) = (await Next(), await Next());
        Assert.Equal((1, 3, 2), (events.WatchId, events.Header.Revision, events.Events.Single().Kv.ModRevision));
        Assert.Equal((-1, 3), (progress.WatchId, progress.Header.Revision));
    }

    [Fact]
    public async Task A_watch_gets_no_progress_notification_below_its_start_revision()
    {
        await Create(new() { Key = Key, StartRevision = 2, ProgressNotify = true });
        _stream.TellQuiet();
        await RequestProgress();
        await AssertNothingWasSent();

        Put(Key);
        Assert.Single((await Next()).Events);
        await RequestProgress();
        var requested = await Next();
        Assert.Equal((-1, 2), (requested.WatchId, requested.Header.Revision));
        _stream.TellQuiet(); // skips a watch that has had events
        _stream.TellQuiet();
        var periodic = await Next();
        Assert.Equal((0, 2), (periodic.WatchId, periodic.Header.Revision));
    }

    [Fact]
    public async Task Pending_progress_requests_hold_nothing_back_and_are_all_answered_after_the_events()
    {
        _node.Pushes = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await Create(new() { Key = Key, StartRevision = 2 });
        Put(Key);
        for (var i = 0; i < 500; i++) await RequestProgress();
        for (var i = 0; i < 500; i++) await AssertNothingWasSent(); // would take minutes if each request delayed each response

        _node.Pushes.SetResult();
        Assert.Single((await Next()).Events);
        for (var i = 0; i < 500; i++) Assert.Equal(-1, (await Next()).WatchId);
    }

    private void Put(ByteString key, int bytes = 0) =>
        _node.Apply(KvOperations.Encode(new PutRequest { Key = key, Value = ByteString.CopyFrom(new byte[bytes]) }));

    private Task RequestProgress() => _stream.Take(new WatchRequest { ProgressRequest = new() }, _ended.Token);

    // Responses are sent in order, so a refused watch marks the end of what was queued. A progress request is queued twice.
    private async Task AssertNothingWasSent()
    {
        for (var i = 0; i < 2; i++) Assert.True((await Create(new() { Key = Key, RangeEnd = Key })).Canceled);
    }

    private async Task<WatchResponse> Create(WatchCreateRequest request)
    {
        await _stream.Take(new WatchRequest { CreateRequest = request }, _ended.Token);
        return await Next();
    }

    private ValueTask<WatchResponse> Next() => _responses.Reader.ReadAsync(_ended.Token);

    /// <summary>A node that delivers changes only once <see cref="Pushes"/> has completed.</summary>
    private sealed class LaggingNode : FakeNode, IKvBackend
    {
        public TaskCompletionSource? Pushes { get; set; }

        async Task<ReadOnlyMemory<byte>> IKvBackend.HeldQuery(ReadOnlyMemory<byte> query, CancellationToken cancel)
        {
            if (Pushes is not null) await Pushes.Task.WaitAsync(cancel);
            return await HeldQuery(query, cancel);
        }
    }
}
