using System.Reflection;
using System.Runtime.ExceptionServices;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>Converts between exceptions and the replies that carry them from a handler to its caller.</summary>
internal static class Replies
{
    /// <summary>Part of the message that a repetition gets in place of the exception's own.</summary>
    public const string Repeated = "failed when it was first sent with idempotency key";

    private const string NotKept = "the command failed and had no effect; the details were not kept in a snapshot";
    private const int MaxTextLength = 4096; // sessions keep replies until they are acknowledged
    private const int MaxReasonLength = 512;

    public static Proto.Reply Refusal(string why) => new() { Status = Proto.Status.Refused, Message = why };

    public static Proto.Reply OtherRelease(string why) => new() { Status = Proto.Status.Refused, Message = why, OtherRelease = true };

    public static Proto.Reply OtherHistory() =>
        new() { Status = Proto.Status.Refused, Message = "a recovery has replaced the history that it belongs to", IsOtherHistory = true };

    public static Proto.Reply Regrouping() => new()
    {
        Status = Proto.Status.Refused,
        Message = "the entities are being regrouped; try again",
        OtherRelease = true,
        IsRegrouping = true,
    };

    /// <summary>Whether a reply is a refusal after which the library submits the call again.</summary>
    public static bool IsRetried(Proto.Reply reply) => reply.IsRegrouping || reply.EncodeAt > 0;

    public static Proto.Reply Deferral(string why) => new() { Status = Proto.Status.Refused, Message = why, IsDeferred = true };

    /// <summary>The result of accepted work, or in short why it has failed. It is empty if a duplicate's is no longer known.</summary>
    public static Proto.Outcome OutcomeOf(Proto.Reply reply) => reply.Earlier ?? (reply.Status == Proto.Status.Ok
        ? new() { Result = reply.Result } : new() { Failure = ReasonOf(reply.ExceptionType, reply.Message, reply.Cause) });

    /// <summary>Why accepted work has failed. It is empty if that is no longer known.</summary>
    public static Proto.Failure ReasonOf(Proto.Reply reply) => OutcomeOf(reply).Failure ?? new();

    private static Proto.Failure ReasonOf(string exceptionType, string message, string cause) => new()
    {
        ExceptionType = exceptionType.LastIndexOf(", ", StringComparison.Ordinal) is >= 0 and var end
            ? exceptionType[..end] : exceptionType,
        Message = message[..Math.Min(message.Length, MaxReasonLength)],
        Cause = cause,
    };

    /// <summary>A reason as one line.</summary>
    public static string Describe(Proto.Failure? reason) => (reason switch
    {
        null or { ExceptionType: "", Message: "" } => "the reason was not kept",
        { ExceptionType: "" } => reason.Message,
        _ => $"{reason.ExceptionType}: {reason.Message}{reason.Cause}",
    }).ReplaceLineEndings(" ");

    public static Proto.Reply Failure(Exception thrown) => new()
    {
        Status = Proto.Status.Threw,
        ExceptionType = $"{thrown.GetType()}, {thrown.GetType().Assembly.GetName().Name}",
        Message = Shorten(thrown.Message),
        StackTrace = Shorten(thrown.InnerException is { } inner ? $" ---> {inner}\n" : null) + Shorten(thrown.StackTrace),
        Cause = CauseOf(thrown),
    };

    /// <summary>The inner exceptions, to append to an exception's message. If they are too long, the outer ones are left out.</summary>
    public static string CauseOf(Exception thrown)
    {
        var cause = "";
        for (var inner = thrown.InnerException; inner is not null; inner = inner.InnerException)
        {
            var next = $" ---> {inner.GetType()}: {inner.Message}";
            cause = cause.Length + next.Length <= MaxReasonLength ? cause + next : next[..Math.Min(next.Length, MaxReasonLength)];
        }
        return cause;
    }

    /// <inheritdoc cref="StateMachine.IRejectsOperations.WithoutDetails"/>
    public static ReadOnlyMemory<byte> WithoutDetails(ReadOnlyMemory<byte> answer)
    {
        var reply = Proto.Reply.Parser.ParseFrom(answer.Span);
        if (reply.Earlier?.Failure is not null) reply.Earlier = new();
        else if (reply.Status == Proto.Status.Ok) return answer;
        else (reply.Message, reply.StackTrace, reply.Cause) = (NotKept, "", "");
        return reply.ToByteArray();
    }

    /// <summary>The exception for a reply that is not a result: the handler's own type, if it can be created from a message.</summary>
    public static Exception ExceptionOf(Proto.Reply reply)
    {
        if (reply.Status != Proto.Status.Threw) return new CommandRefusedException(reply.Message) { IsTemporary = reply.OtherRelease };
        var exception = Recreate(reply) ?? new HandlerException(reply.ExceptionType[..reply.ExceptionType.LastIndexOf(',')], reply.Message);
        return reply.StackTrace.Length == 0 ? exception : ExceptionDispatchInfo.SetRemoteStackTrace(exception, reply.StackTrace);
    }

    private static Exception? Recreate(Proto.Reply reply)
    {
        var type = Type.GetType(reply.ExceptionType, throwOnError: false);
        // These would be mistaken for the outcome of the call itself.
        if (type?.IsAssignableTo(typeof(Exception)) != true || type.IsAssignableTo(typeof(OperationCanceledException))
            || type.IsAssignableTo(typeof(PaxosException))) return null;
        try
        {
            // The first comes first because the only string of ArgumentNullException, for example, is not the message.
            var created = type.GetConstructor([typeof(string), typeof(Exception)])?.Invoke([reply.Message, null])
                ?? type.GetConstructor([typeof(string)])?.Invoke([reply.Message])
                ?? type.GetConstructor(Type.EmptyTypes)?.Invoke([]);
            // A type whose only constructor has no parameters brings back the message that was not kept.
            var hasOwnMessage = type.GetConstructors() is [var only] && only.GetParameters() is []
                && (reply.Message == NotKept || reply.Message.Contains(Repeated, StringComparison.Ordinal));
            return created is Exception exception && (hasOwnMessage || exception.Message == reply.Message) ? exception : null;
        }
        catch (TargetInvocationException)
        {
            return null;
        }
    }

    private static string Shorten(string? text) => text?.Length > MaxTextLength ? $"{text[..MaxTextLength]}..." : text ?? "";
}
