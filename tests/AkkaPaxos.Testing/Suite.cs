using System.Reflection;
using Xunit.Sdk;

namespace AkkaPaxos.Testing;

/// <summary>Lets a test that every change runs use more seeds or a heavier load in the full suite.</summary>
public static class Suite
{
    /// <summary>Whether the full suite is running: the environment variable AKKAPAXOS_TESTS is <c>all</c>.</summary>
    public static bool IsFull { get; } = Environment.GetEnvironmentVariable("AKKAPAXOS_TESTS") == "all";

    /// <summary>The seed for random requests: a new one in the full suite, and otherwise always the same.</summary>
    public static int Seed => IsFull ? Random.Shared.Next() : 1;
}

/// <summary>A row of a theory that only the full suite runs. The theory also needs an ordinary row.</summary>
[AttributeUsage(AttributeTargets.Method, AllowMultiple = true)]
public sealed class FullDataAttribute(params object?[] row) : DataAttribute
{
    /// <inheritdoc/>
    public override IEnumerable<object?[]> GetData(MethodInfo testMethod) => Suite.IsFull ? [row] : [];
}
