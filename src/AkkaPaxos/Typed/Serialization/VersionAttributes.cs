using System.Reflection;

namespace AkkaPaxos;

/// <summary>
/// Marks a command or property that a version of the state machine added. Until every member runs that version, the command is refused, and
/// so is one that sets the property to anything but its default. What handlers store or return lacks the property until then.
/// </summary>
/// <param name="version">The first version that has it.</param>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct | AttributeTargets.Property | AttributeTargets.Field
    | AttributeTargets.Parameter, Inherited = false)]
public sealed class SinceAttribute(int version) : Attribute
{
    /// <summary>The first version that has it.</summary>
    public int Version { get; } = version;
}

/// <summary>
/// Marks a command or property that a version of the state machine removed. From that version on, the command is refused, and the property
/// is no longer written; an upgrade step can still read it. A later release can delete it.
/// </summary>
/// <param name="version">The first version that lacks it.</param>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct | AttributeTargets.Property | AttributeTargets.Field
    | AttributeTargets.Parameter, Inherited = false)]
public sealed class UntilAttribute(int version) : Attribute
{
    /// <summary>The first version that lacks it.</summary>
    public int Version { get; } = version;
}

/// <summary>The versions in which a command, property or collection exists.</summary>
internal readonly record struct VersionRange(int Since, long Until = long.MaxValue)
{
    public bool Contains(int version) => Since <= version && version < Until;

    /// <summary>Reads the attributes of a type, or of a property and its constructor parameter.</summary>
    public static VersionRange Of(params ICustomAttributeProvider?[] declarations)
    {
        object[] attributes = [.. declarations.SelectMany(declaration => declaration?.GetCustomAttributes(inherit: false) ?? [])];
        return new(attributes.OfType<SinceAttribute>().FirstOrDefault()?.Version ?? 1,
            attributes.OfType<UntilAttribute>().FirstOrDefault()?.Version ?? long.MaxValue);
    }
}
