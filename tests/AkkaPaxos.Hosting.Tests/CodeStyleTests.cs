using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace AkkaPaxos.Hosting.Tests;

/// <summary>
/// The two style rules that are warnings in <c>.editorconfig</c>. The SDK can check them only together with a hundred others, which takes
/// a sixth of the build.
/// </summary>
public sealed class CodeStyleTests
{
    [Fact, Trait("Cost", "slow")]
    public void Namespaces_are_file_scoped_and_members_state_their_accessibility() => Assert.Empty(
        from folder in (string[])["src", "tests", "samples"]
        from file in Directory.EnumerateFiles(Repository.PathOf(folder), "*.cs", SearchOption.AllDirectories)
        where !Path.GetRelativePath(Repository.Folder, file).Split(Path.DirectorySeparatorChar).Any(name => name is "bin" or "obj")
        from line in ViolatingLines(File.ReadAllText(file))
        select $"{file}:{line}");

    [Theory]
    [InlineData("namespace A { }")]
    [InlineData("sealed class A;")]
    [InlineData("public class A { static int _count; }")]
    [InlineData("public class A { public record B { void Run() { } } }")]
    public void A_violation_is_found(string code) => Assert.Single(ViolatingLines(code));

    private static IEnumerable<int> ViolatingLines(string code) =>
        from member in CSharpSyntaxTree.ParseText(code, new CSharpParseOptions(LanguageVersion.Preview)).GetRoot()
            .DescendantNodes(node => node is CompilationUnitSyntax or BaseNamespaceDeclarationSyntax or TypeDeclarationSyntax)
            .OfType<MemberDeclarationSyntax>()
        where member is NamespaceDeclarationSyntax || (NeedsAccessibility(member) && !member.Modifiers.Any(SetsAccessibility))
        select member.GetLocation().GetLineSpan().StartLinePosition.Line + 1;

    private static bool NeedsAccessibility(MemberDeclarationSyntax member) => member switch
    {
        { Parent: InterfaceDeclarationSyntax } or BaseNamespaceDeclarationSyntax or GlobalStatementSyntax => false,
        ConstructorDeclarationSyntax => !member.Modifiers.Any(SyntaxKind.StaticKeyword),
        DestructorDeclarationSyntax or ExtensionBlockDeclarationSyntax => false,
        _ => !member.ChildNodes().OfType<ExplicitInterfaceSpecifierSyntax>().Any(),
    };

    // Another part of a partial declaration may state it.
    private static bool SetsAccessibility(SyntaxToken modifier) =>
        modifier.Text is "public" or "protected" or "internal" or "private" or "file" or "partial";
}
