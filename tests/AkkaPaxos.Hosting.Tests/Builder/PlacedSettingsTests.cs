using System.Collections.Concurrent;
using Akka.Cluster.Hosting;
using Akka.Hosting;
using Akka.Remote.Hosting;
using AkkaPaxos.Coordination;
using AkkaPaxos.Hosting.Tests.Placement;
using AkkaPaxos.Node;
using Microsoft.Extensions.DependencyInjection;

namespace AkkaPaxos.Hosting.Tests.Builder;

/// <summary>What a placed state machine and <c>AddLeases</c> declare.</summary>
public sealed class PlacedSettingsTests : BuilderTestBase
{
    private static readonly string[] Remoting =
        [InMemory, "Akka:Remote:DotNetty:Tcp:Hostname=127.0.0.1", "Akka:Remote:DotNetty:Tcp:Port=1"];

    [Theory]
    [InlineData("default")]
    [InlineData("hall", "AkkaPaxos:Group=hall")]
    public void Placed_default_group_keeps_its_name_and_gives_its_master_lease_to_no_other_group(string name, params string[] settings)
    {
        var builder = NewBuilder([.. Remoting, .. settings]);
        builder.Services.AddSingleton(new ConcurrentQueue<long>());
        builder.AddPaxos().AddStateMachine<Ledger>(options => options.Replicas = 5).AddMasterService<Auditor>()
            .AddStateMachine<Counter>(options => options.Name = "counter");

        var groups = Describe(builder);

        Assert.Equal(new(name, 0, 5, nameof(Ledger)), groups[name].Placed!.Set);
        Assert.Equal(new("counter", 0, 3, nameof(Counter)), groups["counter"].Placed!.Set);
        Assert.Equal([name], groups.Values.Where(group => group.IsDefaultGroup).Select(group => group.Group));
        Assert.Equal([name], groups.Values.Where(group => group.Protocol.LeaderTimeout.TotalSeconds == 1).Select(group => group.Group));
    }

    [Fact]
    public void Null_still_means_the_default_group_of_a_member_list()
    {
        var builder = NewBuilder(InMemory);
        builder.AddPaxos().AddStateMachine<Ledger>(null);
        Assert.Null(Describe(builder)["default"].Placed);
    }

    [Fact]
    public void Mistakes_are_refused()
    {
        var builder = NewBuilder(Remoting);
        var paxos = builder.AddPaxos();
        Assert.Throws<ArgumentOutOfRangeException>(() => paxos.AddStateMachine<Ledger>(options => options.Replicas = 0));
        Assert.Throws<ArgumentOutOfRangeException>(() => paxos.AddLeases(replicas: 10));
        Assert.Contains("AddEntities", Assert.Throws<ArgumentException>(() => paxos.AddStateMachine<Wallet>(_ => { })).Message);

        paxos.AddStateMachine<Ledger>(_ => { }).AddStateMachine<Counter>(options => options.Name = "default");
        Assert.Equal("the default group is named default, and runs Ledger; give Counter another group name", Refusal(builder));
    }

    [Fact]
    public void Leases_go_to_singletons_and_shards_that_have_none_and_not_to_the_resolver()
    {
        var builder = NewBuilder(InMemory);
        builder.Services.AddAkka("my-app", akka => akka.WithRemoting("127.0.0.1", 1).WithClustering()
            .AddHocon("akka.cluster.sharding.use-lease = mine", HoconAddMode.Prepend)
            .AddHocon("akka.cluster.singleton.use-lease = \"\"", HoconAddMode.Append));
        builder.AddPaxos().AddLeases();
        using var host = builder.Build();

        var cluster = HostedNode.Describe(host.Services).Config.GetConfig("akka.cluster");

        Assert.Equal(PaxosLease.EmbeddedConfigPath, cluster.GetString("singleton.use-lease"));
        Assert.Equal("mine", cluster.GetString("sharding.use-lease"));
        Assert.Empty(cluster.GetString("split-brain-resolver.lease-majority.lease-implementation", ""));
    }

    [Fact]
    public async Task Sandbox_runs_a_placed_state_machine_and_leases_alone()
    {
        var host = await Start(paxos => paxos.AddStateMachine<Tally>(_ => { }).AddLeases(), "AkkaPaxos:Sandbox=true");

        Assert.Equal(2, await AddAsync(host, 2));
        Assert.Equal("default", PaxosOf(host).Settings.Group);
        Assert.True(await EmbeddedLeaseTests.LeaseOf(host, "ann").Acquire());
        Assert.False(await EmbeddedLeaseTests.LeaseOf(host, "bob").Acquire());
    }

    [Fact]
    public async Task Default_directory_of_a_cluster_of_one_is_found_by_its_state_machine()
    {
        var parent = Directory.CreateTempSubdirectory("akkapaxos-identity-").FullName;
        var folder = Path.Combine(parent, "node-1");
        var host = await Start(paxos => paxos.AddStateMachine<Tally>(), $"AkkaPaxos:DataDirectory={folder}");
        await AddAsync(host, 1);
        var address = Address(1);

        // While it runs, another node neither takes its directory nor bootstraps next to it.
        Assert.Null(NodeIdentity.InDefaultDirectory(parent, address, ["default"]));
        Assert.Equal(folder, Assert.Single(NodeIdentity.DirectoriesIn(parent, ["default"])).Path);
        await host.StopAsync();
        await Eventually.Holds(() => !FolderLock.IsHeld(Path.Combine(folder, FolderLock.Name)));

        Assert.Equal(1, NodeIdentity.InDefaultDirectory(parent, address, ["default"])?.Value);
        Assert.Null(NodeIdentity.InDefaultDirectory(parent, address, ["accounts"]));

        // New nodes that share a working directory have no map yet, and must not hold up each other's bootstrap.
        Directory.Move(folder, Path.Combine(parent, $"node-{NodeIdentity.OfAddress(Address(2))}"));
        Assert.Empty(NodeIdentity.DirectoriesIn(parent, ["default"]));
        Directory.Delete(parent, recursive: true);
    }
}
