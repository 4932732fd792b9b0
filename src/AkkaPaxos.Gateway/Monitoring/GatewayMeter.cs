using System.Diagnostics;
using System.Diagnostics.Metrics;
using AkkaPaxos.Kv;
using AkkaPaxos.Node;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace AkkaPaxos.Gateway.Monitoring;

/// <summary>
/// The gateway's and the store's metrics, for OpenTelemetry and <see cref="PrometheusPage"/>, and the spans of requests. The meter has the
/// name of the node's (<see cref="PaxosMeter"/>), and the tag <c>node</c>.
/// </summary>
internal sealed class GatewayMeter : IDisposable
{
    private readonly int _node;
    private readonly KeyValuePair<string, object?> _nodeTag;
    private readonly Meter _meter;
    private readonly Histogram<double> _requests;

    /// <param name="node">The node.</param>
    /// <param name="watchers">Counts the watches.</param>
    public GatewayMeter(ServedNode node, Func<int> watchers)
    {
        _node = node.Backend.Node;
        _nodeTag = PaxosMeter.NodeTag(_node);
        _meter = node.Backend.MeterOwner.CreateMeter();
        _requests = _meter.CreateHistogram<double>("akkapaxos.requests.duration", "s",
            "duration of unary gRPC and JSON requests, by method and gRPC status code", advice: PaxosMeter.SecondsAdvice);
        _meter.CreateObservableGauge("akkapaxos.watchers", () => new Measurement<int>(watchers(), _nodeTag), "{watch}", "active watches");

        var size = new CachedReading<SizeResponse>(cancel => node.AskHere<SizeResponse>(new Operation { Size = new() }, cancel));
        Etcd = new EtcdMeter(node.Backend, size);
        Store("akkapaxos.store.revision", null, "current store revision on this node", s => s.Header.Revision);
        Store("akkapaxos.store.keys", "{key}", "number of keys", s => s.Keys);
        Store("akkapaxos.store.used", "By", "size of the current key versions, limited by akkapaxos.kv.quota", s => s.BytesInUse);
        Store("akkapaxos.store.size", "By", "size of the keys including history, which is limited by akkapaxos.kv.max-history",
            s => s.Bytes);
        Store("akkapaxos.store.nospace", null, "1 if the NOSPACE alarm is active: writes fail until space is freed and it is disarmed",
            s => s.HasNoSpace ? 1 : 0);

        void Store(string name, string? unit, string description, Func<SizeResponse, long?> read) =>
            _meter.CreateObservableGauge(name, () => size.Measure(_node, read), unit, description);
    }

    /// <summary>The metrics with etcd's names.</summary>
    public EtcdMeter Etcd { get; }

    /// <summary>Begins the span of a request, behind the client's where a header names that.</summary>
    /// <param name="method">The method's full name, with a slash in front.</param>
    /// <param name="headers">The request's.</param>
    /// <returns>The span, which ends when it is disposed of; null where nobody traces the request.</returns>
    public Activity? BeginSpan(string method, IHeaderDictionary headers)
    {
        if (!Spans.Source.HasListeners()) return null;
        ActivityContext.TryParse(headers.TraceParent, headers.TraceState, isRemote: true, out var client);
        return Spans.Source.StartActivity(method[1..], ActivityKind.Server, client, [new("node", _node)]);
    }

    /// <summary>Begins to time a request.</summary>
    /// <returns>The time for <see cref="End"/>; 0 where nobody reads the metrics.</returns>
    public long Begin() => _requests.Enabled ? Stopwatch.GetTimestamp() : 0;

    /// <summary>Records a request that has been answered.</summary>
    /// <param name="method">The method's full name.</param>
    /// <param name="begun">The value of <see cref="Begin"/>.</param>
    /// <param name="code">The code of the answer.</param>
    public void End(string method, long begun, StatusCode code)
    {
        if (begun == 0) return;
        var seconds = Stopwatch.GetElapsedTime(begun).TotalSeconds;
        Etcd.RecordUnary(method, code, seconds);
        _requests.Record(seconds, new("method", method), new("code", code), _nodeTag);
    }

    public void Dispose()
    {
        Etcd.Dispose();
        _meter.Dispose();
    }
}
