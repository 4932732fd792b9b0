using System.Diagnostics;
using AkkaPaxos.Consensus;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using Microsoft.Extensions.Hosting;

namespace AkkaPaxos.Hosting.Tests.Placement;

/// <summary>What an orchestrator does to placed nodes: it starts them, waits for readiness, stops them and discards their disks.</summary>
[Trait("Area", "placement")]
public sealed class DeploymentTests
{
    // A stop that waits in vain takes two thirds of the host's shutdown timeout.
    private static readonly TimeSpan Quick = TimeSpan.FromSeconds(15);

    private readonly DepositLoad<Account> _load = new();

    [Fact, Trait("Cost", "slow")]
    public async Task Empty_nodes_bootstrap_only_on_request()
    {
        await using var cluster = new PlacedCluster { Groups = 1, MayBootstrap = false };
        await cluster.StartAll(1, 2, 3);
        await cluster.InOneAkkaCluster();
        await Task.Delay(BootstrapGuard.ListenTime + TimeSpan.FromSeconds(1));
        foreach (var node in cluster.Running) await cluster.NotReady(node, BootstrapGuard.NotRequested);

        Assert.True(await cluster.Placement(2).InitializeAsync());
        await cluster.Ready(1, 2, 3);
        Assert.False(await cluster.Placement(3).InitializeAsync());
    }

    [Fact, Trait("Cost", "full")]
    public async Task Nodes_in_development_bootstrap_unless_that_is_turned_off()
    {
        await using var cluster = new PlacedCluster { Groups = 1, MayBootstrap = false, EnvironmentName = Environments.Development };
        foreach (var node in (int[])[1, 2, 3]) await cluster.Start(node, "AkkaPaxos:Placement:Bootstrap=false");
        await cluster.NotReady(1, BootstrapGuard.NotRequested);
        await cluster.Stop(1, 2, 3);

        await cluster.StartAll(1, 2, 3);
        await cluster.Ready(1, 2, 3);
    }

    [Fact, Trait("Cost", "full")]
    public async Task Early_init_outlasts_the_node_that_got_it_but_not_the_disks_of_the_cluster()
    {
        await using var cluster = new PlacedCluster { Groups = 1, MayBootstrap = false };
        await cluster.StartAll(1, 2);
        await cluster.InOneAkkaCluster();
        var pending = await Assert.ThrowsAsync<OutcomeUnknownException>(() => cluster.Placement(2).InitializeAsync());
        Assert.Matches("the bootstrap is requested, .*start more nodes.*podManagementPolicy: Parallel", pending.Message);
        await cluster.Stop(2);

        await cluster.StartAll(2, 3);
        await cluster.Ready(1, 2, 3);

        await cluster.Stop(1, 2, 3);
        Wipe(cluster, 1, 2, 3);
        await cluster.StartAll(1, 2, 3);
        await cluster.NotReady(1, BootstrapGuard.NotRequested);
    }

    [Fact, Trait("Cost", "full")]
    public async Task New_node_takes_the_address_of_one_that_returns_elsewhere()
    {
        await using var cluster = await StartAsync(1, 2, 3, 4);
        var (id, kept) = (IdOf(cluster, 4), $"{cluster.DataDirectory(4)}.kept");
        await cluster.Stop(4);
        Directory.Move(cluster.DataDirectory(4), kept);

        await cluster.Start(4);
        await cluster.Start(5, $"AkkaPaxos:DataDirectory={kept}");

        await cluster.Ready(4, 5);
        Assert.NotEqual(id, IdOf(cluster, 4));
        Assert.Equal(id, IdOf(cluster, 5));
        await cluster.SpreadOver(1, 2, 3, 4, 5);
        await _load.Verify(cluster[4]);
    }

    [Fact, Trait("Cost", "full")]
    public async Task Two_voters_of_a_group_that_stop_at_once_get_it_repaired_first_and_keep_their_data()
    {
        var load = new DepositLoad<AccountOnDisk>();
        await using var cluster = new PlacedCluster();
        cluster.Declare = paxos => paxos.AddEntities<AccountOnDisk>(options => (options.Name, options.Groups) = ("accounts", 4));
        await cluster.StartAll(1, 2, 3, 4, 5);
        await load.Round(cluster[1]);
        await cluster.SpreadOver(1, 2, 3, 4, 5);
        await cluster.Ready(1, 2, 3, 4, 5);
        var stopping = cluster.HoldersOf("accounts-1")[..2];
        var staying = cluster.Running.Except(stopping).ToArray();
        var before = StateFolders();
        Assert.NotEmpty(before);

        await load.During(cluster[staying[0]], () => cluster.StopGracefully(stopping));

        await load.Round(cluster[staying[1]]);
        await load.Verify(cluster[staying[2]]);
        await cluster.Ready(staying);
        Assert.DoesNotContain(cluster.Log, line => line.Contains("could be repaired"));
        Assert.Equal(before, StateFolders());

        string[] StateFolders() =>
            [.. stopping.SelectMany(node => Directory.GetDirectories(cluster.DataDirectory(node), "state-*")).Order()];
    }

    [Fact, Trait("Cost", "full")]
    public async Task Rolling_restart_moves_nothing_and_a_full_stop_is_quick()
    {
        await using var cluster = await StartAsync(1, 2, 3, 4, 5);
        var configurations = Configurations(1);

        foreach (var node in cluster.Running)
        {
            await StopQuickly(node);
            await cluster.Start(node);
            await cluster.Ready(node);
        }
        await cluster.SpreadOver(1, 2, 3, 4, 5);
        Assert.Equal(configurations, Configurations(1));

        await StopQuickly(1, 2, 3, 4, 5);
        await cluster.Start(1);
        await cluster.NotReady(1, "podManagementPolicy: Parallel");
        await cluster.StartAll(2, 3, 4, 5);
        await _load.Verify(cluster[1]);

        long[] Configurations(int node) => [.. cluster.Map(node)!.Groups.Values.Select(group => group.Configuration)];

        async Task StopQuickly(params int[] nodes)
        {
            var clock = Stopwatch.StartNew();
            await cluster.StopGracefully(nodes);
            Assert.InRange(clock.Elapsed, TimeSpan.Zero, Quick);
        }
    }

    [Fact, Trait("Cost", "full")]
    public async Task Newcomer_is_not_ready_until_it_has_replaced_an_absent_voter_and_the_others_stay_ready()
    {
        await using var cluster = await StartAsync(1, 2, 3);
        await cluster.Placement(1).PauseMovesAsync();
        await cluster.Stop(3);

        for (var start = 0; start < 2; start++)
        {
            if (start > 0) await cluster.Stop(4);
            await cluster.Start(4);
            await cluster.NotReady(4, $"their voters again; {Capacity.Paused}");
            await cluster.Ready(1, 2);
        }
        await cluster.Placement(1).ResumeMovesAsync();
        await cluster.Ready(4);

        await cluster.Stop(1);
        await _load.Verify(cluster[4]);
        await cluster.Ready(2, 4);
    }

    [Fact, Trait("Cost", "slow")]
    public async Task Machines_are_replaced_one_by_one_with_empty_disks()
    {
        await using var cluster = new PlacedCluster { Groups = 1 };
        await cluster.StartAll(1, 2, 3);
        await _load.Round(cluster[1]);

        foreach (var old in (int[])[3, 2, 1])
        {
            await cluster.Start(old + 3);
            await cluster.Ready(old + 3);
            await cluster.StopGracefully(old);
            Wipe(cluster, old);
        }

        await _load.Verify(cluster[4]);
    }

    private async Task<PlacedCluster> StartAsync(params int[] nodes)
    {
        var cluster = new PlacedCluster();
        try
        {
            await cluster.StartAll(nodes);
            await _load.Round(cluster[1]);
            await cluster.SpreadOver(nodes);
            await cluster.Ready(nodes);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    private static NodeId IdOf(PlacedCluster cluster, int node) => cluster.Node(node).Settings.NodeId;

    private static void Wipe(PlacedCluster cluster, params int[] nodes) =>
        Array.ForEach(nodes, node => Directory.Delete(cluster.DataDirectory(node), recursive: true));
}
