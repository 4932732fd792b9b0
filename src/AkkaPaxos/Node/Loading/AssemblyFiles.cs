using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.Loader;

namespace AkkaPaxos.Node;

internal sealed record AssemblyImage(string Path, byte[] Code, byte[]? Symbols);

/// <summary>Loads assemblies into memory. The runtime would map their files, and crash with SIGBUS once one is overwritten.</summary>
internal static class AssemblyFiles
{
    private static readonly ConcurrentDictionary<Assembly, string> Paths = new();

    /// <summary>Changes the user's own assemblies before they are loaded; unset on a node.</summary>
    public static AsyncLocal<Func<AssemblyImage, AssemblyImage>?> Rewriter { get; } = new();

    /// <summary>Reads a file, with its symbols if it has any.</summary>
    public static AssemblyImage Read(string path) => new(path, File.ReadAllBytes(path),
        Path.ChangeExtension(path, ".pdb") is var pdb && File.Exists(pdb) ? File.ReadAllBytes(pdb) : null);

    public static Assembly Load(AssemblyImage file)
    {
        var symbols = file.Symbols is null ? null : new MemoryStream(file.Symbols);
        var assembly = AssemblyLoadContext.Default.LoadFromStream(new MemoryStream(file.Code), symbols);
        Paths.TryAdd(assembly, file.Path);
        return assembly;
    }

    /// <summary>The file that an assembly came from; empty if there is none.</summary>
    public static string PathOf(Assembly assembly) => Paths.GetValueOrDefault(assembly) ?? assembly.Location;
}
