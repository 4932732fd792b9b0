using System.Text.Json.Serialization;

namespace AkkaPaxos.Gateway;

/// <summary>
/// The response of <c>GET /resources</c>: the cumulative resource usage of the node's process. Subtract two responses to get the usage
/// between them.
/// </summary>
/// <param name="Node">The node.</param>
/// <param name="CpuSeconds">CPU time, summed over all cores.</param>
/// <param name="AllocatedBytes">Bytes of managed memory that were allocated.</param>
/// <param name="ContextSwitches">Context switches of the live threads; 0 if the system does not report them (Linux does).</param>
/// <param name="LinkMessages">Messages that the node sent by direct links.</param>
/// <param name="LinkBytes">Bytes of these messages.</param>
/// <param name="JournalCommits">
/// The number of journal syncs; null unless <c>akkapaxos.journal = log</c>.
/// </param>
/// <param name="Collections">The number of garbage collections of generations 0, 1 and 2.</param>
/// <param name="PausedSeconds">How long garbage collection paused all threads.</param>
internal sealed record ResourceReport(
    int Node, double CpuSeconds, long AllocatedBytes, long ContextSwitches, long LinkMessages, long LinkBytes,
    long? JournalCommits, IReadOnlyList<long> Collections,
    double PausedSeconds)
{
    /// <summary>The number of groups that are idle and have suspended their heartbeats right now.</summary>
    public int QuiescentGroups { get; init; }

    /// <summary>Messages that the node sent by Akka remoting. Only the nodes of a comparison count them.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long RemotingMessages { get; init; }

    /// <summary>The bytes of <see cref="RemotingMessages"/>, without their envelopes.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long RemotingBytes { get; init; }

    /// <summary>This process's resource usage.</summary>
    /// <param name="node">The node that the process runs; 0: none.</param>
    /// <param name="linkMessages">Messages by direct links.</param>
    /// <param name="linkBytes">Bytes of these messages.</param>
    /// <param name="journalCommits">Commits of the node's journal; null: not known.</param>
    public static ResourceReport OfThisProcess(int node, long linkMessages, long linkBytes, long? journalCommits) => new(
        node, Environment.CpuUsage.TotalTime.TotalSeconds, GC.GetTotalAllocatedBytes(), Switches(), linkMessages,
        linkBytes, journalCommits, Collected(),
        GC.GetTotalPauseDuration().TotalSeconds);

    // The runtime counts a collection with those of each younger generation as well.
    private static long[] Collected() =>
        [.. Enumerable.Range(0, GC.MaxGeneration + 1)
            .Select(g => (long)GC.CollectionCount(g) - (g < GC.MaxGeneration ? GC.CollectionCount(g + 1) : 0))];

    private static long Switches()
    {
        const string Threads = "/proc/self/task";
        if (!Directory.Exists(Threads)) return 0;
        var sum = 0L;
        foreach (var thread in Directory.GetDirectories(Threads))
        {
            try
            {
                foreach (var line in File.ReadLines($"{thread}/status"))
                    if (line.Contains("ctxt_switches", StringComparison.Ordinal)) sum += long.Parse(line.AsSpan(line.IndexOf(':') + 1));
            }
            catch (IOException)
            {
                // The thread has ended meanwhile.
            }
        }
        return sum;
    }
}
