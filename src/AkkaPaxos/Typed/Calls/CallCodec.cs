using AkkaPaxos.Node;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>The caller's side of the wire format: typed messages to operations, and replies to results or exceptions.</summary>
internal sealed class CallCodec(Contract contract)
{
    private const int MaxKeyLength = 1024;

    /// <summary>Encodes a command with all its properties. Replicas ignore those that the group's version lacks.</summary>
    /// <exception cref="ArgumentException">The command has no handler, or an option is invalid.</exception>
    public Proto.Call Command(ICommand command, CommandOptions? options)
    {
        ArgumentNullException.ThrowIfNull(command);
        var call = CallOf(command, contract.Version);
        if (options is not { IdempotencyKey: { Length: > 0 } key }) return call;
        ArgumentOutOfRangeException.ThrowIfGreaterThan(key.Length, MaxKeyLength, "options.IdempotencyKey.Length");
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(options.IdempotencyKeyLifetime, TimeSpan.Zero);
        (call.IdempotencyKey, call.KeyLifetimeMs) = (key, (long)Math.Ceiling(options.IdempotencyKeyLifetime.TotalMilliseconds));
        return call;
    }

    /// <exception cref="ArgumentException">The query has no handler.</exception>
    public Proto.Call Query<TResult>(IQuery<TResult> query) =>
        CallOf(query ?? throw new ArgumentNullException(nameof(query)), int.MaxValue);

    /// <summary>Decodes the result of a reply, or throws its exception.</summary>
    public TResult Result<TResult>(Proto.Reply reply) =>
        contract.Serializer.Deserialize<TResult>(Succeeded(reply).Result.Span, int.MaxValue);

    /// <summary>Returns a reply, or throws its exception.</summary>
    public static Proto.Reply Succeeded(Proto.Reply reply) => reply.Status == Proto.Status.Ok ? reply : throw Replies.ExceptionOf(reply);

    /// <summary>Decodes an operation that took effect, as its handler saw it.</summary>
    public LoggedCommand Logged(LoggedOperation logged)
    {
        var call = Proto.Call.Parser.ParseFrom(logged.Operation.Span);
        var command = (ICommand)contract.Find(call.Name)!.Decode(call.Content.Span, logged.At.Version);
        return new LoggedCommand(logged.At, call.Entity, command, logged.EndsSlot);
    }

    private Proto.Call CallOf(object message, int version)
    {
        var handler = contract.HandlerOf(message);
        return new Proto.Call
        {
            Name = handler.Name,
            Content = UnsafeByteOperations.UnsafeWrap(handler.Encode(message, version)),
            Since = handler.Versions.Since > 1 ? handler.Versions.Since : 0,
            Until = handler.Versions.Until <= int.MaxValue ? (int)handler.Versions.Until : 0,
        };
    }
}
