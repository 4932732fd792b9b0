namespace AkkaPaxos.TestKit.Tests.Applications;

public sealed class ApplicationClusterTests
{
    [Fact, Trait("Cost", "slow")]
    public async Task Messages_effects_and_timers_continue_after_a_failover()
    {
        await using var cluster = await TestCluster.StartAsync(Economy.Create().AddInvariant("cheap", state => Economy.FeesOf(state) < 4));
        var leader = await cluster.GetLeaderAsync<Purse>();
        var node = cluster.Nodes.First(other => other != leader);
        var purses = node.Entities<Purse>();

        await purses["ann"].SubmitAsync(new PayLater("bob", 20));
        await purses["ann"].SubmitAsync(new Pay("bob", Purse.RefusedAmount));
        await purses["ann"].SubmitAsync(new Pay("bob", 5));
        await leader.CrashAsync();
        await cluster.AdvanceTimeAsync(TimeSpan.FromMinutes(6));

        Assert.Equal(25, await purses["bob"].QueryAsync(new GetMoney()));
        Assert.Equal(3, await node.StateMachine<Treasury>().QueryAsync(new GetMoney()));
        await cluster.SettleAsync();
        Economy.SaveAndLoad(cluster.LogOf<Purse>())
            .Replay(() => new Purse(), state => Assert.Equal(-28, state.Entity("ann").Query(new GetMoney())));

        await purses["bob"].SubmitAsync(new Pay("ann", 1));
        var failure = await Assert.ThrowsAsync<TestClusterException>(() => cluster.SettleAsync());
        Assert.Equal("the invariant \"cheap\" is false", failure.Message);
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task A_release_is_deployed_node_by_node()
    {
        await using var cluster = await TestCluster.StartAsync(Economy.Create());
        await Assert.ThrowsAsync<ArgumentException>(() => cluster.Nodes[0].RestartAsync(new TestApplication()));

        foreach (var node in cluster.Nodes)
        {
            await node.Entities<Purse>()["ann"].SubmitAsync(new Pay("bob", 5));
            await node.RestartAsync(Economy.With(() => new Purse(2)));
        }
        await cluster.SettleAsync();

        Assert.Equal(2, cluster.LogOf<Purse>().Version);
        Assert.Equal(15, await cluster.Nodes[0].Entities<Purse>()["bob"].QueryAsync(new GetMoney()));
    }

    [Fact]
    public async Task A_single_class_that_needs_others_is_refused() => Assert.Contains("TestApplication",
        (await Assert.ThrowsAsync<ArgumentException>(() => TestCluster.StartAsync(() => new Purse()))).Message);
}
