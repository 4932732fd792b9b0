using System.Globalization;
using AkkaPaxos.Cli;

namespace AkkaPaxos.Benchmarks;

/// <summary>etcd processes at their defaults.</summary>
internal sealed class EtcdContender : GrpcContender
{
    private readonly HttpClient _http = new();

    /// <summary>How it stands in a list of contenders.</summary>
    public static Entry Entry { get; } =
        new("etcd", Installed("etcd") ? null : "etcd is not installed (Debian: apt-get install etcd-server)", () => new EtcdContender());

    internal static bool Installed(string program) =>
        Environment.GetEnvironmentVariable("PATH")?.Split(':').Any(p => File.Exists(Path.Combine(p, program))) == true;

    /// <inheritdoc/>
    public override async Task Start(string folder, int nodes, CancellationToken cancel)
    {
        var urls = LocalPorts.Free(2 * nodes).Select(p => $"http://127.0.0.1:{p}").ToArray();
        var (clients, peers) = (urls[..nodes], urls[nodes..]);
        var status = await Serve([.. Enumerable.Range(0, nodes).Select(i =>
        {
            string[] arguments =
            [
                "--name", $"e{i}", "--data-dir", Path.Combine(folder, $"etcd{i}"), "--listen-client-urls",
                clients[i], "--advertise-client-urls", clients[i],
                "--listen-peer-urls", peers[i], "--initial-advertise-peer-urls", peers[i],
                "--initial-cluster", string.Join(',', peers.Select((peer, n) => $"e{n}={peer}")), "--log-level", "error",
            ];
            return (clients[i], Own(Started.Start(Path.Combine(folder, $"etcd{i}.log"), "etcd", arguments)));
        })], cancel);
        Durability = $"etcd {status.Version}: durable by default, it syncs its log before it replies (no option disables this)";
    }

    /// <inheritdoc/>
    public override async Task Look(CancellationToken cancel)
    {
        const string Metric = "etcd_disk_wal_fsync_duration_seconds_count";
        var lines = (await _http.GetStringAsync($"{Leader}/metrics", cancel)).Split('\n');
        Evidence = lines.FirstOrDefault(l => l.StartsWith(Metric, StringComparison.Ordinal)) is { } line
            ? $"{double.Parse(line.AsSpan(Metric.Length), CultureInfo.InvariantCulture):N0} syncs of the leader's log per round, from "
                + "/metrics"
            : null;
    }

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        _http.Dispose();
    }
}
