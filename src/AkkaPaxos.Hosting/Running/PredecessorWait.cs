using System.Diagnostics;
using AkkaPaxos.Node;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Hosting;

/// <summary>
/// Waits until another process has released the data directory, and with it the node's ports. IIS and App Service start the new process
/// before they stop the old one, and do not start it again if it fails.
/// </summary>
internal static class PredecessorWait
{
    /// <summary>IIS gives the old process 90 s to stop, and the new one 120 s to start.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(100);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <exception cref="Akka.Configuration.ConfigurationException">The directory is still in use.</exception>
    public static void Run(NodeSettings node, TimeSpan timeout, ILogger log, CancellationToken stopping)
    {
        var folder = Path.GetFullPath(node.DataDirectory);
        if (node.IsInMemory || !FolderLock.IsHeldElsewhere(node)) return;
        log.LogWarning("{Directory} is in use{Holder}; waiting up to {Seconds} s for that process to stop, as in an overlapped recycle",
            folder, FolderLock.Holder(folder), timeout.TotalSeconds);
        for (var elapsed = Stopwatch.StartNew(); FolderLock.IsHeldElsewhere(node);)
        {
            if (elapsed.Elapsed < timeout && !stopping.WaitHandle.WaitOne(PollInterval)) continue;
            // A claim may be for another service's journal, which only the node's start finds out.
            if (stopping.IsCancellationRequested || FolderLock.FindClaims(node) is []) throw FolderLock.InUse(folder);
            return;
        }
    }
}
