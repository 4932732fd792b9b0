namespace AkkaPaxos.Released.Tests;

/// <summary>A service with placed entities is upgraded from the last release node by node, under load.</summary>
/// <remarks>Both releases get the same settings, and none for the placement, because an upgrade must not need a new one.</remarks>
[Collection(nameof(PlacedUpgradeTests))]
[Trait("Cost", "full")]
public sealed class PlacedUpgradeTests
{
    private const int Accounts = 16, GroupsPerNode = 6;

    [TheoryWithHistory]
    [InlineData("03dd34c0")]
    public async Task Every_deposit_is_there_once_after_a_move_between_releases_and_a_rolling_upgrade(string release)
    {
        var (service, ports) = (await Releases.Build(release, "service"), Ports.Free(4));
        await using var nodes = new ServiceNodes();
        int[] released = [1, 2, 3], all = [1, 2, 3, 4];
        foreach (var node in released) nodes.StartReleased(node, service, ServiceNodes.Bank(node, ports));
        foreach (var node in released) await nodes.WaitUntilReady(node);

        await using var load = new NumberedLoad(Accounts, TimeSpan.FromMilliseconds(100), nodes, all.Length,
            (account, number) => $"/accounts/{account}/{number}");
        await load.WaitForProgress();
        // The new node gets its groups from replicas of the release.
        await nodes.Start(4, ServiceNodes.Bank(4, ports));
        foreach (var node in all)
            await Eventually.Holds(async () => await nodes.Get<int>(node, "/held") == GroupsPerNode, () => $"node {node} has no share");
        foreach (var node in released)
        {
            await nodes.Stop(node);
            await load.WaitForProgress();
            await nodes.Start(node, ServiceNodes.Bank(node, ports));
            await nodes.WaitUntilReady(node);
            await load.WaitForProgress();
        }
        var deposits = await load.Stop();
        foreach (var node in all)
            for (var account = 0; account < Accounts; account++)
                Assert.Equal(Enumerable.Range(1, deposits[account]), await nodes.Get<int[]>(node, $"/accounts/{account}"));
    }
}
