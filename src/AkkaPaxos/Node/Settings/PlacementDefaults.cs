using Akka.Configuration;
using AkkaPaxos.Placement;

namespace AkkaPaxos.Node;

/// <summary>The settings that a node with placed groups derives for itself.</summary>
internal static class PlacementDefaults
{
    /// <summary>Whether any group has <c>replicas</c>.</summary>
    public static bool IsWanted(Config config) => GroupSections.Names(config).Any(name => GroupSections.IsPlaced(config, name));

    /// <summary>Declares the placement group.</summary>
    /// <param name="config">A whole configuration, with its defaults.</param>
    /// <exception cref="Hocon.SettingException">A setting is invalid.</exception>
    public static Config WithPlacementGroup(Config config) => ConfigurationFactory.ParseString($$"""
        {{GroupSections.PathOf(ClusterMap.PlacementGroup)}} {
          state-machine = "{{typeof(PlacementStateMachine).FullName}}, AkkaPaxos"
          replicas = {{PlacementSettings.Read(config).Replicas}}
          quorums = majority
          leader.read-lease = off
        }
        """).WithFallback(config);
}
