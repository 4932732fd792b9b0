using System.Reflection;

namespace AkkaPaxos;

/// <summary>
/// Tells the types of the AkkaPaxos package from all others, such as custom roles and their messages. A namespace proves nothing, and
/// neither does a base class. The types of the test kit and of the experiments are not built in.
/// </summary>
internal static class BuiltIn
{
    /// <summary>Whether the protocol or the node defines this type.</summary>
    public static bool IsBuiltIn(this Type type) => type.Assembly.IsBuiltIn();

    /// <summary>Whether this is the assembly of the protocol and the node.</summary>
    public static bool IsBuiltIn(this Assembly assembly) => assembly == typeof(BuiltIn).Assembly;
}
