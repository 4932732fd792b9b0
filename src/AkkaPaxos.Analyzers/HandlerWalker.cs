using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace AkkaPaxos.Analyzers;

/// <summary>Visits the code that the handlers of one state machine can reach, and reports what breaks a rule.</summary>
internal sealed class HandlerWalker(SourceCode source, INamedTypeSymbol machine, Action<Diagnostic> report)
{
    private readonly Telemetry _telemetry = new(source);
    private readonly CapturedValues _captured = new(source);
    private readonly ReplicatedCopies _copies = new(source);
    private readonly HashSet<ISymbol> _entered = new(SymbolEqualityComparer.Default);
    private readonly HashSet<ISymbol> _storedTypes = new(SymbolEqualityComparer.Default);
    private readonly HashSet<(SyntaxNode Code, HandlerKind Kind, bool IsThisShared, string SharedParameters)> _visited = [];
    private readonly Queue<(IOperation Body, Frame Frame)> _pending = new();
    private readonly List<(DiagnosticDescriptor Rule, SyntaxNode Code)> _reported = [];

    public void WalkHandler(IOperation handler, HandlerKind kind)
    {
        if (handler is IDelegateCreationOperation { Target: IAnonymousFunctionOperation lambda } && _entered.Contains(lambda.Symbol))
            return;
        EnterDelegate(handler, kind);
        Walk();
    }

    public void WalkHandler(IMethodSymbol handler, HandlerKind kind)
    {
        Enter(handler, kind, isThisShared: true, []);
        Walk();
    }

    /// <summary>Checks the initializers of members that old stored values lack, because these run whenever such a value is read.</summary>
    /// <param name="type">The type, or one that it contains.</param>
    /// <param name="declaration">The declaration of its collection.</param>
    public void WalkStoredType(ITypeSymbol type, IOperation declaration)
    {
        if (HasInterchangeableItems(type)) Report(Rules.Tuple, declaration, $"'{type.ToDisplayString()}'");
        if (!_storedTypes.Add(type.OriginalDefinition) && type is not INamedTypeSymbol { IsGenericType: true }) return;
        if (type is IArrayTypeSymbol array) WalkStoredType(array.ElementType, declaration);
        foreach (var argument in (type as INamedTypeSymbol)?.TypeArguments ?? []) WalkStoredType(argument, declaration);
        if (type.DeclaringSyntaxReferences.IsEmpty) return;
        foreach (var member in type.OriginalDefinition.SelfAndBases().SelectMany(part => part.GetMembers()))
        {
            if (member.IsStatic || !member.IsVariable() || !_storedTypes.Add(member)) continue;
            if (member.HasAttribute("AkkaPaxos.SinceAttribute")) EnterInitializer(member, HandlerKind.Command);
            WalkStoredType(member is IFieldSymbol field ? field.Type : ((IPropertySymbol)member).Type, declaration);
        }
        Walk();
    }

    // A node refuses a release that swaps items of different types.
    private static bool HasInterchangeableItems(ITypeSymbol type) => type is INamedTypeSymbol { IsTupleType: true } tuple
        && tuple.TupleElements.Where(item => item.IsExplicitlyNamedTupleElement).GroupBy(item => item.Type, SymbolEqualityComparer.Default)
            .Any(items => items.Count() > 1);

    private void Walk()
    {
        while (_pending.Count > 0)
        {
            var (body, frame) = _pending.Dequeue();
            foreach (var operation in body.Traverse(IsChecked))
            {
                TrackVariables(operation, frame);
                CheckState(operation, frame);
                if (frame.Kind == HandlerKind.Command) CheckDeterminism(operation, frame);
                Follow(operation, frame);
            }
        }
    }

    // A local function is checked when it is called.
    private bool IsChecked(IOperation operation) =>
        operation is not (ILocalFunctionOperation or INameOfOperation) && !_telemetry.IsCall(operation);

    private void TrackVariables(IOperation operation, Frame frame)
    {
        if (operation is IAnonymousFunctionOperation lambda) _entered.Add(lambda.Symbol);
        else if (operation is IVariableDeclaratorOperation { Initializer.Value: var value } declarator)
            frame.SetAlias(declarator.Symbol, frame.IsSharedReference(value));
        else if (operation is ILocalReferenceOperation or IParameterReferenceOperation && operation.AssignedValue() is not null)
            frame.SetAlias(operation.Symbol()!, isShared: false);
    }

    private void CheckState(IOperation operation, Frame frame)
    {
        if (operation is IInvocationOperation { TargetMethod: var method } && KnownApis.MutatesCollection(method))
        {
            if (operation.Receiver() is not { } collection || !frame.IsShared(collection)) return;
            var isCache = method.Name == "GetOrAdd" && collection.Symbol() is { IsStatic: true };
            if (!isCache) Report(Rules.State, collection, Quote(collection));
        }
        else if (operation is IInvocationOperation { Instance: { } text, TargetMethod.Name: var name }
            && text.Type.Is("System.Text.StringBuilder") && name.StartsWith("Append", StringComparison.Ordinal))
        {
            var builder = text.Unwrap();
            if (frame.IsSharedVariable(builder) && builder.Symbol() is { } variable && !IsScratchBuffer(variable)
                && !_telemetry.IsMetric(variable))
                Report(Rules.State, builder, Quote(builder));
        }
        else if (operation.AssignedValue() is { } value && frame.IsSharedVariable(operation) && !IsHarmlessWrite(operation, value))
        {
            if (!_telemetry.IsMetric(operation.Symbol())) Report(Rules.State, operation, Quote(operation));
        }
    }

    // A StringBuilder that is cleared may be reused only to save allocations.
    private bool IsScratchBuffer(ISymbol builder) =>
        builder.ContainingType.GetMembers().SelectMany(source.BodiesOf).SelectMany(body => body.Descendants()).Any(use =>
            (use.Symbol()?.Name is "Clear" || use.Symbol()?.Name is "Length" && use.AssignedValue() is not null)
            && use.Receiver()?.Symbol().IsSame(builder) == true);

    // The lazy initialization of a constant, or an instance's counter for another thread to read.
    private static bool IsHarmlessWrite(IOperation target, IOperation value) => target.Parent is ICoalesceAssignmentOperation
        ? !value.Evaluated().Any(part => part is ILocalReferenceOperation or IParameterReferenceOperation)
        : target.IsOnlyCounted() && target.Symbol() is not { IsStatic: true };

    private void CheckDeterminism(IOperation operation, Frame frame)
    {
        if (_copies.ChangedBy(operation) is { } copy) Report(Rules.LostWrite, copy, Quote(copy));
        if (HashOrder.ObservedBy(operation) is { } collection && !_telemetry.IsOnlyRecorded(operation))
            Report(Rules.Order, collection, Quote(collection));
        if (CultureOrder.IsUsedBy(operation)) ReportUnlessRecorded(Rules.Culture, operation, Quote(operation));
        if (RuntimeDependence.RemedyFor(operation) is { } remedy) ReportUnlessRecorded(Rules.Runtime, operation, Quote(operation), remedy);
        else if (LocalTimeZone.IsAssumedBy(operation))
            ReportUnlessRecorded(Rules.Clock, operation,
                operation is IConversionOperation { IsImplicit: true } ? $"{Quote(operation)} as a DateTimeOffset" : Quote(operation));
        else if (KnownApis.RuleFor(operation) is { } rule)
        {
            var member = operation.Symbol()!;
            var owner = member is IMethodSymbol { IsExtensionMethod: true } ? operation.Receiver()?.Type : member.ContainingType;
            ReportUnlessRecorded(rule, operation, operation is IObjectCreationOperation ? $"'new {owner?.Name}'"
                : member is IPropertySymbol { IsIndexer: true } ? $"'{owner?.Name}'" : $"'{owner?.Name}.{member.Name}'");
        }
        else if (frame.IsSharedVariable(operation) && operation.AssignedValue() is null)
        {
            // Even a seeded generator diverges, because a node that restarts or loads a snapshot has drawn fewer numbers.
            if (operation.Type.Is("System.Random")) ReportUnlessRecorded(Rules.Random, operation, Quote(operation));
            else if (_captured.OriginOf(operation) is { } origin)
                ReportUnlessRecorded(origin.Rule, operation,
                    origin.Expression == operation ? Quote(operation) : $"{Quote(operation)} (from {Quote(origin.Expression)})",
                    RuntimeDependence.RemedyFor(origin.Expression));
        }
    }

    private void Follow(IOperation operation, Frame frame)
    {
        switch (operation)
        {
            case IObjectCreationOperation { Constructor: { } constructor } creation:
                EnterInitializers(creation, constructor, frame.Kind);
                Call(constructor);
                break;
            case IPropertyReferenceOperation { Property: var property }:
                if (operation.AssignedValue() is not null) Call(property.SetMethod);
                if (operation.Parent is not ISimpleAssignmentOperation assignment || assignment.Target != operation)
                    Call(property.GetMethod);
                break;
            default:
                Call(operation.Symbol() as IMethodSymbol ?? (operation as IBinaryOperation)?.OperatorMethod
                    ?? (operation as IConversionOperation)?.OperatorMethod);
                break;
        }
        if (operation.Type?.TypeKind == TypeKind.Delegate && frame.IsSharedVariable(operation)) EnterDelegate(operation, frame.Kind);

        void Call(IMethodSymbol? method)
        {
            if (method is null || method.OriginalDefinition.Locations.All(location => !location.IsInSource)) return;
            var isThisShared = method.MethodKind == MethodKind.LocalFunction ? frame.IsThisShared : frame.IsShared(operation.Receiver());
            int[] shared = [.. operation.Arguments().Where(argument => frame.IsSharedReference(argument.Value))
                .Select(argument => argument.Parameter?.Ordinal ?? -1)];
            var isVirtual = operation is not IInvocationOperation { IsVirtual: false };
            foreach (var target in isVirtual ? source.TargetsOf(method) : [method]) Enter(target, frame.Kind, isThisShared, shared);
        }
    }

    // A delegate that was created before the handlers run, so that everything it captures is shared.
    private void EnterDelegate(IOperation value, HandlerKind kind)
    {
        value = value.Unwrap();
        if (!_visited.Add((value.Syntax, kind, true, nameof(EnterDelegate)))) return;
        var target = (value as IDelegateCreationOperation)?.Target;
        if (target is IAnonymousFunctionOperation)
            _pending.Enqueue((target, new Frame(kind, isThisShared: true, _entered)));
        else if (target is IMethodReferenceOperation reference)
            foreach (var method in source.TargetsOf(reference.Method)) Enter(method, kind, isThisShared: true, []);
        else if (value.Symbol() is { } variable && variable.IsVariable())
            foreach (var initial in source.InitialValuesOf(variable)) EnterDelegate(initial, kind);
    }

    // An initializer is harmless if the constructor or the object initializer replaces its value.
    private void EnterInitializers(IObjectCreationOperation creation, IMethodSymbol constructor, HandlerKind kind)
    {
        var types = constructor.ContainingType.SelfAndBases().Where(type => !type.DeclaringSyntaxReferences.IsEmpty).ToList();
        var replaced = source.BodiesOf(constructor).Concat(creation.Initializer?.Initializers ?? []).SelectMany(code => code.Evaluated())
            .Where(target => target.AssignedValue() is not null).Select(Symbols.Symbol).ToList();
        foreach (var member in types.SelectMany(type => type.GetMembers()))
        {
            if (member is not { IsStatic: false, Kind: SymbolKind.Field or SymbolKind.Property }) continue;
            if (!replaced.Any(other => other.IsSame(member))) EnterInitializer(member, kind);
        }
    }

    private void EnterInitializer(ISymbol member, HandlerKind kind)
    {
        foreach (var initializer in source.BodiesOf(member))
            if (_visited.Add((initializer.Syntax, kind, false, "")))
                _pending.Enqueue((initializer, new Frame(kind, isThisShared: false, _entered)));
    }

    private void Enter(IMethodSymbol method, HandlerKind kind, bool isThisShared, int[] sharedParameters)
    {
        method = method.OriginalDefinition.PartialImplementationPart ?? method.OriginalDefinition;
        _entered.Add(method);
        if (method is { MethodKind: MethodKind.Constructor, IsImplicitlyDeclared: true }
            && method.ContainingType.BaseType?.InstanceConstructors.FirstOrDefault(other => other.Parameters.IsEmpty) is { } inherited)
            Enter(inherited, kind, isThisShared, []);
        foreach (var body in source.BodiesOf(method))
        {
            if (!_visited.Add((body.Syntax, kind, isThisShared, string.Join(",", sharedParameters)))) continue;
            var frame = new Frame(kind, isThisShared, _entered);
            foreach (var parameter in method.Parameters) frame.SetAlias(parameter, sharedParameters.Contains(parameter.Ordinal));
            _pending.Enqueue((body, frame));
        }
    }

    private void ReportUnlessRecorded(DiagnosticDescriptor rule, IOperation operation, string subject, string? remedy = null)
    {
        if (!_telemetry.IsOnlyRecorded(operation)) Report(rule, operation, subject, remedy);
    }

    // A chain such as config.GetSection("a")["b"] is reported once.
    private void Report(DiagnosticDescriptor rule, IOperation operation, string subject, string? remedy = null)
    {
        if (_reported.Any(earlier => earlier.Rule.Equals(rule) && earlier.Code.Contains(operation.Syntax))) return;
        _reported.Add((rule, operation.Syntax));
        report(Diagnostic.Create(rule, operation.Syntax.GetLocation(), subject, machine.Name, remedy));
    }

    private static string Quote(IOperation operation) =>
        $"'{operation.Syntax.WithoutTrivia().NormalizeWhitespace(eol: " ").ToString().TrimStart('.')}'";
}
