using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Hosting.SBR;
using Akka.Coordination;
using Akka.Hosting;
using Akka.Remote.Hosting;
using AkkaPaxos.Coordination;
using AkkaPaxos.Hosting.Tests.Builder;
using AkkaPaxos.Kv;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace AkkaPaxos.Hosting.Tests.Placement;

/// <summary>Leases that the owners' own cluster stores.</summary>
[Trait("Area", "placement")]
public sealed class EmbeddedLeaseTests : BuilderTestBase
{
    private const string Section = "Akka:Coordination:Lease:PaxosEmbedded";

    internal static Lease LeaseOf(IHost host, string owner, string name = "job", string path = PaxosLease.EmbeddedConfigPath) =>
        LeaseProvider.Get(host.Services.GetRequiredService<ActorSystem>()).GetLease(name, path, owner);

    private static PlacedCluster NewCluster() => new()
    {
        Declare = paxos => paxos.AddLeases(),
        Settings = [$"{Section}:HeartbeatTimeout=8s", $"{Section}:HeartbeatInterval=1s", $"{Section}:LeaseOperationTimeout=30s"],
    };

    [Fact]
    public async Task Without_contact_points_a_group_of_the_own_node_stores_leases()
    {
        var builder = NewBuilder(InMemory);
        var option = new PaxosLeaseOption { Group = "leases" };
        // The resolver creates its lease while Akka.Cluster starts, and so before the node can.
        builder.Services.AddAkka("my-app", akka => akka.WithPaxosLease(option).WithRemoting("127.0.0.1", Ports.Free())
            .WithClustering(new() { SplitBrainResolver = new LeaseMajorityOption { LeaseImplementation = option } })
            .AddHocon($"wrong {{ lease-class = \"{typeof(PaxosLease).AssemblyQualifiedName}\", group = default }}", HoconAddMode.Prepend));
        builder.AddPaxos().AddStateMachine<Tally>().AddStateMachine<KvStateMachine>("leases");
        var host = await Start(builder);
        var (ann, bob) = (LeaseOf(host, "ann", path: PaxosLease.ConfigPath), LeaseOf(host, "bob", path: PaxosLease.ConfigPath));

        Assert.True(await ann.Acquire());
        Assert.False(await bob.Acquire());
        await ann.Release();
        Assert.True(await bob.Acquire());
        Assert.Contains("is Tally, but leases need KvStateMachine",
            (await Assert.ThrowsAsync<LeaseException>(() => LeaseOf(host, "ann", path: "wrong").Acquire())).Message);
    }

    [Fact, Trait("Cost", "full")]
    public async Task Tokens_increase_over_a_restore_and_over_a_group_that_starts_empty()
    {
        await using var cluster = new PlacedCluster
        {
            Seeds = 1,
            Declare = paxos => paxos.AddLeases(replicas: 1),
            Settings = ["AkkaPaxos:Placement:Replicas=1", $"{Section}:LeaseOperationTimeout=60s", $"{Section}:HeartbeatTimeout=120s"],
        };
        var file = $"{cluster.DataDirectory(1)}.backup";
        List<long> tokens = [];
        foreach (var isRestored in (bool[])[false, true, false])
        {
            if (isRestored) Assert.Equal(0, (await cluster.Run(1, ["restore", file])).Code);
            await cluster.Start(1);
            foreach (var lease in ((string[])["a", "b"]).Select(name => (PaxosLease)LeaseOf(cluster[1], "ann", name)))
            {
                Assert.True(await lease.Acquire());
                tokens.Add(lease.Token);
            }
            await PaxosBackup.SaveToFileAsync(cluster.Node(1).System, file);
            await cluster.Stop(1);
            Directory.Delete(cluster.DataDirectory(1), recursive: true);
        }
        Assert.Equal(tokens.Distinct().Order(), tokens);
    }

    [Fact, Trait("Cost", "full")]
    public async Task One_node_can_add_leases_and_the_others_keep_the_group_after_its_rollback()
    {
        await using var cluster = new PlacedCluster();
        await cluster.StartAll(1, 2, 3);
        await cluster.Settled();
        Assert.Empty(cluster.HoldersOf(ClusterMap.LeaseGroup));

        var token = await AcquireOnCanary(3, "first");
        await cluster.StopGracefully(3);
        foreach (var (added, old) in ((int, int?)[])[(3, null), (4, 1), (5, 2)])
        {
            await cluster.Start(added);
            await cluster.Ready(added);
            if (old is { } retired) await cluster.StopGracefully(retired);
        }
        await cluster.StopGracefully(3, 4, 5);
        await cluster.StartAll(3, 4, 5);

        Assert.True(await AcquireOnCanary(4, "second") > token);
        Assert.DoesNotContain(cluster.Log, line => line.Contains("not configured"));

        async Task<long> AcquireOnCanary(int node, string name)
        {
            await cluster.Ready([.. cluster.Running]);
            await cluster.StopGracefully(node);
            cluster.Declare = paxos => paxos.AddEntities<Account>(options => (options.Name, options.Groups) = ("accounts", 4)).AddLeases();
            await cluster.Start(node, $"{Section}:LeaseOperationTimeout=60s", $"{Section}:HeartbeatTimeout=120s");
            cluster.Declare = null;
            var lease = (PaxosLease)LeaseOf(cluster[node], "ann", name);
            Assert.True(await lease.Acquire());
            return lease.Token;
        }
    }

    [Fact, Trait("Cost", "full")]
    public async Task A_node_is_degraded_while_too_few_hosts_can_hold_the_leases()
    {
        await using var cluster = new PlacedCluster();
        cluster.Declare = paxos => paxos.AddStateMachine<Tally>(options => options.Replicas = 3).AddLeases(replicas: 5);
        await cluster.StartAll(1, 2, 3);

        await Eventually.Holds(async () => await cluster.Placement(1).Readiness.ExamineAsync(CancellationToken.None) is (null, { } warning)
            && warning.Contains("wait for their leases: akka-leases needs 5 replicas, but only 3 nodes can host it"));
    }

    [Fact, Trait("Cost", "full")]
    public async Task Lease_survives_a_move_of_its_group_and_expires_on_the_new_nodes()
    {
        await using var cluster = NewCluster();
        await cluster.StartAll(1, 2, 3);
        await cluster.Settled();
        var held = (PaxosLease)LeaseOf(cluster[1], "ann");
        Assert.True(await held.Acquire());
        var token = held.Token;

        await cluster.StartAll(4, 5, 6);
        await cluster.Settled();
        foreach (var node in (int[])[1, 2, 3]) await cluster.Drain(node);
        await cluster.Settled();
        Assert.Equal([4, 5, 6], cluster.HoldersOf(ClusterMap.LeaseGroup));
        var next = (PaxosLease)LeaseOf(cluster[2], "bob");
        Assert.False(await next.Acquire());
        Assert.Equal(token, held.Token);

        await cluster.Stop(1);
        await Eventually.Holds(next.Acquire);
        Assert.False(held.CheckLease());
        Assert.True(next.Token > token);
    }

    [Fact, Trait("Cost", "full")]
    public async Task After_a_full_outage_an_owner_regains_its_lease_and_another_waits_for_the_timeout()
    {
        await using var cluster = NewCluster();
        await cluster.StartAll(1, 2, 3);
        await cluster.Settled();
        foreach (var name in (string[])["kept", "abandoned"]) Assert.True(await LeaseOf(cluster[1], "ann", name).Acquire());
        await cluster.Stop(1, 2, 3);
        await Task.Delay(TimeSpan.FromSeconds(8)); // the outage outlasts the leases

        await cluster.StartAll(1, 2, 3);

        Assert.False(await LeaseOf(cluster[2], "bob", "abandoned").Acquire());
        Assert.True(await LeaseOf(cluster[1], "ann", "kept").Acquire());
        await Eventually.Holds(LeaseOf(cluster[2], "bob", "abandoned").Acquire);
        Assert.False(await LeaseOf(cluster[2], "bob", "kept").Acquire());
    }

    [Fact, Trait("Cost", "full")]
    public async Task Leases_expire_after_their_group_is_rolled_back()
    {
        await using var cluster = NewCluster();
        await cluster.StartAll(1, 2, 3);
        await cluster.Settled();
        await cluster.Start(4);
        await cluster.Settled();
        var file = $"{cluster.DataDirectory(1)}.backup";
        await PaxosBackup.SaveToFileAsync(cluster.Node(1).System, file);
        // Every node sees higher renewal numbers than the restored state reaches.
        await Task.WhenAll(Enumerable.Range(0, 200).Select(async number =>
        {
            var lease = LeaseOf(cluster[1], "ann", $"job-{number}");
            Assert.True(await lease.Acquire());
            if (number > 0) await lease.Release();
        }));
        await cluster.Placement(1).RecoverGroupsAsync(new() { Groups = [ClusterMap.LeaseGroup], Backup = file, RollsBack = true });
        await cluster.Settled();

        Assert.True(await LeaseOf(cluster[4], "ann").Acquire());
        await cluster.Stop(4);

        await Eventually.Holds(LeaseOf(cluster[1], "bob").Acquire);
    }
}
