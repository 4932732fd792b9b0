using System.Reflection;
using System.Runtime.InteropServices;
using System.Runtime.Loader;
using System.Text.Json;

namespace AkkaPaxos.Node;

/// <summary>
/// Finds what a loaded assembly needs and the program lacks: by the assembly's deps.json, in its directory, or in NuGet's package cache,
/// because building a class library does not copy its packages.
/// </summary>
internal sealed class Dependencies
{
    [ThreadStatic] private static bool _isProbing;

    private readonly string _directory;
    private readonly AssemblyDependencyResolver _resolver;
    private readonly List<string> _packaged = [];

    /// <param name="path">The assembly's full path.</param>
    /// <exception cref="FileLoadException">Its deps.json is malformed.</exception>
    public Dependencies(string path)
    {
        _directory = Path.GetDirectoryName(path)!;
        var manifest = Path.ChangeExtension(path, ".deps.json");
        try
        {
            if (File.Exists(manifest)) ReadPackages(manifest);
            _resolver = new AssemblyDependencyResolver(path);
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            throw new FileLoadException($"{manifest} cannot be read, so rebuild the project: {e.Message}");
        }
    }

    /// <summary>The assembly of this name that the program has or has loaded, in any version; null if there is none.</summary>
    public static Assembly? InProcess(string name)
    {
        _isProbing = true;
        try
        {
            return Loaded(name) ?? AssemblyLoadContext.Default.LoadFromAssemblyName(new AssemblyName { Name = name });
        }
        catch (FileNotFoundException)
        {
            return null;
        }
        finally
        {
            _isProbing = false;
        }
    }

    /// <summary>Makes the runtime ask this instance for whatever it cannot find itself.</summary>
    public void Register()
    {
        AssemblyLoadContext.Default.Resolving += (_, wanted) => Resolve(wanted);
        AssemblyLoadContext.Default.ResolvingUnmanagedDll += (_, name) => ResolveNative(name);
    }

    private static Assembly? Loaded(string? name) => AssemblyLoadContext.Default.Assemblies
        .FirstOrDefault(assembly => string.Equals(assembly.GetName().Name, name, StringComparison.OrdinalIgnoreCase));

    private Assembly? Resolve(AssemblyName wanted)
    {
        if (wanted.Name is not { } name || wanted.CultureName is { Length: > 0 }) return null;
        if (_isProbing) return Loaded(name);
        // The runtime also asks when the program has a lower version, and one context cannot hold both.
        if (InProcess(name) is { } own) return own;
        var path = _resolver.ResolveAssemblyToPath(wanted) ?? Find($"{name}.dll");
        return path is null ? null : AssemblyFiles.Load(AssemblyFiles.Read(path));
    }

    private nint ResolveNative(string name)
    {
        var extension = OperatingSystem.IsWindows() ? ".dll" : OperatingSystem.IsMacOS() ? ".dylib" : ".so";
        var path = _resolver.ResolveUnmanagedDllToPath(name) ?? Find(name + extension) ?? Find($"lib{name}{extension}") ?? Find(name);
        return path is not null && NativeLibrary.TryLoad(path, out var library) ? library : 0;
    }

    private string? Find(string file) =>
        _packaged.Where(path => Path.GetFileName(path) == file).Prepend(Path.Combine(_directory, file)).FirstOrDefault(File.Exists);

    private void ReadPackages(string manifest)
    {
        var cache = Environment.GetEnvironmentVariable("NUGET_PACKAGES") is { Length: > 0 } set ? Path.GetFullPath(set)
            : Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".nuget", "packages");
        var system = OperatingSystem.IsWindows() ? "win" : OperatingSystem.IsMacOS() ? "osx" : "linux";
        string[] platforms =
        [
            RuntimeInformation.RuntimeIdentifier, $"{system}-{RuntimeInformation.ProcessArchitecture}".ToLowerInvariant(), system,
            OperatingSystem.IsWindows() ? "win" : "unix",
        ];
        using var json = JsonDocument.Parse(File.ReadAllText(manifest));
        var libraries = json.RootElement.GetProperty("libraries");
        foreach (var library in json.RootElement.GetProperty("targets").EnumerateObject().SelectMany(t => t.Value.EnumerateObject()))
        {
            if (!libraries.GetProperty(library.Name).TryGetProperty("path", out var package)) continue;
            var specific = platforms.SelectMany(platform => Assets(library, "runtimeTargets")
                .Where(asset => asset.Value.GetProperty("rid").GetString() == platform));
            _packaged.AddRange(specific.Concat(Assets(library, "runtime")).Concat(Assets(library, "native"))
                .Select(asset => Path.Combine(cache, $"{package}", asset.Name)));
        }

        static List<JsonProperty> Assets(JsonProperty library, string kind) =>
            library.Value.TryGetProperty(kind, out var assets) ? [.. assets.EnumerateObject()] : [];
    }
}
