using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace AkkaPaxos.Analyzers;

/// <summary>Finds out whether a variable that was set before the handlers run, usually in the constructor, differs between nodes.</summary>
internal sealed class CapturedValues(SourceCode source)
{
    private readonly Dictionary<ISymbol, Origin?> _origins = new(SymbolEqualityComparer.Default);

    /// <summary>The nondeterministic expression that the variable's value derives from; null if there is none.</summary>
    public Origin? OriginOf(IOperation reference)
    {
        if (reference.Symbol()?.OriginalDefinition is not { } variable || !variable.IsVariable()) return null;
        if (reference.Type.IsReplicatedCollection()) return null;
        if (IsInjectedOptions(variable)) return new Origin(Rules.Configuration, reference);
        if (_origins.TryGetValue(variable, out var known)) return known;
        // The provisional answer ends a recursion.
        _origins[variable] = null;
        return _origins[variable] = source.InitialValuesOf(variable).SelectMany(value => value.Evaluated()).Select(OriginOfPart)
            .FirstOrDefault(origin => origin is not null);
    }

    private Origin? OriginOfPart(IOperation part) =>
        RuntimeDependence.RemedyFor(part) is not null ? new Origin(Rules.Runtime, part)
        : KnownApis.RuleFor(part) is { } rule ? new Origin(rule, part)
        : LocalTimeZone.IsAssumedBy(part) ? new Origin(Rules.Clock, part)
        : part is IInvocationOperation && part.Arguments().Any(argument => KnownApis.IsConfiguration(argument.Value.Type))
            ? new Origin(Rules.Configuration, part)
        : OriginOf(part);

    private static bool IsInjectedOptions(ISymbol variable) =>
        variable is IParameterSymbol { ContainingSymbol: IMethodSymbol { MethodKind: MethodKind.Constructor }, Type: var type }
        && variable.ContainingType.IsStateMachine() && type.TypeKind == TypeKind.Class && !type.IsIn("System")
        && type.HasSuffix("Options", "Settings", "Configuration", "Config");

    internal sealed class Origin(DiagnosticDescriptor rule, IOperation expression)
    {
        public DiagnosticDescriptor Rule => rule;

        public IOperation Expression => expression;
    }
}
