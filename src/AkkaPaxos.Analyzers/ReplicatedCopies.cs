using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace AkkaPaxos.Analyzers;

/// <summary>Recognizes changes to a copy from a replicated collection that is never saved.</summary>
internal sealed class ReplicatedCopies(SourceCode source)
{
    private const int MaxDepth = 4;

    private static readonly HashSet<string> Readers =
    [
        "Values", "From", "Range", "TryGetValue", "TryPeek", "GetValueOrDefault", "Where", "Take", "Skip", "OrderBy", "ToList", "ToArray",
        "First", "FirstOrDefault", "Single", "SingleOrDefault", "Last", "LastOrDefault", "MinBy", "MaxBy",
        "WithPrefix", "Descending", "FromDescending", "RangeDescending", "WithPrefixDescending",
    ];

    /// <summary>The expression that reads the copy that the operation changes; null if there is none.</summary>
    public IOperation? ChangedBy(IOperation operation) => Owners(ObjectChangedBy(operation, depth: 0)).FirstOrDefault(owner =>
        (IsCopy(owner) || owner is ILocalReferenceOperation local && IsDiscardedCopy(local, operation)) && !IsDeclaredScratch(operation));

    private static bool IsDeclaredScratch(IOperation change) =>
        (change.Ancestors().OfType<IAnonymousFunctionOperation>().FirstOrDefault() ?? change.Ancestors().Last()).Descendants()
            .Any(call => call.Symbol() is { Name: "DiscardCopies" } method && method.ContainingType.IsReplicatedCollection());

    /// <summary>Whether the operation is <c>map[key]</c> or <c>value.Value</c>.</summary>
    public static bool IsStoredValue(IOperation operation) =>
        operation is IPropertyReferenceOperation { Property: { IsIndexer: true } or { Name: "Value" } } reference
        && reference.Property.ContainingType.IsReplicatedCollection();

    private IOperation? ObjectChangedBy(IOperation operation, int depth) => operation switch
    {
        ICoalesceAssignmentOperation when depth > 0 => null, // a cache
        IAssignmentOperation assignment => assignment.Target.Receiver(),
        IIncrementOrDecrementOperation step => step.Target.Receiver(),
        // A call whose result is used, such as Pop, may be meant as a read.
        IInvocationOperation { TargetMethod: var method } call
            when call.Ancestors().FirstOrDefault(user => user is not IConditionalAccessOperation) is IExpressionStatementOperation
            && KnownApis.MutatesCollection(method) => call.Receiver(),
        IInvocationOperation call when ChangesItsObject(call.TargetMethod, depth) => call.Receiver(),
        _ => null,
    };

    // A method that returns an object may return its own, for the caller to save.
    private bool ChangesItsObject(IMethodSymbol method, int depth) => depth < MaxDepth && !method.IsStatic
        && (method.ReturnsVoid || method.ReturnType.IsValueType && !method.ReturnType.IsSame(method.ContainingType))
        && source.BodiesOf(method).SelectMany(body => body.Evaluated()).Any(step => Owners(ObjectChangedBy(step, depth + 1))
            .Any(owner => owner is IInstanceReferenceOperation { ReferenceKind: InstanceReferenceKind.ContainingTypeInstance }));

    // For a.B[0].C, that expression, a.B[0], a.B and a.
    private static IEnumerable<IOperation> Owners(IOperation? part)
    {
        while (part is not null)
        {
            yield return part;
            part = part is IMemberReferenceOperation or IArrayElementReferenceOperation ? part.Receiver()
                : (part as ICoalesceAssignmentOperation)?.Target;
        }
    }

    private static bool IsCopy(IOperation? value) => value?.Unwrap() switch
    {
        ICoalesceOperation fallback => IsCopy(fallback.Value),
        { } read => IsStoredValue(read) || read.Symbol()?.Name is not ("ToList" or "ToArray") && ReadsCollection(read),
        null => false,
    };

    private static bool ReadsCollection(IOperation read) => read.Symbol() is { } member && Readers.Contains(member.Name)
        && read.Receiver() is { } items && (items.Type.IsReplicatedCollection() || ReadsCollection(items));

    private static bool IsDiscardedCopy(ILocalReferenceOperation changed, IOperation change)
    {
        var function = changed.Ancestors().FirstOrDefault(outer =>
            outer is IAnonymousFunctionOperation lambda && lambda.Symbol.IsSame(changed.Local.ContainingSymbol))
            ?? changed.Ancestors().Last();
        var code = function.Descendants().ToList();
        if (!code.Any(step => DeclaresCopy(step, changed.Local))) return false;
        // A lambda that is not the handler itself, or a method, may return the copy for its caller to save.
        var isHandler = function.Parent?.Parent is IArgumentOperation argument
            && argument.Parameter?.ContainingType.IsStateMachine() == true;
        var uses = code.OfType<ILocalReferenceOperation>().Where(use => use.Local.IsSame(changed.Local) && !use.IsDeclaration).ToList();
        var laterReads = uses.Where(use => use.Syntax.SpanStart > change.Syntax.Span.End);
        return uses.All(use => IsOnlyInspected(use) || isHandler && use.Parent is IReturnOperation)
            && !laterReads.SelectMany(use => use.Ancestors().TakeWhile(user => user != function)).Any(user => MaySave(user, isHandler));
    }

    private static bool DeclaresCopy(IOperation step, ILocalSymbol local) => step switch
    {
        IVariableDeclaratorOperation declarator => declarator.Symbol.IsSame(local) && IsCopy(declarator.Initializer?.Value),
        ILocalReferenceOperation { IsDeclaration: true } declared => declared.Local.IsSame(local) && IsCopy(declared.AssignedValue()),
        IIsPatternOperation { Pattern: IRecursivePatternOperation pattern } test =>
            pattern.DeclaredSymbol.IsSame(local) && IsCopy(test.Value),
        IForEachLoopOperation loop => loop.Locals.Any(item => item.IsSame(local)) && loop.Collection.Unwrap() is var items
            && (items.Type.IsReplicatedCollection() || IsStoredValue(items) || ReadsCollection(items)),
        _ => false,
    };

    private static bool IsOnlyInspected(IOperation use) => use.Parent is IConversionOperation conversion ? IsOnlyInspected(conversion)
        : use.Parent is IMemberReferenceOperation or IArrayElementReferenceOperation or IInvocationOperation or IConditionalAccessOperation
            or IIsPatternOperation or IBinaryOperation;

    private static bool MaySave(IOperation user, bool isHandler) => user switch
    {
        IAssignmentOperation { Target: var target } => IsStoredValue(target) || target is ILocalReferenceOperation,
        IReturnOperation => !isHandler,
        _ => user is IArgumentOperation or IVariableInitializerOperation,
    };
}
