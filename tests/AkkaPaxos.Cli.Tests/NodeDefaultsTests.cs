using Akka.Configuration;
using Akka.Hosting;
using AkkaPaxos.Hocon;
using AkkaPaxos.Hosting;
using AkkaPaxos.Kv;
using AkkaPaxos.Node;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace AkkaPaxos.Cli.Tests;

/// <summary>Compares the settings that the program and a host pass to Akka. It starts no actor system.</summary>
public sealed class NodeDefaultsTests
{
    private const string JoinCluster = "AkkaPaxos:JoinCluster=on";
    private const string Downing = "akka.cluster.downing-provider-class";

    private static readonly string[] IntendedDifferences =
    [
        // A host logs to its ILogger.
        "akka.loggers", "akka.logger-startup-timeout", "akka.stdout-logger-class",
        // A host may have actors and messages of its own.
        "akka.actor.serialization-settings.allow-unregistered-types", "akka.actor.serializers.json",
        // A hosted node adds its own plugins when it starts.
        "akka.persistence.",
        // Only the program has a role named after its node id.
        "akka.cluster.roles",
        // A host extends this phase only if it has groups with replicas.
        "akka.coordinated-shutdown.phases.before-service-unbind.timeout",
        // A host replaces the transport only if Akka's TLS is on.
        "akka.remote.dot-netty.tcp.transport-class",
        // Placement finds lost nodes through this detector, so a host keeps Akka's faster one.
        "akka.cluster.failure-detector.",
    ];

    [Fact]
    public void Program_and_host_differ_only_as_intended()
    {
        var user = HoconFile.Load(null, new Dictionary<string, string>(), []);
        var program = AkkaValues(NodeConfig.Of(user).WithFallback(PaxosSettings.DefaultConfig()));
        var host = AkkaValues(OfHost(hasAddAkka: false, JoinCluster));

        var differences = program.Keys.Union(host.Keys).Where(key => program.GetValueOrDefault(key) != host.GetValueOrDefault(key))
            .Select(key => Array.Find(IntendedDifferences, start => key.StartsWith(start, StringComparison.Ordinal)) ?? key);
        Assert.Equal(string.Join(' ', IntendedDifferences.Order()), string.Join(' ', differences.Distinct().Order()));
        Assert.Contains("NoDowning", host[Downing]);
    }

    [Theory]
    [InlineData("AkkaPaxos:JoinCluster=off", null)]
    [InlineData("Akka:Cluster:SeedNodes:0=akka.tcp://akkapaxos@127.0.0.1:4053", null)]
    [InlineData("Akka:Cluster:SplitBrainResolver:ActiveStrategy=keep-oldest", null)]
    [InlineData("Akka:Cluster:DowningProviderClass=Mine", "Mine")]
    public void Users_Akka_cluster_keeps_its_downing_provider(string setting, string? provider) =>
        Assert.Equal(provider, OfHost(hasAddAkka: false, "Akka:Actor:Provider=cluster", JoinCluster, setting).GetString(Downing));

    [Fact]
    public void Users_actor_system_gets_only_what_the_node_needs()
    {
        var host = AkkaValues(OfHost(hasAddAkka: true, JoinCluster));

        Assert.Empty(AkkaValues(NodeDefaults.AnySystem.WithFallback(NodeDefaults.Remoting)).Except(host));
        Assert.Empty(AkkaValues(NodeDefaults.OwnSystem.WithFallback(NodeDefaults.OwnCluster)).Keys.Intersect(host.Keys));
    }

    private static Config OfHost(bool hasAddAkka, params string[] settings)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        string[] arguments = ["AkkaPaxos:NodeId=1", "AkkaPaxos:Members:1=127.0.0.1:4053", .. settings];
        builder.Configuration.AddCommandLine(arguments);
        if (hasAddAkka) builder.Services.AddAkka("akkapaxos", _ => { });
        builder.AddPaxos().AddStateMachine<KvStateMachine>();
        using var host = builder.Build();
        return host.Services.GetRequiredService<AkkaConfigurationBuilder>().Configuration.Value;
    }

    private static Dictionary<string, string> AkkaValues(Config config) => MisplacedKeys.Leaves(["akka"], config.GetValue("akka"))
        .ToDictionary(leaf => HoconText.Join(leaf.Path), leaf => Section.TextOf(leaf.Value) ?? $"{leaf.Value}");
}
