using System.Text.RegularExpressions;
using AkkaPaxos.Analyzers;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Diagnostics;

namespace AkkaPaxos.Hosting.Tests.Analyzers;

/// <summary>
/// Analyzes the files in the Cases folder as one program. A line that ends in a comment with rule ids must get exactly these warnings, and
/// any other line none.
/// </summary>
public sealed class DeterminismAnalyzerTests
{
    private static readonly string Cases = Repository.PathOf("tests/AkkaPaxos.Hosting.Tests/Analyzers/Cases");
    private static readonly Lazy<Task<Diagnostic[]>> Warnings = new(AnalyzeAsync);

    [Theory]
    [InlineData("Apis.txt")]
    [InlineData("Calls.txt")]
    [InlineData("Configuration.txt")]
    [InlineData("Runtime.txt")]
    [InlineData("State.txt")]
    [InlineData("Values.txt")]
    [InlineData("Harmless.txt")]
    public async Task Exactly_the_marked_lines_get_warnings(string file)
    {
        var lines = await File.ReadAllLinesAsync(Path.Combine(Cases, file));
        var found = (await Warnings.Value).Where(warning => warning.Location.SourceTree!.FilePath == file)
            .ToLookup(warning => warning.Location.GetLineSpan().StartLinePosition.Line, warning => warning.Id);

        var wrong = lines.Select((line, index) => (Line: line, Number: index + 1, Found: string.Join(' ', found[index].Order())))
            .Where(line => line.Found != Regex.Match(line.Line, "// (PAXOS.*)$").Groups[1].Value).ToList();

        Assert.True(wrong.Count == 0, string.Join('\n', wrong.Select(line => $"{line.Number}: [{line.Found}] for {line.Line.Trim()}")));
    }

    [Theory]
    [InlineData("A command of Apis uses 'DateTime.Now', which depends on the node's clock or time zone. Use context.Time")]
    [InlineData("A command of Calls uses 'Guid.NewGuid', which differs on every node. Use context.NewGuid()")]
    [InlineData("A command of Apis uses 'new Random', whose results differ between nodes. Use context.Random")]
    [InlineData("A command of Configured uses 'twice' (from 'options.Value'), which is configuration")]
    [InlineData("A handler of Stateful changes '_names', which is not replicated, saved or rolled back. Use a replicated collection")]
    [InlineData("A command of OnRuntime uses '(decimal)rate', whose result differs between versions of .NET")]
    public async Task Messages_name_the_cause_and_the_replacement(string start) =>
        Assert.Contains(await Warnings.Value, warning => warning.GetMessage().StartsWith(start, StringComparison.Ordinal));

    [Fact]
    public void Documentation_lists_every_rule() => Assert.Equal(
        new DeterminismAnalyzer().SupportedDiagnostics.Select(rule => rule.Id),
        Regex.Matches(File.ReadAllText(Repository.PathOf("docs/services/typed-api.md")), @"(?m)^\| (PAXOS\d+)")
            .Select(row => row.Groups[1].Value));

    private static async Task<Diagnostic[]> AnalyzeAsync()
    {
        var trees = Directory.GetFiles(Cases)
            .Select(file => CSharpSyntaxTree.ParseText(File.ReadAllText(file), path: Path.GetFileName(file)));
        var libraries = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Where(file => Regex.IsMatch(Path.GetFileName(file), @"^(System\.|Microsoft\.Extensions\.|netstandard|Akka(Paxos)?\.dll)"))
            .Select(file => MetadataReference.CreateFromFile(file));
        var all = await CSharpCompilation.Create("Cases", trees, libraries, new(OutputKind.DynamicallyLinkedLibrary))
            .WithAnalyzers([new DeterminismAnalyzer()]).GetAllDiagnosticsAsync();
        // AD0001 reports an exception in the analyzer.
        var errors = all.Where(problem => problem.Id == "AD0001" || (problem.Severity == DiagnosticSeverity.Error)
            != (problem.Id is ['P', ..] and not ("PAXOS004" or "PAXOS005" or "PAXOS006" or "PAXOS013"))).ToList();
        Assert.True(errors.Count == 0, string.Join('\n', errors));
        return [.. all.Where(problem => problem.Id.StartsWith("PAXOS", StringComparison.Ordinal))];
    }
}
