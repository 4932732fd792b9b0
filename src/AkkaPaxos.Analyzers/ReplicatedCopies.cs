using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace AkkaPaxos.Analyzers;

/// <summary>Recognizes changes to a copy from a replicated collection that no variable holds, and that thus cannot be saved.</summary>
internal static class ReplicatedCopies
{
    /// <summary>The expression that reads the copy that the operation changes; null if there is none.</summary>
    public static IOperation? ChangedBy(IOperation operation) => CopyAround(operation switch
    {
        IAssignmentOperation assignment => assignment.Target.Receiver(),
        IIncrementOrDecrementOperation step => step.Target.Receiver(),
        // A call whose result is used, such as Pop, may be meant as a read.
        IInvocationOperation call when KnownApis.MutatesCollection(call.TargetMethod)
            && call.Ancestors().FirstOrDefault(user => user is not IConditionalAccessOperation) is IExpressionStatementOperation =>
            call.Receiver(),
        _ => null,
    });

    /// <summary>Whether the operation is <c>map[key]</c> or <c>value.Value</c>.</summary>
    public static bool IsStoredValue(IOperation operation) =>
        operation is IPropertyReferenceOperation { Property: { IsIndexer: true } or { Name: "Value" } } reference
        && reference.Property.ContainingType.IsReplicatedCollection();

    private static IOperation? CopyAround(IOperation? part) => part switch
    {
        not null when IsStoredValue(part) => part,
        IMemberReferenceOperation or IArrayElementReferenceOperation => CopyAround(part.Receiver()),
        ICoalesceAssignmentOperation initialization => CopyAround(initialization.Target),
        _ => null,
    };
}
