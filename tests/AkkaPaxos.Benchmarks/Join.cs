using System.Diagnostics;
using System.Globalization;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Cli;
using AkkaPaxos.Client;
using AkkaPaxos.Kv;
using Google.Protobuf;
using Spectre.Console;

namespace AkkaPaxos.Benchmarks;

/// <summary>
/// A large state on the move: a node is added to three that have one, while writes go on. What that costs the writes, and how much memory
/// each node takes at most while the state is fetched, saved, taken out and read back, beside the state's own size.
/// </summary>
internal sealed class Join(Options options, int megabytes) : IDisposable
{
    private const int ValueBytes = 16 << 10; // of what fills the state
    private const int Writers = 16;
    private const int Near = 64; // slots: caught up
    private static readonly TimeSpan Think = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(10);

    // The one that is added would have a machine of its own: here it gets what the others leave of the processor.
    private static readonly LocalHost[] Hosts =
        [LocalHost.Loopback, LocalHost.Loopback, LocalHost.Loopback, LocalHost.Loopback with { CommandPrefix = ["nice", "-n", "19"] }];

    private readonly LocalCluster _cluster = new(Hosts, options.Directory, options.Set);
    private readonly Table _memory = new Table().Border(TableBorder.Ascii)
        .AddColumns("peak memory, MiB", "node 1", "node 2", "node 3", "node 4", "maximum / state size");
    private readonly Lock _lock = new();
    private Latencies _latencies = new(); // of the writes since they were last taken
    private PaxosClient _client = null!; // Run starts it

    private IReadOnlyList<LocalNode> Nodes => _cluster.Nodes;

    private LocalNode Added => Nodes[3];

    /// <summary>Runs all of it, and prints.</summary>
    public async Task Run(TextWriter to, CancellationToken cancel)
    {
        foreach (var node in Nodes.Take(3)) // they found the cluster without the fourth
            File.WriteAllLines(node.ConfigFile,
                File.ReadAllLines(node.ConfigFile).Where(line => !line.Contains("{ id = 4", StringComparison.Ordinal)));
        foreach (var node in Nodes.Take(3)) Start(node);
        await _cluster.WaitForLeader(Patience, cancel);
        var links = options.Set.Contains("akkapaxos.links=akka") ? "akka" : "direct";
        using var system = ActorSystem.Create("bench",
            ConfigurationFactory.ParseString($"akka {{ loglevel = OFF, stdout-loglevel = OFF }}\nakkapaxos.links = {links}")
            .WithFallback(PaxosClient.DefaultConfig()));
        _client = new PaxosClient(system, [.. Nodes.Take(3).Select(n => n.Address)]);
        await Fill(cancel);
        await Task.Delay(TimeSpan.FromSeconds(3), cancel); // the last snapshots of it
        Remember("state loaded", reset: true);

        using var over = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var writing = Write(over.Token);
        await Task.Delay(TimeSpan.FromSeconds(options.WarmUp), cancel);
        Take();
        await Task.Delay(TimeSpan.FromSeconds(options.Seconds), cancel);
        var before = Take();
        await Change("add", new JsonObject { ["ID"] = "4", ["peerURLs"] = new JsonArray(Added.Address), ["isLearner"] = true }, cancel);
        Start(Added);
        var clock = Stopwatch.StartNew();
        await UntilNear(Added, writing, cancel);
        var (took, meanwhile) = (clock.Elapsed, Take());
        Remember("a fourth node fetches the state", reset: true);
        await Task.Delay(TimeSpan.FromSeconds(options.Seconds), cancel);
        var after = Take();

        await Change("promote", new JsonObject { ["ID"] = "4" }, cancel); // who votes then saves a snapshot at once
        var slot = (await Nodes[0].Status(cancel))!.SlotOut;
        while (await SnapshotSlots(cancel) is var saved && saved.Any(s => s < slot)) await Task.Delay(100, cancel);
        var saving = Take();
        Remember("all nodes save a snapshot", reset: true);
        var bytes = await TakeOut(cancel);
        Remember("node 1 serves GET /backup", reset: true);
        Started.Kill(Nodes[1].Process!);
        Start(Nodes[1]);
        await UntilNear(Nodes[1], writing, cancel);
        Remember("node 2 restores from disk", reset: false);
        await over.CancelAsync();
        await writing;

        to.WriteLine(
            $"a state of {Number(bytes / 1048576.0)} MiB; {Writers} writers with {Think.TotalMilliseconds:0} ms between their writes");
        to.WriteLine("a fourth node was started (at the lowest priority, because it shares the machine) and caught up in "
            + $"{took.TotalSeconds.ToString("0.0", CultureInfo.InvariantCulture)} s");
        to.WriteLine($"p99 of a write: {Ms(before)} ms before, {Ms(meanwhile)} ms during catch-up "
            + $"({Number(meanwhile.Quantile(0.99) / before.Quantile(0.99))} times), {Ms(after)} ms afterwards, {Ms(saving)} ms while all "
            + "nodes save a snapshot");
        Report.Console(to).Write(_memory);

        void Remember(string what, bool reset)
        {
            var peaks = Nodes.Select(n => n.IsRunning ? Peak(n, reset) : 0).ToList();
            _memory.AddRow([what, .. peaks.Select(p => p == 0 ? "" : Number(p)), Number(peaks.Max() / megabytes)]);
        }
    }

    private void Start(LocalNode node)
    {
        _cluster.Start(node);
        Started.Add(node.Process!);
    }

    private async Task Fill(CancellationToken cancel)
    {
        var (next, value, keys) = (-1, new byte[ValueBytes], (long)megabytes * (1 << 20) / ValueBytes);
        new Random(1).NextBytes(value);
        await Task.WhenAll(Enumerable.Range(0, 64).Select(_ => Task.Run(async () =>
        {
            for (int key; (key = Interlocked.Increment(ref next)) < keys;) await Put($"large-{key:00000000}", value, cancel);
        }, cancel)));
    }

    private Task Put(string key, byte[] value, CancellationToken cancel) =>
        _client.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = UnsafeByteOperations.UnsafeWrap(value) }, cancel);

    private async Task Write(CancellationToken over)
    {
        var small = new byte[options.ValueSize];
        await Task.WhenAll(Enumerable.Range(0, Writers).Select(writer => Task.Run(async () =>
        {
            var random = new Random(writer);
            while (!over.IsCancellationRequested)
            {
                var from = Stopwatch.GetTimestamp();
                await Put($"small-{random.Next(1000)}", small, CancellationToken.None);
                lock (_lock) _latencies.Add(Stopwatch.GetElapsedTime(from));
                await Task.Delay(Think, CancellationToken.None);
            }
        }, CancellationToken.None)));
    }

    private Latencies Take()
    {
        lock (_lock)
        {
            var taken = _latencies;
            _latencies = new Latencies();
            return taken;
        }
    }

    private async Task Change(string what, JsonObject body, CancellationToken cancel)
    {
        for (var clock = Stopwatch.StartNew(); ;)
        {
            using var response = await Nodes[0].Http.PostAsJsonAsync($"/v3/cluster/member/{what}", body, cancel);
            if (response.IsSuccessStatusCode) return;
            if (clock.Elapsed > Patience) throw new TimeoutException($"member {what}: {await response.Content.ReadAsStringAsync(cancel)}");
            await Task.Delay(500, cancel);
        }
    }

    private async Task UntilNear(LocalNode node, Task writing, CancellationToken cancel)
    {
        while (await node.Status(cancel) is not { } status
            || await Nodes[0].Status(cancel) is not { } others || status.SlotOut < others.SlotOut - Near)
        {
            if (!node.IsRunning) throw new InvalidOperationException($"node {node.Id} exited: {node.LastLogLine()}");
            if (writing.IsCompleted) await writing; // a write failed
            await Task.Delay(100, cancel);
        }
    }

    private async Task<List<long>> SnapshotSlots(CancellationToken cancel) =>
        [.. await Task.WhenAll(Nodes.Select(async n =>
            (long)JsonNode.Parse(await n.Http.GetStringAsync("/status", cancel))!["snapshotSlot"]!))];

    private async Task<long> TakeOut(CancellationToken cancel)
    {
        using var http = new HttpClient { Timeout = Patience };
        await using var stream = await http.GetStreamAsync($"http://{Nodes[0].Endpoint}/backup", cancel);
        var (buffer, bytes) = (new byte[64 << 10], 0L);
        for (int read; (read = await stream.ReadAsync(buffer, cancel)) > 0;) bytes += read;
        return bytes;
    }

    // Linux counts the greatest resident set of a process, from the time on when it was last told to forget it.
    private static double Peak(LocalNode node, bool reset)
    {
        var line = File.ReadLines($"/proc/{node.Process!.Id}/status").First(l => l.StartsWith("VmHWM:", StringComparison.Ordinal));
        if (reset) File.WriteAllText($"/proc/{node.Process.Id}/clear_refs", "5");
        return double.Parse(line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[^2], CultureInfo.InvariantCulture) / 1024;
    }

    private static string Ms(Latencies latencies) =>
        latencies.Quantile(0.99).TotalMilliseconds.ToString("0.0", CultureInfo.InvariantCulture);

    private static string Number(double number) => number.ToString(number < 100 ? "0.00" : "#,0", CultureInfo.InvariantCulture);

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var process in Nodes.Select(n => n.Process).OfType<Process>()) Started.Kill(process);
        _cluster.Dispose();
    }
}
