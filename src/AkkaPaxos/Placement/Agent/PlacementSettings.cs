using Akka.Configuration;
using AkkaPaxos.Hocon;

namespace AkkaPaxos.Placement;

/// <summary>The section <c>akkapaxos.placement</c>, which reference.conf documents.</summary>
internal sealed record PlacementSettings(string Role, string Zone, int Replicas, TimeSpan RepairAfter, int MaxMoves, bool MayBootstrap)
{
    /// <summary>The name that an operator has chosen; null for the default.</summary>
    public ClusterName? Name { get; init; }

    /// <summary>Whether a node holds groups. Otherwise it only routes.</summary>
    public static bool IsHost(Config config) => config.GetString("akkapaxos.placement.role") is not { Length: > 0 } role
        || config.GetStringList("akka.cluster.roles", []).Contains(role);

    /// <summary>Whether empty nodes start a cluster without <c>akkapaxos init</c>.</summary>
    public static bool RequestsBootstrap(Config config, bool isDevelopment) =>
        Section.Of(config, "akkapaxos.placement") is var section && section.Text("bootstrap") == "auto" ? isDevelopment
        : section.Switch("bootstrap");

    /// <param name="config">A whole configuration, with its defaults.</param>
    /// <param name="isDevelopment">Whether the node runs in a host's Development environment.</param>
    /// <exception cref="ConfigurationException">A setting is invalid. The message names the key.</exception>
    public static PlacementSettings Read(Config config, bool isDevelopment = false)
    {
        var section = Section.Of(config, "akkapaxos.placement");
        var replicas = section.Whole("replicas");
        if (replicas is not (1 or 3 or 5)) throw section.Wrong("replicas", "1, 3 or 5");
        return new(section.Text("role"), section.Text("zone"), replicas, section.DurationWithUnit("repair-after"),
            section.Whole("max-moves"), RequestsBootstrap(config, isDevelopment))
        {
            Name = section.Text("cluster-name").Trim() is { Length: > 0 } name ? new(name) : null,
        };
    }
}
