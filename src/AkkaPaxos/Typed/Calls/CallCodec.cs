using System.Collections.Concurrent;
using System.Diagnostics;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;
using Google.Protobuf;

namespace AkkaPaxos.Typed;

/// <summary>The caller's side of the wire format: typed messages to operations, and replies to results or exceptions.</summary>
internal sealed class CallCodec(Contract contract, bool verifiesValues = true)
{
    private const int MaxKeyLength = 1024;

    private readonly ConcurrentDictionary<Handler, EncodingLimit> _limits = new();

    /// <summary>Encodes a command with all its properties. A group whose version would lose one of its values refuses it.</summary>
    /// <remarks>A custom serializer knows one version at a time, so it needs the group's. Replicas refuse a wrong guess.</remarks>
    /// <exception cref="ArgumentException">The command has no handler, or an option is invalid.</exception>
    public Proto.Call Command(ICommand command, CommandOptions? options, int groupVersion = int.MaxValue)
    {
        ArgumentNullException.ThrowIfNull(command);
        var encodedAt = contract.Codec.IsJson || contract.Version == 1 ? 0 : Math.Min(groupVersion, contract.Version);
        var handler = contract.HandlerOf(command);
        var call = CallOf(handler, command, encodedAt > 0 ? encodedAt : contract.Version);
        call.EncodedAt = encodedAt;
        var hasChanged = handler.IsCommand && contract.Version > 1 && contract.VersionsOf(handler).HasChanged;
        var reached = Math.Max(1, encodedAt);
        if (hasChanged && contract.VersionsOf(handler).NeededBy(command, reached) is var needed && needed > reached) call.Since = needed;
        if (Activity.Current is { IdFormat: ActivityIdFormat.W3C } span && (contract.Outbox.IsUsed || span.Recorded))
            call.TraceParent = span.Id ?? "";
        if (options is not { IdempotencyKey: { Length: > 0 } key }) return call;
        ArgumentOutOfRangeException.ThrowIfGreaterThan(key.Length, MaxKeyLength, "options.IdempotencyKey.Length");
        Keys.RequireWellFormed(key, "idempotency key");
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(options.IdempotencyKeyLifetime, TimeSpan.Zero);
        (call.IdempotencyKey, call.KeyLifetimeMs) = (key, (long)Math.Ceiling(options.IdempotencyKeyLifetime.TotalMilliseconds));
        if (!contract.Codec.IsJson) AddForms(call, handler, command, reached);
        else if (handler.IsCommand)
            Fingerprint.AddTo(call, hasChanged ? handler.Encode(command, new(contract.Version, contract.Version)) : call.Content.Span,
                contract.VersionsOf(handler).PropertyNames);
        return call;
    }

    // A retry may come one version later.
    private static void AddForms(Proto.Call call, Handler handler, ICommand command, int version)
    {
        Fingerprint.AddForm(call, version, call.Content.Span);
        if (version <= handler.Versions.Since) return;
        try
        {
            Fingerprint.AddForm(call, version - 1, handler.Encode(command, new(version - 1, version - 1)));
        }
        catch (Exception e) when (!e.IsOutOfMemory())
        {
            // The serializer no longer writes that version.
        }
    }

    /// <exception cref="ArgumentException">The query has no handler.</exception>
    public Proto.Call Query<TResult>(IQuery<TResult> query)
    {
        ArgumentNullException.ThrowIfNull(query);
        var handler = contract.HandlerOf(query);
        var call = CallOf(handler, query, int.MaxValue);
        if (!handler.IsCommand) contract.QueryFormatOf(handler).AddTo(call);
        return call;
    }

    /// <summary>Decodes the result of a reply, or throws its exception.</summary>
    public TResult Result<TResult>(Proto.Reply reply)
    {
        var result = contract.Codec.Decode<TResult>(Succeeded(reply).Result.Span, CodecRules.AllVersions);
        return reply.OtherRelease && contract.Codec.IsJson && OutdatedCommands.HasReplacedProperty(
            contract.Codec.Encode(result, new(contract.Version, contract.Version)), reply.Result.Memory)
            ? throw new FormatException("the group's version has replaced one of its properties; finish the deployment") : result;
    }

    /// <summary>Returns a reply, or throws its exception.</summary>
    public static Proto.Reply Succeeded(Proto.Reply reply) => reply.Status == Proto.Status.Ok ? reply : throw Replies.ExceptionOf(reply);

    /// <summary>Decodes an operation that took effect, as its handler saw it.</summary>
    /// <exception cref="LogTruncatedException">An earlier release archived it, and this one would misread it.</exception>
    public LoggedCommand Logged(LoggedOperation logged)
    {
        var call = Proto.Call.Parser.ParseFrom(logged.Operation.Span);
        if (contract.Find(call.Name) is not { } handler
            || (call is { Verify: true, Version: > 0 } && logged.At.IsRevised && contract.Codec.IsJson
                && OutdatedCommands.Includes(handler, call, logged.At)))
            throw new LogTruncatedException(logged.At.Slot, logged.At.Slot + 1);
        var command = (ICommand)handler.DecodeCommand(call, logged.At);
        return new LoggedCommand(logged.At, call.Entity, command, logged.EndsSlot);
    }

    private Proto.Call CallOf(Handler handler, object message, int version) => new()
    {
        Name = handler.Name,
        Content = UnsafeByteOperations.UnsafeWrap(_limits.GetOrAdd(handler, static _ => new())
            .Encode(handler, message, new CodecRules(1, version, Verifies: verifiesValues))),
        Since = handler.Versions.Since > 1 ? handler.Versions.Since : 0,
        Until = handler.Versions.Until <= int.MaxValue ? (int)handler.Versions.Until : 0,
        Version = contract.Version,
        Verify = verifiesValues,
    };
}
