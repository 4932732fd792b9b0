using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace AkkaPaxos.Analyzers;

internal enum HandlerKind
{
    /// <summary>A command handler or an upgrade step, to which all rules apply.</summary>
    Command,

    /// <summary>A query handler, which runs on one node and only has to leave the state alone.</summary>
    Query,
}

/// <summary>One call of a method during a handler. Variables and objects are shared if they outlive the handler.</summary>
/// <param name="kind">The kind of the handler.</param>
/// <param name="isThisShared">Whether the method's receiver is shared.</param>
/// <param name="entered">The functions that run inside handlers. The variables of any other function are captured.</param>
internal sealed class Frame(HandlerKind kind, bool isThisShared, HashSet<ISymbol> entered)
{
    private readonly HashSet<ISymbol> _aliases = new(SymbolEqualityComparer.Default);

    public HandlerKind Kind => kind;

    public bool IsThisShared => isThisShared;

    /// <summary>Records whether a local variable or parameter now refers to a shared object.</summary>
    public void SetAlias(ISymbol variable, bool isShared)
    {
        if (isShared) _aliases.Add(variable.OriginalDefinition);
        else _aliases.Remove(variable.OriginalDefinition);
    }

    /// <summary>Whether a copy of the value refers to a shared object.</summary>
    public bool IsSharedReference(IOperation value) => value.Unwrap().Type is { IsReferenceType: true } && IsShared(value);

    /// <summary>Whether the value is certainly shared. What a method or a computed property returns may be a copy.</summary>
    public bool IsShared(IOperation? value) => value?.Unwrap() switch
    {
        IInstanceReferenceOperation self => isThisShared && self.ReferenceKind == InstanceReferenceKind.ContainingTypeInstance,
        { } operation => IsSharedVariable(operation) || operation.Symbol() is { } symbol && _aliases.Contains(symbol.OriginalDefinition),
        null => false,
    };

    /// <summary>Whether an assignment to the operation outlives the handler.</summary>
    public bool IsSharedVariable(IOperation operation) => operation switch
    {
        ILocalReferenceOperation or IParameterReferenceOperation => operation.Symbol()!.ContainingSymbol is IMethodSymbol owner
            && !entered.Contains(owner.OriginalDefinition) && (isThisShared || owner.MethodKind != MethodKind.Constructor),
        IMemberReferenceOperation { Member: var member } when member.IsVariable() => member.IsStatic || IsShared(operation.Receiver()),
        IPropertyReferenceOperation { Property: { IsIndexer: true } indexer } =>
            KnownApis.IsMutableCollection(indexer.ContainingType) && IsShared(operation.Receiver()),
        IArrayElementReferenceOperation => IsShared(operation.Receiver()),
        _ => false,
    };
}
