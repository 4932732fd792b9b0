using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace AkkaPaxos.Analyzers;

/// <summary>Questions about symbols and operations. Types are matched by name, without type parameters.</summary>
internal static class Symbols
{
    public static string FullName(this ISymbol symbol) =>
        symbol.ContainingSymbol is null or INamespaceSymbol { IsGlobalNamespace: true } ? symbol.Name
        : $"{symbol.ContainingSymbol.FullName()}.{symbol.Name}";

    public static bool Is(this ITypeSymbol? type, string name) =>
        type is not null && name.EndsWith(type.Name, StringComparison.Ordinal) && type.FullName() == name;

    public static bool IsIn(this ITypeSymbol? type, string space) =>
        type is INamedTypeSymbol && type.FullName().StartsWith(space + ".", StringComparison.Ordinal);

    public static bool HasSuffix(this ITypeSymbol type, params string[] suffixes) =>
        suffixes.Any(suffix => type.Name.EndsWith(suffix, StringComparison.Ordinal));

    public static bool HasAttribute(this ISymbol symbol, string name) => symbol.GetAttributes().Any(found => found.AttributeClass.Is(name));

    public static IEnumerable<ITypeSymbol> SelfAndBases(this ITypeSymbol? type)
    {
        for (; type is not null; type = type.BaseType) yield return type;
    }

    public static IEnumerable<ITypeSymbol> SelfAndSupertypes(this ITypeSymbol? type) =>
        type.SelfAndBases().Concat(type?.AllInterfaces ?? []);

    public static bool IsStateMachine(this ITypeSymbol? type) =>
        type.SelfAndBases().Any(found => found.Is("AkkaPaxos.ReplicatedStateMachine"));

    public static bool IsReplicatedCollection(this ITypeSymbol? type) =>
        type.Is("AkkaPaxos.ReplicatedValue") || type.Is("AkkaPaxos.ReplicatedMap") || type.Is("AkkaPaxos.ReplicatedQueue");

    /// <summary>Whether the symbol stores a value, unlike a property that computes one.</summary>
    public static bool IsVariable(this ISymbol? symbol) => symbol is ILocalSymbol or IParameterSymbol or IFieldSymbol
        || symbol is IPropertySymbol && symbol.ContainingType.OriginalDefinition.GetMembers().OfType<IFieldSymbol>()
            .Any(backing => backing.AssociatedSymbol.IsSame(symbol));

    public static bool IsSame(this ISymbol? symbol, ISymbol? other) =>
        symbol is not null && SymbolEqualityComparer.Default.Equals(symbol.OriginalDefinition, other?.OriginalDefinition);

    /// <summary>The member or variable that an operation uses.</summary>
    public static ISymbol? Symbol(this IOperation operation) => operation switch
    {
        IInvocationOperation call => call.TargetMethod,
        IObjectCreationOperation creation => creation.Constructor,
        IMemberReferenceOperation member => member.Member,
        ILocalReferenceOperation local => local.Local,
        IParameterReferenceOperation parameter => parameter.Parameter,
        _ => null,
    };

    /// <summary>The object whose member an operation uses, which for an extension method is its first argument.</summary>
    public static IOperation? Receiver(this IOperation operation) => (operation switch
    {
        IInvocationOperation { TargetMethod.IsExtensionMethod: true, Instance: null } call =>
            call.Arguments.FirstOrDefault(argument => argument.Parameter?.Ordinal == 0)?.Value,
        IInvocationOperation call => call.Instance,
        IMemberReferenceOperation member => member.Instance,
        IArrayElementReferenceOperation element => element.ArrayReference,
        _ => null,
    })?.Unwrap();

    public static IEnumerable<IArgumentOperation> Arguments(this IOperation operation) =>
        operation.ChildOperations.OfType<IArgumentOperation>();

    /// <summary>Skips conversions, and resolves the receiver of <c>?.</c>.</summary>
    public static IOperation Unwrap(this IOperation operation) => operation switch
    {
        IConversionOperation conversion => conversion.Operand.Unwrap(),
        IDeclarationExpressionOperation declaration => declaration.Expression,
        IConditionalAccessInstanceOperation => operation.Ancestors().OfType<IConditionalAccessOperation>()
            .First(access => !access.Operation.DescendantsAndSelf().Contains(operation)).Operation.Unwrap(),
        _ => operation,
    };

    public static IEnumerable<IOperation> Ancestors(this IOperation operation)
    {
        for (var parent = operation.Parent; parent is not null; parent = parent.Parent) yield return parent;
    }

    /// <summary>The operation and its descendants, outermost first, without those that the filter rejects and their descendants.</summary>
    public static IEnumerable<IOperation> Traverse(this IOperation root, Func<IOperation, bool> filter)
    {
        var pending = new Stack<IOperation>([root]);
        while (pending.Count > 0)
        {
            var operation = pending.Pop();
            if (!filter(operation)) continue;
            yield return operation;
            foreach (var child in operation.ChildOperations.Reverse()) pending.Push(child);
        }
    }

    /// <summary>The operations that run when the root does, which excludes the functions that it merely declares.</summary>
    public static IEnumerable<IOperation> Evaluated(this IOperation root) =>
        root.Traverse(operation => operation is not (IAnonymousFunctionOperation or ILocalFunctionOperation or INameOfOperation));

    /// <summary>Whether the operation is the counter of an <c>Interlocked</c> addition whose result is discarded.</summary>
    public static bool IsOnlyCounted(this IOperation target) =>
        target.AssignedValue() is IInvocationOperation { Parent: IExpressionStatementOperation, TargetMethod: var method }
        && method.Name is "Increment" or "Add" && method.ContainingType.Is("System.Threading.Interlocked");

    /// <summary>The expression that provides the new value, if the operation is assigned to; otherwise null.</summary>
    public static IOperation? AssignedValue(this IOperation target) => target.Parent switch
    {
        IAssignmentOperation assignment when assignment.Target == target => assignment.Value,
        IIncrementOrDecrementOperation step => step,
        IArgumentOperation { Parameter.RefKind: RefKind.Out or RefKind.Ref } argument => argument.Parent,
        IDeclarationExpressionOperation declaration => declaration.AssignedValue(),
        ITupleOperation tuple when tuple.AssignedValue()?.Unwrap() is { } value =>
            value is ITupleOperation values ? values.Elements.ElementAtOrDefault(tuple.Elements.IndexOf(target)) : value,
        _ => null,
    };

    /// <summary>The initializer of a variable that is never assigned again; otherwise null.</summary>
    /// <remarks>The declaration must end before the use, because code that does not compile can define a variable by itself.</remarks>
    public static IOperation? OnlyValue(this ILocalReferenceOperation use)
    {
        var code = use.Ancestors().Last().Descendants().ToList();
        return code.Any(other => other.Symbol().IsSame(use.Local) && other.AssignedValue() is not null) ? null
            : code.OfType<IVariableDeclaratorOperation>()
                .FirstOrDefault(found => found.Symbol.IsSame(use.Local) && found.Syntax.Span.End <= use.Syntax.SpanStart)
                ?.Initializer?.Value;
    }
}
