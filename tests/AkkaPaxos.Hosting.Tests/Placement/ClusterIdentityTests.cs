using Akka.Actor;
using AkkaPaxos.Node;
using Microsoft.Extensions.DependencyInjection;

namespace AkkaPaxos.Hosting.Tests.Placement;

/// <summary>A cluster keeps its identity and serves, whatever happens to its addresses, its seed nodes and its Akka cluster.</summary>
[Trait("Area", "placement")]
public class ClusterIdentityTests
{
    private readonly DepositLoad<Account> _load = new();

    [Fact, Trait("Cost", "slow")]
    public async Task All_nodes_change_their_addresses_at_once()
    {
        await using var cluster = new PlacedCluster { Groups = 2 };
        await cluster.StartAll(1, 2, 3);
        await _load.Round(cluster[1]);
        await cluster.SpreadOver(1, 2, 3);
        var ids = cluster.Map(1)!.Nodes.Keys;
        await cluster.Stop(1, 2, 3);

        // Node 1 takes the address of node 2, and is then the only seed node that runs.
        foreach (var (old, now) in ((int, int)[])[(1, 2), (2, 4), (3, 5)])
            await cluster.Start(now, $"AkkaPaxos:DataDirectory={cluster.DataDirectory(old)}");
        await _load.Round(cluster[4]);
        await _load.Verify(cluster[5]);
        await cluster.Holds(() => cluster.Running.Select(node => cluster.Node(node).Settings)
            .All(node => cluster.Map(2)!.Nodes[node.NodeId].Address == node.Address));
        Assert.Equal(ids, cluster.Map(2)!.Nodes.Keys);
        await cluster.InOneAkkaCluster();
    }

    [Fact, Trait("Cost", "full")]
    public async Task Copy_of_a_running_node_is_refused()
    {
        await using var cluster = new PlacedCluster();
        await cluster.StartAll(1, 2, 3);
        await _load.Round(cluster[1]);
        await cluster.Stop(3);
        await CopyWhenClosed(cluster.DataDirectory(3), cluster.DataDirectory(4));
        await cluster.Start(3);
        await cluster.Start(4);
        Assert.Contains($"which is running at akka.tcp://akkapaxos@{cluster.HostAndPort(3)}", await cluster.Logged("the host is stopping"));
        await cluster.Stop(4, 1);
        await _load.Verify(cluster[3]);
    }

    [Fact, Trait("Cost", "full")]
    public async Task Stale_copy_at_a_new_address_forms_no_majority_while_the_original_is_down()
    {
        await using var cluster = new PlacedCluster { Groups = 2 };
        await cluster.StartAll(1, 2, 3);
        await cluster.SpreadOver(1, 2, 3);
        await cluster.Stop(3);
        await CopyWhenClosed(cluster.DataDirectory(3), cluster.DataDirectory(4));
        await cluster.Stop(2);
        await cluster.Start(3);
        await _load.Round(cluster[3]);
        await cluster.Stop(3);

        await cluster.Start(4);
        await cluster.Logged("older copy");
        await Assert.ThrowsAnyAsync<PaxosException>(() => cluster[4].Services.GetRequiredService<IReplicatedEntities<Account>>()["a"]
            .QueryAsync(new GetDeposits(), new() { Timeout = TimeSpan.FromSeconds(3) }));
        await cluster.Start(2);
        await _load.Verify(cluster[2]);
    }

    [Fact, Trait("Cost", "full")]
    public async Task Wiped_seeds_join_the_old_cluster_and_one_that_they_formed_meanwhile_stops_serving()
    {
        await using var cluster = new PlacedCluster();
        await cluster.StartAll(1, 2, 3, 4);
        await cluster.SpreadOver(1, 2, 3, 4);
        var old = cluster.Map(4)!.Cluster;
        await WipeSeeds();
        await cluster.Holds(() => cluster.Running.All(node => cluster.Map(node)?.Cluster == old));

        await cluster.Stop(4);
        await WipeSeeds();
        await cluster.SpreadOver(1, 2, 3);
        await cluster.Start(4);
        await cluster.Logged("this cluster serves no calls");
        await cluster.Logged("belongs to a newer cluster");
        await Task.WhenAll(cluster.Running.Select(node => Assert.ThrowsAnyAsync<PaxosException>(() => cluster[node].Services
            .GetRequiredService<IReplicatedEntities<Account>>()["a"]
            .QueryAsync(new GetDeposits(), new() { Timeout = TimeSpan.FromSeconds(2) }))));
        Assert.Contains("in place of the older cluster", (await Assert.ThrowsAsync<BackupException>(() =>
            PaxosBackup.SaveAsync(cluster[1].Services.GetRequiredService<ActorSystem>(), Stream.Null))).Message);
        Assert.False(cluster.IsStopping(4));
        Assert.Equal(old, cluster.Map(4)!.Cluster);
        Assert.Empty(Directory.GetDirectories(cluster.DataDirectory(4), "set-aside-*"));

        async Task WipeSeeds()
        {
            await cluster.Stop(1, 2, 3);
            foreach (var node in (int[])[1, 2, 3]) Directory.Delete(cluster.DataDirectory(node), recursive: true);
            await cluster.StartAll(1, 2, 3);
        }
    }

    [Fact, Trait("Cost", "full")]
    public async Task Restarted_seeds_rejoin_and_a_node_that_Akka_removes_keeps_working()
    {
        await using var cluster = new PlacedCluster();
        await cluster.StartAll(1, 2, 3, 4);
        await cluster.SpreadOver(1, 2, 3, 4);
        foreach (var seed in (int[])[1, 2, 3]) await cluster.Stop(seed);
        await cluster.StartAll(1, 2, 3);
        await cluster.InOneAkkaCluster();

        AkkaOf(1).Down(AkkaOf(4).SelfAddress);
        await cluster.Holds(() => AkkaOf(1).State.Members.Count == 3);
        await _load.During(cluster[4], async () =>
        {
            await cluster.Start(5);
            await cluster.SpreadOver(1, 2, 3, 4, 5);
            await cluster.Placement(1).DrainAsync(cluster.HostAndPort(2));
            await cluster.SpreadOver(1, 3, 4, 5);
        });
        await _load.Verify(cluster[4]);
        Assert.DoesNotContain(cluster.Running, cluster.IsStopping);
        await cluster.Holds(() => cluster.Running.All(node => cluster.Node(node).Placement!.State.Locations.Unreachable.IsEmpty));
        var outside = Assert.Single((await cluster.Placement(1).GetStatusAsync()).Nodes, node => !node.IsAkkaMember);
        Assert.Equal((cluster.Node(4).Settings.NodeId.Value, true), (outside.Id, outside.IsReachable));

        Akka.Cluster.Cluster AkkaOf(int node) => Akka.Cluster.Cluster.Get(cluster[node].Services.GetRequiredService<ActorSystem>());
    }

    [Fact, Trait("Cost", "full")]
    public async Task Renamed_nodes_keep_their_cluster_and_an_empty_node_needs_the_new_name()
    {
        const string Renamed = "AkkaPaxos:Placement:ClusterName=bank-eu";
        await using var cluster = new PlacedCluster { Groups = 2 };
        await cluster.StartAll(1, 2, 3);
        await _load.Round(cluster[1]);
        var before = (await cluster.Placement(1).GetStatusAsync()).Cluster!;
        Assert.EndsWith("/Production", before.Name);
        foreach (var node in (int[])[1, 2, 3])
        {
            await cluster.Stop(node);
            await cluster.Start(node, Renamed);
            await _load.Round(cluster[node]);
        }
        await cluster.Holds(() => cluster.Running.All(node =>
            cluster.Map(node)!.Names.Select(name => name.Text).SequenceEqual(["bank-eu"])));
        Assert.Equal(before.Id, (await cluster.Placement(1).GetStatusAsync()).Cluster!.Id);

        await cluster.Start(4);
        await cluster.Holds(() => cluster.Node(4).Placement!.State.Problem?.Contains("cluster-name to bank-eu") == true);
        Assert.Null(cluster.Map(4));
        await cluster.Stop(4);
        await cluster.Start(4, Renamed);
        await _load.Verify(cluster[4]);
    }

    [Theory]
    [InlineData("Akka:Cluster:MinNrOfMembers=1", true)]
    [InlineData("Akka:Cluster:DowningProviderClass=Akka.Cluster.SBR.SplitBrainResolverProvider, Akka.Cluster", false)]
    public async Task Joining_and_downing_are_left_to_Akka_if_the_user_has_a_resolver(string setting, bool isManaged)
    {
        await using var cluster = new PlacedCluster();
        await cluster.Start(2, setting);
        var system = cluster[2].Services.GetRequiredService<ActorSystem>();
        Assert.Equal(isManaged, AkkaMembership.IsManaged(system.Settings.Config));
        Assert.Equal(isManaged ? 0 : 3, Akka.Cluster.Cluster.Get(system).Settings.SeedNodes.Count);
        Assert.Equal(3, AkkaMembership.SeedsIn(system.Settings.Config).Count);
    }

    // A node closes its files shortly after its host has stopped.
    private static async Task CopyWhenClosed(string from, string to)
    {
        await Eventually.Holds(() => Record.Exception(() => DataFolder.LockForReading(from)!.Dispose()) is null);
        SurvivingDisk.Copy(new DirectoryInfo(from), to, default);
    }
}
