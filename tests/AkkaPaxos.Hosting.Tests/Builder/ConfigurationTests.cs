using System.Text;
using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;

namespace AkkaPaxos.Hosting.Tests.Builder;

/// <summary>How settings bind from the host's configuration. No node starts.</summary>
public sealed class ConfigurationTests : BuilderTestBase
{
    private sealed class Job : IMasterService
    {
        public Task RunAsync(long epoch, CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private static HostApplicationBuilder Shop(params string[] settings)
    {
        var builder = NewBuilder(settings);
        builder.AddPaxos().AddStateMachine<Counter>().AddStateMachine<Counter>("Open_orders");
        return builder;
    }

    [Fact]
    public void Settings_bind_in_every_spelling_and_later_sources_win()
    {
        var (builder, prefix) = (Shop(), $"T{Guid.NewGuid():N}_");
        builder.Configuration.AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes("""
            { "AkkaPaxos": {
                "Members": { "1": "10.0.0.1:4053", "2": "127.0.0.1:4053", "3": "akka.tcp://shop@[::1]:4053" },
                "Leader": { "Timeout": "00:00:02", "ReadLease": "00:00:00.8" },
                "Roles": ["acceptor", "leader"],
                "JoinCluster": true,
                "Snapshot": { "KeepSlots": 7, "slots": 8 },
                "Gateway": { "RequestTimeout": "00:00:03" },
                "Groups": { "Open_orders": { "Window": 16 } } } }
            """)));
        Environment.SetEnvironmentVariable($"{prefix}AKKAPAXOS__SNAPSHOT__KEEP_SLOTS", "9");
        Environment.SetEnvironmentVariable($"{prefix}AKKAPAXOS__GROUPS__OPEN_ORDERS__LEADER__READ_LEASE", "500ms");
        builder.Configuration.AddEnvironmentVariables(prefix).AddCommandLine(["--AkkaPaxos:NodeId=2", "--akkapaxos.snapshot.slots=10"]);
        var groups = Describe(builder);
        var (main, orders) = (groups["default"], groups["Open_orders"]);
        Assert.Equal(["akka.tcp://shop@10.0.0.1:4053", "akka.tcp://shop@127.0.0.1:4053", "akka.tcp://shop@[::1]:4053"],
            main.Membership.Members.Select(member => member.Address));
        Assert.Equal((2, 9, 10, true),
            (main.NodeId.Value, main.Protocol.SnapshotKeepSlots, main.Protocol.SnapshotSlots, main.JoinCluster));
        Assert.Equal(["acceptor", "leader"], main.Roles);
        Assert.Equal((64, 800), (main.Protocol.Window, main.Protocol.ReadLease.TotalMilliseconds));
        Assert.Equal((16, 500), (orders.Protocol.Window, orders.Protocol.ReadLease.TotalMilliseconds));
    }

    [Theory]
    [InlineData("AkkaPaxos:Members:0:Id=5", "AkkaPaxos:Members:0:Address=127.0.0.1:4053")]
    [InlineData("AkkaPaxos:Members:1=gone:1", "akkapaxos:members=[{ id = 5, address = \"akka.tcp://akkapaxos@127.0.0.1:4053\" }]")]
    public void Members_may_be_a_list(string first, string second)
    {
        var builder = Shop("AkkaPaxos:NodeId=5", first);
        builder.Configuration.AddCommandLine([second]);
        var member = Assert.Single(Describe(builder)["default"].Membership.Members);
        Assert.Equal((5, "akka.tcp://akkapaxos@127.0.0.1:4053"), (member.Id.Value, member.Address));
    }

    [Theory]
    [InlineData("AkkaPaxos:Leader:ReadLaese=1s",
        "AkkaPaxos:Leader:ReadLaese: unknown key; the closest match is AkkaPaxos:Leader:ReadLease")]
    [InlineData("akkapaxos.snapshot.slot=5", "akkapaxos.snapshot.slot: unknown key; the closest match is akkapaxos.snapshot.slots")]
    [InlineData("AkkaPaxos:Groups:open_orders:Windo=1",
        "AkkaPaxos:Groups:open_orders:Windo: unknown key; the closest match is AkkaPaxos:Groups:Open_orders:Window")]
    [InlineData("AkkaPaxos:Gateway:Prot=1", "AkkaPaxos:Gateway:Prot: unknown key; the closest match is AkkaPaxos:Gateway:Port")]
    [InlineData("AkkaPaxos:JournalLog:SegmentByte=1",
        "AkkaPaxos:JournalLog:SegmentByte: unknown key; the closest match is AkkaPaxos:JournalLog:SegmentBytes")]
    [InlineData("AkkaPaxos:Groups:bills:Window=1",
        "AkkaPaxos:Groups:bills:Window: there is no such group; the named groups are Open_orders")]
    [InlineData("akkapaxos:window=many", "akkapaxos:window: expected a whole number above 0, found \"many\"")]
    [InlineData("AkkaPaxos:Members:1=here", "AkkaPaxos:Members:1: expected a host and port (like 10.0.0.1:4053), found \"here\"")]
    [InlineData("AkkaPaxos:Members:0=here:1", "AkkaPaxos:Members:0: node ids start at 1")]
    [InlineData("AkkaPaxos:Members:first=here:1", "AkkaPaxos:Members:first: unknown key; expected a node id")]
    [InlineData("AkkaPaxos:NodeId=1", "AkkaPaxos:NodeId is set, but AkkaPaxos:Members is not")]
    [InlineData("AkkaPaxos:NodeId=", "AkkaPaxos:NodeId is set, but AkkaPaxos:Members is not")]
    [InlineData("AkkaPaxos:Members:1=127.0.0.1:1", "AkkaPaxos:NodeId is not set; set it to the id that this node has in AkkaPaxos:Members")]
    [InlineData("AkkaPaxos:Members=", "AkkaPaxos:NodeId is not set")]
    [InlineData("Paxos:NodeId=2", "Paxos:NodeId: nothing reads this key, so the node would run as a cluster of one")]
    [InlineData("MyApp:AkkaPaxos:NodeId=2", "MyApp:AkkaPaxos:NodeId: nothing reads this key, so the node would run as a cluster of one")]
    [InlineData("Logging:AkkaPaxos:Tls:Key=k", "Logging:AkkaPaxos:Tls:Key: nothing reads this key; set AkkaPaxos:Tls at the top level")]
    [InlineData("Paxos:DataDirectory=d", "Paxos:DataDirectory: nothing reads this key; set AkkaPaxos:DataDirectory")]
    [InlineData("AKKAPAXOS_DATA_DIRECTORY=d", "AKKAPAXOS_DATA_DIRECTORY: nothing reads this key; set AkkaPaxos:DataDirectory")]
    [InlineData("AkkaPaxos:DataDirectory=C#/${HOME}/a", "AkkaPaxos:DataDirectory = \"C#/${HOME}/a\": variables are not expanded here")]
    [InlineData("AkkaPaxos:StateMachine=Other, App", "AkkaPaxos:StateMachine: the code already adds Counter to this group")]
    [InlineData("AkkaPaxos:Groups:Open_orders:StateMachine=Other, App", "AkkaPaxos:Groups:Open_orders:StateMachine: the code already")]
    [InlineData("AkkaPaxos:Groups:default:Window=1", "AkkaPaxos:Groups:default:Window: put the default group's settings directly under")]
    [InlineData("AkkaPaxos:Leader:Priority=0", "AkkaPaxos:Leader:Priority is 0, so a cluster of one would have no leader")]
    [InlineData("AkkaPaxos:Roles:0=acceptor", "AkkaPaxos:Roles lacks leader, which a cluster of one needs")]
    public void A_mistake_is_named_as_it_was_written(string setting, string message) => Assert.StartsWith(message, Refusal(Shop(setting)));

    [Theory]
    [InlineData("")]
    [InlineData("MyApp:Cluster:")]
    public void A_node_id_with_member_addresses_in_another_section_is_refused(string section) => Assert.StartsWith(
        $"{section}NodeId: nothing reads this key", Refusal(Shop($"{section}NodeId=1", $"{section}Members:1=127.0.0.1:4053")));

    [Fact]
    public void Unrelated_settings_are_accepted() => Assert.Equal("akka://akkapaxos", Describe(Shop("NodeId=7", "Members:0=alice",
        "Cache:Members:0=127.0.0.1:6379", "Logging:LogLevel:AkkaPaxos=Debug", "Logging:LogLevel:AkkaPaxos.Gateway=Debug",
        "Services:akkapaxos:http:0=x", "AKKAPAXOS_ENDPOINTS=127.0.0.1:1", "DataDirectory=files"))["default"].Address);

    [Theory]
    [InlineData("C#/a,b//c", "C#/a,b//c")]
    [InlineData("[prod]/orders", "[prod]/orders")]
    [InlineData("\"a b\"", "a b")]
    public void Values_are_literal(string value, string directory) =>
        Assert.Equal(directory, Describe(Shop($"AkkaPaxos:DataDirectory={value}"))["default"].DataDirectory);

    [Fact]
    public void A_mistyped_variable_gets_a_variable_as_suggestion()
    {
        var (builder, prefix) = (Shop(), $"T{Guid.NewGuid():N}_");
        Environment.SetEnvironmentVariable($"{prefix}AKKAPAXOS__LEADER__READ_LAESE", "1s");
        builder.Configuration.AddEnvironmentVariables(prefix);
        Assert.Equal("AKKAPAXOS__LEADER__READ_LAESE: unknown key; the closest match is AKKAPAXOS__LEADER__READ_LEASE", Refusal(builder));
    }

    [Fact]
    public void Akka_settings_bind_for_the_nodes_own_actor_system()
    {
        using var host = Shop([.. Cluster(1, 4053), "Akka:Remote:DotNetty:Tcp:ConnectionTimeout=00:00:07"]).Build();
        Assert.Equal(TimeSpan.FromSeconds(7),
            HostedNode.Describe(host.Services).Config.GetTimeSpan("akka.remote.dot-netty.tcp.connection-timeout"));
    }

    [Theory]
    [InlineData(null, "AkkaPaxos:Window=64", "0/1000 0/300")]
    [InlineData("Open_orders", "AkkaPaxos:Window=64", "0/300 0/1000")]
    [InlineData(null, "AkkaPaxos:Leader:Timeout=300ms", "0/300 0/300")]
    [InlineData(null, "AkkaPaxos:Leader:ReadLease=off", "0/1000 0/300")]
    [InlineData("Open_orders", "AkkaPaxos:Leader:ReadLease=200ms", "200/300 200/300")]
    public void A_master_service_lengthens_the_timeout_of_its_group_and_enables_no_read_lease(string? group, string setting, string leases)
    {
        var builder = Shop(setting);
        builder.AddPaxos().AddMasterService<Job>(group);
        Assert.Equal(leases, string.Join(' ', Describe(builder).Values
            .Select(g => $"{g.Protocol.ReadLease.TotalMilliseconds}/{g.Protocol.LeaderTimeout.TotalMilliseconds}")));
    }

    [Fact]
    public void A_master_service_needs_an_existing_group()
    {
        var builder = Shop();
        builder.AddPaxos().AddMasterService<Job>("jobs");
        Assert.StartsWith("AddMasterService<Job>: there is no group jobs", Refusal(builder));
    }

    [Fact]
    public void Another_section_may_hold_the_settings()
    {
        var builder = NewBuilder("Seats:Cluster:Window=8");
        builder.Services.AddPaxos(builder.Configuration.GetSection("Seats:Cluster")).AddStateMachine<Counter>();
        Assert.Equal(8, Describe(builder)["default"].Protocol.Window);
    }

    [Fact]
    public void WithPaxos_reads_variables_over_HOCON()
    {
        var builder = NewBuilder();
        builder.Services.AddAkka("my-app", akka => akka.AddHocon("akkapaxos.sessions = 5", HoconAddMode.Append)
            .WithPaxos(new PaxosOptions { NodeId = 1, Members = { [1] = Address(4053) }, StateMachine = typeof(Counter) }));
        // The nodes of other tests see this value too, so it is close to the default.
        Environment.SetEnvironmentVariable("AKKAPAXOS__SESSIONS", "10001");
        try
        {
            Assert.Equal(10001, Describe(builder)["default"].Protocol.Sessions);
        }
        finally
        {
            Environment.SetEnvironmentVariable("AKKAPAXOS__SESSIONS", null);
        }
    }

    [Theory]
    [InlineData("akkapaxos.leader.read-laese = 200ms",
        "akkapaxos.leader.read-laese: unknown key; the closest match is akkapaxos.leader.read-lease")]
    [InlineData("akkapaxos.snapshots.slots = 5", "akkapaxos.snapshots.slots: unknown key; the closest match is akkapaxos.snapshot.slots")]
    [InlineData("akkapaxos { gateway.port = 2379, kv.quota = 1 GiB, log.level = INFO, journal = auto }", null)]
    [InlineData("akkapaxos { my-app.limit = 1, journal-log.event-adapters.tagger = x }", null)]
    public void WithPaxos_refuses_typos_and_keeps_the_keys_of_others(string hocon, string? refusal)
    {
        var builder = NewBuilder();
        builder.Services.AddAkka("my-app", akka => akka.AddHocon(hocon, HoconAddMode.Append)
            .WithPaxos(new PaxosOptions { NodeId = 1, Members = { [1] = Address(4053) }, StateMachine = typeof(Counter) }));
        if (refusal is null) Assert.Equal(Address(4053), Describe(builder)["default"].Address);
        else Assert.Equal(refusal, Refusal(builder));
    }
}
