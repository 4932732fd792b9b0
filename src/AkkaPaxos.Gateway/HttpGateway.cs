using System.Buffers;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Akka.Actor;
using Akka.Event;
using AkkaPaxos.Consensus;
using AkkaPaxos.Gateway.Access;
using AkkaPaxos.Gateway.Monitoring;
using AkkaPaxos.Kv;
using AkkaPaxos.Links;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using Grpc.Core;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Abstractions;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using BadHttpRequestException = Microsoft.AspNetCore.Http.BadHttpRequestException;

namespace AkkaPaxos.Gateway;

/// <summary>
/// A node's client port: etcd's API over gRPC and JSON, and pages for operators. <see cref="GrpcServices"/> or <see cref="JsonServices"/>
/// dispatches each request to the etcd service method, which calls the store.
/// </summary>
/// <remarks>Kestrel runs without a host, and requests are dispatched by path: only gRPC uses the ASP.NET pipeline.</remarks>
public sealed class HttpGateway : IAsyncDisposable
{
    /// <summary>
    /// The version of etcd whose API the gateway serves, and the default of <see cref="GatewaySettings.EtcdVersion"/>. Kubernetes concludes
    /// from it that a watch's progress is reported only after all events that the report covers, and lists from its cache.
    /// </summary>
    public const string EtcdVersion = "3.6.8";

    private const string ClientKeys = "akkapaxos.gateway.host and port";
    private const string MetricsKeys = "akkapaxos.gateway.metrics-host and metrics-port";

    private static readonly TimeSpan ServingCheck = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan StartsWithin = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan OtherNodeAnswersIn = TimeSpan.FromSeconds(1);

    private readonly IKvBackend _backend;
    private readonly ServedNode _node;
    private readonly GatewaySettings _settings;
    private readonly Action<Exception, string> _log;
    private readonly Socket _socket; // has the port from the constructor on, and listens from Listen on
    private readonly KestrelServer _server;
    private readonly SharedPort _port;
    private readonly IDisposable _connectionMeter;
    private readonly TlsListener? _tls;
    private readonly EtcdServices _services;
    private readonly GrpcServices _grpc;
    private readonly JsonServices _json;
    private readonly GatewayMeter _meter;
    private readonly NodeChecks _checks;
    private readonly OperatorPages _pages;
    private readonly Lazy<PrometheusPage> _metrics;
    private readonly MetricsPort? _metricsPort;
    private readonly ILoggingAdapter _securityLog;
    private readonly HttpAnswers _answers = new();
    private readonly CancellationTokenSource _stopping = new();

    private HttpGateway(IKvBackend backend, GatewaySettings settings, Action<Exception, string> log, ILoggingAdapter tlsLog)
    {
        (_backend, _settings, _log, _securityLog) = (backend, settings, log, tlsLog);
        var (sockets, metricsSockets) = BindPorts(settings);
        _socket = sockets[0];
        _node = new ServedNode(backend, settings);
        _services = new EtcdServices(_node, settings);
        Address = $"{(settings.Certificates is null ? "http" : "https")}://{Shown(settings.Host, _socket)}";
        _meter = new GatewayMeter(_node, () => _services.Watchers);
        _checks = new NodeChecks(_node);
        _metrics = new(() => new PrometheusPage(backend.MeterOwner));
        var browsers = new BrowserAccess(settings, () => ClientUrl);
        _pages = new OperatorPages(_node, _checks, _answers, settings, _metrics, browsers);
        if (metricsSockets is [var metricsSocket, ..])
        {
            var answers = new HttpAnswers();
            var pages = new OperatorPages(_node, _checks, answers, settings, _metrics, browsers);
            _metricsPort = new MetricsPort(metricsSockets, pages, answers, log);
            MetricsAddress = $"http://{Shown(MetricsHostOf(settings), metricsSocket)}";
        }
        var budget = new CallBudget(settings.MaxBytesUnderWay);
        _grpc = new GrpcServices(_services, settings, budget, _meter, log);
        _json = new JsonServices(_services, settings, budget, _meter, _answers, browsers);
        var options = Limits();
        var connections = new ConnectionLimit(settings.MaxConnections, FileDescriptors.OfProcess, tlsLog);
        _connectionMeter = connections.Publish(backend.MeterOwner);
        _port = new SharedPort(sockets, options.Limits.KeepAliveTimeout, connections);
        if (settings.Certificates is not null) _tls = new TlsListener(backend.MeterOwner, settings, tlsLog);
        if (_tls is not null)
        {
            options.ApplicationServices = _tls.Services;
            options.Listen(SharedPort.Tls, listen =>
            {
                _tls.Guard(listen);
                listen.Use(_port.EndWhenDraining);
            });
        }
        else
        {
            options.Listen(SharedPort.Http1, listen => listen.Protocols = HttpProtocols.Http1);
            options.Listen(SharedPort.Http2, listen =>
            {
                listen.Protocols = HttpProtocols.Http2;
                listen.Use(_port.EndWhenDraining);
            });
        }
        _server = new KestrelServer(Options.Create(options), _port, NullLoggerFactory.Instance);
        _node.Leader.Start();
    }

    /// <summary>Where the gateway listens: <c>http://127.0.0.1:2379</c>, or <c>https</c>.</summary>
    public string Address { get; }

    /// <summary>The URL of the port for probes and metrics, such as <c>http://127.0.0.1:2381</c>; null if there is none.</summary>
    public string? MetricsAddress { get; }

    /// <summary>The paths that the client port serves over HTTP, apart from gRPC's.</summary>
    internal IEnumerable<string> Paths => _pages.Paths.Concat(JsonServices.Paths.Values.SelectMany(paths => paths));

    /// <summary>How many watches follow the store's changes as they happen.</summary>
    internal int Watchers => _services.Watchers;

    /// <summary>Whether a gRPC stream would be served without any setup.</summary>
    internal bool IsPreparedForStreams => _grpc.Prepared.IsCompletedSuccessfully;

    // Starting -----------------------------------------------------------------------------------------------------------

    /// <summary>Binds the address; connections are refused until the gateway listens.</summary>
    /// <param name="backend">The node.</param>
    /// <param name="settings">Where to listen, and limits.</param>
    /// <param name="log">Receives each internal gateway failure, with the request path.</param>
    /// <param name="tlsLog">Logs rejected TLS clients, reloaded certificates, and a store that is open to all clients.</param>
    /// <exception cref="IOException">The address cannot be listened on; the message names it and the settings.</exception>
    public static HttpGateway Bind(PaxosBackend backend, GatewaySettings settings, Action<Exception, string>? log = null,
        ILoggingAdapter? tlsLog = null) => Bind((IKvBackend)backend, settings, log, tlsLog);

    internal static HttpGateway Bind(IKvBackend backend, GatewaySettings settings, Action<Exception, string>? log = null,
        ILoggingAdapter? tlsLog = null) => new(backend, settings, log ?? ((_, _) => { }), tlsLog ?? NoLogger.Instance);

    /// <summary>Checks that the address is free, so that a node that cannot serve clients does not start.</summary>
    /// <exception cref="IOException">The address is in use or not local; the message names it and the settings.</exception>
    public static void RequireFree(GatewaySettings settings)
    {
        var (clients, metrics) = BindPorts(settings);
        foreach (var socket in clients.Concat(metrics)) socket.Dispose();
    }

    private static (List<Socket> Clients, List<Socket> Metrics) BindPorts(GatewaySettings settings)
    {
        List<Socket> clients = [], metrics = [];
        try
        {
            clients.Add(BindPort(settings.Host, settings.Port, ClientKeys));
            if (settings.MetricsPort is { } first) metrics.Add(BindPort(MetricsHostOf(settings), first, MetricsKeys));
            foreach (var (host, port) in settings.MoreClientAddresses) clients.Add(BindPort(host, port, "--listen-client-urls"));
            foreach (var (host, port) in settings.MoreMetricsAddresses) metrics.Add(BindPort(host, port, "--listen-metrics-urls"));
            return (clients, metrics);
        }
        catch (IOException)
        {
            foreach (var socket in clients.Concat(metrics)) socket.Dispose();
            throw;
        }
    }

    private static Socket BindPort(string host, int port, string keys)
    {
        try
        {
            return SocketTransportOptions.CreateDefaultBoundListenSocket(new IPEndPoint(Resolve(host), port));
        }
        catch (SocketException e)
        {
            throw CannotServe(host, port, keys, e);
        }
    }

    private static string MetricsHostOf(GatewaySettings settings) => settings.MetricsHost.Length > 0 ? settings.MetricsHost : settings.Host;

    private static IPEndPoint Shown(string host, Socket socket)
    {
        var bound = (IPEndPoint)socket.LocalEndPoint!;
        return ListeningSocket.IsWildcard(host) ? new IPEndPoint(IPAddress.Parse(host), bound.Port) : bound;
    }

    /// <summary>Serves <paramref name="backend"/> from now on.</summary>
    /// <inheritdoc cref="Bind(PaxosBackend, GatewaySettings, Action{Exception, string}, ILoggingAdapter)"/>
    public static Task<HttpGateway> StartAsync(PaxosBackend backend, GatewaySettings settings, Action<Exception, string>? log = null,
        ILoggingAdapter? tlsLog = null) => StartAsync((IKvBackend)backend, settings, log, tlsLog);

    internal static async Task<HttpGateway> StartAsync(IKvBackend backend, GatewaySettings settings,
        Action<Exception, string>? log = null, ILoggingAdapter? tlsLog = null)
    {
        var gateway = Bind(backend, settings, log, tlsLog);
        await gateway.ListenForMetrics();
        await gateway.Listen();
        return gateway;
    }

    /// <summary>
    /// Starts listening once the store is readable through the node. Until then connections are refused, so clients and load balancers can
    /// safely fail over. A node that still cannot serve after the request timeout listens anyway, to report why. A node that only needs
    /// time, for a large state or a slow disk, gets a minute. The metrics port opens at once.
    /// </summary>
    /// <param name="cancel">Cancels the wait; the gateway then does not listen.</param>
    /// <exception cref="IOException">The address is no longer available; the message names it and the settings.</exception>
    public async Task ListenOnceServing(CancellationToken cancel)
    {
        await ListenForMetrics();
        for (var clock = Stopwatch.StartNew(); !await IsReadInTime(cancel) && clock.Elapsed < StartsWithin;)
            if (!(await _backend.Status(cancel)).IsStarting) break;
        await Listen();
    }

    private async Task<bool> IsReadInTime(CancellationToken cancel)
    {
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        patience.CancelAfter(_settings.RequestTimeout);
        try
        {
            while (!await _node.CanBeRead(patience.Token)) await Task.Delay(ServingCheck, patience.Token);
            return true;
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            return false;
        }
    }

    private async Task Listen()
    {
        await _grpc.Prepared;
        try
        {
            // In this order, no probe passes while connections are refused, and no request on this port sees the reason.
            _port.Listen();
            _checks.WhyClientPortIsClosed = null;
            await _server.StartAsync(new Application(this), CancellationToken.None);
            _backend.ServesAt(ClientUrl);
        }
        catch (Exception e) when (e is IOException or SocketException or InvalidOperationException)
        {
            throw CannotServe(_settings.Host, _settings.Port, ClientKeys, e);
        }
        _ = OpenStoreWarning.LogAsync(_node, _settings, Shown(_settings.Host, _socket), _securityLog, _stopping.Token);
    }

    private async Task ListenForMetrics()
    {
        try
        {
            if (_metricsPort is not null) await _metricsPort.StartAsync();
        }
        catch (Exception e) when (e is IOException or SocketException or InvalidOperationException)
        {
            throw CannotServe(MetricsHostOf(_settings), _settings.MetricsPort!.Value, MetricsKeys, e);
        }
    }

    /// <summary>The URL that the members' list shows for this node.</summary>
    private string ClientUrl
    {
        get
        {
            if (_settings.ClientUrl.Length > 0) return _settings.ClientUrl;
            var at = new Uri(Address);
            var isEveryAddress = at.Host is "0.0.0.0" or "[::]";
            return isEveryAddress && _backend.Members.Find(new NodeId(_backend.Node)) is { } own
                ? $"{at.Scheme}://{new Uri(own.Address).Host}:{at.Port}" : Address;
        }
    }

    /// <summary>Also serves node-level calls from clients that connect via Akka.Remote.</summary>
    /// <param name="system">The node's actor system.</param>
    /// <param name="group">The group name.</param>
    public void ServeIn(ActorSystem system, string group)
    {
        var name = ServiceCall.ActorName(group);
        system.LocalActorOf(Props.Create(typeof(AkkaServices), _services, _log), name);
        _node.Authenticator.CallOtherNode = (node, call) => _backend.Members.Find(new NodeId(node)) is { } other
            ? system.ActorSelection($"{other.Address}/user/{name}").Ask<ServiceAnswer>(call, OtherNodeAnswersIn)
            : throw new ArgumentException($"node {node} is not a member");
    }

    // As in etcd, 0.0.0.0 includes the machine's IPv6 addresses.
    private static IPAddress Resolve(string host) =>
        ListeningSocket.IsWildcard(host) && Socket.OSSupportsIPv6 ? IPAddress.IPv6Any : ListeningSocket.LocalAddress(host);

    private static IOException CannotServe(string host, int port, string keys, Exception e)
    {
        var why = (e as SocketException ?? e.InnerException as SocketException)?.SocketErrorCode == SocketError.AddressAlreadyInUse
            ? "the port is in use" : e.Message;
        return new IOException($"cannot serve HTTP on {host}:{port} ({keys}): {why}", e);
    }

    private static KestrelServerOptions Limits()
    {
        var options = new KestrelServerOptions
        {
            AddServerHeader = false,
            AllowAlternateSchemes = true, // a proxy that terminates or adds TLS passes the client's :scheme on unchanged
            RequestHeaderEncodingSelector = header => header == ":authority" ? AuthorityEncoding.Instance : null
        };
        options.Limits.MaxRequestBodySize = null; // JsonServices has the limit: Kestrel's resets the connection, and loses the answer
        options.Limits.MinResponseDataRate = null; // a watch may be read slowly; HttpAnswers and GrpcServices limit other answers
        options.Limits.Http2.MaxStreamsPerConnection = 10_000; // etcd's clients put all streams of a process on one connection
        options.Limits.Http2.KeepAlivePingDelay = TimeSpan.FromSeconds(30); // so that the watches of a machine that is gone end
        return options;
    }

    // Requests -----------------------------------------------------------------------------------------------------------

    private sealed class Application(HttpGateway gateway) : IHttpApplication<DefaultHttpContext>
    {
        // Kestrel reuses its connections and streams for later requests. A context notices that by the revision of their features.
        public DefaultHttpContext CreateContext(IFeatureCollection features) =>
            features is IHostContextContainer<DefaultHttpContext> kept ? kept.HostContext ??= new(features) : new(features);

        public Task ProcessRequestAsync(DefaultHttpContext context) => gateway.ServeUnary(context) ?? gateway.Process(context);

        public void DisposeContext(DefaultHttpContext context, Exception? exception)
        {
        }
    }

    // A shortcut for nearly all requests. A unary call reports its own failures.
    private Task? ServeUnary(HttpContext context)
    {
        if (_node.Leader.IsUnmetFor(context.Request) || _grpc.Unary.Serve(context) is not { } call) return null;
        _answers.NoteAnswer();
        return call;
    }

    private async Task Process(HttpContext context)
    {
        try
        {
            await Dispatch(context);
        }
        catch (BadHttpRequestException e)
        {
            await _answers.Refuse(context, e.StatusCode, Refusal.Invalid(e.Message));
        }
        catch (Exception e) when (ClientConnection.IsCausedByDisconnect(e, context))
        {
            // The client has left, and nobody waits for an answer.
        }
        catch (Exception e) when (Refusal.Of(e) is { } refusal)
        {
            await _answers.Refuse(context, refusal);
        }
        catch (Exception e)
        {
            ClientConnection.ResetIfOutOfMemory(e, context);
            _log(e, context.Request.Path);
            await _answers.Refuse(context, Refusal.Of(StatusCode.Internal, $"akkapaxos: {e.Message}"));
        }
    }

    private Task Dispatch(HttpContext context) =>
        _node.Leader.IsUnmetFor(context.Request) ? _node.Leader.RefuseOrServe(context, Route) : Route(context);

    private Task Route(HttpContext context)
    {
        if (GrpcServices.IsFor(context.Request))
        {
            _answers.NoteAnswer();
            return _grpc.Serve(context);
        }
        var path = context.Request.Path.Value ?? "";
        return _json.Serve(context, path) ?? _pages.Serve(context, path)
            ?? _answers.Refuse(context, Refusal.Of(StatusCode.NotFound, "Not Found"));
    }

    /// <summary>Why it is not yet safe to stop the next node, as in <c>GET /readyz</c>; null if it is safe.</summary>
    /// <param name="cancel">Cancels the call.</param>
    public async Task<string?> WhyNotReady(CancellationToken cancel) => (await _checks.Ready(cancel)).Status.NotReady;

    // Stopping -----------------------------------------------------------------------------------------------------------

    /// <summary>
    /// Stops accepting connections, and asks clients to close the open ones with each response. Closing them here could interrupt a request
    /// and leave its outcome unknown; idle connections are safe to close. Call this before <see cref="DisposeAsync"/> if other nodes keep
    /// serving.
    /// </summary>
    /// <param name="quiet">Stops waiting for the remaining clients after this long without a response, unless a request is pending.</param>
    /// <param name="patience">The maximum time to wait.</param>
    public async Task Drain(TimeSpan quiet, TimeSpan patience)
    {
        _port.Refuse(); // first, or a client that is told to close could reconnect and be reset
        _answers.IsDraining = true;
        _checks.WhyClientPortIsClosed = "the node is shutting down";
        // A client that was waiting for another node until now also gets the quiet period to send its next request.
        _answers.NoteAnswer();
        await _port.Drain();
        await _services.DisposeAsync(); // watches and leases' renewals go on at other nodes
        for (var clock = Stopwatch.StartNew(); _port.Open > 0 && clock.Elapsed < patience; await Task.Delay(5))
            if (!_node.HasPendingRequests && _answers.MillisecondsSinceLast >= quiet.TotalMilliseconds) return;
    }

    /// <summary>Stops listening; in-flight requests get a second to finish.</summary>
    public async ValueTask DisposeAsync()
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(1));
        await _stopping.CancelAsync();
        _metricsPort?.Dispose();
        await _services.DisposeAsync();
        await _server.StopAsync(patience.Token);
        _server.Dispose();
        await _grpc.DisposeAsync();
        if (_tls is not null) await _tls.DisposeAsync();
        _node.Authenticator.Dispose();
        _node.Leader.Dispose();
        _meter.Dispose();
        _connectionMeter.Dispose();
        if (_metrics.IsValueCreated) _metrics.Value.Dispose();
        _port.Refuse(); // Kestrel does that only if it has listened
    }

    /// <summary>
    /// Reads HTTP/2's <c>:authority</c>, the host that a request is meant for. Kestrel refuses a request whose authority is not a host
    /// before any other code sees it, and etcd's clients for Go up to 3.5.0 send URLs there. The gateway serves every host, so characters
    /// that no host has are read as dashes.
    /// </summary>
    private sealed class AuthorityEncoding : Encoding
    {
        private static readonly SearchValues<char> OfHosts =
            SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789.-_:[]");

        public static AuthorityEncoding Instance { get; } = new();

        public override int GetCharCount(byte[] bytes, int index, int count) => count;

        public override int GetChars(byte[] bytes, int byteIndex, int byteCount, char[] chars, int charIndex)
        {
            Latin1.GetChars(bytes, byteIndex, byteCount, chars, charIndex);
            var authority = chars.AsSpan(charIndex, byteCount);
            if (authority.ContainsAnyExcept(OfHosts))
                for (var i = 0; i < authority.Length; i++) if (!char.IsAsciiLetterOrDigit(authority[i])) authority[i] = '-';
            return byteCount;
        }

        public override int GetMaxCharCount(int byteCount) => byteCount;

        // Kestrel writes nothing with this encoding: an Encoding just has to have these.
        public override int GetByteCount(char[] chars, int index, int count) => Latin1.GetByteCount(chars, index, count);

        public override int GetBytes(char[] chars, int charIndex, int charCount, byte[] bytes, int byteIndex) =>
            Latin1.GetBytes(chars, charIndex, charCount, bytes, byteIndex);

        public override int GetMaxByteCount(int charCount) => charCount;
    }
}
