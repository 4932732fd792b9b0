using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Operations;

namespace AkkaPaxos.Analyzers;

/// <summary>Finds the code behind a symbol, on demand. Symbols from other assemblies have none.</summary>
internal sealed class SourceCode(Compilation compilation, CancellationToken cancellationToken)
{
    private readonly Dictionary<SyntaxTree, SemanticModel> _models = [];
    private List<INamedTypeSymbol>? _types;

    /// <summary>The body of a method, or the initializer of a variable.</summary>
    public IEnumerable<IOperation> BodiesOf(ISymbol symbol)
    {
        symbol = symbol.OriginalDefinition;
        if (symbol is IMethodSymbol { PartialImplementationPart: { } implementation }) symbol = implementation;
        foreach (var reference in symbol.DeclaringSyntaxReferences)
        {
            var code = (symbol, reference.GetSyntax(cancellationToken)) switch
            {
                (IMethodSymbol { IsImplicitlyDeclared: false }, var declaration) => declaration,
                (_, VariableDeclaratorSyntax variable) => variable.Initializer,
                (_, PropertyDeclarationSyntax property) => property.Initializer,
                _ => null,
            };
            if (code is null || OperationOf(code) is not { } body) continue;
            yield return body is ILocalFunctionOperation { Body: { } block } ? block : body;
        }
    }

    /// <summary>The values that a variable receives from its initializer, and from its declaring method or the constructors.</summary>
    public IEnumerable<IOperation> InitialValuesOf(ISymbol variable)
    {
        IEnumerable<ISymbol> methods = variable.ContainingSymbol is INamedTypeSymbol type ? type.Constructors : [variable.ContainingSymbol];
        return BodiesOf(variable).OfType<ISymbolInitializerOperation>().Select(initializer => initializer.Value)
            .Concat(methods.SelectMany(BodiesOf).SelectMany(body => body.Evaluated())
                .Where(target => target.Symbol().IsSame(variable)).Select(target => target.AssignedValue()).OfType<IOperation>());
    }

    /// <summary>
    /// The methods that a call may run. A state machine's virtual method leads to all of its overrides. Any other abstract method leads
    /// to its implementation only if there is just one, because the others may be meant for use outside of handlers.
    /// </summary>
    public IEnumerable<IMethodSymbol> TargetsOf(IMethodSymbol method)
    {
        var isOfMachine = method.ContainingType.IsStateMachine();
        var isDispatched = method.IsAbstract || isOfMachine && (method.IsVirtual || method.IsOverride);
        if (!isDispatched || method.DeclaringSyntaxReferences.IsEmpty) return [method];
        _types ??= [.. TypesIn(compilation.Assembly.GlobalNamespace)];
        var found = _types.SelectMany(type => ImplementationsIn(type, method))
            .Distinct<IMethodSymbol>(SymbolEqualityComparer.Default).ToList();
        return isOfMachine || found.Count == 1 ? [method, .. found] : [method];
    }

    private static IEnumerable<IMethodSymbol> ImplementationsIn(INamedTypeSymbol type, IMethodSymbol method) =>
        type.AllInterfaces.SelectMany(contract => contract.GetMembers(method.Name)).Where(member => member.IsSame(method))
            .Select(type.FindImplementationForInterfaceMember).OfType<IMethodSymbol>()
            .Concat(type.GetMembers(method.Name).OfType<IMethodSymbol>().Where(candidate => Overrides(candidate, method)));

    private static bool Overrides(IMethodSymbol candidate, IMethodSymbol method) =>
        candidate.OverriddenMethod is { } overridden && (overridden.IsSame(method) || Overrides(overridden, method));

    private static IEnumerable<INamedTypeSymbol> TypesIn(INamespaceOrTypeSymbol container) =>
        container.GetTypeMembers().Concat(container.GetMembers().OfType<INamespaceOrTypeSymbol>().SelectMany(TypesIn));

    private IOperation? OperationOf(SyntaxNode code)
    {
        cancellationToken.ThrowIfCancellationRequested();
        // In an IDE, the symbols of referenced projects have syntax too.
        if (!compilation.ContainsSyntaxTree(code.SyntaxTree)) return null;
        // The alternative to these few extra models is to summarize every method of every project, and to report only after a build.
#pragma warning disable RS1030
        if (!_models.TryGetValue(code.SyntaxTree, out var model))
            _models[code.SyntaxTree] = model = compilation.GetSemanticModel(code.SyntaxTree);
#pragma warning restore RS1030
        return model.GetOperation(code, cancellationToken);
    }
}
