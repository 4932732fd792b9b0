using AkkaPaxos.Placement;
using Microsoft.Extensions.DependencyInjection;

namespace AkkaPaxos.Released.Tests;

/// <summary>A service with placed entities is upgraded from the last release node by node, under load.</summary>
/// <remarks>An upgraded node gets no setting that the release lacked, because an upgrade must not need a new one.</remarks>
[Collection(nameof(PlacedUpgradeTests))]
[Trait("Cost", "full")]
public sealed class PlacedUpgradeTests
{
    private const int Accounts = 16;

    [TheoryWithHistory]
    [InlineData("a4c8fc2d", false, 6)]
    [InlineData("a4c8fc2d", true, 12)]
    public async Task Every_deposit_is_there_once_after_a_move_between_releases_and_a_rolling_upgrade(string release,
        bool hasDefaultGroups, int groupsPerNode)
    {
        var (service, ports) = (await Releases.Build(release, "service"), Ports.Free(4));
        await using var nodes = new ServiceNodes();
        int[] released = [1, 2, 3], all = [1, 2, 3, 4];
        foreach (var node in released) nodes.StartReleased(node, service, [.. Bank(node), ServiceNodes.Bootstrap]);
        foreach (var node in released) await nodes.WaitUntilReady(node);

        await using var load = new NumberedLoad(Accounts, TimeSpan.FromMilliseconds(100), nodes, all.Length,
            (account, number) => $"/accounts/{account}/{number}");
        await load.WaitForProgress();
        // The new node gets its groups from replicas of the release.
        await nodes.Start(4, Bank(4));
        foreach (var node in all)
            await Eventually.Holds(async () => await nodes.Get<int>(node, "/held") == groupsPerNode, () => $"node {node} has no share");
        foreach (var node in released)
        {
            await nodes.Stop(node);
            await load.WaitForProgress();
            await nodes.Start(node, Bank(node));
            await nodes.WaitUntilReady(node);
            await load.WaitForProgress();
        }
        var deposits = await load.Stop();
        foreach (var node in all)
            for (var account = 0; account < Accounts; account++)
                Assert.Equal(Enumerable.Range(1, deposits[account]), await nodes.Get<int[]>(node, $"/accounts/{account}"));

        string[] Bank(int node) => [.. ServiceNodes.Bank(node, ports), $"--DefaultGroups={hasDefaultGroups}"];
    }

    [TheoryWithHistory]
    [InlineData("a4c8fc2d")]
    public async Task A_type_is_added_in_a_mixed_cluster_and_its_node_can_go_back(string release)
    {
        var (service, ports) = (await Releases.Build(release, "service"), Ports.Free(3));
        await using var nodes = new ServiceNodes();
        int[] all = [1, 2, 3];
        foreach (var node in all) nodes.StartReleased(node, service, [.. Bank(node), ServiceNodes.Bootstrap]);
        foreach (var node in all) await nodes.WaitUntilReady(node);
        await DepositAtNode3(1);

        await nodes.Stop(3);
        await nodes.Start(3, [.. Bank(3), "--AddsType=True"]);
        await DepositAtNode3(2);
        await nodes.WaitUntilReady(3);
        Assert.Equal(DefaultCount.Recommended, await CountOf<ServiceOf6e401e89.InMemory>());
        Assert.Equal(DefaultCount.Recommended, await CountOf<ServiceOf6e401e89.Added>());

        await nodes.Stop(3);
        nodes.StartReleased(3, service, Bank(3));
        await DepositAtNode3(3);

        string[] Bank(int node) => [.. ServiceNodes.Bank(node, ports), "--DefaultGroups=True"];

        Task<int> CountOf<T>() where T : ReplicatedEntity =>
            nodes.Services(3).GetRequiredService<IReplicatedEntities<T>>().GetGroupCountAsync();

        async Task DepositAtNode3(int number)
        {
            for (var account = 0; account < Accounts; account++)
                Assert.Equal(number, await nodes.Post<int>(3, $"/accounts/{account}/{number}"));
        }
    }
}
