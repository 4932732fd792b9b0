using Xunit;

namespace AkkaPaxos.Testing;

/// <summary>File systems in memory of a size of one's own, mounted at folders of this machine; gone with this object.</summary>
public sealed class SmallDisks : IDisposable
{
    private readonly List<string> _mounted = [];

    /// <summary>Mounts one at a folder, which must be there.</summary>
    /// <exception cref="InvalidOperationException">It was not possible; the message has the command's words.</exception>
    public void Mount(string folder, string size)
    {
        Programs.RunUtility("mount", "-t", "tmpfs", "-o", $"size={size}", "tmpfs", folder);
        _mounted.Add(folder);
    }

    /// <summary>Gives all of them another size; what is in them stays.</summary>
    public void Resize(string size)
    {
        foreach (var folder in _mounted) Programs.RunUtility("mount", "-o", $"remount,size={size}", folder);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        // A node that has just ended may still have a file open.
        foreach (var folder in _mounted) Programs.RunUtility("umount", "-l", folder);
        _mounted.Clear();
    }

    /// <summary>Why mounting is not possible here; null where it is.</summary>
    public static string? WhyNotPermitted()
    {
        if (!OperatingSystem.IsLinux()) return "small disks are Linux's tmpfs";
        var folder = Directory.CreateTempSubdirectory("akkapaxos-mount-");
        try
        {
            using var disks = new SmallDisks();
            disks.Mount(folder.FullName, "1m");
            return null;
        }
        catch (Exception e) when (e is InvalidOperationException or System.ComponentModel.Win32Exception)
        {
            return $"file systems cannot be mounted here: {e.Message}";
        }
        finally
        {
            folder.Delete();
        }
    }
}

/// <summary>A test that needs <see cref="SmallDisks"/>.</summary>
public sealed class FactWhereMountingIsPermittedAttribute : FactAttribute
{
    private static readonly Lazy<string?> WhyNot = new(SmallDisks.WhyNotPermitted);

    /// <summary>Skips the test if file systems cannot be mounted.</summary>
    public FactWhereMountingIsPermittedAttribute() => Skip = WhyNot.Value;
}
