using System.Text.Json.Serialization;
using AkkaPaxos.Typed;
using AkkaPaxos.Typed.Proto;

namespace AkkaPaxos;

/// <summary>An effect whose last attempt has failed or was interrupted. The later effects in its queue wait for it.</summary>
/// <param name="Id">See <see cref="EffectContext.Id"/>.</param>
/// <param name="Group">The group that stores it.</param>
/// <param name="EntityId">The entity that emitted it; empty if the state machine has no entities.</param>
/// <param name="Sequence">Its number in its group.</param>
/// <param name="Name">The wire name of its class.</param>
/// <param name="EmittedAt">The log's time when it was emitted.</param>
/// <param name="Failures">The number of attempts that have failed, and of those that were interrupted since.</param>
/// <param name="Error">The type and message of the last exception.</param>
/// <param name="RetryAt">When the next attempt is due.</param>
public sealed record FailingEffect(Guid Id, string Group, string EntityId, long Sequence, string Name, DateTimeOffset EmittedAt,
    int Failures, string Error, DateTimeOffset RetryAt);

/// <summary>An effect with an attempt that has no outcome yet.</summary>
/// <param name="Id">See <see cref="EffectContext.Id"/>.</param>
/// <param name="Group">The group that stores it.</param>
/// <param name="EntityId">The entity that emitted it; empty if the state machine has no entities.</param>
/// <param name="Name">The wire name of its class.</param>
/// <param name="Attempt">The attempt's number, from 1.</param>
/// <param name="Age">The time since the attempt started.</param>
public sealed record RunningEffect(Guid Id, string Group, string EntityId, string Name, int Attempt, TimeSpan Age);

/// <summary>What a <see cref="ParkedItem"/> is.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<ParkedKind>))]
public enum ParkedKind
{
    /// <summary>A message. Its sender's group keeps it.</summary>
    Message,

    /// <summary>The command of a timer.</summary>
    Timer,

    /// <summary>The onFailure command of a message.</summary>
    OnFailure,

    /// <summary>The onReply command of a message.</summary>
    OnReply,

    /// <summary>An effect's answer, or its onFailure command.</summary>
    Answer,

    /// <summary>An effect that has used up its attempts, or whose attempts keep being interrupted.</summary>
    Effect,
}

/// <summary>Accepted work that has failed, or whose type was paused. It waits for an operator, and holds up nothing.</summary>
/// <param name="Id">Identifies it until it is retried or discarded.</param>
/// <param name="Group">The group that stores it.</param>
/// <param name="Sequence">Its number in that group.</param>
/// <param name="Kind">What it is.</param>
/// <param name="Name">The wire name of its command or effect.</param>
/// <param name="EntityId">The entity of that group that it belongs to; empty if the state machine has no entities.</param>
/// <param name="ParkedAt">The log's time when it was parked.</param>
/// <param name="Error">The type and message of its exception; null if it has not run, because its type was paused.</param>
/// <param name="Content">The command or effect as JSON, or in Base64 if a custom serializer has not written text.</param>
public sealed record ParkedItem(Guid Id, string Group, long Sequence, ParkedKind Kind, string Name, string EntityId,
    DateTimeOffset ParkedAt, string? Error, string Content)
{
    /// <summary>The class of a message's receiver; otherwise null.</summary>
    public string? Receiver { get; init; }

    /// <summary>The id of a message's receiver, if that is an entity; otherwise null.</summary>
    public string? ReceiverId { get; init; }

    /// <summary>The result that an onReply command gets, in the format of <see cref="Content"/>; otherwise null.</summary>
    public string? Reply { get; init; }

    internal static Guid IdOf(string group, ParkedEntry item) =>
        Lineage.AsGuid(Lineage.Derive([], FormattableString.Invariant($"{group} {item.Id.Sequence} {item.ParkedMs}")));

    internal ParkedId Key => new() { Name = Name, IsPaused = Error is null, Sequence = Sequence };
}
