using System.CommandLine;
using System.Diagnostics;
using System.Net.Http.Json;
using AkkaPaxos.Gateway;

namespace AkkaPaxos.Benchmarks;

/// <summary>
/// <c>scripts/bench restart</c>: each of three nodes with many keys is killed for two seconds, while nobody writes. The table says how
/// long the node takes until it is ready, and what the others send meanwhile.
/// </summary>
internal static class Restart
{
    private const int Callers = 256, ValueBytes = 300;
    private static readonly TimeSpan Away = TimeSpan.FromSeconds(2), Patience = TimeSpan.FromMinutes(5);

    /// <summary>Adds the command.</summary>
    public static void AddTo(Command root)
    {
        var keys = Options.Number("--keys", $"Number of keys, with values of {ValueBytes} bytes.", 1_000_000, 1, 10_000_000);
        var restart = new Command("restart", "Measures the restart time of a killed node with many keys, and the data it fetches.")
        {
            keys,
        };
        restart.SetAction((parsed, cancel) => Run(parsed.GetValue(keys), cancel));
        root.Add(restart);
    }

    private static async Task Run(int keys, CancellationToken cancel)
    {
        var folder = Comparison.EmptyFolder(Path.GetFullPath(".run/bench/restart"));
        await using (var nodes = new AkkaPaxosContender(["akkapaxos.kv.quota=8GiB"]))
        {
            await nodes.Start(folder, 3, cancel);
            await nodes.Measure(new Work("get", Callers, 1, 0, ValueBytes, keys), cancel); // writes each key first
            Console.WriteLine("| keys | node | slots since its snapshot | ready after, s | sent by its peers, MB |");
            Console.WriteLine("|---:|---:|---:|---:|---:|");
            foreach (var node in nodes.Cluster.Nodes)
            {
                await nodes.Cluster.WaitForAgreement(Patience, cancel);
                var status = (await node.Http.GetFromJsonAsync<NodeReport>("/status", cancel))!;
                var before = await SentByOthers(node.Id);
                nodes.Kill(node.Process!);
                await Task.Delay(Away, cancel);
                var clock = Stopwatch.StartNew();
                nodes.StartNode(node);
                while (!await IsReady(node.Http, cancel))
                {
                    if (!node.IsRunning || clock.Elapsed > Patience)
                        throw new TimeoutException($"node {node.Id} is not ready: {node.LastLogLine()}");
                    await Task.Delay(50, cancel);
                }
                Console.WriteLine($"| {keys:N0} | {node.Id} | {status.SlotOut - status.SnapshotSlot:N0} | "
                    + $"{clock.Elapsed.TotalSeconds:N1} | {(await SentByOthers(node.Id) - before) / 1e6:N1} |");
            }

            async Task<long> SentByOthers(int node) => (await nodes.Resources(cancel)).Where(r => r.Node != node).Sum(r => r.LinkBytes);
        }
        Comparison.EmptyFolder(folder);
    }

    internal static async Task<bool> IsReady(HttpClient node, CancellationToken cancel)
    {
        try
        {
            using var answer = await node.GetAsync("/readyz", cancel);
            return answer.IsSuccessStatusCode;
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException && !cancel.IsCancellationRequested)
        {
            return false; // the node does not listen yet, or is too busy to answer
        }
    }
}
