using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace AkkaPaxos.Analyzers;

/// <summary>Recognizes conversions that assume the local time zone, because their operand evidently has none.</summary>
internal static class LocalTimeZone
{
    public static bool IsAssumedBy(IOperation operation) => operation switch
    {
        IConversionOperation { OperatorMethod.ContainingType: var type } conversion =>
            type.Is("System.DateTimeOffset") && IsUnspecified(conversion.Operand),
        IObjectCreationOperation { Arguments.Length: 1 } creation =>
            creation.Type.Is("System.DateTimeOffset") && IsUnspecified(creation.Arguments[0].Value),
        IInvocationOperation { TargetMethod.Name: "ToUniversalTime", Instance: { } time } => IsUnspecified(time),
        IInvocationOperation { TargetMethod: { Name: "Parse" or "TryParse" } method } call =>
            method.ContainingType.Is("System.DateTimeOffset") && !HasParameter(method, "DateTimeStyles")
            && call.Arguments.Any(argument => argument.Value.ConstantValue.Value is string text
                && Regex.IsMatch(text, @"^\d{4}-\d\d-\d\d([T ][\d:.]+)?$")),
        _ => false,
    };

    private static bool IsUnspecified(IOperation? time) => time is not null && time.Type.Is("System.DateTime") && time switch
    {
        IPropertyReferenceOperation { Property.Name: "Date" or "DateTime", Instance: { } owner } =>
            owner.Type.Is("System.DateTimeOffset") || IsUnspecified(owner),
        IObjectCreationOperation { Constructor: { Parameters.IsEmpty: false } constructor } => !HasParameter(constructor, "DateTimeKind"),
        IInvocationOperation { TargetMethod: var method, Instance: { } owner } => owner.Type.Is("System.DateOnly")
            ? !HasParameter(method, "DateTimeKind")
            : method.Name.StartsWith("Add", StringComparison.Ordinal) && IsUnspecified(owner),
        IBinaryOperation arithmetic => IsUnspecified(arithmetic.LeftOperand),
        ILocalReferenceOperation local => IsUnspecified(local.OnlyValue()),
        _ => false,
    };

    private static bool HasParameter(IMethodSymbol method, string type) => method.Parameters.Any(parameter => parameter.Type.Name == type);
}
