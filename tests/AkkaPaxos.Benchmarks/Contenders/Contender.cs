using System.Diagnostics;
using System.Net.Http.Json;
using AkkaPaxos.Cli;
using AkkaPaxos.Gateway;
using Google.Protobuf;

namespace AkkaPaxos.Benchmarks;

/// <summary>What takes part in a comparison.</summary>
/// <param name="Name">As <c>--only</c> takes it.</param>
/// <param name="Missing">Null, or in one line why it cannot be run here and what to install.</param>
/// <param name="Create">A new cluster of it, not started.</param>
internal sealed record Entry(string Name, string? Missing, Func<Contender> Create);

/// <summary>A cluster that is measured.</summary>
internal abstract class Contender : IRunningSystem, IAsyncDisposable
{
    /// <summary>For a cluster to start, or to take a write.</summary>
    protected static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly List<Process> _processes = [];

    /// <summary>What of it is durable when a write is acknowledged, and how that is known.</summary>
    public string Durability { get; protected set; } = "";

    /// <summary>Whose allocations <see cref="Figures.AllocatedBytes"/> has.</summary>
    public virtual string Allocations => "client";

    /// <summary>The nodes' processes.</summary>
    public IReadOnlyList<Process> Processes => _processes;

    /// <summary>Starts it and returns when it has taken a write.</summary>
    /// <param name="folder">An empty folder for data and logs.</param>
    /// <param name="nodes">How many nodes.</param>
    public abstract Task Start(string folder, int nodes, CancellationToken cancel);

    /// <summary>Warms up and measures.</summary>
    public abstract Task<Figures> Measure(Work work, CancellationToken cancel);

    /// <summary>How often it synced while it was measured, where it tells.</summary>
    public string? Evidence { get; protected set; }

    /// <summary>Finds out <see cref="Evidence"/>.</summary>
    public virtual Task Look(CancellationToken cancel) => Task.CompletedTask;

    /// <summary>
    /// Ends the leader with SIGKILL under the load of 16 writers, and tells how long none of them was answered; null where that is not
    /// measured.
    /// </summary>
    public virtual Task<TimeSpan?> LongestGap(Work work, CancellationToken cancel) => Task.FromResult<TimeSpan?>(null);

    /// <summary>A process that goes when this contender does, or when the program does.</summary>
    protected Process Own(Process process)
    {
        Started.Add(process);
        _processes.Add(process);
        return process;
    }

    /// <summary>Waits until one of the nodes of the akkapaxos program leads.</summary>
    /// <returns>The leader, the first node's report, and a description of what is durable.</returns>
    protected static async Task<(LocalNode Leader, NodeReport Report, string Durability)> Inspect(LocalCluster cluster,
        CancellationToken cancel)
    {
        var leader = await cluster.WaitForLeader(Patience, cancel);
        var reports = await Task.WhenAll(cluster.Nodes.Select(async n => (await n.Http.GetFromJsonAsync<NodeReport>("/status", cancel))!));
        return (leader, reports[0], $"AkkaPaxos: {BenchDurability.Of(reports).Text} (from /status: {reports[0].Durability?.Detail})");
    }

    /// <summary>Waits until the nodes have finished the work that a load left behind, or until <paramref name="deadline"/>.</summary>
    public Task Settle(TimeSpan deadline, CancellationToken cancel) => ProcessClock.SettleAsync(_processes, deadline, cancel);

    /// <summary>The mean resident memory of the nodes, in bytes.</summary>
    public double ResidentBytes() => _processes.Average(p =>
    {
        p.Refresh();
        return p.WorkingSet64;
    });

    /// <summary>The mean of the nodes' resident memory that is not pages of files, which processes share and the system can drop.</summary>
    public double PrivateBytes() => _processes.Average(p =>
        1024 * long.Parse(File.ReadLines($"/proc/{p.Id}/status").First(line => line.StartsWith("RssAnon:", StringComparison.Ordinal))
            .Split(' ', '\t').Where(word => word.Length > 0).ElementAt(1), System.Globalization.CultureInfo.InvariantCulture));

    /// <summary>The most resident memory that any node has had since its start, in bytes.</summary>
    public long PeakResidentBytes() => _processes.Max(p =>
    {
        p.Refresh();
        return p.PeakWorkingSet64;
    });

    /// <summary>Ends a node with SIGKILL.</summary>
    public void Kill(Process process)
    {
        Started.Kill(process);
        _processes.Remove(process);
    }

    /// <summary>The CPU time that the nodes have used so far.</summary>
    public TimeSpan Cpu() => ProcessClock.Read(_processes);

    public virtual ValueTask DisposeAsync()
    {
        foreach (var process in _processes) Started.Kill(process);
        _processes.Clear();
        return ValueTask.CompletedTask;
    }
}

/// <summary>A contender whose clients run in this process.</summary>
internal abstract class ClientContender : Contender
{
    private const int WatchersOfOne = 1000, IdleWatchers = 10_000;
    private ByteString[] _keys = [];
    private int _filled;

    /// <summary>Writes a key, as a caller.</summary>
    protected abstract Task Put(int client, ByteString key, ByteString value, CancellationToken cancel);

    /// <summary>Reads a key, linearizably.</summary>
    protected abstract Task Get(int client, ByteString key, CancellationToken cancel);

    /// <summary>Makes ready for so many callers.</summary>
    protected virtual Task Connect(int clients, CancellationToken cancel) => Task.CompletedTask;

    /// <summary>Has each key watched, until what is returned is disposed.</summary>
    protected virtual Task<IAsyncDisposable> Watch(IReadOnlyList<ByteString> keys, CancellationToken cancel) =>
        throw new NotSupportedException("watchers require --grpc");

    /// <summary>Bytes that the nodes have allocated, where they tell.</summary>
    protected virtual Task<long> AllocatedByNodes(CancellationToken cancel) => Task.FromResult(0L);

    /// <summary>Makes keys that a Put needs before it.</summary>
    protected virtual Task Create(IReadOnlyList<ByteString> keys, CancellationToken cancel) => Task.CompletedTask;

    /// <inheritdoc/>
    public override async Task<Figures> Measure(Work work, CancellationToken cancel)
    {
        var operation = await Prepare(work, cancel);
        await using var watchers = work.Op switch
        {
            "put-watched" => await Watch([.. Enumerable.Repeat(_keys[0], WatchersOfOne)], cancel),
            "put-idle" => await Watch([.. Enumerable.Range(0, IdleWatchers).Select(i => ByteString.CopyFromUtf8($"idle-{i}"))], cancel),
            _ => null,
        };
        if (work.WarmUp > 0) await ClosedLoop.Run(work.Clients, work.Keys, work.WarmUp, operation, cancel);
        var (before, cpu) = (GC.GetTotalAllocatedBytes() + await AllocatedByNodes(cancel), Cpu());
        var run = await ClosedLoop.Run(work.Clients, work.Keys, work.Seconds, operation, cancel);
        cpu = Cpu() - cpu;
        return Figures.Of(work, run, GC.GetTotalAllocatedBytes() + await AllocatedByNodes(cancel) - before, cpu);
    }

    /// <inheritdoc/>
    public override async Task<TimeSpan?> LongestGap(Work work, CancellationToken cancel)
    {
        var operation = await Prepare(work, cancel);
        var (gate, last, longest) = (new Lock(), TimeSpan.Zero, TimeSpan.Zero);
        var clock = Stopwatch.StartNew();
        var writing = ClosedLoop.Run(work.Clients, work.Keys, work.Seconds, async (client, key, stop) =>
        {
            // What a lost leader owes is not waited for.
            using var soon = CancellationTokenSource.CreateLinkedTokenSource(stop);
            soon.CancelAfter(CallPatience);
            await operation(client, key, soon.Token);
            lock (gate)
            {
                var now = clock.Elapsed;
                if (last > TimeSpan.Zero && now - last > longest) longest = now - last;
                last = now;
            }
        }, cancel);
        await Task.Delay(TimeSpan.FromSeconds(1), cancel);
        await KillLeader(cancel);
        await writing;
        lock (gate) return Max(longest, clock.Elapsed - last);
    }

    /// <summary>
    /// After how long a call that is not answered is made anew, at another node, while leaders are killed; the client's own ways where it
    /// has such.
    /// </summary>
    protected virtual TimeSpan CallPatience => Timeout.InfiniteTimeSpan;

    /// <summary>Ends the leader's process.</summary>
    protected abstract Task KillLeader(CancellationToken cancel);

    /// <summary>Tries something until it works: a cluster that has just started refuses for a while.</summary>
    protected static async Task UntilDone(string what, Func<CancellationToken, Task> attempt, CancellationToken cancel)
    {
        for (var clock = Stopwatch.StartNew(); ;)
        {
            try
            {
                using var soon = CancellationTokenSource.CreateLinkedTokenSource(cancel);
                soon.CancelAfter(TimeSpan.FromSeconds(2));
                await attempt(soon.Token);
                return;
            }
            catch (Exception e) when (!cancel.IsCancellationRequested)
            {
                if (clock.Elapsed > Patience) throw new TimeoutException($"{what} within {Patience.TotalSeconds:0} s: {e.Message}");
                await Task.Delay(50, cancel);
            }
        }
    }

    private async Task<Func<int, int, CancellationToken, Task>> Prepare(Work work, CancellationToken cancel)
    {
        await Connect(work.Clients, cancel);
        if (_keys.Length != work.Keys)
        {
            _keys = [.. Enumerable.Range(0, work.Keys).Select(i => ByteString.CopyFromUtf8($"bench-{i:00000000}"))];
            await Create(_keys, cancel);
        }
        var bytes = new byte[work.ValueSize];
        new Random(1).NextBytes(bytes);
        var value = UnsafeByteOperations.UnsafeWrap(bytes);
        if (work.Op != "get") return (client, key, stop) => Put(client, _keys[key], value, stop);
        if (_filled != work.Keys)
        {
            // Callers as many as the measurement's: more need not be connected.
            var next = -1;
            await Task.WhenAll(Enumerable.Range(0, work.Clients).Select(client => Task.Run(async () =>
            {
                for (int key; (key = Interlocked.Increment(ref next)) < work.Keys;) await Put(client, _keys[key], value, cancel);
            }, cancel)));
            _filled = work.Keys;
        }
        return (client, key, stop) => Get(client, _keys[key], stop);
    }

    private static TimeSpan Max(TimeSpan a, TimeSpan b) => a > b ? a : b;
}
