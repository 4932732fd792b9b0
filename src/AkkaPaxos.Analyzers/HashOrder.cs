using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace AkkaPaxos.Analyzers;

/// <summary>Recognizes code that observes the order of a collection that is ordered by per-process hash codes. Lookups do not.</summary>
internal static class HashOrder
{
    private static readonly HashSet<string> Collections =
        ["ImmutableHashSet", "ImmutableDictionary", "ConcurrentDictionary", "FrozenSet", "FrozenDictionary"];

    private static readonly HashSet<string> KeepOrder =
        ["Keys", "Values", "Select", "Where", "ToList", "ToArray", "ToImmutableArray", "ToImmutableList"];

    private static readonly HashSet<string> PickByPosition = ["ElementAt", "ElementAtOrDefault", "Skip", "SkipLast", "Take", "TakeLast"];

    /// <summary>The collection whose order the operation observes; null if there is none.</summary>
    public static IOperation? ObservedBy(IOperation operation) => SourceOf(operation switch
    {
        IForEachLoopOperation loop => loop.Collection,
        ISimpleAssignmentOperation assignment when ReplicatedCopies.IsStoredValue(assignment.Target) => assignment.Value,
        IInvocationOperation { TargetMethod: { Name: "Join" or "Concat", ContainingType.SpecialType: SpecialType.System_String } } call =>
            call.Arguments.FirstOrDefault(argument => argument.Parameter?.Name == "values")?.Value,
        IInvocationOperation { TargetMethod: var method } call when method.ContainingType.IsIn("System.Linq")
            && (PickByPosition.Contains(method.Name)
                || call.Arguments.Length == 1 && method.Name is "First" or "FirstOrDefault" or "Last" or "LastOrDefault") =>
            call.Receiver(),
        _ => null,
    });

    private static IOperation? SourceOf(IOperation? sequence) => sequence?.Unwrap() switch
    {
        { Type: INamedTypeSymbol { IsGenericType: true } type } collection
            when Collections.Contains(type.Name) && type.IsIn("System.Collections") =>
            HasUnstableHash(type.TypeArguments[0]) ? collection : null,
        { } step when step.Symbol() is { } member && KeepOrder.Contains(member.Name) && member.ContainingType.IsIn("System") =>
            SourceOf(step.Receiver()),
        _ => null,
    };

    // A class with its own GetHashCode may have a stable one.
    private static bool HasUnstableHash(ITypeSymbol key) => key.SpecialType == SpecialType.System_String
        || key.TypeKind == TypeKind.Class && key.SpecialType != SpecialType.System_Object && key.SelfAndBases()
            .Where(type => type.SpecialType != SpecialType.System_Object).SelectMany(type => type.GetMembers("GetHashCode"))
            .All(method => method.IsImplicitlyDeclared);
}
