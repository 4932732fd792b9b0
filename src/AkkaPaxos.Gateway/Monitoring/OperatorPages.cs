using System.Text.Json;
using System.Text.Json.Nodes;
using AkkaPaxos.Gateway.Access;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace AkkaPaxos.Gateway.Monitoring;

/// <summary>
/// The paths beside etcd's API that operators and their programs read. <c>/livez</c> says whether to restart the node, <c>/readyz</c>
/// whether the next node may be stopped, and <c>/health</c> whether clients can use the store; their parameters and texts are etcd's.
/// </summary>
internal sealed class OperatorPages(ServedNode node, NodeChecks checks, HttpAnswers answers, GatewaySettings settings,
    Lazy<PrometheusPage> metrics, BrowserAccess browsers)
{
    private readonly CommonPages _common = new(node, answers);
    private readonly PlacementPages _placement = new(node, answers);
    private readonly OutboxPages _outbox = new(node, answers);
    private readonly InspectionPages _inspection = new(node, answers);
    private readonly BackupPage _backup = new();

    /// <summary>The handlers by path. Those for operators name their method; the others accept <c>GET</c> and <c>HEAD</c>.</summary>
    private Dictionary<string, (string? Method, Func<HttpContext, Task> Serve)> Pages => field ??= new()
    {
        ["/"] = (null, CommonPages.Dashboard),
        ["/health"] = (null, Health),
        ["/livez"] = (null, Livez),
        ["/readyz"] = (null, Readyz),
        ["/status"] = (null, Status),
        ["/metrics"] = (null, Metrics),
        ["/placement"] = (null, Placement),
        ["/trace"] = (null, Trace),
        ["/trace/commands"] = (HttpMethods.Get, TraceCommands),
        ["/trace/election"] = (null, _common.Election),
        ["/resources"] = (null, context => answers.Answer(context, node.Backend.Resources(), GatewayJson.Default.ResourceReport)),
        ["/version"] = (null, Version),
        ["/backup"] = (HttpMethods.Get, context => _backup.Serve(context, node)),
        ["/skip"] = (HttpMethods.Post, _common.Skip),
        ["/finalize"] = (HttpMethods.Post, _common.FinalizeUpgrades),
        ["/reset-time"] = (HttpMethods.Post, _common.ResetTime),
        ["/erase-deleted"] = (HttpMethods.Post, _common.EraseDeleted),
        ["/placement/drain"] = (HttpMethods.Post, _placement.Drain),
        ["/placement/undrain"] = (HttpMethods.Post, _placement.Undrain),
        ["/placement/init"] = (HttpMethods.Post, _placement.Initialize),
        ["/placement/moves"] = (HttpMethods.Post, _placement.SetMoves),
        ["/placement/replicas"] = (HttpMethods.Post, _placement.SetReplicas),
        ["/placement/regroup"] = (HttpMethods.Post, _placement.Regroup),
        ["/placement/drop"] = (HttpMethods.Post, _placement.Drop),
        ["/placement/recover"] = (HttpMethods.Post, _placement.Recover),
        ["/placement/discard"] = (HttpMethods.Post, _placement.Discard),
        ["/activity"] = (HttpMethods.Get, _inspection.Activity),
        ["/entities"] = (HttpMethods.Get, _inspection.Types),
        ["/entities/list"] = (HttpMethods.Get, _inspection.List),
        ["/entities/show"] = (HttpMethods.Get, _inspection.Show),
        ["/entities/stuck"] = (HttpMethods.Get, _inspection.Stuck),
        ["/entities/largest"] = (HttpMethods.Get, _inspection.Largest),
        ["/outbox"] = (HttpMethods.Get, _outbox.Status),
        ["/outbox/effects"] = (HttpMethods.Get, _outbox.Effects),
        ["/outbox/running"] = (HttpMethods.Get, _outbox.Running),
        ["/outbox/parked"] = (HttpMethods.Get, _outbox.Parked),
        ["/outbox/pause"] = (HttpMethods.Post, _outbox.Pause),
        ["/outbox/resume"] = (HttpMethods.Post, _outbox.Resume),
        ["/outbox/retry"] = (HttpMethods.Post, _outbox.Retry),
        ["/outbox/discard"] = (HttpMethods.Post, _outbox.Discard),
    };

    /// <summary>The paths of all pages.</summary>
    public IEnumerable<string> Paths => Pages.Keys;

    /// <summary>Serves a request; null if there is no such page.</summary>
    public Task? Serve(HttpContext context, string path)
    {
        // HAProxy's default health check.
        if (path == "/" && HttpMethods.IsOptions(context.Request.Method)) return Task.CompletedTask;
        if (!Pages.TryGetValue(PageOf(path), out var page)) return null;
        if (page.Method is not null) browsers.RequireOwnPage(context.Request, CrossSite.Refused);
        return page.Method is null && HttpMethods.IsHead(context.Request.Method)
            ? page.Serve(context) : answers.Only(page.Method ?? HttpMethods.Get, context, page.Serve);
    }

    /// <summary>Serves a request for a probe or the metrics; null for any other page.</summary>
    public Task? ServeMonitoring(HttpContext context, string path) =>
        PageOf(path) is "/health" or "/livez" or "/readyz" or "/metrics" ? Serve(context, path) : null;

    // A path such as /readyz/vote selects one check.
    private static string PageOf(string path) => path.StartsWith("/livez/", StringComparison.Ordinal) ? "/livez"
        : path.StartsWith("/readyz/", StringComparison.Ordinal) ? "/readyz" : path;

    // Health -------------------------------------------------------------------------------------------------------------

    // The one check of etcd's /livez has another name.
    private Task Livez(HttpContext context) => context.Request.Path.Value == "/livez/serializable_read"
        ? _common.Checks(context, null, checks.Live()) : Checked(context, "/livez", checks.Live());

    private async Task Readyz(HttpContext context)
    {
        var all = (await checks.Ready(context.RequestAborted)).Checks;
        await Checked(context, "/readyz", checks.WhyClientPortIsClosed is { } why ? [.. all, new("client_port", why)] : all);
    }

    private Task Checked(HttpContext context, string path, IReadOnlyList<Check> all) =>
        _common.Checks(context, context.Request.Path.Value == path ? null : context.Request.Path.Value![(path.Length + 1)..], all);

    private async Task Health(HttpContext context)
    {
        var query = context.Request.Query;
        var reason = await checks.WhyUnhealthy(query["exclude"], query["serializable"] == "true", context.RequestAborted)
            ?? checks.WhyClientPortIsClosed;
        if (reason is null)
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
        var status = (await checks.Status(context.RequestAborted)).WithWarning(settings.Certificates?.ExpiryWarning(DateTime.UtcNow));
        await answers.Answer(context, status, GatewayJson.Default.NodeReport);
    }

    private async Task Placement(HttpContext context)
    {
        LetOtherNodesPagesRead(context);
        await answers.Answer(context, await _placement.GetStatus(context.RequestAborted), GatewayJson.Default.PlacementStatus);
    }

    // The page of a node that has stopped, or is cut off, goes on with what the other nodes say.
    private static void LetOtherNodesPagesRead(HttpContext context) => context.Response.Headers.AccessControlAllowOrigin = "*";

    private Task Metrics(HttpContext context)
    {
        LetOtherNodesPagesRead(context);
        context.Response.ContentType = PrometheusPage.ContentType;
        return metrics.Value.Write(context.Response.Body, context.RequestAborted);
    }

    private async Task Trace(HttpContext context)
    {
        var (from, to) = TracedSlots(context.Request.Query);
        var events = await node.Backend.Trace(from, to, context.RequestAborted);
        await answers.Answer(context, new TraceReport(node.Backend.Node, events), GatewayJson.Default.TraceReport);
    }

    private async Task TraceCommands(HttpContext context)
    {
        var (from, to) = TracedSlots(context.Request.Query);
        var commands = await new TracedCommands(node, new JsonCallContext(context)).DescribeAsync(from, to);
        await answers.Answer(context, commands, GatewayJson.Default.TracedCommandArray);
    }

    private static (long From, long To) TracedSlots(IQueryCollection query) =>
        long.TryParse(query["from"], out var from) && long.TryParse(query["to"], out var to) && from >= 1 && to >= from
            ? (from, to) : throw Refusal.Invalid("akkapaxos: /trace?from=A&to=B requires slot numbers with 1 <= A <= B");
}
