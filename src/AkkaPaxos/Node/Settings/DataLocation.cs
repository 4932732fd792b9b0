using System.Reflection;

namespace AkkaPaxos.Node;

/// <summary>The values of <c>akkapaxos.storage</c>.</summary>
internal enum StorageMode
{
    Auto,
    Own,
    Host,
    TakeOver,
}

/// <summary>Resolves relative data directories. Windows starts a service in System32, which is no place for its data.</summary>
internal static class DataLocation
{
    /// <summary>The parent of the default data directories.</summary>
    public static string DefaultParent => Resolve("data");

    public static string DefaultFor(Consensus.NodeId node) => Path.Combine(DefaultParent, $"node-{node}");

    public static string Resolve(string path) => !OperatingSystem.IsWindows() ? path
        : Resolve(path, Environment.CurrentDirectory, Environment.SystemDirectory, Path.Combine(
            Environment.GetFolderPath(Environment.SpecialFolder.CommonApplicationData),
            Assembly.GetEntryAssembly()?.GetName().Name ?? "AkkaPaxos"));

    /// <summary>Data that an earlier release has put below the system directory stays there.</summary>
    internal static string Resolve(string path, string workingDirectory, string systemDirectory, string applicationData)
    {
        var separator = Path.DirectorySeparatorChar;
        if (Path.IsPathRooted(path)
            || !$"{workingDirectory}{separator}".StartsWith($"{systemDirectory}{separator}", StringComparison.OrdinalIgnoreCase))
            return path;
        var (before, now) = (Path.GetFullPath(path, workingDirectory), Path.GetFullPath(path, applicationData));
        return Directory.Exists(before) && !Directory.Exists(now) ? before : now;
    }
}
