using System.Diagnostics;
using System.Globalization;
using AkkaPaxos.Cli;
using AkkaPaxos.Kv;

namespace AkkaPaxos.Benchmarks;

/// <summary>etcd processes at their defaults.</summary>
internal sealed class EtcdContender : GrpcContender
{
    private readonly HttpClient _http = new();
    private string _folder = "";
    private string[] _clients = [], _peers = [];

    /// <summary>How it stands in a list of contenders.</summary>
    public static Entry Entry { get; } =
        new("etcd", Installed("etcd") ? null : "etcd is not installed (Debian: apt-get install etcd-server)", () => new EtcdContender());

    internal static bool Installed(string program) =>
        Environment.GetEnvironmentVariable("PATH")?.Split(':').Any(p => File.Exists(Path.Combine(p, program))) == true;

    /// <inheritdoc/>
    protected override IEnumerable<string> Configure(string folder, int nodes)
    {
        var urls = LocalPorts.Free(2 * nodes).Select(p => $"http://127.0.0.1:{p}").ToArray();
        (_folder, _clients, _peers) = (folder, urls[..nodes], urls[nodes..]);
        return _clients;
    }

    /// <inheritdoc/>
    protected override Process StartNode(int node) => Started.Start(Path.Combine(_folder, $"etcd{node}.log"), "etcd",
    [
        "--name", $"e{node}", "--data-dir", Path.Combine(_folder, $"etcd{node}"),
        "--listen-client-urls", _clients[node], "--advertise-client-urls", _clients[node],
        "--listen-peer-urls", _peers[node], "--initial-advertise-peer-urls", _peers[node],
        "--initial-cluster", string.Join(',', _peers.Select((peer, n) => $"e{n}={peer}")), "--log-level", "error",
    ]);

    /// <inheritdoc/>
    protected override Task<string> DescribeDurability(StatusResponse leader, CancellationToken cancel) =>
        Task.FromResult($"etcd {leader.Version}: durable by default, it syncs its log before it replies (no option disables this)");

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
