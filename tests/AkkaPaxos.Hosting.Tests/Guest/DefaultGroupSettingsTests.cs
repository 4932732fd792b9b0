using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Hosting;
using Akka.Remote.Hosting;
using AkkaPaxos.Hosting.Tests.Builder;
using AkkaPaxos.Node;
using AkkaPaxos.Placement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace AkkaPaxos.Hosting.Tests.Guest;

/// <summary>Entities without <see cref="EntityOptions.Groups"/> on one node: its settings, a single instance, and a database.</summary>
public sealed class DefaultGroupSettingsTests : GuestTestBase
{
    private const string SingleInstance = "AkkaPaxos:SingleInstance=true";

    private readonly int _port = Ports.Free(1)[0];

    private static void Default(PaxosBuilder paxos) => paxos.AddEntities<Wallet>(options => options.Replicas = 1);

    private static Action<PaxosBuilder> Listed(int groups) => paxos => paxos.AddEntities<Wallet>(nameof(Wallet), groups);

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 64)]
    [InlineData(false, 0, "AkkaPaxos:Groups:Wallet:Count=64")]
    public void Node_takes_the_number_of_the_map_only_if_none_is_set(bool follows, int groups, params string[] settings)
    {
        var builder = NewBuilder([InMemory, "Akka:Remote:DotNetty:Tcp:Hostname=127.0.0.1", "Akka:Remote:DotNetty:Tcp:Port=1", .. settings]);
        builder.AddPaxos().AddEntities<Wallet>(options => options.Groups = groups > 0 ? groups : options.Groups);
        var node = new NodeSettings([.. Describe(builder).Values]);
        Assert.Equal((64, follows), (node.CountGroupsOf("Wallet"), node.IsLayoutProvisional("Wallet")));

        foreach (var agreed in (int[])[64, 5, 70])
        {
            node.FollowLayouts(ClusterMap.Empty.With(new GroupSet("Wallet", agreed, 3, "Wallet")).Sets, lineage: null);
            Assert.Equal((follows ? agreed : 64, false), (node.CountGroupsOf("Wallet"), node.IsLayoutProvisional("Wallet")));
        }
    }

    [Fact]
    public void Member_list_has_no_default() => Assert.Throws<ArgumentOutOfRangeException>(() => Listed(0)(NewBuilder().AddPaxos()));

    [Fact]
    public async Task Sandbox_gets_the_recommended_number()
    {
        var wallets = WalletsOf(await Start(Default, "AkkaPaxos:Sandbox=true"));
        Assert.Equal(1, await wallets["a"].SubmitAsync(new Add(1), Patient));
        Assert.Equal(DefaultCount.Recommended, wallets.GroupCount);
    }

    [Fact, Trait("Cost", "slow")]
    public async Task Single_instance_keeps_the_number_of_its_directory_and_of_a_backup()
    {
        var backup = Path.Combine(Folder, "backup");
        await CountAsync(Development(Listed(3), In("old")), groups: 3, total: 1);
        await CountAsync(Development(Default, In("old"), SingleInstance), groups: 3, total: 2, backup);

        await RunAsync(Development(Default, In("restored"), SingleInstance), "restore", backup);
        await CountAsync(Development(Default, In("restored"), SingleInstance), groups: 3, total: 3);
    }

    [Fact, Trait("Cost", "full"), Trait("Area", "placement")]
    public async Task Single_instance_gets_the_recommended_number_after_an_interrupted_first_start()
    {
        Directory.CreateDirectory(Path.Combine(Folder, "node"));
        File.WriteAllText(Path.Combine(Folder, "node", FolderLock.Name), "node 1 of group Wallet-1\n"); // the list of groups comes next
        await CountAsync(Development(Default, In("node"), SingleInstance), DefaultCount.Recommended, total: 1);
        await CountAsync(Development(Default, In("node"), SingleInstance), DefaultCount.Recommended, total: 2);
    }

    [Fact, Trait("Cost", "full"), Trait("Area", "placement")]
    public async Task Single_instance_keeps_the_number_of_its_database()
    {
        const int Groups = DefaultCount.Recommended + 2;
        await CountAsync(InDatabase(Listed(Groups)), Groups, total: 1);
        var wallets = WalletsOf(await Start(InDatabase(Default, SingleInstance)));
        Assert.Equal(2, await wallets["0"].SubmitAsync(new Add(1), Patient));
        Assert.Equal(Groups, await wallets.GetGroupCountAsync());

        HostApplicationBuilder InDatabase(Action<PaxosBuilder> declare, params string[] settings)
        {
            var builder = NewBuilder([In("node"), "AkkaPaxos:Storage=Host", .. settings]);
            builder.Environment.EnvironmentName = Environments.Development;
            builder.Services.AddAkka("shop", akka => akka.AddHocon(SqlStores, HoconAddMode.Prepend));
            declare(builder.AddPaxos());
            return builder;
        }
    }

    [Fact, Trait("Cost", "full"), Trait("Area", "placement")]
    public async Task Database_of_the_application_keeps_its_number_through_adoption_and_a_recovery_without_the_map()
    {
        await CountAsync(Guest(Listed(3)), groups: 3, total: 1);
        await CountAsync(Guest(Default), groups: 3, total: 2);

        File.Delete(Path.Combine(Folder, "node", MapFile.Name));
        await RunAsync(Guest(Default), "recover", "--from", Path.Combine(Folder, "node"));
        await CountAsync(Guest(Default), groups: 3, total: 3);
    }

    private static IReplicatedEntities<Wallet> WalletsOf(IHost host) => host.Services.GetRequiredService<IReplicatedEntities<Wallet>>();

    private static HostApplicationBuilder Development(Action<PaxosBuilder> declare, params string[] settings)
    {
        var builder = NewBuilder(settings);
        builder.Environment.EnvironmentName = Environments.Development;
        declare(builder.AddPaxos());
        return builder;
    }

    private HostApplicationBuilder Guest(Action<PaxosBuilder> declare)
    {
        var builder = NewBuilder([In("node"), "AkkaPaxos:Storage=Host", "AkkaPaxos:Placement:Replicas=1", .. Cluster(1, _port)]);
        builder.Services.AddAkka("shop", akka => akka.AddHocon(SqlStores, HoconAddMode.Prepend).WithRemoting("127.0.0.1", _port)
            .WithClustering(new() { SeedNodes = [$"akka.tcp://shop@127.0.0.1:{_port}"] }));
        declare(builder.AddPaxos());
        return builder;
    }

    /// <summary>Starts a service, adds 1 to wallets of all groups, and stops it.</summary>
    private async Task CountAsync(HostApplicationBuilder service, int groups, int total, string? backup = null)
    {
        var host = await Start(service);
        var (wallets, system) = (WalletsOf(host), host.Services.GetRequiredService<ActorSystem>());
        var node = NodeExtension.Of(system).Node;
        Assert.All(await Task.WhenAll(Enumerable.Range(0, 20).Select(id => wallets[$"{id}"].SubmitAsync(new Add(1), Patient))),
            found => Assert.Equal(total, found));
        await Eventually.Holds(() => node.Placement is null || node.Placement.State.Map?.HasServed == true);
        Assert.Equal(groups, wallets.GroupCount);
        if (backup is not null) await PaxosBackup.SaveToFileAsync(system, backup);
        await host.StopAsync();
        await Eventually.Holds(() => !Directory.GetFiles(node.Settings.DataDirectory, "node.*").Any(FolderLock.IsHeld));
    }

    private static async Task RunAsync(HostApplicationBuilder service, params string[] command)
    {
        using var host = service.Build();
        using var output = new StringWriter();
        Assert.True(await PaxosCommands.RunAsync(host.Services, command, output, output, default) == 0, $"{output}");
        Assert.DoesNotContain("starting empty", $"{output}");
    }
}
