using System.Text;
using Akka.Actor;
using AkkaPaxos.Gateway;
using AkkaPaxos.Gateway.Monitoring;
using AkkaPaxos.Gateway.Services;
using AkkaPaxos.Kv;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace AkkaPaxos.Hosting;

/// <summary>The routes of <c>MapPaxos</c>. They have the gateway's paths, bodies and errors, so one client serves both.</summary>
/// <param name="services">The application's services.</param>
internal sealed class AdminRoutes(IServiceProvider services)
{
    private const int MaxBodyBytes = 16 << 10;

    private readonly HttpAnswers _answers = new();
    private readonly BackupPage _backup = new();
    private readonly Lock _metricsLock = new();
    private PrometheusPage? _metrics;

    // Resolved by the first request, because resolving the actor system starts it.
    private WebServiceNode Node => LazyInitializer.EnsureInitialized(ref field, () => new(services.GetRequiredService<ActorSystem>()));

    private CommonPages Pages => new(Node, _answers);

    private PlacementPages Placement => new(Node, _answers);

    private ClusterService Cluster => new(Node);

    public void MapTo(IEndpointRouteBuilder routes)
    {
        Get("/", CommonPages.Dashboard);
        Get("/version", context => Pages.Version(context, []));
        Get("/status", async context =>
            await _answers.Answer(context, await Node.Status(context.RequestAborted), GatewayJson.Default.NodeReport));
        Get("/readyz", async context => await Pages.Checks(context, null, await Node.Checks(context.RequestAborted)));
        Get("/livez", context => Pages.Checks(context, null, [new("process", Node.WhyRestartIsNeeded)]));
        Get("/metrics", Metrics);
        Get("/backup", context => _backup.Serve(context, Node));
        Post("/skip", context => Pages.Skip(context));
        Get("/placement", context => Placement.Status(context));
        Post("/placement/drain", context => Placement.Drain(context));
        Post("/placement/undrain", context => Placement.Undrain(context));
        Call<MemberListRequest>("/v3/cluster/member/list", async (request, call) => await Cluster.MemberList(request, call));
        Call<MemberAddRequest>("/v3/cluster/member/add", async (request, call) => await Cluster.MemberAdd(request, call));
        Call<MemberPromoteRequest>("/v3/cluster/member/promote", async (request, call) => await Cluster.MemberPromote(request, call));
        Call<MemberUpdateRequest>("/v3/cluster/member/update", async (request, call) => await Cluster.MemberUpdate(request, call));
        Call<MemberRemoveRequest>("/v3/cluster/member/remove", async (request, call) => await Cluster.MemberRemove(request, call));
        Call<MoveLeaderRequest>("/v3/maintenance/transfer-leadership", MoveLeader);

        void Get(string path, RequestDelegate handle) => routes.MapGet(path, Guarded(handle));

        void Post(string path, RequestDelegate handle) => routes.MapPost(path, Guarded(handle));

        void Call<T>(string path, Func<T, ServerCallContext, Task<IMessage>> method) where T : class, IMessage, new() =>
            Post(path, async context => await _answers.Answer(context, await method(await Read<T>(context), new JsonCallContext(context))));
    }

    private RequestDelegate Guarded(RequestDelegate handle) => async context =>
    {
        context.Response.Headers.CacheControl = "no-store";
        try
        {
            if (AdminAccess.WhyForbidden(context) is { } why) throw Refusal.Of(StatusCode.PermissionDenied, why);
            await handle(context);
        }
        catch (Exception e) when (Refusal.Of(e) is { } refusal)
        {
            // The gateway's texts name etcd for the sake of its clients, which a web service does not have.
            var text = Refusal.InFull(refusal).Replace("etcdserver: ", "", StringComparison.Ordinal);
            await _answers.Refuse(context, Refusal.Of(refusal.StatusCode, text));
        }
    };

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
        "the leader may still change",
        call.CancellationToken);

    private Task Metrics(HttpContext context)
    {
        lock (_metricsLock)
        {
            if (_metrics is null)
            {
                _metrics = new PrometheusPage(Node.Id);
                services.GetService<IHostApplicationLifetime>()?.ApplicationStopped.Register(_metrics.Dispose);
            }
        }
        context.Response.ContentType = PrometheusPage.ContentType;
        return _metrics.Write(context.Response.Body, context.RequestAborted);
    }
}
