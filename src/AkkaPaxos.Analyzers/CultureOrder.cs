using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace AkkaPaxos.Analyzers;

/// <summary>Recognizes code that orders strings linguistically. Even the invariant culture's order depends on the node's ICU.</summary>
internal static class CultureOrder
{
    private static readonly HashSet<string> Sorters =
    [
        "Order", "OrderDescending", "OrderBy", "OrderByDescending", "ThenBy", "ThenByDescending", "MinBy", "MaxBy", "Sort", "BinarySearch",
    ];

    private static readonly HashSet<string> PickByPosition =
    [
        "Min", "Max", "First", "FirstOrDefault", "Last", "LastOrDefault", "ElementAt", "Take", "Skip", "GetViewBetween",
        "ToList", "ToArray",
    ];

    public static bool IsUsedBy(IOperation operation)
    {
        if (operation.Parent is IForEachLoopOperation loop && loop.Collection == operation && IsSortedByCulture(operation)) return true;
        if (operation.Symbol() is not { ContainingType: { } type } member || !type.IsIn("System")) return false;
        if (type.Name is "StringComparer" or "StringComparison") return member.Name.Contains("Culture");
        if (PickByPosition.Contains(member.Name) && IsSortedByCulture(operation.Receiver())) return true;
        if (member is not IMethodSymbol method || HasComparer(operation)) return false;
        if (method.Name is "Min" or "Max") return IsString(method.ReturnType);
        return IsString(type) ? method.Name is "Compare" or "CompareTo"
            : Sorters.Contains(method.Name) && IsString(method.IsGenericMethod
                ? method.TypeArguments[method.Name == "Sort" ? 0 : method.Arity - 1] : type.TypeArguments.FirstOrDefault());
    }

    // A stored collection is always read with the default comparer. One in a variable may have another.
    private static bool IsSortedByCulture(IOperation? value) => value?.Unwrap() switch
    {
        IPropertyReferenceOperation { Property.Name: "Keys" or "Values" } view => IsSortedByCulture(view.Instance),
        { Type: INamedTypeSymbol { IsGenericType: true } type } items => type.Name.Contains("Sorted") && type.IsIn("System.Collections")
            && IsString(type.TypeArguments[0]) && (IsStored(items) || items is IObjectCreationOperation && !HasComparer(items)),
        _ => false,
    };

    private static bool IsStored(IOperation? value) => value?.Unwrap() switch
    {
        IMemberReferenceOperation member => ReplicatedCopies.IsStoredValue(member) || IsStored(member.Instance),
        ICoalesceOperation fallback => IsStored(fallback.Value),
        ILocalReferenceOperation local => IsStored(local.OnlyValue()),
        _ => false,
    };

    private static bool HasComparer(IOperation call) =>
        call.Arguments().Any(argument => argument.Parameter?.Type.Name is "IComparer" or "Comparison" or "StringComparison");

    private static bool IsString(ITypeSymbol? type) => type?.SpecialType == SpecialType.System_String
        || type is INamedTypeSymbol { IsTupleType: true } tuple && tuple.TypeArguments.Any(IsString);
}
