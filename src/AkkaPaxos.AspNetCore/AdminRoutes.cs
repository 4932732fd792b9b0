using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Akka.Actor;
using AkkaPaxos.Gateway;
using AkkaPaxos.Gateway.Monitoring;
using AkkaPaxos.Gateway.Services;
using AkkaPaxos.Kv;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Timeouts;
using Microsoft.AspNetCore.OutputCaching;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace AkkaPaxos.Hosting;

/// <summary>The routes of <c>MapPaxos</c>. They have the gateway's paths, bodies and errors, so one client serves both.</summary>
/// <param name="services">The application's services.</param>
internal sealed class AdminRoutes(IServiceProvider services)
{
    private const int MaxBodyBytes = 16 << 10;

    private static readonly string[] GetAndHead = [HttpMethods.Get, HttpMethods.Head];

    private readonly HttpAnswers _answers = new();
    private readonly BackupPage _backup = new();
    private readonly Lock _metricsLock = new();
    private PrometheusPage? _metrics;

    // Resolved by the first request, because resolving the actor system starts it.
    private WebServiceNode Node => LazyInitializer.EnsureInitialized(ref field, () => new(services.GetRequiredService<ActorSystem>()));

    public AdminToken Token => AdminToken.Of(services.GetRequiredService<ActorSystem>());

    private CommonPages Pages => new(Node, _answers);

    private PlacementPages Placement => new(Node, _answers);

    private OutboxPages Outbox => new(Node, _answers);

    private InspectionPages Inspection => new(Node, _answers);

    private ClusterService Cluster => new(Node);

    public void MapTo(IEndpointRouteBuilder routes)
    {
        // Only the dashboard is for browsers. Programs need status 401 or 403 instead of a cookie login's redirect.
        routes.MapMethods("/", GetAndHead, new RequestDelegate(Dashboard));
        var api = routes.MapGroup("").DisableCookieRedirect();

        Monitor("/version", (context, _) => Pages.Version(context, []));
        Monitor("/status", async (context, role) =>
            await Report(context, role, await Node.Status(context.RequestAborted), GatewayJson.Default.NodeReport));
        Monitor("/readyz", async (context, role) => await Checks(context, role, await Node.Checks(context.RequestAborted)));
        Monitor("/livez", (context, role) => Checks(context, role, [new("process", Node.WhyRestartIsNeeded)]));
        Monitor("/metrics", (context, _) => Metrics(context));
        Monitor("/placement", async (context, role) =>
            await Report(context, role, await Placement.GetStatus(context.RequestAborted), GatewayJson.Default.PlacementStatus));
        Monitor("/trace/election", (context, _) => Pages.Election(context));
        api.MapPost("/v3/cluster/member/list", Guarded(AdminRole.Observer, (context, _) =>
            Call<MemberListRequest>(context, async (request, call) => await Cluster.MemberList(request, call))));

        Data("/backup", context => _backup.Serve(context, Node));
        Data("/activity", context => Inspection.Activity(context));
        Data("/entities", context => Inspection.Types(context));
        Data("/entities/list", context => Inspection.List(context));
        Data("/entities/show", context => Inspection.Show(context));
        Data("/entities/stuck", context => Inspection.Stuck(context));
        Data("/entities/largest", context => Inspection.Largest(context));
        Data("/outbox", context => Outbox.Status(context));
        Data("/outbox/effects", context => Outbox.Effects(context));
        Data("/outbox/running", context => Outbox.Running(context));
        Data("/outbox/parked", context => Outbox.Parked(context));
        Change("/outbox/pause", context => Outbox.Pause(context));
        Change("/outbox/resume", context => Outbox.Resume(context));
        Change("/outbox/retry", context => Outbox.Retry(context));
        Change("/outbox/discard", context => Outbox.Discard(context));
        Change("/skip", context => Pages.Skip(context));
        Change("/finalize", context => Pages.FinalizeUpgrades(context));
        Change("/reset-time", context => Pages.ResetTime(context));
        Change("/erase-deleted", context => Pages.EraseDeleted(context));
        Change("/placement/drain", context => Placement.Drain(context));
        Change("/placement/undrain", context => Placement.Undrain(context));
        Change("/placement/init", context => Placement.Initialize(context));
        Change("/placement/moves", context => Placement.SetMoves(context));
        Change("/placement/replicas", context => Placement.SetReplicas(context));
        Change("/placement/regroup", context => Placement.Regroup(context));
        Change("/placement/drop", context => Placement.Drop(context));
        Change("/placement/recover", context => Placement.Recover(context));
        Change("/placement/discard", context => Placement.Discard(context));
        Etcd<MemberAddRequest>("/v3/cluster/member/add", async (request, call) => await Cluster.MemberAdd(request, call));
        Etcd<MemberPromoteRequest>("/v3/cluster/member/promote", async (request, call) => await Cluster.MemberPromote(request, call));
        Etcd<MemberUpdateRequest>("/v3/cluster/member/update", async (request, call) => await Cluster.MemberUpdate(request, call));
        Etcd<MemberRemoveRequest>("/v3/cluster/member/remove", async (request, call) => await Cluster.MemberRemove(request, call));
        Etcd<MoveLeaderRequest>("/v3/maintenance/transfer-leadership", MoveLeader);

        void Monitor(string path, Func<HttpContext, AdminRole, Task> handle) =>
            api.MapMethods(path, GetAndHead, Guarded(AdminRole.Observer, handle));

        void Data(string path, RequestDelegate handle) => api.MapGet(path, Guarded(AdminRole.Operator, (context, _) => handle(context)));

        void Change(string path, RequestDelegate handle) => api.MapPost(path, Guarded(AdminRole.Operator, (context, _) => handle(context)));

        void Etcd<T>(string path, Func<T, ServerCallContext, Task<IMessage>> method) where T : class, IMessage, new() =>
            Change(path, context => Call(context, method));
    }

    // A browser cannot send the token before it has the sign-in form. So it gets the page, which has no data, as the body of its refusal.
    private Task Dashboard(HttpContext context)
    {
        var isFile = context.Request.Query.ContainsKey("file");
        var isBrowser = isFile || $"{context.Request.Headers.Accept}".Contains("text/html", StringComparison.Ordinal);
        if (!isBrowser || !AdminAccess.LacksOnlyToken(context, Token))
            return Guarded(AdminRole.Observer, (admitted, _) => CommonPages.Dashboard(admitted))(context);
        OptOutOfMiddleware(context);
        if (!isFile) context.Response.StatusCode = StatusCodes.Status403Forbidden;
        return CommonPages.Dashboard(context);
    }

    private RequestDelegate Guarded(AdminRole required, Func<HttpContext, AdminRole, Task> handle) => async context =>
    {
        OptOutOfMiddleware(context);
        AdminRole? role = null;
        try
        {
            role = await AdminAccess.AuthorizeAsync(context, required, Token);
            await handle(context, role.Value);
        }
        catch (Exception e) when (Refusal.Of(e) is { } refusal)
        {
            // The gateway's texts name etcd for the sake of its clients, which a web service does not have.
            var text = Refusal.InFull(refusal).Replace("etcdserver: ", "", StringComparison.Ordinal);
            await _answers.Refuse(context, Refusal.Of(refusal.StatusCode, role == AdminRole.Observer ? FailureCauses.Hide(text) : text,
                kind: Refusal.ParseCode(refusal.Trailers.GetValue(Refusal.CodeHeader))));
        }
    };

    // Endpoint metadata would not reach middleware that runs before routing.
    private static void OptOutOfMiddleware(HttpContext context)
    {
        context.Response.Headers.CacheControl = "no-store";
        // The output cache ignores that header, and would serve one caller's response to the next without asking the guard.
        context.Features.Get<IOutputCacheFeature>()?.Context.AllowCacheStorage = false;
        // Every route has its own deadline, and a backup takes as long as its size requires.
        context.Features.Get<IHttpRequestTimeoutFeature>()?.DisableTimeout();
    }

    private Task Report<T>(HttpContext context, AdminRole role, T report, JsonTypeInfo<T> type)
    {
        var json = JsonSerializer.SerializeToNode(report, type)!;
        if (role == AdminRole.Observer && FailureCauses.HideIn(json)) Token.Offer(context);
        return _answers.Answer(context, StatusCodes.Status200OK, json.ToJsonString());
    }

    private Task Checks(HttpContext context, AdminRole role, IReadOnlyList<Check> checks) => Pages.Checks(context, null, [.. checks.Select(
        check => role == AdminRole.Observer && check.Failure is { } why ? check with { Failure = FailureCauses.Hide(why) } : check)]);

    private async Task Call<T>(HttpContext context, Func<T, ServerCallContext, Task<IMessage>> method) where T : class, IMessage, new() =>
        await _answers.Answer(context, await method(await Read<T>(context), new JsonCallContext(context)));

    private static async Task<T> Read<T>(HttpContext context) where T : class, IMessage, new()
    {
        var body = new byte[MaxBodyBytes + 1];
        var length = await context.Request.Body.ReadAtLeastAsync(body, body.Length, throwOnEndOfStream: false, context.RequestAborted);
        if (length > MaxBodyBytes) throw Refusal.Invalid($"the request is larger than {MaxBodyBytes} bytes");
        try
        {
            return length == 0 ? new T() : KvJson.Parse<T>(Encoding.UTF8.GetString(body, 0, length));
        }
        catch (FormatException e)
        {
            throw Refusal.Invalid(e.Message);
        }
    }

    private Task<IMessage> MoveLeader(MoveLeaderRequest request, ServerCallContext call) => Node.Within<IMessage>(
        async cancel =>
        {
            await new SelectedGroup(Node, call).MoveLeader(request.TargetID, cancel);
            return new MoveLeaderResponse { Header = Node.Header() };
        },
        $"node {request.TargetID} has not taken over, but still may; check that it is running and has caught up",
        call.CancellationToken);

    private Task Metrics(HttpContext context)
    {
        lock (_metricsLock)
        {
            if (_metrics is null)
            {
                _metrics = new PrometheusPage(Node.MeterOwner);
                services.GetService<IHostApplicationLifetime>()?.ApplicationStopped.Register(_metrics.Dispose);
            }
        }
        context.Response.ContentType = PrometheusPage.ContentType;
        return _metrics.Write(context.Response.Body, context.RequestAborted);
    }
}
