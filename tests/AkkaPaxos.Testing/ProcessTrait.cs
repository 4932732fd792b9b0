using System.Reflection;
using Xunit;

namespace AkkaPaxos.Testing;

/// <summary>Keeps processes out of the runs that select in-process tests by their traits, such as <c>scripts/test --quick</c>.</summary>
internal static class ProcessTrait
{
    private static readonly AsyncLocal<MethodInfo?> CurrentTest = new();

    public static void Begin(MethodInfo test) => CurrentTest.Value = test;

    /// <summary>Throws if the current test lacks the trait. A constructor or fixture is detected only in a quick run.</summary>
    public static void Require(string[] line)
    {
        var lacksTrait = CurrentTest.Value is { } test ? !HasTrait(test) : Environment.GetEnvironmentVariable("AKKAPAXOS_QUICK") == "1";
        if (lacksTrait)
            throw new InvalidOperationException($"this test starts a process ({string.Join(' ', line)}): add "
                + "[Trait(\"Cost\", \"process\")] to it or its class, so that scripts/test --quick leaves it out");
    }

    // Base classes do not count: xUnit ignores their traits as soon as the derived class has one of its own.
    private static bool HasTrait(MethodInfo test) => test.CustomAttributes.Concat(test.ReflectedType!.CustomAttributes)
        .Where(attribute => attribute.AttributeType == typeof(TraitAttribute))
        .Any(trait => trait.ConstructorArguments is [{ Value: "Cost" }, { Value: "process" or "full" }]);
}
