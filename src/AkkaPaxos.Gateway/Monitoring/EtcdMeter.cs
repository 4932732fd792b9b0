using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using AkkaPaxos.Kv;
using AkkaPaxos.Links;
using AkkaPaxos.Node;
using Grpc.Core;

namespace AkkaPaxos.Gateway.Monitoring;

/// <summary>
/// The metrics that etcd's alert rules use. They have only etcd's labels, because the rules aggregate over nodes by dropping
/// <c>instance</c>. The meter has its own name, so that OpenTelemetry does not export each value twice.
/// </summary>
internal sealed class EtcdMeter : IDisposable
{
    public const string Name = "AkkaPaxos.Etcd";

    // By gRPC code, in Go's spelling.
    private static readonly string[] Codes =
        [.. Enum.GetValues<StatusCode>().Select(code => code == StatusCode.Cancelled ? "Canceled" : $"{code}")];

    private readonly ConcurrentDictionary<string, string[]> _pathParts = new();
    private readonly Meter _meter;
    private readonly Counter<long> _handled;
    private readonly Histogram<double> _handling;
    private readonly Histogram<double> _syncs;
    private readonly Paxos? _group;
    private long _failedWrites;
    private long _leaderChanges;
    private string? _leaderBallot;

    public EtcdMeter(IKvBackend backend, CachedReading<SizeResponse> size)
    {
        _meter = backend.MeterOwner.CreateMeter(Name);
        _handled = _meter.CreateCounter<long>("grpc.server.handled", null, "completed calls, including unary JSON requests");
        _handling = _meter.CreateHistogram<double>("grpc.server.handling", "s", "duration of unary calls, except Lock and Campaign");
        _syncs = _meter.CreateHistogram<double>("etcd.disk.wal.fsync.duration", "s", "duration of journal syncs");
        _group = backend.Groups is [var first, ..] ? first : null;
        if (_group is not null) Journal.JournalCommits.Of(_group.Node.System).Timed += RecordSync;

        var probes = new PeerProbes(_meter, backend);
        var status = new CachedReading<NodeReport>(async cancel =>
        {
            probes.SendIfDue();
            var report = await backend.Status(cancel);
            if (report.Leader != 0 && report.Ballot != _leaderBallot) (_leaderBallot, _leaderChanges) = (report.Ballot, _leaderChanges + 1);
            return report;
        });
        Gauge("etcd.server.has_leader", "1 if the node knows an active leader", status, s => s.Leader == 0 ? 0 : 1);
        Gauge("etcd.server.is_leader", "1 if the node is the leader", status, s => s.Leader == s.Node ? 1 : 0);
        Gauge("etcd.mvcc.db_total_size_in_bytes", "size of the keys including history", size, s => EtcdSize.Of(s.Bytes));
        Gauge("etcd.mvcc.db_total_size_in_use_in_bytes", "size of the current key versions", size, s => EtcdSize.Of(s.BytesInUse));
        _meter.CreateObservableGauge("etcd.server.quota_backend_bytes", () => backend.Quota, null, "akkapaxos.kv.quota");
        _meter.CreateObservableCounter("etcd.server.leader_changes_seen", () => Measure(status, _ => _leaderChanges), null,
            "scrapes that found a newly elected leader");
        _meter.CreateObservableCounter("etcd.server.proposals_failed", () => Interlocked.Read(ref _failedWrites), null,
            "writes and transactions that timed out or found the cluster unavailable");
        if (FileDescriptors.OfProcess.Limit is not { } limit) return;
        _meter.CreateObservableGauge("process.open_fds", FileDescriptors.CountOpen, null, "open file descriptors");
        _meter.CreateObservableGauge("process.max_fds", () => limit, null, "the limit of file descriptors");
    }

    /// <summary>Records a completed unary call, by its path <c>/service/method</c>.</summary>
    public void RecordUnary(string path, StatusCode code, double seconds)
    {
        RecordCall(path, "unary", code);
        var (service, method) = Split(path);
        // These wait for other clients, which etcd's alert for slow requests would take for a fault.
        if (method is not ("Lock" or "Campaign"))
            _handling.Record(seconds, new("grpc_method", method), new("grpc_service", service), new("grpc_type", "unary"));
        if (code is StatusCode.Unavailable or StatusCode.DeadlineExceeded
            && method is "Put" or "DeleteRange" or "Txn" or "Compact" or "LeaseGrant" or "LeaseRevoke")
            Interlocked.Increment(ref _failedWrites);
    }

    /// <summary>Counts a completed call of the type <c>unary</c>, <c>server_stream</c> or <c>bidi_stream</c>.</summary>
    public void RecordCall(string path, string type, StatusCode code)
    {
        var (service, method) = Split(path);
        _handled.Add(1,
            [new("grpc_code", Codes[(int)code]), new("grpc_method", method), new("grpc_service", service), new("grpc_type", type)]);
    }

    public void Dispose()
    {
        if (_group is not null) Journal.JournalCommits.Of(_group.Node.System).Timed -= RecordSync;
        _meter.Dispose();
    }

    private void RecordSync(TimeSpan duration) => _syncs.Record(duration.TotalSeconds);

    private (string Service, string Method) Split(string path)
    {
        var parts = _pathParts.GetOrAdd(path, static path => path.Split('/'));
        return (parts[^2], parts[^1]);
    }

    private void Gauge<T>(string name, string description, CachedReading<T> reading, Func<T, long> read) where T : class =>
        _meter.CreateObservableGauge(name, () => Measure(reading, read), null, description);

    private static IEnumerable<Measurement<long>> Measure<T>(CachedReading<T> reading, Func<T, long> read) where T : class =>
        reading.Latest() is { } latest ? [new(read(latest))] : [];
}
