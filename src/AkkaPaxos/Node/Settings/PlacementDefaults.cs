using Akka.Configuration;
using AkkaPaxos.Hocon;
using AkkaPaxos.Placement;

namespace AkkaPaxos.Node;

/// <summary>The settings that a node with placed groups derives for itself.</summary>
internal static class PlacementDefaults
{
    private const string LeaseClassKey = "akkapaxos-derived.lease-class";

    /// <summary>Whether any group has <c>replicas</c>.</summary>
    public static bool IsWanted(Config config) => GroupSections.Names(config).Any(name => GroupSections.IsPlaced(config, name));

    /// <summary>Lets a node hold <see cref="ClusterMap.LeaseGroup"/> for other nodes, without declaring it.</summary>
    public static Config WithLeaseClass(Config config, Type stateMachine) => config.WithFallback(
        ConfigurationFactory.ParseString($"{LeaseClassKey} = {HoconText.Quote(stateMachine.AssemblyQualifiedName!)}"));

    /// <summary>Declares that group; null if the node lacks its class, or holds no groups.</summary>
    public static Config? WithLeaseGroup(Config config, int replicas) =>
        config.GetString(LeaseClassKey) is not { } stateMachine || !PlacementSettings.IsHost(config) ? null
        : ConfigurationFactory.ParseString($$"""
            {{GroupSections.PathOf(ClusterMap.LeaseGroup)}} { state-machine = {{HoconText.Quote(stateMachine)}}, replicas = {{replicas}} }
            """).WithFallback(config);

    /// <summary>Declares the placement group.</summary>
    /// <param name="config">A whole configuration, with its defaults.</param>
    /// <exception cref="SettingException">A setting is invalid.</exception>
    public static Config WithPlacementGroup(Config config) => ConfigurationFactory.ParseString($$"""
        {{GroupSections.PathOf(ClusterMap.PlacementGroup)}} {
          state-machine = "{{typeof(PlacementStateMachine).FullName}}, AkkaPaxos"
          replicas = {{PlacementSettings.Read(config).Replicas}}
          quorums = majority
          leader.read-lease = off
        }
        """).WithFallback(config);
}
