using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace AkkaPaxos.Gateway.Monitoring;

/// <summary>The routes of <see cref="PaxosOutbox"/>. All need an operator, because they wake groups, and errors may quote data.</summary>
internal sealed class OutboxPages(AdministeredNode node, HttpAnswers answers)
{
    public const int DefaultLimit = 100;
    public const int MaxLimit = 10_000;

    private const int ConcurrentRetries = 128;

    /// <summary><c>GET /outbox</c>.</summary>
    public async Task Status(HttpContext context)
    {
        var groups = await (await Open(context)).GetStatusAsync(context.RequestAborted);
        await answers.Answer(context, new OutboxReport(groups), GatewayJson.Default.OutboxReport);
    }

    /// <summary><c>GET /outbox/effects[?limit=N]</c>.</summary>
    public async Task Effects(HttpContext context)
    {
        var outbox = await Open(context);
        if (!int.TryParse((string?)context.Request.Query["limit"] ?? $"{DefaultLimit}", out var limit) || limit is < 1 or > MaxLimit)
            throw Refusal.Invalid($"akkapaxos: limit must be a number from 1 to {MaxLimit}");
        List<FailingEffect> effects = [];
        var problem = await ProblemOf(async () =>
        {
            await foreach (var effect in outbox.ListFailingEffectsAsync(context.RequestAborted))
            {
                effects.Add(effect);
                if (effects.Count > limit) break;
            }
        });
        var report = new EffectsReport([.. effects.Take(limit)], effects.Count > limit, problem);
        await answers.Answer(context, report, GatewayJson.Default.EffectsReport);
    }

    /// <summary><c>POST /outbox/retry?id=ID</c>, or <c>id=all</c>.</summary>
    public async Task Retry(HttpContext context)
    {
        var outbox = await Open(context);
        var changed = context.Request.Query["id"] == "all"
            ? await RetryAll(outbox, context.RequestAborted) : await ChangeOne(context, outbox, outbox.RetryEffectAsync);
        await answers.Answer(context, changed, GatewayJson.Default.EffectsChanged);
    }

    /// <summary><c>POST /outbox/discard?id=ID</c>.</summary>
    public async Task Discard(HttpContext context)
    {
        var outbox = await Open(context);
        await answers.Answer(context, await ChangeOne(context, outbox, outbox.DiscardEffectAsync), GatewayJson.Default.EffectsChanged);
    }

    private async Task<PaxosOutbox> Open(HttpContext context)
    {
        await node.RequireRoot(new JsonCallContext(context), context.RequestAborted);
        // A node that only routes runs no group.
        return PaxosOutbox.Get(node.Placement?.Node.System ?? node.Groups.FirstOrDefault()?.Node.System
            ?? throw Refusal.Of(StatusCode.Unimplemented, "akkapaxos: this gateway does not support messages and effects"));
    }

    private static async Task<EffectsChanged> ChangeOne(HttpContext context, PaxosOutbox outbox,
        Func<FailingEffect, CancellationToken, Task<bool>> change)
    {
        if (!Guid.TryParse((string?)context.Request.Query["id"], out var id))
            throw Refusal.Invalid("akkapaxos: give the id of one effect, as `akkapaxos outbox effects` lists it");
        try
        {
            await foreach (var effect in outbox.ListFailingEffectsAsync(context.RequestAborted))
                if (effect.Id == id && await change(effect, context.RequestAborted)) return new(1, null);
        }
        catch (PaxosException e)
        {
            throw Refusal.Of(StatusCode.Unavailable, $"akkapaxos: {e.Message}");
        }
        throw Refusal.Of(StatusCode.FailedPrecondition, $"akkapaxos: no failing effect has the id {id}; see `akkapaxos outbox effects`");
    }

    private static async Task<EffectsChanged> RetryAll(PaxosOutbox outbox, CancellationToken cancel)
    {
        var count = 0;
        Queue<Task<bool>> running = new();
        var listing = await ProblemOf(async () =>
        {
            await foreach (var effect in outbox.ListFailingEffectsAsync(cancel))
            {
                running.Enqueue(outbox.RetryEffectAsync(effect, cancel));
                await Finish(leaving: ConcurrentRetries);
            }
        });
        var retrying = await ProblemOf(() => Finish(leaving: 0));
        return new(count, listing ?? retrying);

        async Task Finish(int leaving)
        {
            while (running.Count > leaving)
                if (await running.Dequeue()) count++;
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
    }
}
