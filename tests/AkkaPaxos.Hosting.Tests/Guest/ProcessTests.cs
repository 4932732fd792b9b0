using System.Net;
using System.Net.Sockets;
using Akka.Cluster.Hosting;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Remote.Hosting;
using AkkaPaxos.Hosting.Tests.Builder;
using AkkaPaxos.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace AkkaPaxos.Hosting.Tests.Guest;

/// <summary>A node in a process that a web server, a service manager, a test or Aspire has started.</summary>
public sealed class ProcessTests : GuestTestBase
{
    private DataFolder LockAsAnotherMachine()
    {
        var held = DataFolder.Take(Path.Combine(Folder, "data"), null);
        File.WriteAllText(Path.Combine(Folder, "data", "node.host"), "web-2\n");
        return held;
    }

    [Fact]
    public async Task A_new_process_waits_for_the_directory_and_the_port_of_the_old_one()
    {
        var port = Ports.Free();
        using var held = LockAsAnotherMachine();
        using var listener = new TcpListener(IPAddress.Loopback, port);
        listener.Start();

        var starting = Task.Run(() => Start(paxos => paxos.AddStateMachine<Tally>(), [In("data"), .. Cluster(1, port)]));
        await Eventually.Holds(() => Log.Any(line => line.Contains($"is in use by process {Environment.ProcessId} on web-2; waiting")));
        listener.Stop();
        held.Dispose();

        Assert.Equal(1, await AddAsync(await starting, 1));
        Assert.Null(Environment.GetEnvironmentVariable("io.netty.allocator.maxOrder"));
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(3600, true)]
    public void The_wait_ends_with_its_timeout_or_with_the_host(int seconds, bool isStopping)
    {
        using var held = LockAsAnotherMachine();
        var builder = NewBuilder(In("data"));
        builder.AddPaxos().AddStateMachine<Counter>();
        var node = new NodeSettings([.. Describe(builder).Values]);
        Assert.EndsWith("on web-2; each node needs its own data directory", Assert.ThrowsAny<ConfigurationException>(() =>
            PredecessorWait.Run(node, TimeSpan.FromSeconds(seconds), NullLogger.Instance, new(isStopping))).Message);
    }

    [Fact]
    public async Task A_second_host_in_one_process_is_refused_without_a_wait()
    {
        using var held = DataFolder.Take(Path.Combine(Folder, "data"), null);
        var error = await Assert.ThrowsAnyAsync<ConfigurationException>(() => Start(paxos => paxos.AddStateMachine<Tally>(), In("data")));
        Assert.Contains("is in use", error.Message);
        Assert.DoesNotContain(Log, line => line.Contains("waiting"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_sandbox_ignores_the_deployment_and_keeps_the_other_settings(bool hasAddAkka)
    {
        var builder = NewBuilder([In("data"), "AkkaPaxos:Sandbox=true", "AkkaPaxos:Bootstrap=false", "AkkaPaxos:Window=17",
            "AkkaPaxos:Tls:Certificate=missing.pem", .. Cluster(1, Ports.Free(3))[1..]]);
        if (hasAddAkka)
            builder.Services.AddAkka("shop", akka =>
                akka.AddHocon("akkapaxos.leader.priority = 0, shop.color = red", HoconAddMode.Prepend));
        builder.AddPaxos().AddStateMachine<Tally>().AddEntities<Wallet>(options => (options.Name, options.Groups) = ("members", 2));
        var host = await Start(builder);

        Assert.Equal(1, await AddAsync(host, 1));
        Assert.Equal(2, await host.Services.GetRequiredService<IReplicatedEntities<Wallet>>()["one"].SubmitAsync(new Add(2), Patient));
        Assert.Equal(17, PaxosOf(host).Settings.Protocol.Window);
        Assert.Equal(hasAddAkka ? "red" : null, HostedNode.Describe(host.Services).Config.GetString("shop.color"));
        Assert.Empty(Directory.GetFileSystemEntries(Folder));
    }

    [Theory]
    [InlineData(true, 4202, "akka.tcp://shop@127.0.0.1:4201")]
    [InlineData(false, 8000, "akka.tcp://shop@production:8000")]
    public void The_applications_remoting_is_overridden_only_on_request(bool overrides, int port, string seed)
    {
        var builder = NewBuilder([$"AkkaPaxos:OverrideRemoting={overrides}", .. Cluster(2, 4201, 4202)]);
        builder.AddPaxos().AddStateMachine<Tally>().Services.AddAkka("shop", akka =>
            akka.WithRemoting("localhost", 8000).WithClustering(new() { SeedNodes = ["akka.tcp://shop@production:8000"] }));
        using var host = builder.Build();
        var config = HostedNode.Describe(host.Services).Config;
        Assert.Equal((port, seed), (config.GetInt("akka.remote.dot-netty.tcp.port"), config.GetStringList("akka.cluster.seed-nodes")[0]));
    }

    [Fact]
    public void Only_a_new_relative_directory_below_the_system_directory_is_relocated()
    {
        var (system, application) = (Path.Combine(Folder, "System32"), Path.Combine(Folder, "ProgramData", "Shop"));
        Assert.Equal(Path.Combine(application, "data"), DataLocation.Resolve("data", system, system.ToUpperInvariant(), application));
        Assert.Equal("data", DataLocation.Resolve("data", $"{system}-apps", system, application));
        Assert.Equal(Folder, DataLocation.Resolve(Folder, system, system, application));
        var existing = Directory.CreateDirectory(Path.Combine(system, "data")).FullName;
        Assert.Equal(existing, DataLocation.Resolve("data", system, system, application));
    }

    [Fact]
    public void Replacing_a_disk_leaves_the_applications_files_in_place()
    {
        foreach (var name in (string[])["log", "logs"]) Directory.CreateDirectory(Path.Combine(Folder, name));
        using var folder = DataFolder.Take(Folder, null);
        Assert.Equal(["log"], Directory.GetDirectories(folder.SetAside("a test")).Select(Path.GetFileName));
    }
}
