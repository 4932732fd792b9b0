using AkkaPaxos.Node;

namespace AkkaPaxos.TestKit.Tests.Services;

public sealed class TestClusterTests
{
    private static RecordedLog SavedAndLoaded<T>(TestCluster<T> cluster) where T : ReplicatedStateMachine
    {
        var path = Path.Combine(cluster.Folder, "logs", "recorded.jsonl");
        cluster.Log.Save(path);
        return RecordedLog.Load(path);
    }

    [Fact]
    public async Task A_timer_fires_once_after_the_leader_crashed_and_time_advanced()
    {
        await using var cluster = await TestCluster.StartAsync(() => new Seats());
        var leader = await cluster.GetLeaderAsync();
        var seats = leader.StateMachine;
        var reserve = new Reserve("1A \"é\"\n😀", "Ann", TimeSpan.FromMinutes(50));
        var once = new CommandOptions { IdempotencyKey = "k" };
        Assert.Equal(Assert.NotNull(await seats.SubmitAsync(reserve, once)), await seats.SubmitAsync(reserve, once));
        await Assert.ThrowsAsync<ArgumentException>(() => seats.SubmitAsync(new Reserve("1B", "", TimeSpan.Zero)));

        await leader.CrashAsync();
        Assert.Contains("is not running", (await Assert.ThrowsAsync<NodeFailedException>(() => seats.QueryAsync(new Holders()))).Message);
        var next = await cluster.GetLeaderAsync();
        Assert.NotSame(leader, next);
        await cluster.AdvanceTimeAsync(TimeSpan.FromMinutes(40));
        Assert.Equal(["Ann"], await next.StateMachine.QueryAsync(new Holders()));
        await cluster.AdvanceTimeAsync(TimeSpan.FromMinutes(10));
        Assert.Empty(await next.StateMachine.QueryAsync(new Holders()));

        await leader.RestartAsync();
        Assert.NotNull(await seats.SubmitAsync(new Reserve("1A", "Bob", TimeSpan.FromMinutes(50))));
        Assert.Equal([typeof(Reserve), typeof(Expire), typeof(Reserve)],
            await seats.ReadLogAsync(1).Take(3).Select(logged => logged.Command.GetType()).ToArrayAsync());
        SavedAndLoaded(cluster).Replay(() => new Seats(), state => Assert.Equal(["Bob"], state.Query(new Holders())));

        await cluster.DisposeAsync();
        Assert.False(Directory.Exists(cluster.Folder));
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task Entities_on_disk_survive_a_restart_of_all_nodes()
    {
        await using var cluster = await TestCluster.StartAsync(() => new AccountOnDisk());
        var account = cluster.Nodes[0].Entities["a"];
        Assert.Equal(100, await account.SubmitAsync(new Deposit(100)));
        Assert.Equal(7, await cluster.Nodes[1].Entities["b"].SubmitAsync(new Deposit(7)));
        await account.SubmitAsync(new PayInterest(30));
        await cluster.AdvanceTimeAsync(TimeSpan.FromDays(9.5));
        Assert.Equal(110, await account.QueryAsync(new Balance()));

        await cluster.Nodes[0].StopAsync();
        await cluster.Nodes[1].CrashAsync();
        await Assert.ThrowsAsync<TestClusterException>(() => cluster.GetLeaderAsync());
        await cluster.Nodes[2].CrashAsync();
        foreach (var node in cluster.Nodes) await node.RestartAsync();
        await cluster.AdvanceTimeAsync(TimeSpan.FromDays(100));
        Assert.Equal(130, await account.QueryAsync(new Balance()));
        Assert.Throws<InvalidOperationException>(() => cluster.Nodes[0].StateMachine);
        SavedAndLoaded(cluster).Replay(() => new AccountOnDisk(), state => Assert.Equal(7, state.Entity("b").Query(new Balance())));
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task A_release_that_changes_history_is_refused_until_it_is_rolled_back()
    {
        await using var cluster = await TestCluster.StartAsync(() => new Till());
        var node = cluster.Nodes[0];
        Assert.Equal(5, await node.StateMachine.SubmitAsync(new Deposit(5)));
        await node.CrashAsync();
        var refused = await Assert.ThrowsAsync<TestClusterException>(() => node.RestartAsync(() => new Till((_, _, _) => 6)));
        Assert.StartsWith("node 1 refuses to serve: ", refused.Message);
        Assert.Contains("returned 5 at first, but returned 6 on node 1", refused.Message);
        await node.RestartAsync(() => new Till());
        Assert.Equal(5, await node.StateMachine.QueryAsync(new Balance()));
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task A_rolling_deployment_upgrades_after_the_last_node()
    {
        await using var cluster = await TestCluster.StartAsync(() => new Till());
        var (first, till) = (cluster.Nodes[0], cluster.Nodes[0].StateMachine);
        await till.SubmitAsync(new Deposit(1));
        var refused = await Assert.ThrowsAsync<TestClusterException>(() => first.RestartAsync(() => new TillWithAnotherCommand()));
        Assert.Contains("of TillWithAnotherCommand in group test differ at version 1", refused.Message);
        Assert.False(first.IsRunning);

        foreach (var node in cluster.Nodes)
        {
            Assert.Equal(1, cluster.Version);
            await node.RestartAsync(() => new Till(version: 2, upgrade: sum => sum * 100));
            await till.SubmitAsync(new Deposit(1));
        }
        Assert.Equal((2, 301), (cluster.Version, await till.QueryAsync(new Balance())));
        cluster.Log.Replay(() => new Till(version: 2, upgrade: sum => sum * 100), state => Assert.Equal(301, state.Query(new Balance())));

        static Till Faulty() => new(version: 3, upgrade: _ => throw new InvalidOperationException("not today"));
        await cluster.Nodes[0].RestartAsync(Faulty);
        await cluster.Nodes[1].RestartAsync(Faulty);
        Assert.Equal("the upgrade to version 3 threw InvalidOperationException: not today; the group stays at version 2",
            (await Assert.ThrowsAsync<TestClusterException>(() => cluster.Nodes[2].RestartAsync(Faulty))).Message);
        Assert.Equal(302, await till.SubmitAsync(new Deposit(1)));

        static Till Fixed() => new(version: 4, upgrade: sum => -sum);
        foreach (var node in cluster.Nodes) await node.RestartAsync(Fixed);
        Assert.Equal((4, -302), (cluster.Version, await till.QueryAsync(new Balance())));
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task Parallel_clusters_are_independent_and_start_at_their_version()
    {
        var found = await Task.WhenAll(Enumerable.Range(2, 2).Select(async version =>
        {
            await using var cluster = await TestCluster.StartAsync(() => new Till(version: version, upgrade: _ => 10 * version));
            return (cluster.Version, await cluster.Nodes[2].StateMachine.SubmitAsync(new Deposit(1)));
        }));
        Assert.Equal([(2, 21), (3, 31)], found);
    }

    [Fact]
    public async Task A_factory_must_return_new_instances()
    {
        var shared = new Seats();
        var refused = await Assert.ThrowsAsync<ArgumentException>(() => TestCluster.StartAsync(() => shared));
        Assert.Contains("new state machine", refused.Message);
    }
}
