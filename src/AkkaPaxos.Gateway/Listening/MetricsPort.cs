using System.Net.Sockets;
using AkkaPaxos.Gateway.Monitoring;
using Grpc.Core;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace AkkaPaxos.Gateway;

/// <summary>
/// Serves only probes and metrics, over plain HTTP, like etcd's <c>--listen-metrics-urls</c>. So the kubelet and Prometheus need no
/// access to the client port.
/// </summary>
internal sealed class MetricsPort : IHttpApplication<HttpContext>, IDisposable
{
    private const int MaxConnections = 128; // half of the descriptors that the client port leaves

    private readonly SharedPort _port;
    private readonly KestrelServer _server;
    private readonly OperatorPages _pages;
    private readonly HttpAnswers _answers;
    private readonly Action<Exception, string> _log;

    /// <param name="sockets">Bound sockets, which this object owns.</param>
    /// <param name="pages">The pages, with answers of their own: a probe is not a client that a shutdown waits for.</param>
    /// <param name="answers">The answers of <paramref name="pages"/>.</param>
    /// <param name="log">Receives each internal failure, with the request path.</param>
    public MetricsPort(List<Socket> sockets, OperatorPages pages, HttpAnswers answers, Action<Exception, string> log)
    {
        (_pages, _answers, _log) = (pages, answers, log);
        var options = new KestrelServerOptions { AddServerHeader = false, Limits = { MaxRequestBodySize = 0 } };
        options.Listen(SharedPort.OnlyHttp1, listen => listen.Protocols = HttpProtocols.Http1);
        var limit = new ConnectionLimit(MaxConnections, new(Limit: null), Akka.Event.NoLogger.Instance);
        _port = new SharedPort(sockets, options.Limits.KeepAliveTimeout, limit);
        _server = new KestrelServer(Options.Create(options), _port, NullLoggerFactory.Instance);
    }

    public Task StartAsync()
    {
        _port.Listen();
        return _server.StartAsync(this, CancellationToken.None);
    }

    public HttpContext CreateContext(IFeatureCollection contextFeatures) => new DefaultHttpContext(contextFeatures);

    public async Task ProcessRequestAsync(HttpContext context)
    {
        try
        {
            await (_pages.ServeMonitoring(context, context.Request.Path.Value ?? "") ?? _answers.Refuse(context,
                Refusal.Of(StatusCode.NotFound, "Not Found", "the metrics port serves only /metrics, /health, /livez and /readyz")));
        }
        catch (Exception e) when (!context.RequestAborted.IsCancellationRequested)
        {
            var refusal = Refusal.Of(e);
            if (refusal is null) _log(e, context.Request.Path);
            await _answers.Refuse(context, refusal ?? Refusal.Of(StatusCode.Internal, $"akkapaxos: {e.Message}"));
        }
    }

    public void DisposeContext(HttpContext context, Exception? exception)
    {
    }

    public void Dispose()
    {
        _server.Dispose();
        _port.Refuse();
    }
}
