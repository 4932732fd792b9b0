using System.Reflection;
using Xunit;

namespace AkkaPaxos.Testing;

/// <summary>Keeps processes out of <c>scripts/test --quick</c>, which selects its tests by their traits.</summary>
internal static class ProcessTrait
{
    private static readonly AsyncLocal<MethodInfo?> CurrentTest = new();

    public static void Begin(MethodInfo test) => CurrentTest.Value = test;

    /// <summary>Throws if a quick run would start this command. Only such a run itself can detect a constructor or fixture.</summary>
    public static void Require(string[] line)
    {
        var isQuick = CurrentTest.Value is { } test ? IsQuick(test) : Environment.GetEnvironmentVariable("AKKAPAXOS_QUICK") == "1";
        if (isQuick)
            throw new InvalidOperationException($"this test starts a process ({string.Join(' ', line)}): add "
                + "[Trait(\"Starts\", \"process\")] to it or its class, so that scripts/test --quick leaves it out");
    }

    private static bool IsQuick(MethodInfo test)
    {
        var attributes = test.CustomAttributes.Concat(test.ReflectedType!.Assembly.CustomAttributes);
        for (var type = test.ReflectedType; type is not null; type = type.BaseType) attributes = attributes.Concat(type.CustomAttributes);
        return !attributes.Where(attribute => attribute.AttributeType == typeof(TraitAttribute))
            .Select(trait => (trait.ConstructorArguments[0].Value, trait.ConstructorArguments[1].Value))
            .Any(trait => trait is ("Starts", "process") or ("Circle", "outer"));
    }
}
