using Akka.Actor;

namespace AkkaPaxos.TestKit;

/// <summary>What <see cref="RoleTestBase.StartCluster"/> runs in place of a standard role, or in addition to them.</summary>
public sealed class RoleReplacement
{
    private RoleReplacement(string role, Type? type, int? node)
    {
        Role = role;
        Type = type;
        Node = node;
    }

    internal string Role { get; }

    /// <summary>Null for a probe.</summary>
    internal Type? Type { get; }

    internal int? Node { get; }

    /// <summary>Leaves a role to its <see cref="ProbeDirectory.Probe"/>.</summary>
    /// <param name="role">The role. The probe of a scout receives each ballot from its leader, and that of a commander each pvalue.</param>
    /// <param name="node">The node; null for all.</param>
    public static RoleReplacement Probe(string role, int? node = null) => new(role, null, node);

    /// <summary>Runs a class as a role. Its constructor takes the same arguments as that of the standard class.</summary>
    /// <param name="role">The role. A new name adds a role.</param>
    /// <param name="node">The node; null for all.</param>
    public static RoleReplacement Actor<TActor>(string role, int? node = null) where TActor : ActorBase => new(role, typeof(TActor), node);
}
