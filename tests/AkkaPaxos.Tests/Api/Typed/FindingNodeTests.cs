using Akka.Actor;
using AkkaPaxos.Node;
using AkkaPaxos.StateMachine;
using Google.Protobuf;
using static AkkaPaxos.Tests.Typed.TypedNodeTests;
using Calls = AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.Tests.Typed;

public sealed class FindingNodeTests : GroupsTestBase
{
    public sealed record Fail : IQuery<int>;

    public sealed class FailingAccount : Account
    {
        public FailingAccount() => Query<Fail, int>(_ => throw new FormatException("bad"));
    }

    /// <summary>Ignores the fields that release 6e401e89 does not know.</summary>
    public sealed class OlderAccount : Account, IStateMachine
    {
        ReadOnlyMemory<byte> IStateMachine.Query(ReadOnlyMemory<byte> query, AppliedAt at)
        {
            var call = Calls.Call.Parser.ParseFrom(query.Span);
            (call.Scan, call.Watch) = (null, null);
            return Executor.Query(call.ToByteArray(), at);
        }
    }

    private static string Entities<T>() => $"g {{ state-machine = \"{typeof(T).AssemblyQualifiedName}\", count = 2, call-timeout = 60s }}";

    private static async Task<List<T>> All<T>(IAsyncEnumerable<T> stream)
    {
        List<T> items = [];
        await foreach (var item in stream.WithCancellation(Soon)) items.Add(item);
        return items;
    }

    [Fact]
    public async Task Scans_and_watches_continue_after_a_failover()
    {
        ActorSystem[] nodes = [.. Enumerable.Range(1, 3).Select(n => Start(n, 3, Entities<FailingAccount>()))];
        foreach (var node in nodes) Paxos.GetAll(node);
        var first = Replicated.GetEntities<Account>(nodes[0], "g");
        Assert.Empty(await All(first.ListAsync()));
        string[] ids = [.. Enumerable.Range(100, 600).Select(n => $"{n}")];
        await Task.WhenAll(ids.Select(id => first[id].SubmitAsync(new Deposit(1))));
        var leader = (await (await PaxosEntities.Get(nodes[0], "g").GroupOf("100")).Status()).Leader.Value - 1;
        var accounts = Replicated.GetEntities<Account>(nodes[(leader + 1) % 3], "g");
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Soon);
        await using var watch = accounts["100"].WatchAsync(new Total(), stop.Token).GetAsyncEnumerator();
        Assert.Equal((true, 1), (await watch.MoveNextAsync(), watch.Current));
        var next = watch.MoveNextAsync().AsTask();
        await accounts["100"].SubmitAsync(new Deposit(0));

        List<(string, int)> found = [];
        await foreach (var entry in accounts.QueryAllAsync(new Total()))
        {
            if (found.Count == 0) await nodes[leader].Terminate();
            found.Add(entry);
        }
        Assert.Equal(ids.Select(id => (id, 1)), found.Order());
        await accounts["100"].SubmitAsync(new Deposit(1));
        Assert.Equal((true, 2), (await next, watch.Current));
        for (var i = 0; i < 3; i++) await accounts["100"].SubmitAsync(new Deposit(1));
        Assert.Equal((true, 5), (await watch.MoveNextAsync(), watch.Current));
        next = watch.MoveNextAsync().AsTask();
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => next);

        Assert.Equal(ids.Take(10), (await All(accounts.ListAsync("10"))).Order());
        Assert.ThrowsAny<ArgumentException>(() => accounts.ListAsync("\uD800"));
        var failure = await Assert.ThrowsAsync<FormatException>(() => All(accounts.QueryAllAsync(new Fail(), "123")));
        Assert.Equal("123", failure.Data["EntityId"]);
        await Assert.ThrowsAsync<FormatException>(() => All(accounts["100"].WatchAsync(new Fail())));
    }

    [Fact]
    public async Task A_replica_of_an_older_release_is_reported()
    {
        var accounts = Replicated.GetEntities<Account>(Start(1, 1, Entities<OlderAccount>()), "g");
        await AssertRefused(accounts.ListAsync());
        await AssertRefused(accounts.QueryAllAsync(new Total()));
        await AssertRefused(accounts["ann"].WatchAsync(new Total()));

        static async Task AssertRefused<T>(IAsyncEnumerable<T> stream) => Assert.EndsWith("upgrade every node first",
            (await Assert.ThrowsAsync<CommandRefusedException>(() => All(stream))).Message);
    }
}
