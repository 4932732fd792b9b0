using Akka.Event;
using AkkaPaxos.Node;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace AkkaPaxos.Gateway.Monitoring;

/// <summary>The routes of <see cref="PaxosOutbox"/>. All need an operator, because they wake groups, and show the service's data.</summary>
internal sealed class OutboxPages(AdministeredNode node, HttpAnswers answers)
{
    public const int DefaultLimit = 100;
    public const int MaxLimit = 10_000;

    private const int ConcurrentChanges = 128;
    private const int MaxListedContent = 16 << 20;

    /// <summary><c>GET /outbox</c>.</summary>
    public async Task Status(HttpContext context)
    {
        var groups = await (await Open(context)).GetStatusAsync(context.RequestAborted);
        await answers.Answer(context, new OutboxReport(groups), GatewayJson.Default.OutboxReport);
    }

    /// <summary><c>GET /outbox/effects[?limit=N]</c>.</summary>
    public async Task Effects(HttpContext context)
    {
        var (effects, hasMore, problem) = await List(context, (await Open(context)).ListFailingEffectsAsync(context.RequestAborted));
        await answers.Answer(context, new EffectsReport(effects, hasMore, problem), GatewayJson.Default.EffectsReport);
    }

    /// <summary><c>GET /outbox/running[?limit=N]</c>.</summary>
    public async Task Running(HttpContext context)
    {
        var (effects, hasMore, problem) = await List(context, (await Open(context)).ListRunningEffectsAsync(context.RequestAborted));
        await answers.Answer(context, new RunningReport(effects, hasMore, problem), GatewayJson.Default.RunningReport);
    }

    /// <summary><c>GET /outbox/parked[?type=NAME][&amp;limit=N]</c>.</summary>
    public async Task Parked(HttpContext context)
    {
        var parked = (await Open(context)).ListParkedAsync(TypeIn(context), context.RequestAborted);
        var (items, hasMore, problem) = await List(context, parked, item => item.Content.Length + (item.Reply?.Length ?? 0));
        await answers.Answer(context, new ParkedReport(items, hasMore, problem), GatewayJson.Default.ParkedReport);
    }

    /// <summary><c>POST /outbox/retry?id=ID</c>, <c>id=all</c> for the failing effects, or <c>type=NAME</c> for parked work.</summary>
    public Task Retry(HttpContext context) => Change(context, "retry", async (outbox, cancel) =>
    {
        var type = TypeIn(context);
        if (type is not null && (await outbox.GetStatusAsync(cancel)).Any(group => group.Parked.Any(p => p.Name == type && p.IsPaused)))
            throw Refusal.Of(StatusCode.FailedPrecondition, $"akkapaxos: {type} is paused; first run `akkapaxos outbox resume {type}`");
        return type is not null ? await ChangeParked(outbox.ListParkedAsync(type, cancel), outbox.RetryAsync, cancel)
            : context.Request.Query["id"] == "all"
                ? await ChangeAll(outbox.ListFailingEffectsAsync(cancel), outbox.RetryEffectAsync, cancel)
            : await ChangeOne(context, outbox, outbox.RetryEffectAsync, outbox.RetryAsync);
    });

    /// <summary><c>POST /outbox/discard?id=ID</c>, or <c>type=NAME</c> for parked work.</summary>
    public Task Discard(HttpContext context) => Change(context, "discard", (outbox, cancel) =>
        TypeIn(context) is { } type ? ChangeParked(outbox.ListParkedAsync(type, cancel), outbox.DiscardAsync, cancel)
            : ChangeOne(context, outbox, outbox.DiscardEffectAsync, outbox.DiscardAsync));

    /// <summary><c>POST /outbox/pause?type=NAME</c>.</summary>
    public Task Pause(HttpContext context) => Change(context, "pause", async (outbox, _) =>
    {
        await SetPaused(context, outbox.PauseAsync);
        return new(0, null);
    });

    /// <summary><c>POST /outbox/resume?type=NAME</c>. It also retries what the pause has parked.</summary>
    public Task Resume(HttpContext context) => Change(context, "resume", async (outbox, cancel) =>
    {
        await SetPaused(context, outbox.ResumeAsync);
        var paused = outbox.ListParkedAsync(TypeIn(context), cancel).Where(item => item.Error is null);
        return await ChangeParked(paused, outbox.RetryAsync, cancel);
    });

    private async Task<PaxosOutbox> Open(HttpContext context)
    {
        await node.RequireRoot(new JsonCallContext(context), context.RequestAborted);
        return PaxosOutbox.Get(node.RequireSystem());
    }

    // The request is logged first, because it may take effect although the node or the connection fails.
    private async Task Change(HttpContext context, string action, Func<PaxosOutbox, CancellationToken, Task<OutboxChanged>> change)
    {
        var outbox = await Open(context);
        var subject = TypeIn(context) is { } type ? $"type {type}" : $"id {context.Request.Query["id"]}";
        var caller = await node.DescribeCaller(context);
        NodeExtension.Of(node.RequireSystem()).Node.Logger.Warning("{0}",
            PlainText.Escape($"{caller} requested the {action} of {subject}"));
        await answers.Answer(context, await change(outbox, context.RequestAborted), GatewayJson.Default.OutboxChanged);
    }

    // An empty name must not select all types.
    private static string? TypeIn(HttpContext context) => (string?)context.Request.Query["type"] switch
    {
        "" => throw Refusal.Invalid("akkapaxos: the type is empty; give the wire name of a command or effect"),
        not null when context.Request.Query.ContainsKey("id") => throw Refusal.Invalid("akkapaxos: give either an id or a type"),
        var type => type,
    };

    private static async Task SetPaused(HttpContext context, Func<string, CancellationToken, Task> set)
    {
        var type = TypeIn(context) ?? throw Refusal.Invalid("akkapaxos: give the type: the wire name of a command or effect");
        if (await ProblemOf(() => set(type, context.RequestAborted)) is { } problem)
            throw Refusal.Of(StatusCode.Unavailable, $"akkapaxos: not all groups were changed, so repeat the command: {problem}");
    }

    private static async Task<(List<T> Items, bool HasMore, string? Problem)> List<T>(
        HttpContext context, IAsyncEnumerable<T> all, Func<T, int>? sizeOf = null)
    {
        if (!int.TryParse((string?)context.Request.Query["limit"] ?? $"{DefaultLimit}", out var limit) || limit is < 1 or > MaxLimit)
            throw Refusal.Invalid($"akkapaxos: limit must be a number from 1 to {MaxLimit}");
        var (items, hasMore, size) = (new List<T>(), false, 0);
        var problem = await ProblemOf(async () =>
        {
            await foreach (var item in all)
            {
                if (hasMore = items.Count == limit || size > MaxListedContent) break;
                items.Add(item);
                size += sizeOf?.Invoke(item) ?? 0;
            }
        });
        return (items, hasMore, problem);
    }

    private static async Task<OutboxChanged> ChangeOne(HttpContext context, PaxosOutbox outbox,
        Func<FailingEffect, CancellationToken, Task<bool>> changeEffect, Func<ParkedItem, CancellationToken, Task<bool>> changeParked)
    {
        if (!Guid.TryParse((string?)context.Request.Query["id"], out var id))
            throw Refusal.Invalid("akkapaxos: give the id of one effect or parked item, or select parked work with --type");
        var cancel = context.RequestAborted;
        outbox.OnlyGroup = context.Request.Query["group"];
        var effects = await ChangeAll(outbox.ListFailingEffectsAsync(cancel).Where(effect => effect.Id == id).Take(1),
            changeEffect, cancel);
        if (effects.Count > 0) return effects;
        var parked = await ChangeParked(outbox.ListParkedAsync(null, cancel).Where(item => item.Id == id).Take(1), changeParked, cancel);
        if (parked.Count > 0) return parked;
        throw (effects.Problem ?? parked.Problem) is { } problem ? Refusal.Of(StatusCode.Unavailable, $"akkapaxos: {problem}")
            : Refusal.Of(StatusCode.FailedPrecondition,
                $"akkapaxos: no failing effect has the id {id}, and no parked item; see `akkapaxos outbox effects` and `parked`");
    }

    private static async Task<OutboxChanged> ChangeParked(
        IAsyncEnumerable<ParkedItem> items, Func<ParkedItem, CancellationToken, Task<bool>> change, CancellationToken cancel) =>
        await ChangeAll(items, change, cancel) with { AreParked = true };

    private static async Task<OutboxChanged> ChangeAll<T>(
        IAsyncEnumerable<T> items, Func<T, CancellationToken, Task<bool>> change, CancellationToken cancel)
    {
        var (count, refusal) = (0, (string?)null);
        Queue<Task<bool>> running = new();
        var listing = await ProblemOf(async () =>
        {
            await foreach (var item in items)
            {
                running.Enqueue(change(item, cancel));
                await Finish(leaving: ConcurrentChanges);
                if (refusal is not null) break;
            }
        });
        await Finish(leaving: 0);
        return new(count, refusal ?? listing);

        async Task Finish(int leaving)
        {
            while (running.Count > leaving)
                if (await ProblemOf(async () => count += await running.Dequeue() ? 1 : 0) is { } problem) refusal ??= problem;
        }
    }

    // An unavailable group must not hide the results of the others.
    private static async Task<string?> ProblemOf(Func<Task> work)
    {
        try
        {
            await work();
            return null;
        }
        catch (PaxosException e)
        {
            return e.Message;
        }
        catch (ArgumentException e)
        {
            throw Refusal.Invalid($"akkapaxos: {e.Message}");
        }
    }
}
