using Xunit;

namespace AkkaPaxos.Testing;

/// <summary>A test that needs Linux.</summary>
public sealed class FactOnLinuxAttribute : FactAttribute
{
    /// <summary>Skips the test elsewhere.</summary>
    public FactOnLinuxAttribute() => Skip = OperatingSystem.IsLinux() ? null : "it needs Linux";
}

/// <summary>A test that needs root on Linux.</summary>
public sealed class FactAsRootAttribute : FactAttribute
{
    /// <summary>Skips the test for other users.</summary>
    public FactAsRootAttribute() => Skip = OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess ? null : "it needs root on Linux";
}
