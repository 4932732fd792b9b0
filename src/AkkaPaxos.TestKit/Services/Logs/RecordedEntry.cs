using System.Text;
using System.Text.Unicode;
using AkkaPaxos.StateMachine;
using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos.TestKit;

/// <summary>One execution of a command or upgrade.</summary>
/// <param name="At">Its slot, epoch, time and version. An upgrade has the new version.</param>
/// <param name="Call">The command; null for an upgrade.</param>
/// <param name="Reply">The outcome.</param>
/// <param name="Checksum">The state's checksum afterwards.</param>
internal sealed record RecordedEntry(AppliedAt At, Call? Call, Reply Reply, ulong Checksum)
{
    private const int MaxShownLength = 300;

    /// <summary>The version before an upgrade.</summary>
    public int FromVersion { get; init; }

    /// <summary>Its position in the slot.</summary>
    public int Index { get; init; }

    /// <summary>Its line in the file that it was loaded from; 0 if there is none.</summary>
    public int Line { get; init; }

    /// <summary>Whether a command's handler ran and did not throw. Files do not keep this.</summary>
    public bool HasSucceeded { get; init; }

    /// <summary>Whether an operator has skipped this timer, message or other command without a caller.</summary>
    public bool IsSkipped { get; init; }

    public bool IsRejected => Reply.Status != Status.Ok;

    /// <summary>Whether a timer has fired, so that its command has run or is parked.</summary>
    public bool HasTakenTimer => Call is { Timer.Length: > 0, RetryOf: null } && (Reply.Status != Status.Refused || Reply.IsParked);

    /// <summary>The group's version afterwards.</summary>
    public int Version => Call is null && IsRejected ? FromVersion : At.Version;

    /// <summary>What was executed, for a message.</summary>
    public string Subject => (Call is null ? $"the upgrade to version {At.Version}" : SubjectOf(Call)) + $" in slot {At.Slot}";

    private string Outcome => OutcomeOf(Reply);

    public static string SubjectOf(Call call) =>
        call.OutboxChange is not null ? "a change of the outbox" : $"{call.Name} {Show(call.Content)}"
        + (call.Entity.Length > 0 ? $" of entity \"{call.Entity}\"" : "")
        + (call.Timer.Length > 0 ? $" from timer \"{call.Timer}\"" : "");

    public static string OutcomeOf(Reply reply) => reply.Status switch
    {
        Status.Ok => reply.Result.IsEmpty ? "succeeded" : $"returned {Show(reply.Result)}",
        Status.Threw => $"threw {reply.ExceptionType.Split(',')[0]}",
        _ => "was refused",
    } + (reply.Message.Length > 0 ? $" ({OneLine(reply.Message)})" : "");

    /// <summary>
    /// How another execution of the same command differs; null if it does not. The reasons for a rejection are not compared, as replicas do
    /// not compare them.
    /// </summary>
    /// <param name="where">Where this one ran, such as "on n1".</param>
    /// <param name="other">The other execution.</param>
    /// <param name="otherWhere">Where that one ran.</param>
    public string? DifferenceTo(string where, RecordedEntry other, string otherWhere) =>
        IsRejected != other.IsRejected || Reply.Result != other.Reply.Result
            ? $"{Subject} {Outcome} {where}, but {other.Outcome} {otherWhere}"
        : Checksum != other.Checksum
            ? $"{Subject} {Outcome} both times, but left a different state: checksum {Checksum:x16} {where}, and {other.Checksum:x16} "
                + otherWhere
        : null;

    private static string Show(ByteString bytes) =>
        OneLine(Utf8.IsValid(bytes.Span) && !bytes.Span.ContainsAnyInRange((byte)0, (byte)8) ? Encoding.UTF8.GetString(bytes.Span)
            : bytes.ToBase64());

    private static string OneLine(string text) =>
        (text.Length > MaxShownLength ? $"{text[..MaxShownLength]}..." : text).ReplaceLineEndings(" ");
}
