using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;

namespace AkkaPaxos.Gateway.Monitoring;

/// <summary>
/// The paths beside etcd's API that operators and their programs read. <c>/livez</c> says whether to restart the node, <c>/readyz</c>
/// whether the next node may be stopped, and <c>/health</c> whether clients can use the store; their parameters and texts are etcd's.
/// </summary>
internal sealed class OperatorPages(ServedNode node, NodeChecks checks, HttpAnswers answers, GatewaySettings settings) : IDisposable
{
    private readonly Lazy<PrometheusPage> _metrics = new(() => new PrometheusPage(node.Backend.Node));
    private readonly CommonPages _common = new(node, answers);
    private readonly PlacementPages _placement = new(node, answers);
    private readonly BackupPage _backup = new();

    /// <summary>Serves a request; null where there is no such page.</summary>
    public Task? Serve(HttpContext context, string path) => path switch
    {
        // HAProxy by default asks this way whether a server is there.
        "/" when HttpMethods.IsOptions(context.Request.Method) => Task.CompletedTask,
        "/" => Get(context, CommonPages.Dashboard),
        "/health" => Get(context, Health),
        _ when path == "/livez" || path.StartsWith("/livez/", StringComparison.Ordinal) => Get(context, Livez),
        _ when path == "/readyz" || path.StartsWith("/readyz/", StringComparison.Ordinal) => Get(context, Readyz),
        "/status" => Get(context, Status),
        "/metrics" => Get(context, Metrics),
        "/snapshot" => Get(context, Snapshot),
        "/backup" => Get(context, c => _backup.Serve(c, node)),
        "/skip" => answers.Only(HttpMethods.Post, context, _common.Skip),
        "/placement" => Get(context, Placement),
        "/placement/drain" => answers.Only(HttpMethods.Post, context, _placement.Drain),
        "/placement/undrain" => answers.Only(HttpMethods.Post, context, _placement.Undrain),
        "/trace" => Get(context, Trace),
        "/resources" => Get(context, c => answers.Answer(c, node.Backend.Resources(), GatewayJson.Default.ResourceReport)),
        "/version" => Get(context, Version),
        _ => null,
    };

    private Task Get(HttpContext context, Func<HttpContext, Task> page) => answers.Only(HttpMethods.Get, context, page);

    // Health -------------------------------------------------------------------------------------------------------------

    private Task Livez(HttpContext context) => Checked(context, "/livez", checks.Live());

    private async Task Readyz(HttpContext context) =>
        await Checked(context, "/readyz", (await checks.Ready(context.RequestAborted)).Checks);

    private Task Checked(HttpContext context, string path, IReadOnlyList<Check> all) =>
        _common.Checks(context, context.Request.Path.Value == path ? null : context.Request.Path.Value![(path.Length + 1)..], all);

    private async Task Health(HttpContext context)
    {
        var query = context.Request.Query;
        if (await checks.WhyUnhealthy(query["exclude"], query["serializable"] == "true", context.RequestAborted) is not { } reason)
        {
            await answers.Answer(context, StatusCodes.Status200OK, """{"health":"true"}""");
            return;
        }
        var quoted = JsonSerializer.Serialize(reason, GatewayJson.Default.String);
        await answers.Answer(context, StatusCodes.Status503ServiceUnavailable, $$"""{"health":"false","reason":{{quoted}}}""");
    }

    // What the node does -------------------------------------------------------------------------------------------------

    private Task Version(HttpContext context) => _common.Version(context, new JsonObject
    {
        ["etcdserver"] = settings.EtcdVersion,
        ["etcdcluster"] = settings.EtcdVersion,
        ["storage"] = settings.StorageVersion,
    });

    private async Task Status(HttpContext context)
    {
        LetOtherNodesPagesRead(context);
        var status = (await checks.Ready(context.RequestAborted)).Status
            .WithWarning(settings.Certificates?.ExpiryWarning(DateTime.UtcNow));
        await answers.Answer(context, status, GatewayJson.Default.NodeReport);
    }

    private Task Placement(HttpContext context)
    {
        LetOtherNodesPagesRead(context);
        return _placement.Status(context);
    }

    // The page of a node that has stopped, or is cut off, goes on with what the other nodes say.
    private static void LetOtherNodesPagesRead(HttpContext context) => context.Response.Headers.AccessControlAllowOrigin = "*";

    private Task Metrics(HttpContext context)
    {
        LetOtherNodesPagesRead(context);
        context.Response.ContentType = PrometheusPage.ContentType;
        return _metrics.Value.Write(context.Response.Body, context.RequestAborted);
    }

    private async Task Trace(HttpContext context)
    {
        var query = context.Request.Query;
        if (!long.TryParse(query["from"], out var from) || !long.TryParse(query["to"], out var to) || from < 1 || to < from)
        {
            await answers.Refuse(context, Refusal.Invalid("akkapaxos: /trace?from=A&to=B requires slot numbers with 1 <= A <= B"));
            return;
        }
        var events = await node.Backend.Trace(from, to, context.RequestAborted);
        await answers.Answer(context, new TraceReport(node.Backend.Node, events), GatewayJson.Default.TraceReport);
    }

    /// <summary>
    /// Answers with the store's state, which has all writes that were acknowledged before the request: once a linearizable read through
    /// this node is answered, this node has executed them.
    /// </summary>
    private async Task Snapshot(HttpContext context)
    {
        await node.RequireRoot(new JsonCallContext(context), context.RequestAborted);
        await node.Backend.Snapshot(
            (group, state) =>
            {
                context.Response.ContentType = "application/octet-stream";
                return SnapshotDownload.Send(state.Chunks.Prepend(SnapshotForm.Head(group, state.SlotOut)),
                    (piece, deadline) => context.Response.Body.WriteAsync(piece, deadline).AsTask(), SnapshotDownload.StallTimeout,
                    context.RequestAborted);
            },
            context.RequestAborted);
    }

    public void Dispose()
    {
        if (_metrics.IsValueCreated) _metrics.Value.Dispose();
    }
}
