using AkkaPaxos.Node;
using AkkaPaxos.Storage;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace AkkaPaxos.Gateway.Monitoring;

/// <summary>The routes of <see cref="PaxosPlacement"/>. The gateway and <c>MapPaxos</c> both serve them.</summary>
internal sealed class PlacementPages(AdministeredNode node, HttpAnswers answers)
{
    private PaxosPlacement Placement => node.Placement ?? throw Refusal.Of(StatusCode.FailedPrecondition,
        $"akkapaxos: node {node.Id} has no placement, because none of its groups has replicas; use the member commands");

    /// <summary>The answer to <c>GET /placement</c>.</summary>
    public async Task<PlacementStatus> GetStatus(CancellationToken cancel) => await Placement.GetStatusAsync(cancel);

    /// <summary><c>POST /placement/drain?node=NODE</c>: starts a drain, and does not wait for it.</summary>
    public Task Drain(HttpContext context) => Change(context, (name, cancel) => Placement.StartDrainAsync(name, cancel));

    /// <summary><c>POST /placement/undrain?node=NODE</c>.</summary>
    public Task Undrain(HttpContext context) => Change(context, (name, cancel) => Placement.UndoDrainAsync(name, cancel));

    /// <summary><c>POST /placement/init</c>, which also bootstraps groups with a member list.</summary>
    public Task Initialize(HttpContext context) => Operate(context, async cancel =>
    {
        var own = node.Placement?.Node ?? (node.Groups is [var first, ..] ? first.Node : null)
            ?? throw Refusal.Of(StatusCode.FailedPrecondition, $"akkapaxos: node {node.Id} has no group to bootstrap");
        return await new ClusterInitialization(NodeExtension.Of(own.System)).RequestAsync(cancel) switch
        {
            ClusterInitialization.Outcome.AlreadyInitialized => "the cluster was already initialized",
            ClusterInitialization.Outcome.Initialized => "the cluster is initialized",
            _ => "the cluster will be initialized once the deployment has replaced the last member",
        };
    });

    /// <summary><c>POST /placement/moves?action=pause</c>, <c>cancel</c> or <c>resume</c>.</summary>
    public Task SetMoves(HttpContext context) => Operate(context, async cancel =>
    {
        var (change, message) = Parameter(context, "action") switch
        {
            "pause" => (Placement.PauseMovesAsync(cancel), "moves and repairs are paused; those in progress will finish"),
            "cancel" => (Placement.CancelMovesAsync(cancel), "moves and repairs are paused, and those in progress are being cancelled"),
            "resume" => (Placement.ResumeMovesAsync(cancel), "moves and repairs have resumed"),
            _ => throw Refusal.Invalid("akkapaxos: action must be pause, cancel or resume"),
        };
        await change;
        return message;
    });

    /// <summary><c>POST /placement/replicas?name=NAME&amp;count=N</c>.</summary>
    public Task SetReplicas(HttpContext context) => Operate(context, async cancel =>
    {
        var name = Parameter(context, "name");
        if (!int.TryParse(Parameter(context, "count"), out var count)) throw Refusal.Invalid("akkapaxos: count must be a whole number");
        await Placement.SetReplicasAsync(name, count, cancel);
        return $"the number of replicas of {name} is now {count}; `akkapaxos status` shows the moves";
    });

    /// <summary>
    /// <c>POST /placement/regroup?name=NAME&amp;action=plan</c> or <c>start</c> with <c>count=N</c>, or <c>show</c> or <c>cancel</c>. It
    /// does not wait for the regrouping.
    /// </summary>
    public async Task Regroup(HttpContext context)
    {
        var (name, action, cancel) = (Parameter(context, "name"), Parameter(context, "action"), context.RequestAborted);
        if (action is not ("plan" or "start" or "show" or "cancel"))
            throw Refusal.Invalid("akkapaxos: action must be plan, start, show or cancel");
        var count = 0;
        if (action is "plan" or "start" && !int.TryParse(Parameter(context, "count"), out count))
            throw Refusal.Invalid("akkapaxos: count must be a whole number");
        await node.RequireRoot(new JsonCallContext(context), cancel);
        if (action == "plan")
        {
            await answers.Answer(context, await Placement.PlanRegroupingAsync(name, count, cancel), GatewayJson.Default.RegroupingPlan);
            return;
        }

        try
        {
            if (action == "start") await Placement.StartRegroupingAsync(name, count, cancel);
            if (action == "cancel") await Placement.StartCancelingRegroupingAsync(name, cancel);
        }
        catch (OutcomeUnknownException e)
        {
            throw Refusal.Of(StatusCode.DeadlineExceeded, $"akkapaxos: {e.Message}");
        }

        await answers.Answer(context, await Placement.GetRegroupingAsync(name, cancel), GatewayJson.Default.RegroupingStatus);
    }

    /// <summary><c>POST /placement/drop?name=NAME</c>.</summary>
    public Task Drop(HttpContext context) => Operate(context, async cancel =>
    {
        var name = Parameter(context, "name");
        await Placement.DropEntitiesAsync(name, cancel);
        return $"{name} is dropped, and the nodes are deleting its data, with its pending timers, messages and effects";
    });

    /// <summary><c>POST /placement/discard?node=NODE</c>.</summary>
    public Task Discard(HttpContext context) => Operate(context, async cancel =>
    {
        var name = Parameter(context, "node");
        await Placement.DiscardFencedReplicasAsync(name, cancel);
        return $"node {name} is deleting any fenced replicas, and can then hold their groups again";
    });

    /// <summary>
    /// <c>POST /placement/recover?action=plan</c> or <c>apply</c>, with any <c>group=NAME</c>. With <c>backup=fill</c> or
    /// <c>backup=roll-back</c>, the body is a backup.
    /// </summary>
    public async Task Recover(HttpContext context)
    {
        var (query, cancel) = (context.Request.Query, context.RequestAborted);
        if (Parameter(context, "action") is not ("plan" or "apply")) throw Refusal.Invalid("akkapaxos: action must be plan or apply");
        if (query["backup"] is not ([] or ["fill" or "roll-back"])) throw Refusal.Invalid("akkapaxos: backup must be fill or roll-back");
        await node.RequireRoot(new JsonCallContext(context), cancel);
        var options = new GroupRecoveryOptions
        {
            Groups = [.. query["group"].OfType<string>()],
            Backup = query.ContainsKey("backup") ? Path.GetFullPath(PreparedStates.NewPath(Placement.Node.Settings)) : null,
            RollsBack = query["backup"] == "roll-back",
        };
        try
        {
            if (options.Backup is not null) await Receive(context, options.Backup);
            var plan = await (query["action"] == "plan"
                ? Placement.PlanRecoveryAsync(options, cancel) : Placement.RecoverGroupsAsync(options, cancel));
            plan = plan with { Warnings = [.. plan.Warnings.Select(WithoutPath)] };
            await answers.Answer(context, plan, GatewayJson.Default.GroupRecoveryPlan);
        }
        catch (Exception e) when (e is PlacementRefusedException or OutcomeUnknownException)
        {
            throw Refusal.Of(e is OutcomeUnknownException ? StatusCode.DeadlineExceeded : StatusCode.FailedPrecondition,
                $"akkapaxos: {WithoutPath(e.Message)}");
        }
        finally
        {
            if (File.Exists(options.Backup)) File.Delete(options.Backup);
        }

        string WithoutPath(string text) =>
            options.Backup is null ? text : text.Replace(options.Backup, "the backup", StringComparison.Ordinal);
    }

    private static async Task Receive(HttpContext context, string path)
    {
        if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit) limit.MaxRequestBodySize = null;
        try
        {
            await using var file = PrivateFiles.CreateNew(path);
            await context.Request.Body.CopyToAsync(file, context.RequestAborted);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new PlacementRefusedException($"the node cannot store the backup in its data directory: {e.Message}");
        }
    }

    private static string Parameter(HttpContext context, string name) => context.Request.Query[name] is [{ Length: > 0 } value] ? value
        : throw Refusal.Invalid($"akkapaxos: give the query parameter {name} once");

    private async Task Operate(HttpContext context, Func<CancellationToken, Task<string>> change)
    {
        await node.RequireRoot(new JsonCallContext(context), context.RequestAborted);
        try
        {
            await answers.Answer(context, new PlacementChanged(await change(context.RequestAborted)), GatewayJson.Default.PlacementChanged);
        }
        catch (OutcomeUnknownException e)
        {
            throw Refusal.Of(StatusCode.DeadlineExceeded, $"akkapaxos: {e.Message}");
        }
    }

    private async Task Change(HttpContext context, Func<string, CancellationToken, Task<DrainRecorded>> change)
    {
        if (context.Request.Query["node"] is not [{ Length: > 0 } name])
            throw Refusal.Invalid("akkapaxos: name one node with ?node=ID or ?node=HOST:PORT");
        await node.RequireRoot(new JsonCallContext(context), context.RequestAborted);
        await answers.Answer(context, await change(name, context.RequestAborted), GatewayJson.Default.DrainRecorded);
    }
}
