using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Nodes;
using AkkaPaxos.Cli;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>
/// A base for tests with node processes: a temporary directory, a loopback address for each cluster, and generous timeouts. Nodes run the
/// JIT build on direct links and the log journal. A test that the difference can affect has a second trait <c>Area</c>: the parts
/// <c>sql</c> and <c>remoting</c> repeat it on the SQL journal and Akka remoting, and <c>native</c> on the native program.
/// </summary>
public abstract class RealProcesses : IDisposable
{
    protected static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private static int _addresses;

    /// <summary>The executable that nodes run, if it is the native program; otherwise null.</summary>
    internal static string? NativeProgram { get; } =
        Environment.GetEnvironmentVariable("AKKAPAXOS_PROGRAM") is var program && File.Exists(program) ? program : null;

    protected string Folder { get; } = Directory.CreateTempSubdirectory("akkapaxos-").FullName;

    /// <summary>Whether nodes use direct links and the log journal. AKKAPAXOS_STACK=sql selects Akka remoting and SQLite.</summary>
    protected static bool IsLinked { get; } = Environment.GetEnvironmentVariable("AKKAPAXOS_STACK") != "sql";

    /// <summary>What the nodes keep their journal in.</summary>
    protected static string Journal => IsLinked ? "log" : "sql";

    /// <summary>The settings of the pair. A node writes its log's files in full before it uses them, so they are small here.</summary>
    protected static IReadOnlyList<string> Pair =>
        IsLinked ? [.. LocalCluster.Fast, "akkapaxos.journal-log.segment-bytes=4 MiB"] : LocalCluster.Sql;

    protected LocalCluster Cluster(int size, params string[] settings) => Cluster([.. Enumerable.Repeat(OwnAddress(), size)], settings);

    protected LocalCluster Cluster(IReadOnlyList<LocalHost> hosts, params string[] settings) => new(hosts, Folder, [.. Pair, .. settings]);

    /// <summary>
    /// An address of this machine that no other cluster of these tests has, now or while another run of them goes on: so nobody else can
    /// have a node's port when it is started again.
    /// </summary>
    protected static LocalHost OwnAddress() =>
        new($"127.{64 + (Environment.ProcessId / 250 % 128)}.{Environment.ProcessId % 250}."
            + $"{1 + (Interlocked.Increment(ref _addresses) % 250)}", []);

    /// <summary>Waits until <paramref name="condition"/> holds.</summary>
    protected static Task Until(string otherwise, Func<Task<bool>> condition) => Until(() => otherwise, condition);

    /// <summary>Waits until <paramref name="condition"/> holds; what to say where it does not is asked for only then.</summary>
    protected static async Task Until(Func<string> otherwise, Func<Task<bool>> condition)
    {
        for (var waited = Stopwatch.StartNew(); !await condition(); await Task.Delay(50))
            if (waited.Elapsed > Patience) Assert.Fail(otherwise());
    }

    /// <summary>The end of a node's log for a failure message, long enough for the stack trace of a crash.</summary>
    protected static string LogTail(LocalNode node) =>
        $"node {node.Id} {(node.IsRunning ? "is running" : "has exited")}; its log ends with:\n"
        + string.Join('\n', File.ReadLines(node.LogFile).TakeLast(80));

    /// <summary>Waits until a node says that it is healthy: that the store can be read through it.</summary>
    protected static Task IsHealthy(LocalNode node) => Says(node, "/health");

    /// <summary>Waits until a node says that it is ready: that the next one may be stopped.</summary>
    protected static Task IsReady(LocalNode node) => Says(node, "/readyz");

    private static Task Says(LocalNode node, string path) =>
        Until(() => $"node {node.Id} does not say 200 at {path}: {LogTail(node)}", async () =>
    {
        try
        {
            using var response = await node.Http.GetAsync(path);
            return response.IsSuccessStatusCode;
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
        {
            return false; // it is starting
        }
    });

    /// <summary>Waits until a node has it that another one votes, with the disk that it has now.</summary>
    protected static Task Votes(LocalNode node, LocalNode by) =>
        Until(() => $"node {node.Id} does not vote again: {LogTail(node)}", async () =>
    {
        try
        {
            var own = JsonNode.Parse(await node.Http.GetStringAsync("/status"))!;
            var peer = JsonNode.Parse(await by.Http.GetStringAsync("/status"))!["peers"]!.AsArray()
                .Single(p => (int)p!["node"]! == node.Id)!;
            return own["problem"] is null && !$"{own["notReady"]}".Contains("membership change", StringComparison.Ordinal)
                && !$"{own["notReady"]}".Contains("is a learner", StringComparison.Ordinal) // the peer may learn of the promotion first
                && (bool)peer["votes"]! && $"{peer["disk"]}" == $"{own["disk"]}";
        }
        catch (HttpRequestException)
        {
            return false; // it is starting
        }
    });

    /// <summary>Whether a node takes another for reachable.</summary>
    protected static Task<bool> Reaches(LocalNode one, LocalNode other) => Says(one, other, "reachable");

    /// <summary>Whether a node's messages to another go by direct links.</summary>
    protected static Task<bool> Linked(LocalNode one, LocalNode other) => Says(one, other, "linked");

    /// <summary>Whether the gossip of a node has another as a member that it reaches.</summary>
    protected static Task<bool> InCluster(LocalNode one, LocalNode other) => Says(one, other, "inCluster");

    /// <summary>
    /// Waits until the gossip of every node has every node as one that it reaches: they are in one Akka cluster, none in one of its own.
    /// </summary>
    protected static async Task AllInOneCluster(LocalCluster cluster)
    {
        foreach (var one in cluster.Nodes)
            foreach (var other in cluster.Nodes)
                await Until($"node {one.Id} is in no cluster with node {other.Id}: {LogTail(one)}", () => InCluster(one, other));
    }

    /// <summary>Sends a node's process a signal: <c>STOP</c>, <c>CONT</c>.</summary>
    protected static void Signal(LocalNode node, string signal) => Signal([node], signal);

    /// <summary>Sends the processes of several nodes a signal, all at once.</summary>
    protected static void Signal(IEnumerable<LocalNode> nodes, string signal) => Programs.Signal(signal, nodes.Select(n => n.Process!.Id));

    private static async Task<bool> Says(LocalNode one, LocalNode other, string what)
    {
        try
        {
            using var patience = new CancellationTokenSource(Patience);
            using var status = JsonDocument.Parse(await one.Http.GetStringAsync("/status", patience.Token));
            return status.RootElement.GetProperty("peers").EnumerateArray()
                .Single(p => p.GetProperty("node").GetInt32() == other.Id).GetProperty(what).GetBoolean();
        }
        catch (HttpRequestException)
        {
            return false; // it is starting
        }
    }

    public void Dispose()
    {
        TestLogs.KeepAndDelete(Folder);
        GC.SuppressFinalize(this);
    }
}
