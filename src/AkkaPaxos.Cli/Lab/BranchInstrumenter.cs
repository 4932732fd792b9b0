using System.Text;
using AkkaPaxos.Node;
using AkkaPaxos.TestKit.Simulation;
using Mono.Cecil;
using Mono.Cecil.Cil;
using Mono.Cecil.Rocks;

namespace AkkaPaxos.Cli;

/// <summary>Adds <see cref="BranchProbes"/> to a copy of an assembly in memory: one at the start of each basic block.</summary>
internal sealed class BranchInstrumenter(ModuleDefinition module)
{
    private readonly List<string> _probes = [];
    private readonly MethodDefinition _hit = AddProbeClass(module);
    private readonly ILookup<(string File, int Line), int> _startColumns = module.GetTypes().SelectMany(type => type.Methods)
        .SelectMany(method => method.DebugInformation.SequencePoints)
        .ToLookup(statement => (statement.Document.Url, statement.StartLine), statement => statement.StartColumn);

    /// <summary>Instruments the assemblies that the current command loads from now on, or warns that it cannot.</summary>
    public static void Enable(TextWriter warnings) => AssemblyFiles.Rewriter.Value = file =>
    {
        try
        {
            return Rewrite(file);
        }
        catch (Exception e) // Cecil has no common exception, and the search works without probes
        {
            warnings.WriteLine($"warning: {file.Path} is searched without branch coverage: {Program.OneLine(e.Message)}");
            return file;
        }
    };

    private static AssemblyImage Rewrite(AssemblyImage file)
    {
        using var resolver = new DefaultAssemblyResolver();
        resolver.AddSearchDirectory(AppContext.BaseDirectory);
        resolver.AddSearchDirectory(Path.GetDirectoryName(file.Path));
        using var module = ModuleDefinition.ReadModule(new MemoryStream(file.Code), new ReaderParameters
        {
            AssemblyResolver = resolver,
            SymbolReaderProvider = new DefaultSymbolReaderProvider(throwIfNoSymbol: false),
            SymbolStream = file.Symbols is null ? null : new MemoryStream(file.Symbols),
        });
        new BranchInstrumenter(module).Instrument();
        using MemoryStream code = new(), symbols = new();
        module.Write(code,
            module.HasSymbols ? new() { SymbolWriterProvider = new PortablePdbWriterProvider(), SymbolStream = symbols } : new());
        return file with { Code = code.ToArray(), Symbols = module.HasSymbols ? symbols.ToArray() : null };
    }

    // [ThreadStatic] static bool[] Hits; static void Hit(int probe) { if (Hits != null) Hits[probe] = true; }
    private static MethodDefinition AddProbeClass(ModuleDefinition module)
    {
        var types = module.TypeSystem;
        var hits = new FieldDefinition(BranchProbes.FieldName, FieldAttributes.Public | FieldAttributes.Static,
            new ArrayType(types.Boolean));
        hits.CustomAttributes.Add(new(module.ImportReference(typeof(ThreadStaticAttribute).GetConstructor([]))));
        var hit = new MethodDefinition("Hit", MethodAttributes.Public | MethodAttributes.Static, types.Void);
        hit.Parameters.Add(new(types.Int32));
        var (code, end) = (hit.Body.GetILProcessor(), Instruction.Create(OpCodes.Ret));
        code.Emit(OpCodes.Ldsfld, hits);
        code.Emit(OpCodes.Brfalse, end);
        code.Emit(OpCodes.Ldsfld, hits);
        code.Emit(OpCodes.Ldarg_0);
        code.Emit(OpCodes.Ldc_I4_1);
        code.Emit(OpCodes.Stelem_I1);
        code.Append(end);
        module.Types.Add(new("", BranchProbes.ClassName, TypeAttributes.Sealed, types.Object) { Fields = { hits }, Methods = { hit } });
        return hit;
    }

    private void Instrument()
    {
        foreach (var type in module.Types.Where(type => type.Name is not ['<', ..])) Instrument(type, $"{type.FullName}, {module.Name}");
        module.Resources.Add(new EmbeddedResource(BranchProbes.ClassName, ManifestResourceAttributes.Public,
            Encoding.UTF8.GetBytes(string.Join('\n', _probes))));
    }

    // Constructors and the members of records also run once per process, or in serializers, which would make coverage vary between runs.
    private void Instrument(TypeDefinition type, string owner)
    {
        foreach (var nested in type.NestedTypes) Instrument(nested, owner);
        foreach (var method in type.Methods.Where(method => method is { HasBody: true, IsConstructor: false }))
            if (method.Name is ['<', ..] and not "<Clone>$"
                || method.CustomAttributes.All(attribute => attribute.AttributeType.Name != "CompilerGeneratedAttribute"))
                Instrument(method, owner);
    }

    private void Instrument(MethodDefinition method, string owner)
    {
        var (body, lines) = (method.Body, method.DebugInformation.GetSequencePointMapping());
        body.SimplifyMacros(); // short jumps may no longer reach
        var (code, entry) = (body.GetILProcessor(), body.Instructions[0]);
        var starts = body.Instructions.SelectMany(Successors).Concat(body.ExceptionHandlers.Select(handler => handler.HandlerStart))
            .Append(entry).ToHashSet();
        foreach (var start in body.Instructions.Where(starts.Contains).ToList())
        {
            var place = lines.TryGetValue(start, out var statement) && !statement.IsHidden ? PlaceOf(statement)
                : start == entry && !method.Module.HasSymbols && method.Name is not ['<', ..]
                    ? $"{method.DeclaringType.Name}.{method.Name}" : "";
            // The first instruction becomes the probe and a copy follows it, so that jumps, handlers and symbols stay valid.
            var moved = Instruction.Create(OpCodes.Nop);
            (moved.OpCode, moved.Operand, start.OpCode, start.Operand) = (start.OpCode, start.Operand, OpCodes.Ldc_I4, _probes.Count);
            code.InsertAfter(start, moved);
            code.InsertAfter(start, Instruction.Create(OpCodes.Call, _hit));
            _probes.Add(BranchProbes.Describe(owner, _probes.Count, place));
        }
    }

    // The start of a line may have run, as in "if (rare) return;".
    private string PlaceOf(SequencePoint statement) => $"{statement.Document.Url.Split('/', '\\')[^1]}:{statement.StartLine}"
        + (_startColumns[(statement.Document.Url, statement.StartLine)].Min() < statement.StartColumn ? " (in part)" : "");

    private static Instruction[] Successors(Instruction jump) => jump switch
    {
        { OpCode.FlowControl: not (FlowControl.Cond_Branch or FlowControl.Branch) } => [],
        { Previous: { OpCode.Code: Code.Dup, Previous.OpCode.Code: Code.Ldsfld } } => [], // a lambda is cached once per process
        { Operand: Instruction[] cases } => [.. cases, jump.Next],
        { OpCode.FlowControl: FlowControl.Branch } => [(Instruction)jump.Operand],
        _ => [(Instruction)jump.Operand, jump.Next],
    };
}
