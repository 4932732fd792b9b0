using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Threading.Channels;
using AkkaPaxos.Consensus;
using AkkaPaxos.Gateway.Services;
using AkkaPaxos.Node;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace AkkaPaxos.Gateway.Monitoring;

/// <summary>The operator pages that need no key-value store. The gateway and <c>MapPaxos</c> both serve them.</summary>
internal sealed class CommonPages(AdministeredNode node, HttpAnswers answers)
{
    // A skip waits for the members for more than half a minute, and then explains its failure better than a timeout would.
    private static readonly TimeSpan SkipTimeout = TimeSpan.FromSeconds(50);

    // The parts of the dashboard's one script. The first has the helpers, and the last starts the page.
    private static readonly string[] Scripts =
    [
        "elements.js", "age.js", "aim.js", "access.js", "verdict.js", "members.js", "placement.js", "figures.js",
        "operator.js", "activity.js", "entities.js", "js",
    ];

    /// <summary>A page for browsers that shows the cluster's health with advice and, to an operator, its activity and entities.</summary>
    /// <remarks>
    /// A content security policy usually forbids inline scripts and styles. The page names them by a query, which works under any prefix.
    /// </remarks>
    public static async Task Dashboard(HttpContext context)
    {
        (string Type, string[] Parts) file = (string?)context.Request.Query["file"] switch
        {
            "js" => ("javascript", Scripts),
            "css" => ("css", ["css"]),
            _ => ("html", ["html"]),
        };
        context.Response.ContentType = $"text/{file.Type}; charset=utf-8";
        foreach (var part in file.Parts)
        {
            await using var content = typeof(CommonPages).Assembly.GetManifestResourceStream($"dashboard.{part}")!;
            await content.CopyToAsync(context.Response.Body, context.RequestAborted);
        }
    }

    /// <summary>Answers with the checks that failed, or with all of them if the query has <c>verbose</c>.</summary>
    /// <param name="context">The request.</param>
    /// <param name="only">The name of the only check to report; null for all that the query does not exclude.</param>
    /// <param name="all">The checks.</param>
    public Task Checks(HttpContext context, string? only, IReadOnlyList<Check> all)
    {
        var query = context.Request.Query;
        var chosen = all.Where(c => only is null ? !query["exclude"].Contains(c.Name) : only == c.Name).ToList();
        if (only is not null && chosen.Count == 0) return answers.Refuse(context, Refusal.Of(StatusCode.NotFound, "Not Found"));
        var text = new StringBuilder();
        var passed = chosen.All(c => c.Failure is null);
        if (!passed || query.ContainsKey("verbose"))
            foreach (var (name, failure) in chosen) text.Append(failure is null ? $"[+]{name} ok\n" : $"[-]{name} failed: {failure}\n");
        if (passed) text.Append("ok\n");
        context.Response.StatusCode = passed ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable;
        context.Response.ContentType = "text/plain; charset=utf-8";
        return context.Response.WriteAsync(text.ToString(), context.RequestAborted);
    }

    /// <summary><c>POST /skip?slot=N[&amp;absent=NODE...]</c>: skips an operation in the <see cref="SelectedGroup"/>.</summary>
    public async Task Skip(HttpContext context)
    {
        var call = new JsonCallContext(context);
        if (!long.TryParse(context.Request.Query["slot"], out var slot) || slot < 1)
            throw Refusal.Invalid("akkapaxos: /skip?slot=N requires a positive slot number");
        List<NodeId> absent = [.. context.Request.Query["absent"].Select(text => int.TryParse(text, out var id) && id > 0
            ? new NodeId(id) : throw Refusal.Invalid("akkapaxos: each absent=NODE of /skip requires one node ID"))];
        await node.RequireRoot(call, context.RequestAborted);
        var group = new SelectedGroup(node, call).Named ?? throw Refusal.Invalid("akkapaxos: /skip requires the header akkapaxos-group");
        await node.Within(async cancel =>
        {
            await group.SkipOperationAsync(slot, absent, cancel);
            return true;
        }, "the operation may still be skipped", context.RequestAborted, SkipTimeout);
        await answers.Answer(context, StatusCodes.Status200OK, "{}");
    }

    /// <summary><c>POST /finalize[?name=NAME]</c>: finalizes held upgrades, and lists the groups that have upgraded.</summary>
    public async Task FinalizeUpgrades(HttpContext context)
    {
        // A mistyped parameter must not select all groups.
        var query = context.Request.Query;
        if (query.Count > 0 && (query.Count > 1 || query["name"] is not [{ Length: > 0 }]))
            throw Refusal.Invalid("akkapaxos: nothing was finalized: give one name that is not empty, or none for all groups");
        await node.RequireRoot(new JsonCallContext(context), context.RequestAborted);
        try
        {
            var groups = await PaxosUpgrades.FinalizeAsync(node.RequireSystem(), query["name"], context.RequestAborted);
            JsonArray names = [.. groups.Select(group => (JsonNode)JsonValue.Create(group))];
            await answers.Answer(context, StatusCodes.Status200OK, new JsonObject { ["groups"] = names }.ToJsonString());
        }
        catch (OutcomeUnknownException e)
        {
            throw Refusal.Of(StatusCode.DeadlineExceeded, $"akkapaxos: {e.Message}");
        }
    }

    /// <summary><c>POST /reset-time</c>: resets the log's time of the node's groups, and lists the seconds by group.</summary>
    public async Task ResetTime(HttpContext context)
    {
        await node.RequireRoot(new JsonCallContext(context), context.RequestAborted);
        var groups = node.Groups.Where(group => !group.Failed.IsCompleted).ToList();
        try
        {
            var resets = await node.Within(cancel => Task.WhenAll(groups.Select(group => group.ResetLogTimeAsync(cancel))),
                "the time may still be reset", context.RequestAborted);
            JsonObject seconds = [];
            foreach (var (group, reset) in groups.Zip(resets)) seconds[group.Settings.Group] = (long)reset.TotalSeconds;
            await answers.Answer(context, StatusCodes.Status200OK, seconds.ToJsonString());
        }
        catch (InvalidOperationException e)
        {
            throw Refusal.Of(StatusCode.FailedPrecondition, $"akkapaxos: {e.Message}");
        }
    }

    /// <summary>
    /// <c>POST /erase-deleted[?destroyed=NAME...][&amp;compact=true][&amp;drop-removed=true][&amp;progress=true]</c>: answers with the
    /// <see cref="ErasureResult"/> at the end. With <c>progress</c>, a JSON string for each step precedes it, one per line.
    /// </summary>
    public async Task EraseDeleted(HttpContext context)
    {
        await node.RequireRoot(new JsonCallContext(context), context.RequestAborted);
        var (query, steps) = (context.Request.Query, new QueuedProgress());
        var erasure = PaxosErasure.EraseDeletedAsync(node.RequireSystem(), new ErasureOptions
        {
            Destroyed = [.. query["destroyed"].OfType<string>()],
            CompactsHistory = query["compact"] == "true",
            DropsRemovedProperties = query["drop-removed"] == "true",
            Progress = steps,
        }, context.RequestAborted);
        if (query["progress"] != "true")
        {
            await answers.Answer(context, await erasure, GatewayJson.Default.ErasureResult);
            return;
        }

        context.Response.ContentType = "application/json";
        await foreach (var step in steps.ReadUntil(erasure))
            await context.Response.WriteAsync($"\"{JsonEncodedText.Encode(step)}\"\n", context.RequestAborted);
        var result = JsonSerializer.Serialize(await erasure, GatewayJson.Default.ErasureResult);
        await context.Response.WriteAsync(result, context.RequestAborted);
    }

    private sealed class QueuedProgress : IProgress<string>
    {
        private readonly Channel<string> _lines = Channel.CreateUnbounded<string>();

        public void Report(string value) => _lines.Writer.TryWrite(value);

        public IAsyncEnumerable<string> ReadUntil(Task end)
        {
            end.ContinueWith(_ => _lines.Writer.TryComplete(), TaskScheduler.Default);
            return _lines.Reader.ReadAllAsync();
        }
    }

    /// <summary><c>GET /trace/election[?group=NAME]</c>: this node's part in the group's latest election. It wakes no group.</summary>
    public Task Election(HttpContext context)
    {
        // A node that does not hold a placed group answers too, so that a client can ask all nodes.
        var group = (string?)context.Request.Query["group"] is { } name
            ? node.Placement?.Node.AllGroups.FirstOrDefault(g => g.Settings.Group == name) ?? node.Group(name).Runtime
            : DefaultGroup().Runtime;
        var (round, messages) = group.Elections.Latest;
        return answers.Answer(context, new ElectionReport(node.Id, group.Settings.Group, round, [.. messages.Select(TraceEntry.Of)]),
            GatewayJson.Default.ElectionReport);
    }

    private Paxos DefaultGroup() => node is ServedNode store
        ? store.Backend.StoreGroup ?? throw Refusal.Of(StatusCode.Unimplemented, "akkapaxos: a custom backend records no elections")
        : node.Placement is null && node.Groups is [var only] ? only
        : throw Refusal.Invalid($"akkapaxos: node {node.Id} has several groups: name one with --group or ?group=NAME");

    /// <summary>Answers with <paramref name="page"/>, plus the library's version and commit, and the node's groups.</summary>
    public Task Version(HttpContext context, JsonObject page)
    {
        page["akkapaxos"] = Paxos.Version;
        page["commit"] = BuildInfo.Commit;
        // "groups" lists what the header akkapaxos-group can select.
        var groups = node.Groups.Select(g => g.Settings).ToList();
        if (groups.Count > 0 || node.Placement is not null) page["groups"] = Names(groups);
        if (node.Placement is { } placement) page["placed"] = Names(placement.Node.Settings.Groups.Where(g => g.Placed is not null));
        var entities = groups.Where(g => g.PartOf is not null).GroupBy(g => g.PartOf!).ToList();
        if (entities.Count > 0) page["entities"] = new JsonObject(entities.Select(e => KeyValuePair.Create(e.Key, (JsonNode?)Names(e))));
        return answers.Answer(context, StatusCodes.Status200OK, page.ToJsonString(GatewayJson.Plain.Options));

        static JsonArray Names(IEnumerable<PaxosSettings> groups) => new([.. groups.Select(g => JsonValue.Create(g.Group))]);
    }
}
