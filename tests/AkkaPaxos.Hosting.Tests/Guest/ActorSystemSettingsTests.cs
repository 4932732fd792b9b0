using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Remote.Hosting;
using AkkaPaxos.Hocon;
using AkkaPaxos.Hosting.Tests.Builder;
using AkkaPaxos.Journal;
using AkkaPaxos.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace AkkaPaxos.Hosting.Tests.Guest;

/// <summary>What a node changes in the application's actor system, and which of that system's settings it must tolerate.</summary>
public sealed class ActorSystemSettingsTests : AkkaClusterTestBase
{
    private const string Passive = "akka.remote.use-passive-connections";
    private const string Checks = "akka.actor { serialize-messages = on, serialize-creators = on }";

    private sealed class Diary : ReceivePersistentActor
    {
        public Diary()
        {
            JournalPluginId = LogJournal.PluginId;
            SnapshotPluginId = "akkapaxos.snapshot-store";
            IActorRef asker = ActorRefs.Nobody;
            Command<string>(entry =>
            {
                asker = Sender;
                Persist(entry, SaveSnapshot);
            });
            Command<SaveSnapshotSuccess>(saved => asker.Tell(saved.Metadata.SequenceNr));
        }

        public override string PersistenceId => "diary";
    }

    [Fact]
    public void A_cluster_of_one_changes_only_the_shutdown_hook()
    {
        var added = KeysOf(hasNode: true).Except(KeysOf(hasNode: false));
        Assert.Equal(["coordinated-shutdown.run-by-clr-shutdown-hook"],
            added.Where(key => !key.Contains("actor.serializ") && !key.StartsWith("coordination.lease.paxos")));

        static List<string> KeysOf(bool hasNode)
        {
            var builder = NewBuilder();
            builder.Services.AddAkka("shop", akka => akka.AddHocon("akka.loggers = []", HoconAddMode.Prepend));
            if (hasNode) builder.AddPaxos().AddStateMachine<Tally>();
            using var host = builder.Build();
            var config = host.Services.GetRequiredService<AkkaConfigurationBuilder>().Configuration.Value;
            return [.. MisplacedKeys.Leaves([], config.GetValue("akka")).Select(leaf => string.Join('.', leaf.Path))];
        }
    }

    [Theory]
    [InlineData(false, "", true)]
    [InlineData(true, "", false)]
    [InlineData(true, $"{Passive} = on", true)]
    public async Task Remoting_is_changed_only_for_peers_and_the_change_is_logged(bool hasPeers, string hocon, bool isPassive)
    {
        var builder = NewBuilder([InMemory, .. hasPeers ? Cluster(1, MemberPorts[0]) : []]);
        builder.Services.AddAkka("shop", akka => akka.AddHocon(hocon, HoconAddMode.Prepend).WithRemoting("127.0.0.1", MemberPorts[0]));
        builder.AddPaxos().AddStateMachine<Tally>();
        Assert.Equal(isPassive, SystemOf(await Start(builder)).Settings.Config.GetBoolean(Passive));

        await Eventually.Holds(() => Log.Any(line => line.Contains("has changed these settings")));
        var changes = Log.Single(line => line.Contains("has changed these settings"));
        Assert.Equal(!isPassive, changes.Contains($"{Passive} = off"));
        Assert.Equal(hasPeers, changes.Contains("maximum-frame-size = 4 MiB"));
    }

    [Fact]
    public void Plain_actor_systems_keep_their_default() => Assert.Equal("off", PaxosSettings.DefaultConfig().GetString(Passive));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_node_and_its_plugins_work_under_the_serialization_checks(bool isSandbox)
    {
        var host = await Start(Service("shop", Checks, In("data"), $"AkkaPaxos:Sandbox={isSandbox}"));
        var system = SystemOf(host);
        var problems = SerializationProblems.Of(system);

        Assert.Equal(3, await AddAsync(host, 3));
        Assert.Equal(3, await host.Services.GetRequiredService<IReplicated<Tally>>().QueryAsync(new GetTotal()));
        await PaxosOf(host).SaveSnapshotAsync().WaitAsync(InTime);
        await WaitForHealth(host, HealthStatus.Healthy);
        for (var number = 1; number <= 2; number++)
        {
            var diary = system.ActorOf(Props.Create<Diary>());
            Assert.Equal(number, await diary.Ask<long>("entry", InTime));
            await diary.GracefulStop(InTime);
        }
        Assert.Empty(problems);

        var journal = system.Settings.Config.GetString($"{LogJournal.PluginId}.directory");
        Assert.True(Directory.Exists(journal));
        await host.StopAsync();
        await Eventually.Holds(() => Directory.Exists(journal) != isSandbox);
        Assert.Equal(isSandbox, Directory.GetFileSystemEntries(Folder).Length == 0);
    }

    [Fact, Trait("Cost", "full")]
    public async Task Placed_nodes_work_with_serialize_messages()
    {
        const string Check = "akka.actor.serialize-messages = on"; // Akka.Cluster itself fails with serialize-creators
        List<IHost> hosts = [];
        for (var id = 1; id <= 3; id++)
            hosts.Add(await StartMember(id, seed: 1, paxos => paxos.AddEntities<Wallet>(options => options.Groups = 2), [MayBootstrap],
                Check));
        var problems = hosts.ConvertAll(host => SerializationProblems.Of(SystemOf(host)));
        foreach (var (index, host) in hosts.Index())
        {
            var wallets = host.Services.GetRequiredService<IReplicatedEntities<Wallet>>();
            Assert.Equal(index + 1, await wallets["one"].SubmitAsync(new Add(1), Patient));
            await WaitForHealth(host, HealthStatus.Healthy);
        }
        // Some of Akka's own messages fail the check.
        Assert.DoesNotContain(problems.SelectMany(lines => lines), line => line.Contains("payload object [AkkaPaxos."));
    }

    [Fact]
    public void Every_actor_of_a_node_is_started_as_a_local_one() => Assert.Empty(
        from project in (string[])["AkkaPaxos", "AkkaPaxos.Protocol", "AkkaPaxos.Gateway", "AkkaPaxos.Client", "AkkaPaxos.Coordination"]
        from file in Directory.EnumerateFiles(Repository.PathOf("src", project), "*.cs", SearchOption.AllDirectories)
        where Path.GetFileName(file) != "LocalActors.cs" && File.ReadAllText(file).Contains(".ActorOf(")
        select $"{file}: use LocalActorOf");
}
