using Akka.Configuration;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using Google.Protobuf;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Xunit.Abstractions;

namespace AkkaPaxos.Hosting.Tests.Placement;

[Trait("Area", "placement")]
public class PlacementTests(ITestOutputHelper output)
{
    private const string RepairSoon = "AkkaPaxos:Placement:RepairAfter=2s";
    private readonly DepositLoad<Account> _load = new();

    [Fact, Trait("Cost", "slow")]
    public async Task Groups_spread_to_new_nodes_and_leave_lost_and_drained_ones_under_load()
    {
        await using var cluster = new PlacedCluster { Settings = [RepairSoon] };
        await cluster.StartAll(1, 2, 3);
        await _load.During(cluster[1], async () =>
        {
            await cluster.SpreadOver(1, 2, 3);
            await cluster.StartAll(4, 5);
            await cluster.SpreadOver(1, 2, 3, 4, 5);
            await cluster.Stop(2);
            await cluster.SpreadOver(1, 3, 4, 5);
            await Drain(cluster, 1);
            await cluster.SpreadOver(3, 4, 5);
        });
        await cluster.Holds(() => cluster.Node(1).Groups.Count == 0);
        await _load.Verify(cluster[1]);
        await _load.Verify(cluster[5]);
        await VerifyRoutedWatchAndScan(cluster[1]);
        output.WriteLine(cluster.Describe());
    }

    private static async Task VerifyRoutedWatchAndScan(IHost router)
    {
        using var deadline = new CancellationTokenSource(PlacedCluster.Timeout);
        var accounts = router.Services.GetRequiredService<IReplicatedEntities<Account>>();
        await using var watch = accounts["watched"].WatchAsync(new GetDeposits(), deadline.Token).GetAsyncEnumerator();
        Assert.Equal((true, 0), (await watch.MoveNextAsync(), watch.Current.Length));
        var next = watch.MoveNextAsync().AsTask();
        await accounts["watched"].SubmitAsync(new Deposit(1));
        Assert.Equal((true, 1), (await next, watch.Current.Length));
        Assert.Equal("watched", await accounts.ListAsync("watch").SingleAsync());
    }

    [Fact, Trait("Cost", "full")]
    public async Task Returning_node_erases_its_old_files_and_gets_groups_again()
    {
        var load = new DepositLoad<AccountOnDisk>();
        await using var cluster = new PlacedCluster { Settings = [RepairSoon] };
        cluster.Declare = paxos => paxos.AddEntities<AccountOnDisk>(options => options.Groups = cluster.Groups);
        await cluster.StartAll(1, 2, 3, 4);
        await load.Round(cluster[1]);
        await cluster.SpreadOver(1, 2, 3, 4);
        var before = StateFolders();
        Assert.NotEmpty(before);
        await load.During(cluster[1], async () =>
        {
            await cluster.Stop(4);
            await cluster.SpreadOver(1, 2, 3);
            await cluster.Logged("forgetting node");
            await cluster.Start(4);
            await cluster.Holds(() => !StateFolders().Intersect(before).Any());
            await cluster.SpreadOver(1, 2, 3, 4);
        });
        await cluster.Stop(1, 2, 3, 4);
        await cluster.StartAll(1, 2, 3, 4);
        await load.Verify(cluster[4]);
        Assert.Equal(3, StateFolders().Length);
        output.WriteLine(cluster.Describe());

        string[] StateFolders() => Directory.GetDirectories(cluster.DataDirectory(4), "state-*");
    }

    [Fact, Trait("Cost", "full")]
    public async Task Groups_serve_and_restart_while_the_placement_group_is_down()
    {
        await using var cluster = new PlacedCluster { Settings = ["AkkaPaxos:Placement:Replicas=1"] };
        await cluster.StartAll(1, 2, 3);
        await cluster.SpreadOver(1, 2, 3);
        await _load.Round(cluster[2]);
        await cluster.Stop(1, 2, 3);
        await cluster.StartAll(2, 3); // node 1 is the oldest, so it has the placement group
        await _load.Round(cluster[2]);
        await _load.Verify(cluster[3]);
        await cluster.Logged("the placement group does not answer");
        var problems = (await cluster.Placement(2).GetStatusAsync()).Problems;
        Assert.Contains(problems, problem => problem.EndsWith($"{cluster.HostAndPort(1)} is unreachable; start it"));

        await cluster.Stop(3);
        await cluster.Start(4, $"AkkaPaxos:DataDirectory={cluster.DataDirectory(3)}");
        await _load.Verify(cluster[4]);
    }

    [Fact, Trait("Cost", "full")]
    public async Task Group_that_lost_all_disks_is_reported_and_not_recreated()
    {
        await using var cluster = new PlacedCluster
        {
            Groups = 2,
            Settings = ["AkkaPaxos:Placement:Replicas=1"],
            Declare = paxos => paxos.AddEntities<Account>(options => (options.Groups, options.Replicas) = (2, 1)),
        };
        await cluster.Start(1, "AkkaPaxos:Placement:Zone=a");
        await cluster.Start(2, "AkkaPaxos:Placement:Zone=b");
        await _load.Round(cluster[1]);
        await cluster.Holds(() => cluster.Held(1).Length == 1 && cluster.Held(2).Length == 1
            && cluster.Map(1)!.Groups.Values.All(group => group is { IsMoving: false, Departures.IsEmpty: true }));
        await _load.Verify(cluster[2]);
        var (lost, id) = (cluster.Held(2).Single(), cluster.Node(2).Settings.NodeId);
        await cluster.Stop(2);
        Assert.Contains($"group {lost};", await cluster.Logged("no majority of the replicas is reachable"));

        Directory.Move(cluster.DataDirectory(2), $"{cluster.DataDirectory(2)}.kept");
        await cluster.Start(2);
        await cluster.NotReady(2, $"group {lost} has no majority");
        Assert.DoesNotContain(lost, cluster.Held(2));
        await cluster.Stop(2);
        Directory.Delete(cluster.DataDirectory(2), recursive: true);
        await cluster.Start(2, $"AkkaPaxos:NodeId={id}");
        await cluster.Logged("waiting for a member that has the group's data");
        Assert.Equal(0, (await cluster.Node(2)[lost].Status()).SlotOut);
        await cluster.Stop(2);
        Directory.Delete(cluster.DataDirectory(2), recursive: true);
        Directory.Move($"{cluster.DataDirectory(2)}.kept", cluster.DataDirectory(2));
        await cluster.Start(2);
        await _load.Verify(cluster[1]);
    }

    [Fact, Trait("Cost", "full")]
    public async Task Wiped_node_gets_its_groups_back()
    {
        await using var cluster = new PlacedCluster();
        await cluster.StartAll(1, 2, 3);
        await _load.Round(cluster[1]);
        await cluster.Stop(3);
        Directory.Delete(cluster.DataDirectory(3), recursive: true);
        await cluster.Start(3);
        await Eventually.Holds(async () => cluster.Node(3).Groups is { Count: 5 } groups
            && (await Task.WhenAll(groups.Select(group => group.Status()))).All(status => status.NotReady is null), cluster.Describe);
        await cluster.Stop(1);
        await _load.Verify(cluster[3]);
    }

    [Fact, Trait("Cost", "full")]
    public async Task Deployment_with_a_member_list_adopts_placement_by_rolling_restart()
    {
        await using var cluster = new PlacedCluster { Declare = paxos => paxos.AddEntities<Account>("accounts", 4), MayBootstrap = false };
        foreach (var node in (int[])[1, 2, 3]) await cluster.Start(node, cluster.Members(node, 3));
        await _load.Round(cluster[1]);
        cluster.Declare = null;
        foreach (var node in (int[])[3, 2, 1])
        {
            await cluster.Stop(node);
            await cluster.Start(node, cluster.Members(node, 3));
            foreach (var through in cluster.Running) await _load.Round(cluster[through]);
        }
        await _load.During(cluster[1], async () =>
        {
            await cluster.Start(4);
            await cluster.SpreadOver(1, 2, 3, 4);
        });
        await _load.Verify(cluster[4]);
        Assert.Equal(SetOrigin.Adopted, cluster.Map(4)!.Sets["accounts"].Origin);
        output.WriteLine(cluster.Describe());
    }

    [Fact, Trait("Cost", "full")]
    public async Task Router_holds_nothing_and_a_node_with_other_settings_is_refused()
    {
        await using var cluster = new PlacedCluster { Settings = ["AkkaPaxos:Placement:Role=data"] };
        foreach (var node in (int[])[1, 2]) await cluster.Start(node, "Akka:Cluster:Roles:0=data");
        await cluster.Start(4);
        await cluster.Logged("placement needs 3 nodes that host groups, but the Akka cluster has 2; start more nodes");
        await cluster.Start(3, "Akka:Cluster:Roles:0=data");
        await _load.Round(cluster[4]);
        Assert.Empty(cluster.Node(4).Groups);
        var accounts = cluster[4].Services.GetRequiredService<IReplicatedEntities<Account>>();
        var elsewhere = await Assert.ThrowsAsync<NodeFailedException>(async () => await accounts.ReadLogAsync(0, 1).FirstAsync());
        Assert.Contains("does not hold group accounts-1", elsewhere.Message);

        await cluster.Start(5, "Akka:Cluster:Roles:0=data", "AkkaPaxos:Groups:accounts:Count=8");
        var stopping = cluster[5].Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        await cluster.Holds(() => stopping.IsCancellationRequested);
        Assert.Contains("count is 8 on this node, but 4 in the cluster; set it to 4", await cluster.Logged("the host is stopping"));
        await _load.Verify(cluster[4]);
        output.WriteLine(cluster.Describe());
    }

    [Fact, Trait("Cost", "full")]
    public async Task Groups_wait_for_enough_zones()
    {
        await using var cluster = new PlacedCluster();
        foreach (var (node, zone) in ((int, string)[])[(1, "a"), (2, "a"), (3, "b")])
            await cluster.Start(node, $"AkkaPaxos:Placement:Zone={zone}");
        await cluster.Logged("accounts needs 3 replicas in different zones, but its nodes are only in a, b");
        await cluster.Start(4, "AkkaPaxos:Placement:Zone=c");
        await _load.Round(cluster[1]);
        await cluster.Holds(() => cluster.Running.Select(node => cluster.Held(node).Length).SequenceEqual([2, 2, 4, 4]));
    }

    [Theory]
    [InlineData("Akka:Remote:DotNetty:Tcp:Port=0", "groups with replicas need a fixed network address")]
    [InlineData("AkkaPaxos:Placement:Replicas=2", "1, 3 or 5")]
    [InlineData("AkkaPaxos:Placement:RepairAftr=2s", "the closest match is AkkaPaxos:Placement:RepairAfter")]
    [InlineData("AkkaPaxos:Groups:accounts:Replica=2", "the closest match is AkkaPaxos:Groups:accounts:Replicas")]
    [InlineData("AkkaPaxos:Groups:accounts:Replicas=0", "AkkaPaxos:Groups:accounts:Replicas")]
    [InlineData("AkkaPaxos:Leader:Priority=0", "the placement spreads the leaders")]
    [InlineData("AkkaPaxos:Recover=manual", "nodes join groups with replicas by themselves")]
    public async Task Invalid_setting_is_refused_at_the_start(string setting, string message)
    {
        await using var cluster = new PlacedCluster();
        using var host = cluster.Build(1, setting);
        Assert.Contains(message, Assert.ThrowsAny<ConfigurationException>(() => HostedNode.Describe(host.Services)).Message);
    }

    private static Task Drain(PlacedCluster cluster, int node) => cluster.Node(node)[ClusterMap.PlacementGroup].Session.Submit(
        new AkkaPaxos.Placement.Proto.Changes
        {
            Cluster = cluster.Map(node)!.Cluster,
            Changes_ = { new AkkaPaxos.Placement.Proto.Change { Drain = cluster.Node(node).Settings.NodeId.Value } },
        }.ToByteArray());
}
