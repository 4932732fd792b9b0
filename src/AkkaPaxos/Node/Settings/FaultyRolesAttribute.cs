using System.Reflection;

namespace AkkaPaxos.Node;

/// <summary>Marks roles that break the protocol on purpose, such as mutants. They run in simulations, but real nodes refuse them.</summary>
[AttributeUsage(AttributeTargets.Assembly, AllowMultiple = true)]
public sealed class FaultyRolesAttribute : Attribute
{
    /// <summary>The namespace of these roles; null for all roles of the assembly.</summary>
    public string? Namespace { get; set; }

    internal static bool Covers(Type role) =>
        role.Assembly.GetCustomAttributes<FaultyRolesAttribute>().Any(mark => mark.Namespace is null || mark.Namespace == role.Namespace);
}
