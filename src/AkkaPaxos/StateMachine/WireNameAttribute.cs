using System.Reflection;

namespace AkkaPaxos;

/// <summary>
/// The name by which the log and other nodes know a command, query or state machine. It defaults to the class name without the namespace,
/// so when you rename a class, put its old name here.
/// </summary>
/// <param name="name">The name, which must never change.</param>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct, Inherited = false)]
public sealed class WireNameAttribute(string name) : Attribute
{
    /// <summary>The name.</summary>
    public string Name { get; } = name;

    internal static string Of(Type type) => type.GetCustomAttribute<WireNameAttribute>()?.Name ?? type.Name;
}
