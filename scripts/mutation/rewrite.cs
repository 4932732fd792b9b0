// Compiles mutants into C# files, in place, each behind a switch: AKKAPAXOS_MUTANT=ID turns one on. Prints a row for each:
// ID, EXPERIMENT, FILE:LINE, CHANGE. An ID is a hash of the file, member and code, so it is the same in every commit that has that code.
// Usage: dotnet run rewrite.cs EXPERIMENT=FILE...
#:package Microsoft.CodeAnalysis.CSharp
#:property PublishAot=false
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using static Microsoft.CodeAnalysis.CSharp.SyntaxFactory;

foreach (var argument in args)
{
    var (experiment, file) = (argument.Split('=')[0], argument.Split('=', 2)[1]);
    var mutated = new Mutator(experiment, Path.GetFileName(file)).Visit(CSharpSyntaxTree.ParseText(File.ReadAllText(file)).GetRoot())!;
    File.WriteAllText(file, $$"""
        #pragma warning disable
        {{mutated.ToFullString()}}
        file static class Mutant
        {
            public static readonly uint Id = System.Convert.ToUInt32(System.Environment.GetEnvironmentVariable("AKKAPAXOS_MUTANT"), 16);
        }
        """);
}

/// <summary>Removes statements and conditions, shifts boundaries, drops increments, and swaps Min and Max.</summary>
internal sealed class Mutator(string experiment, string file) : CSharpSyntaxRewriter
{
    private readonly Dictionary<string, int> _seen = [];

    public override SyntaxNode? Visit(SyntaxNode? node)
    {
        if (node is null or ConstructorDeclarationSyntax or FieldDeclarationSyntax or PatternSyntax or ThrowStatementSyntax
            or InterpolatedStringExpressionSyntax or AttributeListSyntax) return node;
        var result = base.Visit(node);
        // Code that declares a variable cannot be skipped or repeated.
        if (node.DescendantNodes().Any(inner => inner is VariableDesignationSyntax or ArgumentSyntax { RefKindKeyword.Text: "out" }))
            return result;
        if (node is ExpressionStatementSyntax)
            return ParseStatement($"{{ if (!({Switch(node, "removed")})) {result} }}").WithTriviaFrom(node);
        if (node is not ExpressionSyntax) return result;
        foreach (var replacement in Replacements(node))
            result = ParseExpression($"({Switch(node, replacement)} ? {replacement} : {result})").WithTriviaFrom(node);
        return result;
    }

    private static IEnumerable<string> Replacements(SyntaxNode node)
    {
        if (node is BinaryExpressionSyntax { OperatorToken.Text: var op, Left: var left, Right: var right })
        {
            if (op is "&&" or "||") yield break;
            if (op is "<" or ">") yield return $"{left} {op}= {right}";
            if (op is "<=" or ">=") yield return $"{left} {op[0]} {right}";
            if (op is "+" or "-" && $"{right}" == "1") yield return $"{left}";
        }
        if (node is InvocationExpressionSyntax call && $"{call.Expression}" is "Math.Min" or "Math.Max")
            yield return $"Math.{($"{call.Expression}" == "Math.Min" ? "Max" : "Min")}{call.ArgumentList}";
        var isCondition = node.Parent is IfStatementSyntax or WhenClauseSyntax
            || (node.Parent as ConditionalExpressionSyntax)?.Condition == node;
        if (isCondition || node.Parent.IsKind(SyntaxKind.LogicalAndExpression)) yield return "true";
        if (isCondition || node.Parent.IsKind(SyntaxKind.LogicalOrExpression)) yield return "false";
    }

    private string Switch(SyntaxNode node, string replacement)
    {
        var change = Regex.Replace($"{node} => {replacement}", @"\s+", " ");
        var key = $"{file} {node.FirstAncestorOrSelf<MethodDeclarationSyntax>()?.Identifier} {change}";
        _seen[key] = _seen.GetValueOrDefault(key) + 1;
        var id = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{key} {_seen[key]}")))[..8];
        Console.WriteLine($"{id}\t{experiment}\t{file}:{node.GetLocation().GetLineSpan().StartLinePosition.Line + 1}\t{change}");
        return $"Mutant.Id == 0x{id}u";
    }
}
