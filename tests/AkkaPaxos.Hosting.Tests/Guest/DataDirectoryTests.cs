using Akka.Configuration;
using AkkaPaxos.Hosting.Tests.Builder;
using AkkaPaxos.Hosting.Tests.Placement;
using AkkaPaxos.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace AkkaPaxos.Hosting.Tests.Guest;

/// <summary>Tests that change the working directory of the process, and so run after all others.</summary>
[CollectionDefinition(nameof(WorkingDirectory), DisableParallelization = true)]
public sealed class WorkingDirectory;

/// <summary>A host creates empty state only on purpose.</summary>
[Collection(nameof(WorkingDirectory))]
public sealed class DataDirectoryTests : AkkaClusterTestBase, IAsyncLifetime
{
    private const string Separate = "AkkaPaxos:SeparateState=true";

    private readonly string _original = Environment.CurrentDirectory;

    public DataDirectoryTests() => Environment.CurrentDirectory = Folder;

    async Task IAsyncLifetime.DisposeAsync()
    {
        try
        {
            await DisposeAsync();
        }
        finally
        {
            Environment.CurrentDirectory = _original;
        }
    }

    [Fact]
    public async Task Only_development_creates_the_default_directory_and_any_environment_opens_it()
    {
        Assert.Contains("AkkaPaxos:DataDirectory is not set, and there is no data in", await WhyRefusedAsync(Production()));
        Assert.Empty(Directory.GetFileSystemEntries(Folder));

        Assert.Equal(1, await CountAndCloseAsync(Development()));
        Assert.Equal(2, await CountAndCloseAsync(Production()));
    }

    [Fact]
    public async Task A_node_whose_journal_is_in_a_database_needs_no_directory_setting()
    {
        Assert.Contains("is not set", await WhyRefusedAsync(Service("orders", SqlStores, "AkkaPaxos:Storage=Own")));
        Assert.Equal(1, await CountAsync(Service("orders", SqlStores, "AkkaPaxos:Storage=Host")));
    }

    [Fact]
    public async Task A_router_needs_no_directory_setting()
    {
        Assert.Contains("is not set", await WhyRefusedAsync(WithRole("host", MemberPorts[0])));
        Assert.False(NodeExtension.Of(SystemOf(await Start(WithRole("web", MemberPorts[1])))).Node.Placement!.IsHost);

        static HostApplicationBuilder WithRole(string role, int port)
        {
            var builder = NewBuilder("Akka:Remote:DotNetty:Tcp:Hostname=127.0.0.1", $"Akka:Remote:DotNetty:Tcp:Port={port}",
                $"Akka:Cluster:SeedNodes:0=akka.tcp://akkapaxos@127.0.0.1:{port}", $"Akka:Cluster:Roles:0={role}",
                "AkkaPaxos:Placement:Role=host");
            Placed(builder.AddPaxos());
            return builder;
        }
    }

    [Fact]
    public async Task A_new_directory_is_refused_while_the_default_one_has_the_data_of_the_service()
    {
        Assert.Equal(1, await CountAndCloseAsync(Development()));

        foreach (var service in (HostApplicationBuilder[])[Production(In("new")), Development(In("new"))])
            Assert.Matches("new is new, but .*node-1 has this service's data as node 1; to keep .*; to start empty, ",
                await WhyRefusedAsync(service));
        Assert.False(Directory.Exists("new"));
        Assert.Equal(1, await CountAndCloseAsync(Production(In("other"), "AkkaPaxos:Group=bills")));

        Directory.Move("data/node-1", "moved");
        Assert.Equal(2, await CountAndCloseAsync(Production(In("moved"))));
        Assert.Equal(1, await CountAndCloseAsync(Production(In("new"))));
        Directory.Move("moved", "data/node-1");
        Assert.Equal(2, await CountAndCloseAsync(Production(In("new"))));
    }

    [Fact]
    public async Task A_new_node_id_is_refused_next_to_the_data_unless_that_belongs_to_a_local_peer()
    {
        Assert.Equal(1, await CountAndCloseAsync(Development()));
        var (second, directory) = (Cluster(2, MemberPorts[..2]), In("data/node-2"));
        var remotePeer = $"AkkaPaxos:Members:1=127.0.0.2:{MemberPorts[0]}";

        Assert.Contains("has this service's data as node 1", await WhyRefusedAsync(Production([.. second, remotePeer])));
        Assert.Contains("has this service's data as node 1", await WhyRefusedAsync(Production([.. second, remotePeer, directory])));
        Assert.Contains("has this service's data as node 1", await WhyRefusedAsync(Production([.. second, In("elsewhere")])));

        await Start(Production([.. second, directory]));
        await Start(Development(Cluster(3, MemberPorts[..3])));
        Assert.Equal(["node-1", "node-2", "node-3"], Directory.GetDirectories("data").Select(Path.GetFileName).Order());
    }

    [Fact, Trait("Cost", "slow")]
    public async Task In_an_Akka_cluster_a_new_cluster_of_one_must_be_declared_and_an_existing_one_need_not()
    {
        var refusal = await Assert.ThrowsAnyAsync<ConfigurationException>(() => StartMember(1, seed: 1, Listed));
        Assert.Matches("would start with its own empty state; .*Replicas.*AkkaPaxos:Members.*AkkaPaxos:SeparateState", refusal.Message);

        Assert.Equal(1, await CountAndCloseAsync(await StartMember(2, seed: null, Listed, [Separate])));
        Assert.Equal(2, await AddAsync(await StartMember(2, seed: null, Listed), 1));
        Assert.Equal(1, await AddAsync(await StartMember(3, seed: null, Listed, Cluster(1, MemberPorts[2])), 1));
    }

    [Fact]
    public async Task A_directory_that_has_yielded_to_another_instance_stays_refused()
    {
        Assert.Equal(1, await CountAndCloseAsync(Production(In("1"))));
        var marker = Path.Combine(Folder, "1", DataFolder.DuplicateName);
        await File.WriteAllTextAsync(marker, "");

        Assert.EndsWith($"to use this state instead, delete {marker}", await WhyRefusedAsync(Production(In("1"))));
        var placed = await Assert.ThrowsAnyAsync<ConfigurationException>(() => StartMember(1, seed: 1, Placed, [Separate]));
        Assert.EndsWith($"delete {marker}", placed.Message);

        Assert.Equal(2, await CountAndCloseAsync(Production(In("1"), Separate)));
        File.Delete(marker);
        Assert.Equal(3, await CountAndCloseAsync(Production(In("1"))));
    }

    [Fact]
    public async Task A_release_that_renames_one_of_two_groups_is_refused()
    {
        Assert.Equal(1, await CountAndCloseAsync(Release("orders")));
        Assert.Contains("the group sales would start empty, while this release removes orders", await WhyRefusedAsync(Release("sales")));
        Assert.Equal(2, await CountAndCloseAsync(Release("orders")));

        HostApplicationBuilder Release(string name)
        {
            var builder = NewBuilder(In("1"));
            builder.AddPaxos().AddStateMachine<Counter>("bills").AddStateMachine<Tally>(name);
            return builder;
        }
    }

    [Fact]
    public async Task A_single_instance_of_a_placed_service_ignores_its_cluster_and_keeps_its_data()
    {
        for (var start = 1; start <= 2; start++)
        {
            var builder = NewBuilder(["AkkaPaxos:SingleInstance=true", .. Cluster(2, MemberPorts[..3])]);
            builder.Environment.EnvironmentName = Environments.Development;
            builder.AddPaxos().AddStateMachine<Tally>(_ => { }).AddEntities<Wallet>(o => o.Groups = 2).AddLeases();
            var host = await Start(builder);
            var wallet = host.Services.GetRequiredService<IReplicatedEntities<Wallet>>()["a"];
            Assert.Equal(start, await wallet.SubmitAsync(new Add(1), Patient));
            Assert.True(await EmbeddedLeaseTests.LeaseOf(host, "ann").Acquire());
            Assert.Equal(start, await CountAndCloseAsync(host));
        }
    }

    [Fact]
    public async Task A_single_instance_is_refused_outside_development()
    {
        Assert.Contains("AkkaPaxos:SingleInstance ignores the cluster and its state, so it works only in the Development environment",
            await WhyRefusedAsync(Production(In("1"), "AkkaPaxos:SingleInstance=true")));
        Assert.Empty(Directory.GetFileSystemEntries(Folder));
    }

    private static void Listed(PaxosBuilder paxos) => paxos.AddStateMachine<Tally>();

    private static void Placed(PaxosBuilder paxos) => paxos.AddStateMachine<Tally>(options => options.Replicas = 3);

    private static HostApplicationBuilder Production(params string[] settings)
    {
        var builder = NewBuilder(settings);
        Listed(builder.AddPaxos());
        return builder;
    }

    private static HostApplicationBuilder Development(params string[] settings)
    {
        var builder = Production(settings);
        builder.Environment.EnvironmentName = Environments.Development;
        return builder;
    }

    private async Task<int> CountAndCloseAsync(HostApplicationBuilder service) => await CountAndCloseAsync(await Start(service));

    private static async Task<int> CountAndCloseAsync(IHost host)
    {
        var folder = NodeExtension.Of(SystemOf(host)).Node.Settings.DataDirectory;
        var total = await AddAsync(host, 1);
        await host.StopAsync();
        await Eventually.Holds(() => !FolderLock.IsHeld(Path.Combine(folder, FolderLock.Name)));
        return total;
    }
}
