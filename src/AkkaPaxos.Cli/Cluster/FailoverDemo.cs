using System.Diagnostics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using AkkaPaxos.TestKit.Diagrams;
using static AkkaPaxos.Cli.ClusterOutput;

namespace AkkaPaxos.Cli;

/// <summary>The steps of <c>akkapaxos demo</c>: it kills the leader during writes, checks every write, and draws both phases.</summary>
internal static class FailoverDemo
{
    public const int Keys = 1000;

    public static async Task RunAsync(LocalCluster cluster, TimeSpan timeout, CancellationToken cancel)
    {
        var clock = Stopwatch.StartNew();
        cluster.StartAll();
        Console.WriteLine($"started three nodes: {cluster.Endpoints}");
        var leader = await WithTimeoutAdvice(cluster.WaitForLeader(timeout, cancel));
        Console.WriteLine($"node {leader.Id} is the leader, {clock.Elapsed.TotalSeconds:0.0} s after startup");
        await PrintStack(cluster, leader, timeout, cancel);

        var writer = cluster.Nodes.First(n => n != leader);
        Console.WriteLine($"writing {Keys:N0} keys through node {writer.Id}");
        clock.Restart();
        var acknowledged = new List<TimeSpan>(Keys);
        var failed = 0;
        var writing = Task.Run(async () =>
        {
            for (var i = 0; i < Keys; i++)
            {
                failed += await Put(writer, Key(i), Written(i), timeout, cancel);
                lock (acknowledged) acknowledged.Add(clock.Elapsed);
            }
        }, cancel);
        while (Acknowledged() < Keys / 2 && !writing.IsCompleted) await Task.Delay(1, cancel);
        if (writing.IsFaulted) await writing;
        var killedAt = clock.Elapsed;
        LocalCluster.Kill(leader);
        Console.WriteLine($"killed node {leader.Id} (SIGKILL) after {Acknowledged()} acknowledged writes, while writes continue");
        var second = await WithTimeoutAdvice(cluster.WaitForLeader(timeout, cancel));
        await writing;
        var stall = Enumerable.Range(1, Keys - 1).Where(i => acknowledged[i] >= killedAt).Max(i => acknowledged[i] - acknowledged[i - 1]);
        Console.WriteLine($"node {second.Id} is the leader; writes stalled for {stall.TotalMilliseconds:0} ms, {failed} retried");
        Console.WriteLine($"all {Keys:N0} writes acknowledged after {clock.Elapsed.TotalSeconds:0.0} s");

        using var endpoints = cluster.Connect(timeout);
        var election = await LatestElection.AskAsync([endpoints.Only(cluster.Nodes.Where(n => n != leader).Select(n => n.Endpoint))],
            group: null, cancel);

        cluster.Start(leader);
        Console.WriteLine($"restarted node {leader.Id}");
        var agreed = await WithTimeoutAdvice(cluster.WaitForAgreement(timeout, cancel));
        Console.WriteLine($"all three nodes: slotOut {agreed.SlotOut}, checksum {agreed.Checksum}");

        foreach (var node in cluster.Nodes)
        {
            var wrong = new List<string>();
            await Parallel.ForEachAsync(Enumerable.Range(0, Keys), new ParallelOptions
            {
                MaxDegreeOfParallelism = 32,
                CancellationToken = cancel
            }, async (i, c) =>
            {
                if (await Get(node, Key(i), timeout, c) is var read && read != Written(i)) lock (wrong) wrong.Add($"{Key(i)}: \"{read}\"");
            });
            if (wrong.Count > 0)
                throw new InvalidOperationException(
                    $"node {node.Id} lost or changed {wrong.Count} acknowledged writes, including {wrong[0]}");
            Console.WriteLine($"read {Keys:N0} acknowledged keys back through node {node.Id}: all values match");
        }

        // Custom roles may elect without a scout.
        if (election.IsKnown) Console.WriteLine($"\n{election.Draw(DiagramFormat.Text)}");
        await Put(writer, "drawn", "this slot", timeout, cancel);
        var slot = (await WithTimeoutAdvice(cluster.WaitForAgreement(timeout, cancel))).SlotOut - 1;
        Console.WriteLine($"message trace of slot {slot}, a put through node {writer.Id}:");
        Console.WriteLine();
        Console.Write(await TraceCommand.Draw(endpoints, slot, slot, cancel));

        int Acknowledged() { lock (acknowledged) return acknowledged.Count; }
    }

    private static string Key(int i) => $"key-{i:0000}";

    private static string Written(int i) => $"value {i}";

    private static StringContent Body(params (string Name, string Text)[] fields)
    {
        var json = new JsonObject();
        foreach (var (name, text) in fields) json[name] = Convert.ToBase64String(Encoding.UTF8.GetBytes(text));
        return new StringContent(json.ToJsonString(), Encoding.UTF8, "application/json");
    }

    /// <returns>The number of failed attempts.</returns>
    private static async Task<int> Put(LocalNode node, string key, string value, TimeSpan timeout, CancellationToken cancel) =>
        (await Post(node, "/v3/kv/put", [("key", key), ("value", value)], timeout, cancel)).Failures;

    private static async Task<string?> Get(LocalNode node, string key, TimeSpan timeout, CancellationToken cancel)
    {
        using var json = JsonDocument.Parse((await Post(node, "/v3/kv/range", [("key", key)], timeout, cancel)).Answer);
        return json.RootElement.TryGetProperty("kvs", out var kvs)
            ? Encoding.UTF8.GetString(kvs[0].GetProperty("value").GetBytesFromBase64()) : null;
    }

    /// <summary>Retries a request until the timeout: it can fail during an election, or while a cold node compiles its code.</summary>
    private static async Task<(string Answer, int Failures)> Post(LocalNode node, string path, (string, string)[] fields, TimeSpan timeout,
        CancellationToken cancel)
    {
        var clock = Stopwatch.StartNew();
        for (var failures = 0; ; failures++)
        {
            string failure;
            try
            {
                using var response = await node.Http.PostAsync(path, Body(fields), cancel);
                var answer = await response.Content.ReadAsStringAsync(cancel);
                if (response.IsSuccessStatusCode) return (answer, failures);
                failure = answer;
            }
            catch (Exception e) when (e is HttpRequestException or TaskCanceledException && !cancel.IsCancellationRequested)
            {
                failure = e.Message;
            }
            if (clock.Elapsed >= timeout)
                throw new CliException($"node {node.Id} has failed {path} for {timeout.TotalSeconds:0} s ({failure}); see {node.LogFile}, "
                    + "or use --timeout to wait longer");
            await Task.Delay(10, cancel);
        }
    }
}
