using AkkaPaxos.Client.Grpc;
using AkkaPaxos.Kv;
using Grpc.Core;
using Medallion.Threading;

namespace AkkaPaxos.Gateway.Tests.GrpcClient;

/// <summary>The gRPC client's leases, locks and elections. Leases do not expire at this node.</summary>
public sealed class GrpcClientLockTests : GrpcClientTestBase
{
    private int Leases =>
        KvOperations.Decode<LeaseLeasesResponse>(Node.Query(KvOperations.Encode(new Operation { Leases = new() }), true, Deadline).Result)
            .Leases.Count;

    [Fact]
    public async Task Holders_exclude_each_other_and_get_increasing_fencing_tokens()
    {
        var (holders, tokens) = (0, new List<long>());
        await Task.WhenAll(Enumerable.Range(0, 8).Select(async i =>
        {
            await using var held = await (i % 2 == 0 ? Client : Other).AcquireLockAsync("job", cancellationToken: Deadline);
            Assert.Equal(1, Interlocked.Increment(ref holders));
            tokens.Add(held.FencingToken);
            Assert.True((await Other.CommitAsync(new() { If = [held.IsHeld], Then = [StoreOperation.Put("k", "v")] })).Succeeded);
            Interlocked.Decrement(ref holders);
        }));
        Assert.Equal(tokens.Distinct().Order(), tokens);
        await Eventually.Holds(() => Leases == 0);
    }

    [Fact]
    public async Task Waiters_that_give_up_leave_no_key_or_lease()
    {
        await using var held = await Other.AcquireLockAsync("job");
        Assert.Null(await Client.TryAcquireLockAsync("job"));
        await Assert.ThrowsAsync<TimeoutException>(() => Client.AcquireLockAsync("job", TimeSpan.FromMilliseconds(100)));
        using var stop = new CancellationTokenSource();
        Node.AfterWrite = op => { if (op.Txn is not null) stop.Cancel(); }; // the key is written, but the client does not know yet
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Client.AcquireLockAsync("job", null, stop.Token));
        await UntilKeys("job/", 1);
        await Eventually.Holds(() => Leases == 1);
    }

    [Fact]
    public async Task An_acquisition_survives_lost_responses()
    {
        HashSet<Operation.RequestOneofCase> seen = [];
        Node.AfterWrite = op => { if (seen.Add(op.RequestCase)) Array.ForEach([First, Second], proxy => proxy.Cut()); };
        var held = await Client.AcquireLockAsync("job", null, Deadline);
        var key = Assert.Single((await Other.GetPrefixAsync("job/")).Entries);
        Assert.Equal((held.Key, held.FencingToken, 1), (key.Key, key.CreateRevision, Leases));
        await held.DisposeAsync();
        await UntilKeys("job/", 0);
        Assert.False(held.LostToken.IsCancellationRequested);
    }

    [Theory]
    [InlineData("key")]
    [InlineData("lease")]
    [InlineData("key, while disconnected and compacted")]
    public async Task A_lock_is_lost_when_its_key_or_lease_is_deleted(string what)
    {
        await using var held = await Client.AcquireLockAsync("job");
        First.IsBlackhole = what.Contains("compacted");
        if (what == "lease") await Other.RevokeLeaseAsync((await Other.GetAsync(held.Key))!.LeaseId);
        else await Other.DeleteAsync(held.Key);
        if (First.IsBlackhole)
        {
            Compact(await Other.PutAsync("later", ""));
            First.Dispose();
        }
        await UntilCancelled(held.LostToken);
        Assert.Equal($"the key {held.Key} was deleted, or its lease was revoked", held.LostReason);
        Assert.False((await Other.CommitAsync(new() { If = [held.IsHeld] })).Succeeded);
    }

    [Fact]
    public async Task A_waiter_whose_key_was_deleted_queues_again()
    {
        var first = await Other.AcquireLockAsync("job");
        var waiting = Client.AcquireLockAsync("job", null, Deadline);
        await UntilKeys("job/", 2);
        await Other.DeleteAsync((await Other.GetPrefixAsync("job/")).Entries.Single(entry => entry.Key != first.Key).Key);
        await first.DisposeAsync();
        await using var held = await waiting;
        Assert.Equal(held.Key, Assert.Single((await Other.GetPrefixAsync("job/")).Entries).Key);
    }

    [Fact]
    public async Task Names_with_slashes_are_separate_locks()
    {
        await using var nested = await Client.AcquireLockAsync("orders/1");
        await using var outer = await Client.TryAcquireLockAsync("orders");
        await using var later = await Client.AcquireLockAsync("orders/2");
        Assert.NotNull(outer);
        Assert.Null(await Client.TryAcquireLockAsync("orders"));
    }

    [Fact]
    public async Task Ordinary_keys_neither_hold_a_lock_nor_lead_an_election()
    {
        await Other.PutAsync("config/color", "blue");
        await Other.PutAsync("config/0", "zero");
        await Other.PutAsync("config/cafe", "leased", await Other.GrantLeaseAsync(TimeSpan.FromHours(1)));
        Assert.Null(await Client.GetLeaderAsync("config"));
        await using var held = await Client.AcquireLockAsync("config", TimeSpan.MaxValue, Deadline);
        await Other.PutAsync("config/size", "9");
        Assert.Null(await Other.TryAcquireLockAsync("config"));
        Assert.Equal(held.Key, (await Other.GetLeaderAsync("config"))!.Key);
    }

    [Theory]
    [InlineData("x")]
    [InlineData("X20")]
    [InlineData("d")]
    public async Task Keys_that_other_clients_name_after_their_lease_hold_the_lock(string format)
    {
        var lease = await Other.GrantLeaseAsync(TimeSpan.FromHours(1));
        await Other.PutAsync($"job/{lease.ToString(format, null)}", "", lease);
        Assert.Null(await Client.TryAcquireLockAsync("job"));
    }

    [Fact]
    public async Task Keys_that_were_detached_from_their_lease_leave_the_queue()
    {
        await using var first = await Other.AcquireLockAsync("job");
        var waiting = Client.AcquireLockAsync("job", null, Deadline);
        await UntilKeys("job/", 2);
        var detached = (await Other.GetPrefixAsync("job/")).Entries.Single(entry => entry.Key != first.Key).Key;
        await Other.PutAsync(detached, "");
        await Other.PutAsync(first.Key, "");
        await using var held = await waiting;
        await UntilCancelled(first.LostToken);
        Assert.NotEqual(detached, held.Key);
        Assert.Null(await Other.TryAcquireLockAsync("job"));
    }

    [Fact]
    public Task A_negative_timeout_is_rejected() =>
        Assert.ThrowsAsync<ArgumentOutOfRangeException>("timeout", () => Client.AcquireLockAsync("job", TimeSpan.FromSeconds(-1)));

    [Fact]
    [Trait("Cost", "full")]
    public async Task A_silent_cluster_fails_an_acquisition_before_the_request_timeout()
    {
        First.IsBlackhole = true;
        var client = Connect(new() { Endpoints = [Url(First)], RequestTimeout = TimeSpan.FromSeconds(20) });
        var error = await Assert.ThrowsAsync<StoreException>(() => client.TryAcquireLockAsync("job"));
        Assert.Equal(StatusCode.Unavailable, error.StatusCode);
        Assert.StartsWith("the lock \"job\" was not acquired: no node served it within 4 s", error.Message);
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task A_waiter_that_is_cancelled_during_an_outage_leaves_the_queue_afterwards()
    {
        await using var held = await Other.AcquireLockAsync("job");
        using var stop = new CancellationTokenSource();
        var waiting = Client.AcquireLockAsync("job", null, stop.Token);
        await UntilKeys("job/", 2);
        First.IsBlackhole = Second.IsBlackhole = true;
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        Second.IsBlackhole = false;
        await UntilKeys("job/", 1);
    }

    [Fact]
    public async Task The_DistributedLock_interfaces_use_the_same_locks()
    {
        IDistributedLockProvider provider = Client;
        using var handle = await Task.Run(() => provider.AcquireLock("job"));
        Assert.Null(await provider.TryAcquireLockAsync("job"));
        Assert.Null(await Other.TryAcquireLockAsync("job"));
        var lost = handle.HandleLostToken;
        Client.Dispose();
        await UntilCancelled(lost);
    }

    [Fact]
    public async Task Observers_see_each_leader_and_each_proclaimed_value()
    {
        await using var observer = Other.ObserveLeaderAsync("boss", Deadline).GetAsyncEnumerator();
        Assert.Null(await Observed());
        var ann = await Client.CampaignAsync("boss", "ann");
        var campaign = Other.CampaignAsync("boss", "bob", Deadline);
        await UntilKeys("boss/", 2);
        await ann.ProclaimAsync("ann again");
        Assert.Equal(("ann", "ann again", false), (await Observed(), await Observed(), campaign.IsCompleted));
        await ann.ResignAsync();
        await using var bob = await campaign;
        Assert.Equal(("bob", bob.FencingToken), (await Observed(), (await Client.GetLeaderAsync("boss"))!.CreateRevision));
        Assert.Equal(StatusCode.FailedPrecondition, (await Assert.ThrowsAsync<StoreException>(() => ann.ProclaimAsync("late"))).StatusCode);
        await Client.DeleteAsync(bob.Key);
        await UntilCancelled(bob.LostToken);
        Assert.Null(await Observed());

        async Task<string?> Observed() => await observer.MoveNextAsync() ? observer.Current?.Text : "ended";
    }

    [Fact]
    public async Task Keys_end_with_their_lease()
    {
        var (held, granted) = (await Client.HoldLeaseAsync(TimeSpan.FromDays(100)), await Client.GrantLeaseAsync(TimeSpan.FromHours(1)));
        await Client.PutAsync("l/held", "", held.Id);
        await Client.PutAsync("l/granted", "", granted);
        await held.DisposeAsync();
        await UntilKeys("l/", 1);
        await Client.RevokeLeaseAsync(granted);
        await Client.RevokeLeaseAsync(granted);
        Assert.Empty((await Client.GetPrefixAsync("l/")).Entries);
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task A_lock_is_kept_when_one_node_goes_silent()
    {
        var client = Connect(new() { Endpoints = [Url(First), Url(Second)], LockTimeToLive = TimeSpan.FromSeconds(18) });
        await using var held = await client.AcquireLockAsync("job");
        var renewals = 0;
        Node.AfterWrite = op => renewals += op.LeaseKeepAlive is null ? 0 : 1;
        First.IsBlackhole = true;
        await Eventually.Holds(() => renewals >= 3 || held.LostReason is not null);
        Assert.Null(held.LostReason);
    }
}
