using System.Collections.Frozen;
using System.Diagnostics;
using System.IO.Compression;
using AkkaPaxos.Gateway.Monitoring;
using AkkaPaxos.Gateway.Services;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Grpc.Net.Compression;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace AkkaPaxos.Gateway;

/// <summary>
/// etcd's services over gRPC, the way of etcdctl and of most clients. <see cref="UnaryCalls"/> has the calls with one response; streams,
/// reflection and health are served by gRPC's library, whose interceptor this is: it turns exceptions into etcd's errors.
/// </summary>
internal sealed class GrpcServices : Interceptor, IAsyncDisposable
{
    // The parsers of health and reflection requests keep unknown fields, at fifty times their size. No valid request nears this limit.
    private const int MaxKeylessRequestBytes = 4 << 10;

    private static readonly string[] Packages = ["/etcdserverpb.", "/v3lockpb.", "/v3electionpb.", "/grpc."];

    private readonly Action<Exception, string> _log;
    private readonly EtcdMeter _meter;
    // Setting the library up takes a fifth of a node's start, so it runs while the node joins its cluster.
    private readonly Task<Library> _library;

    /// <summary>gRPC's library, with the part of ASP.NET that it needs.</summary>
    /// <param name="Provider">Has the services.</param>
    /// <param name="Route">Serves any request, by ASP.NET's routing.</param>
    /// <param name="Methods">The methods, by path.</param>
    private sealed record Library(ServiceProvider Provider, RequestDelegate Route, FrozenDictionary<string, Endpoint> Methods);

    public GrpcServices(EtcdServices services, GatewaySettings settings, CallBudget budget, GatewayMeter meter,
        Action<Exception, string> log)
    {
        (_log, Unary) = (log, new UnaryCalls(services, settings, budget, meter, log));
        _meter = meter.Etcd;
        _library = Task.Run(() => SetUp(services, settings));
    }

    /// <summary>Must complete before the port opens. A first watch that waited for it would miss the writes in between.</summary>
    public Task Prepared => _library;

    /// <summary>Serves the calls with one request and one response.</summary>
    public UnaryCalls Unary { get; }

    private Library SetUp(EtcdServices services, GatewaySettings settings)
    {
        var collection = new ServiceCollection();
        collection.AddSingleton<ILoggerFactory>(NullLoggerFactory.Instance).AddSingleton(typeof(ILogger<>), typeof(NullLogger<>))
            .AddSingleton(new DiagnosticListener("AkkaPaxos.Gateway"));
        collection.AddSingleton(this).AddSingleton(services.Kv).AddSingleton(services.Watch).AddSingleton(services.Lease)
            .AddSingleton(services.Cluster).AddSingleton(services.Maintenance);
        collection.AddSingleton(services.Auth).AddSingleton(services.Lock).AddSingleton(services.Election).AddSingleton(services.Health);
        collection.AddGrpc(options =>
        {
            options.MaxReceiveMessageSize = MaxKeylessRequestBytes;
            options.CompressionProviders = [new GzipCompressionProvider(CompressionLevel.Fastest)]; // the same as for unary calls
            options.ResponseCompressionAlgorithm = "gzip";
            options.Interceptors.Add<GrpcServices>();
        })
            .AddServiceOptions<WatchService>(options => options.MaxReceiveMessageSize = settings.MaxMessageBytes)
            .AddServiceOptions<ElectionService>(options => options.MaxReceiveMessageSize = settings.MaxMessageBytes);
        collection.AddGrpcReflection();
        var provider = collection.BuildServiceProvider();
        var application = new ApplicationBuilder(provider);
        application.UseRouting();
        List<Endpoint> all = [];
        application.UseEndpoints(endpoints =>
        {
            endpoints.MapGrpcService<KvService>();
            endpoints.MapGrpcService<WatchService>();
            endpoints.MapGrpcService<LeaseService>();
            endpoints.MapGrpcService<ClusterService>();
            endpoints.MapGrpcService<MaintenanceService>();
            endpoints.MapGrpcService<AuthService>();
            endpoints.MapGrpcService<LockService>();
            endpoints.MapGrpcService<ElectionService>();
            endpoints.MapGrpcService<HealthService>();
            endpoints.MapGrpcReflectionService();
            all.AddRange(endpoints.DataSources.SelectMany(source => source.Endpoints));
        });
        var methods = all.OfType<RouteEndpoint>().Where(method => method.RoutePattern.Parameters.Count == 0)
            .ToFrozenDictionary(method => method.RoutePattern.RawText!, Endpoint (method) => method);
        return new Library(provider, application.Build(), methods);
    }

    /// <summary>Whether a request is meant for gRPC. One with a service's path and another content type is refused with HTTP 415.</summary>
    public static bool IsFor(HttpRequest request) =>
        request.ContentType?.StartsWith(UnaryCalls.ContentType, StringComparison.OrdinalIgnoreCase) == true
        || (request.Path.Value is { } path && Packages.Any(package => path.StartsWith(package, StringComparison.Ordinal)));

    /// <summary>Serves a request.</summary>
    public Task Serve(HttpContext context) => Unary.Serve(context) ?? ServeStream(context);

    private Task ServeStream(HttpContext context)
    {
        UnaryCalls.AnnounceCompression(context);
        var (provider, route, methods) = _library.Result;
        context.RequestServices = provider;
        if (!UnaryCalls.IsCall(context.Request)) return route(context); // the library refuses it with an HTTP status
        // ASP.NET's routing costs more than this, and ignores the case of a path, which gRPC does not.
        if (!methods.TryGetValue(context.Request.Path.Value ?? "", out var method))
        {
            UnaryCalls.Refuse(context.Response, Refusal.Of(StatusCode.Unimplemented, $"unknown method {context.Request.Path.Value}"));
            return Task.CompletedTask;
        }
        context.SetEndpoint(method);
        return method.RequestDelegate!(context);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync() => await (await _library).Provider.DisposeAsync();

    /// <inheritdoc/>
    public override Task ServerStreamingServerHandler<TRequest, TResponse>(
        TRequest request, IServerStreamWriter<TResponse> responseStream, ServerCallContext context,
        ServerStreamingServerMethod<TRequest, TResponse> continuation)
    {
        CompressAsAsked(context);
        return Explain(context, "server_stream", () => continuation(request, responseStream, context));
    }

    /// <inheritdoc/>
    public override Task DuplexStreamingServerHandler<TRequest, TResponse>(
        IAsyncStreamReader<TRequest> requestStream, IServerStreamWriter<TResponse> responseStream,
        ServerCallContext context, DuplexStreamingServerMethod<TRequest, TResponse> continuation)
    {
        CompressAsAsked(context);
        return Explain(context, "bidi_stream", () => continuation(requestStream, responseStream, context));
    }

    private static void CompressAsAsked(ServerCallContext context)
    {
        if (!UnaryCalls.WantsGzip(context.GetHttpContext().Request.Headers))
            context.WriteOptions = new WriteOptions(WriteFlags.NoCompress);
    }

    private async Task Explain(ServerCallContext context, string type, Func<Task> call)
    {
        var code = StatusCode.Cancelled;
        try
        {
            await call();
            if (!context.CancellationToken.IsCancellationRequested) code = StatusCode.OK;
        }
        catch (Exception e) when (!context.CancellationToken.IsCancellationRequested)
        {
            ClientConnection.ResetIfOutOfMemory(e, context.GetHttpContext());
            var refusal = e as RpcException ?? Refusal.OfAny(e, context.Method, _log);
            code = refusal.StatusCode;
            throw refusal;
        }
        finally
        {
            _meter.RecordCall(context.Method, type, code);
        }
    }
}
