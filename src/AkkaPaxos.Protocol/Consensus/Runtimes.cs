using System.Collections.Concurrent;
using System.Runtime.InteropServices;

namespace AkkaPaxos.Consensus;

/// <summary>The major version of .NET and the platform, in the form of hellos and journals. 0 means that it was not recorded.</summary>
internal readonly record struct RuntimeId(uint Value)
{
    private static readonly string[] Systems = ["another system", "Linux", "Linux with musl", "Windows", "macOS"];

    public static RuntimeId Own { get; } =
        new((uint)(Environment.Version.Major << 16 | OwnSystem() << 8 | (int)RuntimeInformation.ProcessArchitecture));

    public override string ToString() =>
        $".NET {Value >> 16} on {Systems.ElementAtOrDefault((byte)(Value >> 8)) ?? Systems[0]}, {(Architecture)(byte)Value}";

    private static int OwnSystem()
    {
        if (OperatingSystem.IsLinux()) return RuntimeInformation.RuntimeIdentifier.Contains("musl", StringComparison.Ordinal) ? 2 : 1;
        if (OperatingSystem.IsWindows()) return 3;
        return OperatingSystem.IsMacOS() ? 4 : 0;
    }
}

/// <summary>
/// The runtimes that execute a group's log. They are part of a handler's logic: if they differ, a divergence is no sign of a bad disk, and
/// the majority need not be right. Thread-safe.
/// </summary>
internal sealed class Runtimes(Membership membership)
{
    private readonly ConcurrentDictionary<NodeId, RuntimeId> _peers = new();
    private volatile string? _ofLog;

    /// <summary>How this node's runtime differs from a member's or its log's; null if it does not.</summary>
    public string? Difference =>
        membership.Latest.Ids.Where(node => _peers.GetValueOrDefault(node) is { Value: > 0 } other && other != RuntimeId.Own)
            .Select(node => $"this node runs {RuntimeId.Own}, and node {node} runs {_peers[node]}").FirstOrDefault() ?? OfLog;

    /// <summary>How this node's runtime differs from that of its previous start; null if it does not.</summary>
    public string? OfLog => _ofLog;

    public void RecordPeer(NodeId node, RuntimeId runtime) => _peers[node] = runtime;

    public void RecordPreviousStart(RuntimeId runtime)
    {
        if (runtime == RuntimeId.Own) return;
        _ofLog = $"this node runs {RuntimeId.Own}, and its log was executed "
            + (runtime.Value > 0 ? $"by {runtime}" : "by an earlier release, perhaps on another runtime");
    }
}
