using AkkaPaxos.Client.Grpc;
using AkkaPaxos.Kv;
using Google.Protobuf;
using Grpc.Core;

namespace AkkaPaxos.Gateway.Tests.GrpcClient;

/// <summary>The gRPC client's keys and watches, and their failover.</summary>
public sealed class GrpcClientKeyTests : GrpcClientTestBase
{
    [Fact]
    public async Task Keys_are_written_read_and_deleted()
    {
        Assert.Equal(2, await Client.PutAsync("a/1", "one"));
        await Client.PutAsync("a/2", new byte[] { 0, 255 });
        await Client.PutAsync("a0", "outside");
        Assert.Equal("one", (await Client.GetAsync("a/1"))!.Text);
        var range = await Client.GetPrefixAsync("a/");
        Assert.Equal(["a/1", "a/2"], range.Entries.Select(entry => entry.Key));
        Assert.Equal([0, 255], range.Entries[1].Value.ToArray());
        Assert.Equal(4, range.Revision);
        Assert.Equal((true, false), (await Client.DeleteAsync("a/1"), await Client.DeleteAsync("a/1")));
        Assert.Null(await Client.GetAsync("a/1"));
        Assert.Equal(1, await Client.DeletePrefixAsync("a/"));
        Assert.Equal("a0", Assert.Single((await Client.GetPrefixAsync("")).Entries).Key);
        await Assert.ThrowsAsync<ArgumentException>(() => Client.DeletePrefixAsync(""));

        var rejected = await Assert.ThrowsAsync<StoreException>(() => Client.PutAsync("b", "", leaseId: 7));
        Assert.Equal((StatusCode.NotFound, false), (rejected.StatusCode, rejected.IsOutcomeUnknown));
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task A_prefix_is_read_beyond_one_page()
    {
        string[] keys = [.. Enumerable.Range(0, 10_005).Select(i => $"k{i:00000}")];
        foreach (var key in keys) Node.Apply(KvOperations.Encode(new Operation { Put = new() { Key = ByteString.CopyFromUtf8(key) } }));
        Assert.Equal(keys, (await Client.GetPrefixAsync("k")).Entries.Select(entry => entry.Key));
    }

    [Fact]
    public async Task Transactions_execute_one_branch()
    {
        Assert.Equal((true, false), (await Client.CompareAndSwapAsync("k", 0, "1"), await Client.CompareAndSwapAsync("k", 0, "2")));
        Assert.True(await Client.CompareAndSwapAsync("k", (await Client.GetAsync("k"))!.ModRevision, "3"));
        var move = new StoreTransaction
        {
            If = [StoreCondition.Value("k", "3"), StoreCondition.Version("k", 1, StoreComparison.Greater), StoreCondition.Missing("m")],
            Then = [StoreOperation.Delete("k"), StoreOperation.Put("m", "3")],
            Else = [StoreOperation.GetPrefix("m")],
        };
        var (first, second) = (await Client.CommitAsync(move), await Client.CommitAsync(move));
        Assert.Equal((true, 4, 1), (first.Succeeded, first.Revision, first.Deleted));
        Assert.Equal((false, "3"), (second.Succeeded, Assert.Single(second.Entries).Text));
    }

    [Theory]
    [InlineData("closed")]
    [FullData("silent")]
    public async Task A_write_skips_an_endpoint_that_is_down(string how)
    {
        if (how == "closed") First.Dispose();
        else First.IsBlackhole = true;
        Assert.Equal(2, await Client.PutAsync("k", "v"));
        Assert.Equal(1, Node.Submitted);
    }

    [Fact]
    public async Task A_write_whose_response_is_lost_is_not_repeated()
    {
        Node.AfterWrite = _ => Array.ForEach([First, Second], proxy => proxy.Cut());
        var failure = await Assert.ThrowsAsync<StoreException>(() => Client.PutAsync("k", "v"));
        Assert.True(failure.IsOutcomeUnknown);
        Assert.StartsWith("Put may or may not have been applied at http://127.0.0.1:", failure.Message);
        Assert.Equal(1, (await Client.GetAsync("k"))!.Version);
    }

    [Fact]
    public async Task Without_any_node_a_write_fails_at_its_deadline_with_a_known_outcome()
    {
        First.Dispose();
        var client = Connect(new() { Endpoints = [Url(First)], RequestTimeout = TimeSpan.FromMilliseconds(300) });
        var failure = await Assert.ThrowsAsync<StoreException>(() => client.PutAsync("k", "v"));
        Assert.Equal((StatusCode.Unavailable, false), (failure.StatusCode, failure.IsOutcomeUnknown));
        Assert.StartsWith("Put failed: no node served it within 0.3 s (", failure.Message);
        await Assert.ThrowsAsync<StoreException>(async () => await client.WatchAsync("k").FirstAsync(Deadline));
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task Watches_and_writes_leave_a_node_without_a_leader()
    {
        var isolated = new FakeNode();
        var client = Connect(new() { Endpoints = [await StartGateway(isolated), Address] });
        await client.PutAsync("k", "1");
        await Other.PutAsync("k", "1");
        await using var watch = client.WatchAsync("k", 1, Deadline).GetAsyncEnumerator();
        Assert.Equal(["1"], await Take(watch, 1));
        (isolated.Leader, isolated.Stalled) = (0, true);
        await Other.PutAsync("k", "2");
        Assert.Equal(["2"], await Take(watch, 1));
        Assert.Equal(4, await client.PutAsync("k", "3"));
    }

    [Theory]
    [InlineData("cut")]
    [FullData("silent")]
    public async Task A_watch_resumes_without_gaps_or_duplicates(string how)
    {
        await Other.PutAsync("w/a", "0");
        await using var watch = Client.WatchPrefixAsync("w/", 1, Deadline).GetAsyncEnumerator();
        await Other.CommitAsync(new() { Then = [StoreOperation.Put("w/a", "1"), StoreOperation.Put("w/b", "2")] });
        Assert.Equal(["0", "1"], await Take(watch, 2));
        First.IsBlackhole = true;
        await Other.PutAsync("w/a", "3");
        await Other.DeleteAsync("w/b");
        if (how == "cut") First.Dispose();
        Assert.Equal(["2", "3", "w/b deleted"], await Take(watch, 3));
        Second.Cut();
        await Other.PutAsync("w/a", "4");
        Assert.Equal(["4"], await Take(watch, 1));
    }

    [Fact]
    public async Task A_watch_reports_changes_that_were_compacted_while_it_was_disconnected()
    {
        await Other.PutAsync("k", "1");
        await using var watch = Client.WatchAsync("k", 1, Deadline).GetAsyncEnumerator();
        Assert.Equal(["1"], await Take(watch, 1));
        First.IsBlackhole = Second.IsBlackhole = true;
        await Other.PutAsync("k", "2");
        Compact(await Other.PutAsync("k", "3"));
        Second.IsBlackhole = false;
        First.Dispose();
        Second.Cut();
        Assert.Equal(4, (await Assert.ThrowsAsync<RevisionCompactedException>(() => Take(watch, 1))).CompactRevision);
    }

    [Fact]
    public async Task Cancellation_and_disposal_end_a_watch()
    {
        await Other.PutAsync("k", "1");
        using var stop = new CancellationTokenSource();
        await using var cancelled = Client.WatchAsync("k", 1, stop.Token).GetAsyncEnumerator();
        await using var disposed = Client.WatchAsync("k", 1, Deadline).GetAsyncEnumerator();
        Assert.Equal(await Take(cancelled, 1), await Take(disposed, 1));
        var (one, two) = (Take(cancelled, 1), Take(disposed, 1));
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => one);
        Client.Dispose();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => two);
    }

    private static async Task<List<string>> Take(IAsyncEnumerator<StoreChange> watch, int count)
    {
        List<string> seen = [];
        while (seen.Count < count && await watch.MoveNextAsync()) seen.Add(watch.Current.Entry?.Text ?? $"{watch.Current.Key} deleted");
        return seen;
    }
}
