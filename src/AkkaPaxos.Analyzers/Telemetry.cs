using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace AkkaPaxos.Analyzers;

/// <summary>Recognizes logging, metrics and tracing, which may differ between nodes because they do not affect the state.</summary>
internal sealed class Telemetry(SourceCode source)
{
    private static readonly string[] Namespaces =
        ["Microsoft.Extensions.Logging", "System.Diagnostics.Metrics", "Akka.Event", "Serilog", "NLog", "Prometheus", "OpenTelemetry"];

    private static readonly string[] DiagnosticsTypes = ["Debug", "Trace", "Activity", "ActivitySource", "TagList", "EventSource"];

    private readonly Dictionary<ISymbol, bool> _onlyTelemetry = new(SymbolEqualityComparer.Default);

    /// <summary>Whether the operation is a call that only records its arguments.</summary>
    public bool IsCall(IOperation operation)
    {
        if (operation is IConditionalAccessOperation access) return IsCall(access.WhenNotNull);
        if (operation is not IInvocationOperation { TargetMethod: var method } call) return false;
        if (IsOfTelemetryType(method)) return true;
        if (method.HasAttribute("Microsoft.Extensions.Logging.LoggerMessageAttribute")) return true;
        if (method.MethodKind == MethodKind.DelegateInvoke) return method.Parameters.FirstOrDefault()?.Type.Name == "ILogger";
        if (method.Name is "Write" or "WriteLine" && (call.Instance ?? call).Symbol()?.ContainingType.Is("System.Console") == true)
            return true;
        return method is { ReturnsVoid: true, IsVirtual: false, IsOverride: false } && Remember(method, () =>
            source.BodiesOf(method).Select(body => body is IMethodBodyOperation both ? both.BlockBody ?? both.ExpressionBody : body)
                .Any(body => body is IBlockOperation { Operations.IsEmpty: false } && OnlyRecords(body)));
    }

    /// <summary>Whether the value of an expression reaches only telemetry, directly or through local variables.</summary>
    public bool IsOnlyRecorded(IOperation value)
    {
        if (value is IForEachLoopOperation loop) return OnlyRecords(loop.Body);
        foreach (var user in value.Ancestors())
        {
            if (IsCall(user)) return true;
            switch (user)
            {
                case IVariableDeclaratorOperation { Symbol: var local }:
                    return Remember(local, () => IsOnlyRecorded(local, user.Ancestors().Last()));
                case IConditionalOperation { Type: null } branch:
                    return OnlyRecords(branch);
                case IExpressionStatementOperation statement:
                    return statement.Operation.Symbol()?.ContainingType.Is("System.Diagnostics.Stopwatch") == true;
                case IBlockOperation or IAssignmentOperation:
                    return false;
            }
        }
        return false;
    }

    /// <summary>Whether a field or captured variable is read only by telemetry, such as the callback of a gauge.</summary>
    public bool IsMetric(ISymbol? variable)
    {
        if (variable is null) return false;
        if (IsOfTelemetryType(variable)) return true;
        var reads = variable.ContainingType.GetMembers().SelectMany(source.BodiesOf).SelectMany(body => body.Descendants())
            .Where(use => use.Symbol().IsSame(variable) && !use.IsOnlyCounted())
            .Where(use => use.AssignedValue() is null || use.Parent?.Parent is not IExpressionStatementOperation).ToList();
        return reads.Count > 0 && reads.All(read => read.Ancestors().Any(IsCall));
    }

    private bool IsOnlyRecorded(ILocalSymbol local, IOperation body)
    {
        var uses = body.Descendants().OfType<ILocalReferenceOperation>().Where(use => use.Local.IsSame(local)).ToList();
        return uses.Count > 0 && uses.All(IsOnlyRecorded);
    }

    private bool OnlyRecords(IOperation? statement) => statement switch
    {
        null or IReturnOperation { IsImplicit: true, ReturnedValue: null } => true,
        IBlockOperation block => block.Operations.All(OnlyRecords),
        IConditionalOperation branch => OnlyRecords(branch.WhenTrue) && OnlyRecords(branch.WhenFalse),
        IExpressionStatementOperation expression => IsCall(expression.Operation),
        _ => false,
    };

    private static bool IsOfTelemetryType(ISymbol member) =>
        member.ContainingType.SelfAndSupertypes().Any(IsTelemetryType) && !member.ContainingType.IsStateMachine();

    private static bool IsTelemetryType(ITypeSymbol type) => Namespaces.Any(type.IsIn) || type.HasSuffix("Logger", "Metrics", "Telemetry")
        || type.IsIn("System.Diagnostics") && DiagnosticsTypes.Contains(type.Name);

    // The provisional answer ends a recursion.
    private bool Remember(ISymbol symbol, Func<bool> decide)
    {
        if (_onlyTelemetry.TryGetValue(symbol, out var known)) return known;
        _onlyTelemetry[symbol] = false;
        return _onlyTelemetry[symbol] = decide();
    }
}
