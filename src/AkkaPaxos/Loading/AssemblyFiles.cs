using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.Loader;

namespace AkkaPaxos.Node;

/// <summary>Loads assemblies into memory. The runtime would map their files, and crash with SIGBUS once one is overwritten.</summary>
internal static class AssemblyFiles
{
    private static readonly ConcurrentDictionary<Assembly, string> Paths = new();

    /// <summary>Loads a file, with its symbols if it has any.</summary>
    public static Assembly Load(string path)
    {
        var pdb = Path.ChangeExtension(path, ".pdb");
        using var image = File.OpenRead(path);
        using var symbols = File.Exists(pdb) ? File.OpenRead(pdb) : null;
        var assembly = AssemblyLoadContext.Default.LoadFromStream(image, symbols);
        Paths.TryAdd(assembly, path);
        return assembly;
    }

    /// <summary>The file that an assembly came from; empty if there is none.</summary>
    public static string PathOf(Assembly assembly) => Paths.GetValueOrDefault(assembly) ?? assembly.Location;
}
