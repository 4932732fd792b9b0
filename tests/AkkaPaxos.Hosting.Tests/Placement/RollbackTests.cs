using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;

namespace AkkaPaxos.Hosting.Tests.Placement;

/// <summary>Releases that raise a version or add a type, and go back.</summary>
[Trait("Cost", "full"), Trait("Area", "placement")]
public class RollbackTests
{
    public sealed record Release(int Version);

    public sealed class Versioned : ReplicatedEntity
    {
        public Versioned(Release release) : base(release.Version)
        {
            var total = Value<int>("total");
            Command<Deposit, int>((deposit, _) => total.Value += deposit.Number);
        }
    }

    private const string Hold = "AkkaPaxos:HoldUpgrades=true";

    private static Action<PaxosBuilder> At(int version, bool hasVouchers = false) => paxos =>
    {
        paxos.Services.AddSingleton(new Release(version));
        paxos.AddEntities<Versioned>(options => (options.Name, options.Groups) = ("accounts", 2));
        if (hasVouchers) paxos.AddEntities<Account>(options => (options.Name, options.Groups) = ("vouchers", 1));
    };

    private static IReplicatedEntities<T> On<T>(PlacedCluster cluster, int node) where T : ReplicatedEntity =>
        cluster[node].Services.GetRequiredService<IReplicatedEntities<T>>();

    private static async Task Deploy(PlacedCluster cluster, Action<PaxosBuilder> release, params string[] settings)
    {
        await cluster.StopGracefully([.. cluster.Running]);
        cluster.Declare = release;
        await Task.WhenAll(Enumerable.Range(1, 3).Select(node => Task.Run(() => cluster.Start(node, settings))));
        await cluster.Ready(1, 2, 3);
    }

    [Fact]
    public async Task A_held_upgrade_is_rolled_back_and_later_finalized_group_by_group()
    {
        await using var cluster = new PlacedCluster();
        await Deploy(cluster, At(1));
        await On<Versioned>(cluster, 1)["a"].SubmitAsync(new Deposit(1));
        await Deploy(cluster, At(2), Hold);
        await Status("is held until you run `akkapaxos finalize`; this type still allows a rollback to version 1");
        await Deploy(cluster, At(1));
        Assert.Equal(2, await On<Versioned>(cluster, 2)["a"].SubmitAsync(new Deposit(1)));

        await Deploy(cluster, At(2), Hold);
        await Status("is held until");
        Assert.Equal(["accounts-2"], await PaxosUpgrades.FinalizeAsync(System(), "accounts-2"));
        await Status("1 of 2 groups have left version 1");
        var accounts = On<Versioned>(cluster, 1);
        Assert.Equal(1, await accounts.GetVersionAsync());
        var versions = await Task.WhenAll(Enumerable.Range(0, 20).Select(id => accounts[$"{id}"].GetVersionAsync()));
        Assert.Equal([1, 2], versions.Distinct().Order());
        Assert.Equal(["accounts-1"], await PaxosUpgrades.FinalizeAsync(System()));
        Assert.Equal(2, await accounts.GetVersionAsync());

        cluster.Declare = At(1);
        await cluster.Start(4);
        await cluster.NotReady(4, "accounts has been upgraded to version 2");

        ActorSystem System() => cluster.Node(3).System;

        Task Status(string text) => Eventually.Holds(
            async () => await PaxosUpgrades.GetStatusAsync(System()) is [var upgrade] && upgrade.Message.Contains(text), cluster.Describe);
    }

    [Fact]
    public async Task A_rollback_on_new_disks_stalls_only_after_a_write_and_goes_on_after_a_drop()
    {
        await using var cluster = new PlacedCluster();
        await Deploy(cluster, At(1, hasVouchers: true));
        await cluster.Settled();
        await On<Account>(cluster, 1)["v"].QueryAsync(new GetDeposits());
        await PaxosErasure.EraseDeletedAsync(cluster.Node(1).System);
        cluster.Declare = At(1);
        await cluster.Start(4);
        await cluster.Ready(4);

        await On<Account>(cluster, 1)["v"].SubmitAsync(new Deposit(1));
        await cluster.Holds(() => !cluster.Map(2)!.Sets["vouchers"].IsUnwritten);
        await cluster.Start(5);
        await cluster.NotReady(5, "`akkapaxos placement drop vouchers`");
        await Eventually.Holds(async () =>
            (await cluster.Placement(2).GetStatusAsync()).Problems.Any(line => line.Contains("drop vouchers")));

        await cluster.Placement(1).DropEntitiesAsync("vouchers");
        await cluster.Ready(1, 5);
        await cluster.Logged("the entity type vouchers was dropped, so calls to it fail");
    }
}
