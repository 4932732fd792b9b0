using System.Collections.Immutable;

namespace AkkaPaxos.Placement;

/// <summary>The name that a node's settings give its cluster. Only nodes without a map compare names, so a name may change.</summary>
/// <param name="Text">The name.</param>
/// <param name="Environment">The host's environment in a default name; empty if an operator has chosen the name.</param>
internal sealed record ClusterName(string Text, string Environment = "")
{
    public bool IsDefault => Environment.Length > 0;

    public static ClusterName DefaultFor(string application, string environment) => new($"{application}/{environment}", environment);

    public bool Is(ClusterName other) => Text.Equals(other.Text, StringComparison.OrdinalIgnoreCase);

    /// <summary>Whether the names are the same, or are the defaults of two applications in one environment.</summary>
    public bool SharesEnvironmentWith(ClusterName other) =>
        Is(other) || (IsDefault && Environment.Equals(other.Environment, StringComparison.OrdinalIgnoreCase));

    public override string ToString() => Text;
}

/// <summary>Tells the nodes that one rollout replaces from those of another application, or of another role in the same one.</summary>
/// <param name="Application">Empty with a default cluster name, because another application is then a renamed one.</param>
/// <param name="Roles">The node's Akka cluster roles.</param>
internal sealed record Pool(string Application, ImmutableArray<string> Roles)
{
    public static Pool Default { get; } = new("", []);

    /// <remarks>A release may add or remove roles.</remarks>
    public bool MayBe(Pool other) => (Application == other.Application || Application.Length == 0 || other.Application.Length == 0)
        && (Roles.All(other.Roles.Contains) || other.Roles.All(Roles.Contains));
}

/// <summary>What a node's settings say about its cluster. An empty node has nothing else by which to recognize that cluster (P3).</summary>
/// <param name="Name">The cluster's name; null outside a host, unless it is set.</param>
/// <param name="Seeds">The addresses through which the node finds its cluster; empty if its actor system has another way.</param>
/// <param name="Sets">The names of the node's sets.</param>
internal sealed record Deployment(ClusterName? Name, ImmutableArray<string> Seeds, ImmutableArray<string> Sets)
{
    /// <summary>The host's environment, whatever the name; empty outside a host.</summary>
    public string Environment { get; init; } = "";

    /// <summary>Null if its release reports none.</summary>
    public Pool? Pool { get; init; }

    public bool HasSameSeeds(Deployment other) => Seeds.ToHashSet().SetEquals(other.Seeds);

    /// <summary>Whether another node may run the same service, perhaps in a renamed application or in one that only calls it.</summary>
    public bool MayBeSameService(ClusterName? name, IEnumerable<string> sets) => Name is null || name is null || Name.Is(name)
        || (Name.SharesEnvironmentWith(name) && Sets.Intersect(sets).Any(GroupSet.IsOfService));
}
