using System.Net;
using System.Text.RegularExpressions;
using AkkaPaxos.Cli;
using AkkaPaxos.Kv;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Xunit.Abstractions;
using KVClient = AkkaPaxos.Kv.Services.KV.KVClient;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>Nodes under the heap limit that .NET derives from a container's memory limit.</summary>
[Collection(Alone.Name)]
[Trait("Cost", "full"), Trait("Area", "etcd")]
public sealed class MemoryLimitTests(ITestOutputHelper output) : RealProcesses
{
    private const long MiB = 1 << 20;
    private const int KeyBytes = 16;
    private const int KeysPerTxn = 120;

    private static readonly string Manifest = File.ReadAllText(Repository.PathOf("deploy/kubernetes.yaml"));
    private static readonly long QuotaMiB = FromManifest(@"AKKAPAXOS__KV__QUOTA\s+value: (\d+) MiB");
    private static readonly long LimitMiB = FromManifest(@"limits: \{ memory: (\d+)Mi");

    private static long FromManifest(string pattern) => long.Parse(Regex.Match(Manifest, pattern).Groups[1].Value);

    [Theory]
    [InlineData(3, 4000)]
    [InlineData(1, 16)]
    public async Task The_manifests_memory_holds_a_full_store_that_is_rewritten_during_a_backup(int nodes, int valueBytes)
    {
        using var cluster = Limited(nodes, LimitMiB, QuotaMiB);
        cluster.StartAll();
        try
        {
            await FillAndRewrite(cluster, valueBytes);
        }
        finally
        {
            foreach (var node in cluster.Nodes) output.WriteLine(await File.ReadAllTextAsync(node.LogFile));
        }
        foreach (var node in cluster.Nodes)
        {
            node.Process!.Refresh();
            output.WriteLine($"node {node.Id}: peak {node.Process.PeakWorkingSet64 / MiB} MiB of {LimitMiB} MiB");
            Assert.InRange(node.Process.PeakWorkingSet64 / MiB, 0, LimitMiB);
            Assert.DoesNotMatch("OutOfMemory|out of memory", await File.ReadAllTextAsync(node.LogFile));
        }
    }

    private static async Task FillAndRewrite(LocalCluster cluster, int valueBytes)
    {
        var leader = await cluster.WaitForLeader(Patience);
        var keys = (int)(QuotaMiB * MiB * 0.99 / (KeyBytes + valueBytes + 200));
        await WriteAll(leader, keys, valueBytes);

        // This follower misses a whole pass, so it has to install a snapshot during the next one.
        var absent = cluster.Nodes.FirstOrDefault(n => n != leader);
        if (absent is not null) LocalCluster.Kill(absent);
        var written = new TaskCompletionSource();
        var backups = cluster.Nodes.Where(n => n != absent).Select(n => SlowBackup(n, written.Task)).ToList();
        await WriteAll(leader, keys, valueBytes);
        if (absent is not null) cluster.Start(absent);
        await WriteAll(leader, keys, valueBytes);
        written.SetResult();
        Assert.All(await Task.WhenAll(backups), bytes => Assert.True(bytes > (long)keys * (KeyBytes + valueBytes)));
        await cluster.WaitForAgreement(3 * Patience);
    }

    [Fact]
    [Trait("Area", "native")]
    public async Task A_node_warns_of_a_quota_that_does_not_fit_and_exits_with_a_restartable_code_when_memory_runs_out()
    {
        using var cluster = Limited(1, limitMiB: 400, quotaMiB: 2048);
        cluster.StartAll();
        var node = await cluster.WaitForLeader(Patience);
        await Assert.ThrowsAsync<RpcException>(() => WriteAll(node, 100_000, 4000));
        await Until(() => $"the node still runs: {node.LastLogLine()}", () => Task.FromResult(!node.IsRunning));
        output.WriteLine($"exit code {node.Process!.ExitCode}: {node.LastLogLine()}");
        Assert.DoesNotContain(node.Process.ExitCode, (int[])[0, NodeCommand.CannotStart]);
        Assert.Contains("a full store may run out of memory: a quota of 2048 MiB", await File.ReadAllTextAsync(node.LogFile));
    }

    private LocalCluster Limited(int nodes, long limitMiB, long quotaMiB)
    {
        var host = new LocalHost("127.0.0.1",
            ["env", $"DOTNET_GCHeapHardLimit={limitMiB * MiB * 3 / 4:x}", $"DOTNET_GCTotalPhysicalMemory={limitMiB * MiB:x}"]);
        return new LocalCluster([.. Enumerable.Repeat(host, nodes)], Folder,
            [.. LocalCluster.Fast, $"akkapaxos.kv.quota={quotaMiB}MiB"]);
    }

    private static async Task WriteAll(LocalNode node, int keys, int valueBytes)
    {
        using var channel = GrpcChannel.ForAddress($"http://{node.Endpoint}", new GrpcChannelOptions { HttpClient = node.Http });
        var (client, value) = (new KVClient(channel), ByteString.CopyFrom(new byte[valueBytes]));
        await Parallel.ForEachAsync(Enumerable.Range(0, keys).Chunk(KeysPerTxn), new ParallelOptions { MaxDegreeOfParallelism = 8 },
            async (some, cancel) =>
            {
                var txn = new TxnRequest
                {
                    Success =
                    {
                        some.Select(k => new RequestOp
                        {
                            RequestPut = new() { Key = ByteString.CopyFromUtf8(k.ToString($"D{KeyBytes}")), Value = value },
                        }),
                    },
                };
                for (var attempt = 1; ; attempt++)
                {
                    try
                    {
                        await client.TxnAsync(txn, cancellationToken: cancel);
                        return;
                    }
                    catch (RpcException) when (attempt < 20 && node.IsRunning)
                    {
                        // A busy machine may time a write out. These tests are about memory.
                    }
                }
            });
    }

    // Until the writes end it barely advances, so the node has to keep every version that they overwrite.
    private static async Task<long> SlowBackup(LocalNode node, Task written)
    {
        using var http = new HttpClient { Timeout = Timeout.InfiniteTimeSpan };
        using var response = await http.GetAsync($"http://{node.Endpoint}/backup", HttpCompletionOption.ResponseHeadersRead);
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        var (body, buffer, bytes) = (await response.Content.ReadAsStreamAsync(), new byte[16 << 10], 0L);
        for (int read; (read = await body.ReadAsync(buffer)) > 0; bytes += read)
            if (!written.IsCompleted) await Task.Delay(200);
        return bytes;
    }
}
