using System.Globalization;
using System.Runtime.InteropServices;
using AkkaPaxos.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Win32.SafeHandles;

namespace AkkaPaxos.Hosting;

/// <summary>
/// Keeps the node's writes from waking the host's file watcher. To reload appsettings.json, .NET watches the whole content root, and the
/// default data directory lies below it.
/// </summary>
/// <remarks>
/// .NET cannot exclude a directory, and replacing the host's file provider would end its other watches. Linux has one inotify watch per
/// directory, so this class removes just those of the data directory. The watcher treats that like a deleted directory.
/// </remarks>
internal static class ContentRootWatcher
{
    private const int CloseOnExec = 0x80000, Modify = 2; // IN_CLOEXEC, IN_MODIFY

    // The watcher adds a new directory asynchronously. Later subdirectories escape it, because their parent is no longer watched.
    private static readonly TimeSpan Delay = TimeSpan.FromSeconds(1);

    public static async Task ExcludeDataDirectoryAsync(PaxosNode node, IServiceProvider services)
    {
        if (!OperatingSystem.IsLinux() || services.GetService<IHostEnvironment>() is not { } host) return;
        var data = Path.GetFullPath(node.Settings.DataDirectory).TrimEnd('/');
        if (node.Settings.IsInMemory || !data.StartsWith($"{host.ContentRootPath.TrimEnd('/')}/", StringComparison.Ordinal)) return;
        await Task.Delay(Delay).ConfigureAwait(false);
        try
        {
            RemoveWatches([data, .. Directory.EnumerateDirectories(data, "*", SearchOption.AllDirectories)]);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The watches cost only CPU time.
        }
    }

    private static void RemoveWatches(IEnumerable<string> directories)
    {
        // Watches of our own reveal how the kernel names these directories. On overlay file systems stat names them differently.
        using var own = new SafeFileHandle(inotify_init1(CloseOnExec), ownsHandle: true);
        if (own.IsInvalid) return;
        var ownDescriptor = (int)own.DangerousGetHandle();
        foreach (var directory in directories) _ = inotify_add_watch(ownDescriptor, directory, Modify);
        var inodes = WatchesOf(ownDescriptor).Select(watch => watch.Inode).ToHashSet();
        foreach (var file in new DirectoryInfo("/proc/self/fd").GetFileSystemInfos().Where(file => file.LinkTarget == "anon_inode:inotify"))
        {
            var descriptor = int.Parse(file.Name, CultureInfo.InvariantCulture);
            foreach (var watch in WatchesOf(descriptor).Where(watch => inodes.Contains(watch.Inode)))
                _ = inotify_rm_watch(descriptor, watch.Id);
        }
    }

    // proc_pid_fdinfo(5): "inotify wd:3 ino:9e7e sdev:800013 mask:800afce ...".
    private static IEnumerable<(int Id, string Inode)> WatchesOf(int descriptor) =>
        from line in File.ReadAllLines($"/proc/self/fdinfo/{descriptor}")
        where line.StartsWith("inotify wd:", StringComparison.Ordinal)
        let fields = line.Split(' ')
        select (Convert.ToInt32(fields[1]["wd:".Length..], 16), $"{fields[2]} {fields[3]}");

    [DllImport("libc", ExactSpelling = true)]
    private static extern int inotify_init1(int flags);

    [DllImport("libc", ExactSpelling = true)]
    private static extern int inotify_add_watch(int descriptor, [MarshalAs(UnmanagedType.LPUTF8Str)] string path, int mask);

    [DllImport("libc", ExactSpelling = true)]
    private static extern int inotify_rm_watch(int descriptor, int watch);
}
