using System.Collections.Immutable;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Diagnostics;
using Microsoft.CodeAnalysis.Operations;

namespace AkkaPaxos.Analyzers;

/// <summary>Reports code in the handlers of a typed state machine that would make its nodes diverge.</summary>
/// <remarks>
/// It reads only code that a state machine reaches, so other code costs one base type check per class. When in doubt, it stays silent.
/// </remarks>
[DiagnosticAnalyzer(LanguageNames.CSharp)]
public sealed class DeterminismAnalyzer : DiagnosticAnalyzer
{
    /// <inheritdoc/>
    public override ImmutableArray<DiagnosticDescriptor> SupportedDiagnostics { get; } =
    [
        Rules.Clock, Rules.Guid, Rules.Random, Rules.InputOutput, Rules.Threads, Rules.Configuration, Rules.Hash, Rules.State, Rules.Order,
        Rules.LostWrite, Rules.Culture, Rules.Runtime, Rules.Tuple,
    ];

    /// <inheritdoc/>
    public override void Initialize(AnalysisContext context)
    {
        context.EnableConcurrentExecution();
        context.ConfigureGeneratedCodeAnalysis(GeneratedCodeAnalysisFlags.None);
        context.RegisterSymbolAction(Analyze, SymbolKind.NamedType);
    }

    private static void Analyze(SymbolAnalysisContext context)
    {
        var machine = (INamedTypeSymbol)context.Symbol;
        if (!machine.IsStateMachine()) return;
        var source = new SourceCode(context.Compilation, context.CancellationToken);
        var walker = new HandlerWalker(source, machine, context.ReportDiagnostic);
        var operations = machine.GetMembers().SelectMany(source.BodiesOf).SelectMany(body => body.DescendantsAndSelf()).ToList();

        // Registered handlers go first, so that a callback inside one of them is not mistaken for a handler.
        foreach (var call in operations.OfType<IInvocationOperation>())
        {
            if (!call.TargetMethod.ContainingType.Is("AkkaPaxos.ReplicatedStateMachine")) continue;
            var handler = call.Arguments.FirstOrDefault(argument => argument.Parameter?.Type.TypeKind == TypeKind.Delegate)?.Value;
            var name = call.TargetMethod.Name;
            if (handler is not null) walker.WalkHandler(handler, name == "Query" ? HandlerKind.Query : HandlerKind.Command);
            else if (name is "Value" or "Map" or "Queue") walker.WalkStoredType(call.TargetMethod.TypeArguments.Last(), call);
        }

        // Only a handler receives a context, so these reach a registration through a wrapper, a variable or a base class.
        foreach (var handler in operations.OfType<IDelegateCreationOperation>())
            if (KindOf((handler.Type as INamedTypeSymbol)?.DelegateInvokeMethod) is { } kind) walker.WalkHandler(handler, kind);
        foreach (var hook in machine.GetMembers().OfType<IMethodSymbol>())
            if (hook.OverriddenMethod is { DeclaringSyntaxReferences.IsEmpty: true } && KindOf(hook) is { } kind)
                walker.WalkHandler(hook, kind);
    }

    private static HandlerKind? KindOf(IMethodSymbol? method) =>
        method is null ? null
        : method.Parameters.Any(parameter => parameter.Type.Is("AkkaPaxos.CommandContext")) ? HandlerKind.Command
        : method.Parameters.Any(parameter => parameter.Type.Is("AkkaPaxos.QueryContext")) ? HandlerKind.Query
        : null;
}
