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

    private static bool HasTrait(MethodInfo test)
    {
        var attributes = test.CustomAttributes;
        for (var type = test.ReflectedType; type is not null; type = type.BaseType) attributes = attributes.Concat(type.CustomAttributes);
        return attributes.Where(attribute => attribute.AttributeType == typeof(TraitAttribute))
            .Select(trait => (trait.ConstructorArguments[0].Value, trait.ConstructorArguments[1].Value))
            .Any(trait => trait is ("Cost", "process" or "full"));
    }
}
