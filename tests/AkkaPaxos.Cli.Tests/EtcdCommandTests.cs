using System.Text.RegularExpressions;
using Akka.Actor;
using AkkaPaxos.Kv;
using Grpc.Core;
using Grpc.Net.Client;
using static AkkaPaxos.Cli.Tests.CommandLine;
using Rpc = AkkaPaxos.Kv.Services;

namespace AkkaPaxos.Cli.Tests;

/// <summary>Runs nodes with etcd's flags.</summary>
public sealed class EtcdCommandTests : NodeTestBase
{
    [Fact]
    public async Task A_node_serves_every_URL_and_the_metrics_of_the_alert_rules()
    {
        var (second, metrics, peer) = ($"http://127.0.0.1:{Ports.Free()}", $"http://127.0.0.1:{Ports.Free()}", Ports.Free());
        using var stop = new CancellationTokenSource();
        var log = new LineWriter(TestLogs.FileOf("node"));
        var node = Program.Run(Words($"etcd --name node-77 --data-dir {Data} --listen-peer-urls http://localhost:0 "
            + $"--listen-client-urls http://{Endpoint},{second} --listen-metrics-urls http://localhost:0,{metrics} "
            + "--quota-backend-bytes 9000000"), new Terminal(null, Stream.Null, TextWriter.Null, log), stop.Token);
        using var probed = ActorSystem.Create("akkapaxos", $$"""
            akka { actor.provider = remote, loglevel = OFF, stdout-loglevel = OFF }
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{peer}} }
            """);
        try
        {
            await Eventually.Holds(() => node.IsCompleted || log.Lines.Any(line => line.Contains("ready to serve client requests")));
            Assert.False(node.IsCompleted, string.Join('\n', log.Lines));
            using var http = new HttpClient();
            await http.GetStringAsync($"{metrics}/metrics"); // counting begins at the first scrape
            await Use(second, peer);
            var page = "";
            await Eventually.Holds(async () => (page = await http.GetStringAsync($"{metrics}/metrics")).Contains("_count{To=\"4e\"}")
                && !page.Contains("_in_bytes 1\n") // the first scrape has cached the size of the empty store
                && Regex.IsMatch(page, "\netcd_network_peer_sent_failures_total{To=\"4f\"} [1-9]"), () => page);
            Assert.All("""
                etcd_server_has_leader 1
                etcd_server_leader_changes_seen_total N
                etcd_server_proposals_failed_total 0
                etcd_server_quota_backend_bytes 9000000
                etcd_mvcc_db_total_size_in_bytes N
                etcd_mvcc_db_total_size_in_use_in_bytes N
                etcd_disk_wal_fsync_duration_seconds_bucket{le="+Inf"} N
                etcd_network_peer_round_trip_time_seconds_bucket{To="4e",le="+Inf"} N
                grpc_server_handled_total{grpc_code="OK",grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"} 1
                grpc_server_handled_total{grpc_code="InvalidArgument",grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"} 1
                grpc_code="OK",grpc_method="Snapshot",grpc_service="etcdserverpb.Maintenance",grpc_type="server_stream"} 1
                grpc_server_handling_seconds_bucket{grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary",le="+Inf"} 2
                """.Split('\n'), line => Assert.Matches(Regex.Escape(line).Replace(" N", " [1-9][0-9]*") + "\n", page));
            Assert.DoesNotContain("_count{To=\"4f\"}", page);
            Assert.Contains("grpc_code=\"OK\",grpc_method=\"Lock\"", page);
            Assert.DoesNotContain("grpc_server_handling_seconds_count{grpc_method=\"Lock\"", page);
        }
        finally
        {
            await stop.CancelAsync();
            await node;
        }
        Assert.Equal(0, await node);
    }

    [Fact]
    public async Task A_learner_gets_an_unused_ID_despite_a_failed_start_and_finishes_starting_before_its_promotion()
    {
        var (first, second) = ($"http://127.0.0.1:{Ports.Free()}", $"http://127.0.0.1:{Ports.Free()}");
        using var stop = new CancellationTokenSource();
        using var channel = GrpcChannel.ForAddress($"http://{Endpoint}");
        var cluster = new Rpc.Cluster.ClusterClient(channel);
        List<Task<int>> nodes = [];
        try
        {
            await Start("b", $"--listen-peer-urls {first} --listen-client-urls http://{Endpoint}");
            var failed = await Run(Words($"etcd --name a --data-dir {Folder}/a --listen-peer-urls {second} "
                + $"--listen-client-urls http://{Endpoint}"));
            Assert.Contains("the port is in use", failed.Error);
            var add = new MemberAddRequest { IsLearner = true, PeerURLs = { second } };
            await cluster.MemberRemoveAsync(new() { ID = (await cluster.MemberAddAsync(add)).Member.ID });
            await cluster.MemberAddAsync(add);
            var log = await Start("a", $"--listen-peer-urls {second} --initial-cluster a={second},b={first} "
                + "--listen-client-urls http://localhost:0 --advertise-client-urls http://a:1,http://a:2 --initial-cluster-state existing");
            Assert.DoesNotContain(log.Lines, line => line.EndsWith(" is ready"));
            var list = (await Run("member", "list", "-w", "json", "--endpoints", Endpoint)).Output;
            Assert.Contains($$"""{"ID":1,"name":"b","peerURLs":["{{first}}"]""", list);
            Assert.Contains(
                $$"""{"ID":3,"name":"a","peerURLs":["{{second}}"],"clientURLs":["http://a:1","http://a:2"],"isLearner":true}""", list);
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(nodes);
        }

        async Task<LineWriter> Start(string name, string flags)
        {
            var log = new LineWriter(TestLogs.FileOf(name));
            nodes.Add(Program.Run(Words($"etcd --name {name} --data-dir {Folder}/{name} {flags}"),
                new Terminal(null, Stream.Null, TextWriter.Null, log), stop.Token));
            await Eventually.Holds(() => log.Lines.Any(line => line.Contains("ready to serve")), () => string.Join('\n', log.Lines));
            return log;
        }
    }

    private static async Task Use(string url, int peerPort)
    {
        using var channel = GrpcChannel.ForAddress(url);
        var kv = new Rpc.KV.KVClient(channel);
        var large = Google.Protobuf.ByteString.CopyFrom(new byte[200_000]);
        await kv.PutAsync(new() { Key = Google.Protobuf.ByteString.CopyFromUtf8("a"), Value = large });
        await Assert.ThrowsAsync<RpcException>(() => kv.PutAsync(new PutRequest()).ResponseAsync);
        using var snapshot = new Rpc.Maintenance.MaintenanceClient(channel).Snapshot(new());
        await foreach (var part in snapshot.ResponseStream.ReadAllAsync()) Assert.False(part.Blob.IsEmpty);
        var lease = await new Rpc.Lease.LeaseClient(channel).LeaseGrantAsync(new() { TTL = 600 });
        await new Rpc.Lock.LockClient(channel).LockAsync(new() { Name = Google.Protobuf.ByteString.CopyFromUtf8("l"), Lease = lease.ID });
        // Member 4e answers probes, and member 4f is down.
        foreach (var port in (int[])[peerPort, Ports.Free()])
            await new Rpc.Cluster.ClusterClient(channel).MemberAddAsync(
                new() { IsLearner = true, PeerURLs = { $"http://127.0.0.1:{port}" } });
    }
}
