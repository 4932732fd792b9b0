using System.Diagnostics.Metrics;
using System.Text;
using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Remote.Hosting;
using AkkaPaxos.Node;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace AkkaPaxos.Hosting.Tests;

/// <summary>Where a node's settings come from, and which of them counts.</summary>
public sealed class SettingsTests : HostTestBase
{
    private readonly int _port = Ports.Free();

    private PaxosOptions Alone => new() { NodeId = 1, Members = { [1] = Address(_port) }, StateMachine = typeof(Counter), InMemory = true };

    [Fact]
    public async Task All_may_stand_in_HOCON()
    {
        var host = await Start(akka => akka.AddHocon($$"""
            akkapaxos {
              node-id = 1
              members = [{ id = 1, address = "{{Address(_port)}}" }]
              state-machine = "AkkaPaxos.Hosting.Tests.Counter, AkkaPaxos.Hosting.Tests"
              group = counters
              durability = memory
            }
            """, HoconAddMode.Append).WithPaxos());
        Assert.Equal("counters", PaxosOf(host).Settings.Group);
        await Counts(PaxosOf(host));
    }

    [Fact]
    public async Task All_may_stand_in_the_hosts_own_configuration()
    {
        var json = $$"""
            {
              "akkapaxos": {
                "node-id": 1,
                "members": [{ "id": 1, "address": "{{Address(_port)}}" }],
                "state-machine": "AkkaPaxos.Hosting.Tests.Counter, AkkaPaxos.Hosting.Tests",
                "group": "counters",
                "durability": "memory"
              }
            }
            """;
        var settings = new ConfigurationBuilder().AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes(json))).Build();
        var host = await Start(akka => akka.AddHocon(settings.GetSection("akkapaxos"), HoconAddMode.Append).WithPaxos());
        Assert.Equal("counters", PaxosOf(host).Settings.Group);
        await Counts(PaxosOf(host));
    }

    [Fact]
    public async Task Options_go_before_the_configuration_and_leave_the_rest_of_it()
    {
        var host = await Start(akka => akka.AddHocon("akkapaxos { node-id = 7, window = 128 }", HoconAddMode.Append).WithPaxos(Alone));
        var settings = PaxosOf(host).Settings;
        Assert.Equal((1, 128), (settings.NodeId.Value, settings.Protocol.Window));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Remoting_that_is_set_otherwise_stays_so(bool isSetFirst)
    {
        var host = await Start(akka =>
        {
            if (!isSetFirst) akka.WithPaxos(Alone);
            akka.WithRemoting("0.0.0.0", _port, publicHostname: "127.0.0.1").WithClustering();
            if (isSetFirst) akka.WithPaxos(Alone);
        });
        var settings = host.Services.GetRequiredService<ActorSystem>().Settings;
        Assert.Equal((true, "0.0.0.0"), (settings.HasCluster, settings.Config.GetString("akka.remote.dot-netty.tcp.hostname")));
        await Counts(PaxosOf(host));
    }

    [Fact]
    public async Task Remoting_binds_bind_hostname_and_advertises_the_member_address()
    {
        var host = await Start(akka =>
            akka.AddHocon("akka.remote.dot-netty.tcp.bind-hostname = \"0.0.0.0\"", HoconAddMode.Append).WithPaxos(Alone));
        var system = (ExtendedActorSystem)host.Services.GetRequiredService<ActorSystem>();
        Assert.Equal(("0.0.0.0", Address(_port)),
            (system.Settings.Config.GetString("akka.remote.dot-netty.tcp.hostname"), $"{system.Provider.DefaultAddress}"));
    }

    public static TheoryData<PaxosOptions, string> Wrong => new()
    {
        { new() { NodeId = 4, Members = { [1] = Address(1), [2] = Address(2) }, StateMachine = typeof(Counter) },
            "akkapaxos.node-id = 4: not in akkapaxos.members, whose ids are 1, 2" },
        { new() { NodeId = 1, Members = { [1] = "here" }, StateMachine = typeof(Counter) },
            "akkapaxos.members: \"here\" is not an address like akka.tcp://akkapaxos@10.0.0.1:4053" },
        { new() { NodeId = 1, Members = { [1] = Address(1) }, StateMachine = typeof(Version) },
            "akkapaxos.state-machine: class System.Version is not a IStateMachine" },
        { new(), "akkapaxos.node-id is not set; set it to the id that this node has in akkapaxos.members" },
    };

    [Theory]
    [MemberData(nameof(Wrong))]
    public async Task A_wrong_option_is_named_as_the_host_starts(PaxosOptions options, string problem) =>
        Assert.Equal(problem, (await Assert.ThrowsAnyAsync<ConfigurationException>(() => Start(akka => akka.WithPaxos(options)))).Message);

    [Fact]
    public async Task The_nodes_meter_has_the_name_that_is_given_here()
    {
        var host = await Start(akka => akka.WithPaxos(Alone));
        await Counts(PaxosOf(host));
        var executed = 0L;
        var owner = MeterOwner.Of(PaxosOf(host).Node);
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, self) =>
        {
            if (owner.Owns(instrument.Meter) && instrument is { Meter.Name: PaxosHosting.MeterName, Name: "akkapaxos.slots.executed" })
                self.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((_, value, _, _) => executed = Math.Max(executed, value));
        listener.Start();
        await Eventually.Holds(() =>
        {
            listener.RecordObservableInstruments();
            return Task.FromResult(executed > 0);
        });
    }

    private static async Task Counts(Paxos paxos)
    {
        using var patience = new CancellationTokenSource(InTime);
        await paxos.Submit(Counter.ToBytes(40), patience.Token);
        Assert.Equal(42, Counter.ToNumber(await paxos.Submit(Counter.ToBytes(2), patience.Token)));
    }
}
