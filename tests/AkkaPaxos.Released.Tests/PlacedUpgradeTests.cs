namespace AkkaPaxos.Released.Tests;

/// <summary>A service with placed entities is upgraded from a release node by node, under load.</summary>
[Trait("Circle", "outer")]
public sealed class PlacedUpgradeTests
{
    private const int Accounts = 16, GroupsPerNode = 6;

    [Theory]
    [InlineData("6e401e89")]
    public async Task Every_deposit_is_there_once_after_a_move_between_releases_and_a_rolling_upgrade(string release)
    {
        var (service, ports) = (await Releases.Build(release, "service"), Ports.Free(4));
        await using var nodes = new ServiceNodes();
        int[] released = [1, 2, 3], all = [1, 2, 3, 4];
        foreach (var node in released) nodes.StartReleased(node, service, ServiceNodes.Bank(node, ports));
        foreach (var node in released) await nodes.WaitUntilReady(node);

        var deposits = new int[Accounts];
        using var stop = new CancellationTokenSource();
        var load = Task.WhenAll(Enumerable.Range(0, Accounts).Select(Deposit));
        try
        {
            await WaitForDeposits();
            // The new node gets its groups from replicas of the release.
            await nodes.Start(4, ServiceNodes.Bank(4, ports));
            foreach (var node in all)
                await Eventually.Holds(async () => await nodes.Get<int>(node, "/held") == GroupsPerNode, () => $"node {node} has no share");
            foreach (var node in released)
            {
                await nodes.Stop(node);
                await WaitForDeposits();
                await nodes.Start(node, ServiceNodes.Bank(node, ports));
                await nodes.WaitUntilReady(node);
                await WaitForDeposits();
            }
        }
        finally
        {
            await stop.CancelAsync();
        }
        await load;
        foreach (var node in all)
            for (var account = 0; account < Accounts; account++)
                Assert.Equal(Enumerable.Range(1, deposits[account]), await nodes.Get<int[]>(node, $"/accounts/{account}"));

        // Each attempt goes to the next node, so nodes of both releases route to replicas of both.
        async Task Deposit(int account)
        {
            for (var attempt = account; !stop.IsCancellationRequested; await Task.Delay(100))
            {
                var number = deposits[account] + 1;
                Assert.Equal(number, await nodes.Call<int>(HttpMethod.Post, () => 1 + attempt++ % 4, $"/accounts/{account}/{number}"));
                Volatile.Write(ref deposits[account], number);
            }
        }

        async Task WaitForDeposits()
        {
            int[] before = [.. deposits];
            await Eventually.Holds(() => load.IsFaulted || deposits.Zip(before, (now, then) => now - then).Min() >= 4,
                () => $"some accounts take no deposits: {string.Join(' ', deposits)}");
            if (load.IsFaulted) await load;
        }
    }
}
