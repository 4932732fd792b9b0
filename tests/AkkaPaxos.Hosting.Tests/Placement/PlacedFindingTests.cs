using Microsoft.Extensions.DependencyInjection;

namespace AkkaPaxos.Hosting.Tests.Placement;

[Trait("Area", "placement")]
public class PlacedFindingTests
{
    [Fact, Trait("Cost", "full")]
    public async Task Scans_and_watches_continue_after_all_groups_have_left_the_node()
    {
        await using var cluster = new PlacedCluster { Settings = ["AkkaPaxos:CallTimeout=60s"] };
        await cluster.StartAll(1, 2, 3);
        await cluster.SpreadOver(1, 2, 3);
        var accounts = cluster[1].Services.GetRequiredService<IReplicatedEntities<Account>>();
        string[] ids = [.. Enumerable.Range(1000, 1200).Select(n => $"{n}")];
        await Task.WhenAll(ids.Select(id => accounts[id].SubmitAsync(new Deposit(1))));
        using var deadline = new CancellationTokenSource(3 * PlacedCluster.Timeout);
        var watching = accounts["1000"].WatchAsync(new GetDeposits(), deadline.Token).FirstAsync(numbers => numbers.Length == 2).AsTask();

        List<string> found = [];
        await foreach (var id in accounts.ListAsync())
        {
            found.Add(id);
            if (found.Count > 1) continue;
            await cluster.Start(4);
            await cluster.SpreadOver(1, 2, 3, 4);
            await cluster.Placement(2).DrainAsync(cluster.HostAndPort(1), cancellationToken: deadline.Token);
            await cluster.Holds(() => cluster.Held(1).Length == 0);
        }
        Assert.Equal(ids, found.Order());
        Assert.False(watching.IsCompleted);
        await accounts["1000"].SubmitAsync(new Deposit(2));
        Assert.Equal(new[] { 1, 2 }, await watching);
        Assert.Equal(ids.Length, await accounts.QueryAllAsync(new GetDeposits()).CountAsync());
    }
}
