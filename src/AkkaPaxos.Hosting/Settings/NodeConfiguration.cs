using System.Reflection;
using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using AkkaPaxos.Hocon;
using AkkaPaxos.Links;
using AkkaPaxos.Node;
using AkkaPaxos.Tls;

namespace AkkaPaxos.Hosting;

/// <summary>Combines the layers of a node's configuration, validates the result, and adds it to an actor system's builder.</summary>
internal static class NodeConfiguration
{
    // Settings that allow constructors with parameters. They are only validated, and create no state machine.
    private static readonly StateMachineSetup AnyConstructor = new(_ => throw new InvalidOperationException());

    // As in `akkapaxos node`: a port is not shared with another process, and a connection that a partition has silenced is reopened.
    private const string OwnRemoting = """
        akka.remote {
          transport-failure-detector { heartbeat-interval = 1s, acceptable-heartbeat-pause = 4s }
          dot-netty.tcp { tcp-reuse-addr = off, connection-timeout = 5s }
        }
        """;

    // A minority may hold the majority of some groups, so it keeps running; AkkaMembership removes unreachable members. While one
    // is unreachable, the others cannot agree that a node is leaving, so a stopping node waits only briefly. With Akka's scheduler,
    // elections would time out while many groups start.
    private const string OwnCluster = """
        akka {
          scheduler.implementation = "AkkaPaxos.Threads.TicklessScheduler, AkkaPaxos"
          cluster.downing-provider-class = "Akka.Cluster.NoDowning, Akka.Cluster"
          coordinated-shutdown.phases { cluster-leave.timeout = 2s, cluster-exiting.timeout = 2s, cluster-exiting-done.timeout = 1s }
        }
        """;

    /// <summary>For <c>AddPaxos</c>: the host's configuration and the builder override HOCON.</summary>
    public static HostSettings Apply(AkkaConfigurationBuilder akka, PaxosBuilder builder, bool ownsActorSystem)
    {
        var declared = ConfigurationFactory.ParseString($"akkapaxos {{\n{string.Join('\n', builder.Groups.Select(Hocon))}\n}}")
            .WithFallback(akka.Configuration.GetOrElse(Config.Empty));
        var entries = ConfigurationEntry.Of(builder.Configuration);
        var settings = new HostSettings(entries.Where(entry => entry.IsIn(ConfigurationEntry.Section)
            || (ownsActorSystem && entry.IsIn("Akka"))), declared, SystemNameOf(akka));
        try
        {
            var config = settings.Config.WithFallback(declared);
            UnknownKeys.Refuse(config, UnknownKeys.Policy.RefuseAll);
            if (GroupNames(config).Count == 0 && string.IsNullOrEmpty(config.GetString("akkapaxos.state-machine")))
                throw new ConfigurationException("the node has no state machine; call AddStateMachine or AddEntities after AddPaxos");
            RefuseOtherStateMachines(builder, settings);
            config = WithIdentity(config, akka);
            config = ClusterOfOne.Settings(config, settings, entries, SystemNameOf(akka)).WithFallback(config);
            StrayKeys.Refuse(entries, config);
            config = MasterLeases.Settings(config.WithFallback(PaxosSettings.DefaultConfig()), settings, builder).WithFallback(config);
            if (ownsActorSystem) config = config.WithFallback(OwnRemoting);
            if (ownsActorSystem && PlacementDefaults.IsWanted(config)) config = AkkaMembership.TakeOver(config.WithFallback(OwnCluster));
            foreach (var group in Complete(akka, config).Groups) ClusterOfOne.RequireSelfSufficient(group);
            return settings;
        }
        catch (ConfigurationException e)
        {
            throw settings.Explain(e);
        }
    }

    /// <summary>For <c>WithPaxos</c>: the options override environment variables, which override HOCON.</summary>
    public static void Apply(AkkaConfigurationBuilder akka, PaxosOptions? options)
    {
        var (code, hocon) = (options is null ? Config.Empty : options.ToHocon(), akka.Configuration.GetOrElse(Config.Empty));
        var variables = new HostSettings(ConfigurationEntry.OfEnvironment().Where(entry => entry.IsIn(ConfigurationEntry.Section)),
            code.WithFallback(hocon), SystemNameOf(akka));
        try
        {
            var config = code.WithFallback(variables.Config).WithFallback(hocon);
            UnknownKeys.Refuse(config, UnknownKeys.Policy.AllowOwnSections);
            RefuseMovedData(Complete(akka, WithIdentity(config, akka)).Shared, code.WithFallback(hocon));
        }
        catch (ConfigurationException e) when (variables.IsCauseOf(e))
        {
            throw variables.Explain(e);
        }
    }

    /// <summary>The names in <c>akkapaxos.groups</c>.</summary>
    public static IReadOnlyList<string> GroupNames(Config config) =>
        config.HasPath("akkapaxos.groups") ? Section.Of(config, "akkapaxos.groups").Names() : [];

    private static Config WithIdentity(Config config, AkkaConfigurationBuilder akka) =>
        PlacementDefaults.WithIdentity(config, PlacementDefaults.AddressIn(config, SystemNameOf(akka)));

    private static void RefuseOtherStateMachines(PaxosBuilder builder, HostSettings settings)
    {
        foreach (var (name, stateMachine, _, _) in builder.Groups)
            if ($"akkapaxos.{PrefixOf(name)}state-machine" is var key && settings.Config.HasPath(key))
                throw new ConfigurationException($"{key}: the code already adds {stateMachine.Name} to this group; remove the setting");
    }

    private static string PrefixOf(string? group) => group is null ? "" : $"groups.{HoconText.Key(group)}.";

    private static string Hocon(DeclaredGroup group)
    {
        var prefix = PrefixOf(group.Name);
        return $"{prefix}state-machine = {HoconText.Quote(group.StateMachine.AssemblyQualifiedName!)}"
            + (group.Count is { } count ? $"\n{prefix}count = {count}" : "")
            + (group.Replicas is { } replicas ? $"\n{prefix}replicas = {replicas}" : "");
    }

    // Akka.Hosting does not publish the name before it creates the system.
    private static string SystemNameOf(AkkaConfigurationBuilder akka) => typeof(AkkaConfigurationBuilder)
        .GetField("ActorSystemName", BindingFlags.Instance | BindingFlags.NonPublic | BindingFlags.Public)?.GetValue(akka) as string
        ?? HostSettings.DefaultSystemName;

    private static NodeSettings Complete(AkkaConfigurationBuilder akka, Config config)
    {
        // Akka's own hook would stop the actor system at SIGTERM, while the host still has requests in flight. The host stops it later.
        config = config.WithFallback(PaxosSettings.DefaultConfig())
            .WithFallback("akka.coordinated-shutdown.run-by-clr-shutdown-hook = off");
        var node = new NodeSettings(PaxosSettings.OfGroups(config, AnyConstructor));
        if (Address.Parse(node.Shared.Address) is { Host: { } host, Port: { } port })
        {
            config = config.WithFallback(Remoting(host, port, node.Shared.JoinCluster || node.HasPlacement ? "cluster" : "remote"));
            if (NodeTls.IsWanted(config)) config = config.WithFallback(NodeTls.Remoting);
            var isIPv6Only = RemotingAddress.IsIPv6Only(node.Hosts) ?? RemotingAddress.IsMachineIPv6Only();
            config = RemotingAddress.Overrides(config, host, isIPv6Only).WithFallback(config);
        }
        akka.AddHocon(config, HoconAddMode.Prepend);
        return node;
    }

    // Earlier releases ignored variables in a host, so a node may have run without this one. It must not start empty somewhere else.
    private static void RefuseMovedData(PaxosSettings node, Config withoutVariables)
    {
        const string Key = "akkapaxos.data-directory";
        var before = withoutVariables.GetString(Key) is { Length: > 0 } set ? set : Path.Combine("data", $"node-{node.NodeId}");
        if (!node.IsInMemory && HasData(before) && !HasData(node.DataDirectory))
            throw new SettingException(Key, $"{Key}: {Path.GetFullPath(node.DataDirectory)} is empty, but this node has data in "
                + $"{Path.GetFullPath(before)}; move the data there, or unset the variable");
    }

    /// <summary>Whether a node has run in a directory.</summary>
    public static bool HasData(string directory) => File.Exists(Path.Combine(directory, "node.lock"));

    // By default Akka avoids an unreachable peer for 5 s, and its frames are too small for a node's largest message.
    private static string Remoting(string host, int port, string provider) => $$"""
        akka {
          actor.provider = {{provider}}
          remote {
            retry-gate-closed-for = 100ms
            dot-netty.tcp {
              hostname = {{host.ToHocon()}}
              port = {{port}}
              maximum-frame-size = 4 MiB
              send-buffer-size = 8 MiB
              receive-buffer-size = 8 MiB
            }
          }
        }
        """;
}
