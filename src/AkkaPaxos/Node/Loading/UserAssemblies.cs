using System.Collections.Concurrent;
using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using Akka.Configuration;
using AkkaPaxos.Hocon;

namespace AkkaPaxos.Node;

/// <summary>The assemblies with a user's classes: those of <c>--load</c>, of <c>akkapaxos.load</c> and of custom roles.</summary>
/// <remarks>
/// They are loaded into the default context, so <see cref="Type.GetType(string)"/> finds their classes from any assembly. A dependency that
/// the program also has always resolves to the program's copy.
/// </remarks>
internal static class UserAssemblies
{
    public const string Key = "akkapaxos.load";

    private static readonly ConcurrentDictionary<Assembly, bool> Known = new();
    private static readonly HashSet<string> Files = [];
    private static readonly Lock Loading = new();

    /// <summary>The user's assemblies so far.</summary>
    public static IEnumerable<Assembly> All => Known.Keys;

    /// <summary>Adds the assemblies of a role's class and of its base classes, except those of AkkaPaxos and Akka.</summary>
    public static void AddRole(Type role)
    {
        for (var type = role; type is not null && !IsOfFramework(type.Assembly); type = type.BaseType) Known.TryAdd(type.Assembly, true);
    }

    /// <summary>Loads the files in <c>akkapaxos.load</c>.</summary>
    /// <exception cref="SettingException">A file cannot be loaded.</exception>
    public static void Load(Config config)
    {
        if (!config.HasPath(Key)) return;
        foreach (var file in Section.Of(config, "akkapaxos").Texts("load"))
            try
            {
                Load(file);
            }
            catch (FileLoadException e)
            {
                throw new SettingException(Key, $"{Key}: {e.Message}");
            }
    }

    /// <summary>Loads a file. Loading it or a copy of it again has no effect.</summary>
    /// <returns>Its full path.</returns>
    /// <exception cref="FileLoadException">The file cannot be loaded. The one-line message begins with the file.</exception>
    public static string Load(string file)
    {
        if (Directory.Exists(file)) throw new FileLoadException($"{file}: is a directory; name the .dll file in it");
        if (!File.Exists(file)) throw new FileLoadException($"{file}: no such file; name the .dll file that `dotnet build` wrote");
        var path = Path.GetFullPath(file);
        try
        {
            lock (Loading)
                if (!Files.Contains(path)) LoadNew(path);
            return path;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or BadImageFormatException or InvalidOperationException)
        {
            throw new FileLoadException($"{file}: {e.Message.ReplaceLineEndings(" ").Trim()}");
        }
    }

    private static bool IsOfFramework(Assembly assembly) =>
        assembly.IsBuiltIn() || assembly == typeof(object).Assembly
        || assembly.GetName().Name is "Akka" or "Akka.Persistence";

    private static void LoadNew(string path)
    {
        var file = AssemblyFiles.Read(path);
        using var image = new PEReader(new MemoryStream(file.Code));
        var metadata = MetadataOf(image);
        var name = metadata.GetString(metadata.GetAssemblyDefinition().Name);
        var dependencies = new Dependencies(path);
        AssemblyCompatibility.RequireVersions(metadata);
        var assembly = Dependencies.InProcess(name) ?? AssemblyFiles.Load(file = AssemblyFiles.Rewriter.Value?.Invoke(file) ?? file);
        if (assembly.ManifestModule.ModuleVersionId != metadata.GetGuid(metadata.GetModuleDefinition().Mvid))
            throw new FileLoadException($"a different assembly named {name} is already loaded"
                + $"{(AssemblyFiles.PathOf(assembly) is { Length: > 0 } other ? $" from {other}" : "")}; load only one of them, or "
                + "rename yours");
        dependencies.Register();
        using var loaded = new PEReader(new MemoryStream(file.Code)); // rewriting renumbers the references
        if (!Known.ContainsKey(assembly)) AssemblyCompatibility.RequireMembers(MetadataOf(loaded), assembly.ManifestModule);
        Files.Add(path);
        if (!IsOfFramework(assembly)) Known.TryAdd(assembly, true);
    }

    private static MetadataReader MetadataOf(PEReader image)
    {
        try
        {
            if (image.HasMetadata && image.GetMetadataReader() is { IsAssembly: true } metadata) return metadata;
        }
        catch (BadImageFormatException)
        {
            // Reported below.
        }
        throw new BadImageFormatException("is not a .NET assembly; name the .dll file that `dotnet build` wrote");
    }
}
