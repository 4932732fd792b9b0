using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace AkkaPaxos.Experiments.Tests;

/// <summary>The project of <c>dotnet new akkapaxos-experiment --role all</c>, in a temporary directory.</summary>
internal sealed class PaperProject : IDisposable
{
    private const string ImplicitUsings = "global using System; global using System.Collections.Generic; global using System.Linq;";

    private readonly string _folder = Directory.CreateTempSubdirectory("paper").FullName;

    private PaperProject(string assembly, string load)
    {
        foreach (var scenario in Files("all", "*.scenario"))
            File.WriteAllText(Path.Combine(_folder, Path.GetFileName(scenario)), File.ReadAllText(scenario).Replace("My-Idea.conf", Conf));
        File.WriteAllText(Conf,
            File.ReadAllText(Files("all", "*.conf")[0]).Replace("\"bin/My-Idea.dll\"", load).Replace("My-Idea", assembly));
    }

    public string Conf => Path.Combine(_folder, "My-Idea.conf");

    public static string[] Files(string folder, string pattern) =>
        Directory.GetFiles(Repository.PathOf("src/AkkaPaxos.Templates/templates/experiment", folder), pattern);

    /// <summary>With the roles that are linked into this assembly.</summary>
    public static PaperProject Linked() => new(typeof(My_Idea.Replica).Assembly.GetName().Name!, "");

    /// <summary>With the roles in an assembly of their own, after an edit of their source.</summary>
    public static PaperProject Compile(string assembly, Func<string, string>? edit = null)
    {
        var project = new PaperProject(assembly, $"\"{assembly}.dll\"");
        var sources = Files("all", "*.cs").Concat(Files("paper", "*.cs")).Select(File.ReadAllText).Select(edit ?? (text => text));
        var libraries = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Where(file => !Path.GetFileNameWithoutExtension(file).StartsWith("AkkaPaxos.", StringComparison.Ordinal));
        var result = CSharpCompilation.Create(assembly, sources.Append(ImplicitUsings).Select(text => CSharpSyntaxTree.ParseText(text)),
                libraries.Select(file => MetadataReference.CreateFromFile(file)), new(OutputKind.DynamicallyLinkedLibrary))
            .Emit(Path.Combine(project._folder, $"{assembly}.dll"));
        Assert.True(result.Success, string.Join('\n', result.Diagnostics));
        return project;
    }

    public Experiment Load() => Experiment.Load(Conf);

    public void Dispose() => Directory.Delete(_folder, recursive: true);
}
