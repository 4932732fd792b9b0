using System.Diagnostics;
using System.Text.Json;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos.Typed;

internal sealed record FollowUp(string Name, ShownValue Content);

/// <summary>A timer, a message, an effect or a parked command, for display.</summary>
/// <param name="State">One of pending, running, failing, parked and paused; in an export also see <see cref="SavedInboxes"/>.</param>
/// <param name="Kind">A <see cref="ParkedKind"/>, in camel case.</param>
/// <param name="Name">The wire name of its command or effect.</param>
/// <param name="Owner">The entity that has sent, emitted or scheduled it.</param>
/// <param name="Group">The group that stores it.</param>
/// <param name="Content">The command or effect.</param>
internal sealed record WorkItem(string State, string Kind, string Name, EntityAddress Owner, string Group, ShownValue Content)
{
    /// <summary>The id for a retry or discard; only for parked items and failing effects.</summary>
    public Guid? Id { get; init; }

    public EntityAddress? Receiver { get; init; }

    /// <summary>The command that a message's sender has yet to execute if it succeeds.</summary>
    public FollowUp? OnReply { get; init; }

    /// <summary>The command that a message's sender has yet to execute if it fails.</summary>
    public FollowUp? OnFailure { get; init; }

    /// <summary>The result that an onReply command gets.</summary>
    public ShownValue? Reply { get; init; }

    /// <summary>The name of a timer.</summary>
    public string? Timer { get; init; }

    /// <summary>When it was sent, emitted or parked.</summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>When a timer fires, or a failing effect is retried.</summary>
    public DateTimeOffset? Due { get; init; }

    public string? Error { get; init; }

    public string? TraceId { get; init; }

    /// <param name="work">The stored work.</param>
    /// <param name="reason">The annotation of a parked item.</param>
    /// <param name="type">The type of its owner.</param>
    /// <param name="group">Its group.</param>
    /// <param name="show">Decodes its content.</param>
    public static WorkItem Of(StoredWork work, ReadOnlySpan<byte> reason, string type, string group,
        Func<ReadOnlyMemory<byte>, ShownValue> show)
    {
        var (call, effect) = (work.Message?.Call ?? work.Command, work.Effect);
        var kind = (ParkedKind?)work.Parked?.Kind
            ?? (work.Message is not null ? ParkedKind.Message : effect is not null ? ParkedKind.Effect : ParkedKind.Timer);
        var item = new WorkItem(effect?.Runner > 0 ? "running" : "pending", JsonNamingPolicy.CamelCase.ConvertName($"{kind}"),
            call?.Name ?? effect!.Name, new(type, work.Owner), group, show((call?.Content ?? effect!.Content).Memory))
        {
            Receiver = work.Message is null ? null : new(work.Receiver, work.Message.Call.Entity),
            OnReply = work.Message?.OnReply is { } onReply ? new(onReply.Name, show(onReply.Content.Memory)) : null,
            OnFailure = work.Message?.OnFailure is { } onFailure ? new(onFailure.Name, show(onFailure.Content.Memory)) : null,
            Reply = call?.Outcome is { Result.IsEmpty: false } outcome ? show(outcome.Result.Memory) : null,
            Timer = kind == ParkedKind.Timer ? call!.Timer : null,
            Since = TimeOf(work.Parked?.ParkedMs ?? work.Message?.SentMs ?? effect?.EmittedMs),
            TraceId = TraceIdIn(call?.TraceParent ?? effect!.TraceParent),
        };
        if (work.Parked is { } parked)
        {
            var error = parked.Id.IsPaused ? null : Replies.Describe(Failure.Parser.ParseFrom(reason));
            return item with { State = error is null ? "paused" : "parked", Id = ParkedItem.IdOf(group, parked), Error = error };
        }
        return effect is not null && PendingEffects.IsFailing(effect)
            ? item with { State = "failing", Id = new Guid(effect.Id.Span), Due = TimeOf(effect.RetryMs), Error = effect.Error }
            : item with { State = work.IsHeld ? "paused" : item.State, Due = TimeOf(work.Command?.DueMs) };
    }

    public static string? TraceIdIn(string traceParent) =>
        ActivityContext.TryParse(traceParent, null, out var context) ? context.TraceId.ToString() : null;

    // A timer for DateTimeOffset.MaxValue is rounded up beyond it.
    private static DateTimeOffset? TimeOf(long? ms) =>
        ms is null ? null : DateTimeOffset.FromUnixTimeMilliseconds(Math.Min(ms.Value, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()));
}
