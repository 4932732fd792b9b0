using System.ComponentModel;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>
/// A small ext4 file system in a file, mounted at a folder of this machine, that can be made to hang: whoever writes to it then waits, and
/// no signal wakes him. Gone with this object.
/// </summary>
internal sealed class FrozenDisk : IDisposable
{
    // What is frozen cannot be killed, so it thaws also where this process ends first.
    private static readonly TimeSpan AtMost = TimeSpan.FromSeconds(60);

    private readonly string _image;
    private readonly string _folder;
    private ChildProcess? _thaw;

    /// <summary>Mounts one at a folder, which must be there.</summary>
    /// <exception cref="InvalidOperationException">It was not possible; the message has the command's words.</exception>
    public FrozenDisk(string folder, string image)
    {
        (_folder, _image) = (folder, image);
        using (var file = File.Create(image)) file.SetLength(64 << 20);
        Programs.RunUtility("mkfs.ext4", "-q", "-F", image);
        Programs.RunUtility("mount", "-o", "loop", image, folder);
    }

    /// <summary>From now on it hangs.</summary>
    public void Freeze()
    {
        _thaw = Programs.Start(".", ["/bin/sh", "-c", $"sleep {AtMost.TotalSeconds:0}; exec fsfreeze -u \"$0\" 2>/dev/null", _folder]);
        Programs.RunUtility("fsfreeze", "-f", _folder);
    }

    /// <summary>It goes on.</summary>
    public void Thaw()
    {
        if (_thaw is null) return;
        // On a slow machine the watchdog has thawed it already.
        if (!_thaw.Process.HasExited) Programs.RunUtility("fsfreeze", "-u", _folder);
        _thaw.Dispose();
        _thaw = null;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        Thaw();
        Programs.RunUtility("umount", "-l", _folder); // a node that has just ended may still have a file open
        File.Delete(_image);
    }

    /// <summary>Why one cannot be made here; null where it can.</summary>
    public static string? WhyNotPermitted()
    {
        if (!OperatingSystem.IsLinux()) return "a disk that hangs is made by Linux's fsfreeze";
        var folder = Directory.CreateTempSubdirectory("akkapaxos-mount-");
        try
        {
            using var disk = new FrozenDisk(folder.CreateSubdirectory("disk").FullName, Path.Combine(folder.FullName, "image"));
            disk.Freeze();
            disk.Thaw();
            return null;
        }
        catch (Exception e) when (e is InvalidOperationException or Win32Exception)
        {
            return $"a disk that hangs cannot be made here: {e.Message}";
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}

/// <summary>A test that needs a <see cref="FrozenDisk"/>.</summary>
internal sealed class FactWhereDisksCanHangAttribute : FactAttribute
{
    private static readonly Lazy<string?> WhyNot = new(FrozenDisk.WhyNotPermitted);

    public FactWhereDisksCanHangAttribute() => Skip = WhyNot.Value;
}
