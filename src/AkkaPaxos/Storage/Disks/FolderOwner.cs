using System.ComponentModel;
using System.Diagnostics;
using AkkaPaxos.Journal;

namespace AkkaPaxos.Node;

/// <summary>
/// Gives the files that root writes in a data directory to that directory's owner, or, for a new directory, to the owner of its nearest
/// existing ancestor. A node that runs as a service user could not open them otherwise.
/// </summary>
internal sealed class FolderOwner
{
    private readonly string _existing;
    private readonly string? _firstCreated;

    /// <summary>Notes which part of a path exists before the command writes there.</summary>
    public FolderOwner(string folder)
    {
        _existing = Path.TrimEndingDirectorySeparator(Path.GetFullPath(folder));
        while (!Directory.Exists(_existing) && Path.GetDirectoryName(_existing) is { } parent)
            (_firstCreated, _existing) = (Path.GetFileName(_existing), parent);
    }

    /// <summary>Changes the owner of root's files. It does nothing unless this process runs as root on Linux.</summary>
    /// <returns>A line about who owns the files; null if this process is not root.</returns>
    public string? HandOver()
    {
        if (!OperatingSystem.IsLinux() || !Environment.IsPrivilegedProcess) return null;
        const string Advice = "if the node runs as another user, change their owner with chown -R";
        var names = _firstCreated is not null ? [_firstCreated]
            : Directory.GetFileSystemEntries(_existing).Where(IsOfNode).Select(entry => Path.GetFileName(entry));
        // .NET has no API for owners, and chown walks a tree without following links that its owner may swap in meanwhile.
        var chown = new ProcessStartInfo("chown", ["-R", "-P", "--changes", "--from=0", "--reference=.", "--", .. names])
        {
            WorkingDirectory = _existing,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        try
        {
            var run = Process.RunAndCaptureText(chown);
            return run.ExitStatus.ExitCode != 0 ? $"the files belong to root ({run.StandardError.Split('\n')[0]}): {Advice}"
                : run.StandardOutput.Length > 0 ? $"the files belong to the owner of {_existing}" : $"the files belong to root: {Advice}";
        }
        catch (Win32Exception)
        {
            return $"the files belong to root because chown cannot be started: {Advice}";
        }
    }

    // A mistyped path may name a directory with other files, which must keep their owner.
    private static bool IsOfNode(string entry) =>
        Path.GetFileName(entry) is var name && name == "log" ? DiskFolder.HasSegments(entry) : DataFolder.IsOwnEntry(name);
}
