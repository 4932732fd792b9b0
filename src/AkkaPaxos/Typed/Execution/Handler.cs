using System.Runtime.CompilerServices;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Typed;

/// <summary>A registered command or query: its types, and its serialization and handler without their type parameters.</summary>
internal sealed class Handler
{
    private Handler(Type message, Delegate handler)
    {
        ArgumentNullException.ThrowIfNull(handler);
        if (message.IsAbstract) throw new ArgumentException($"{message} is abstract; register a handler for each of its subtypes");
        RequireSynchronous(handler, $"the handler of {message}");
        (Message, Name, Versions) = (message, WireNameAttribute.Of(message), VersionRange.Of(message));
    }

    public Type Message { get; }

    public string Name { get; }

    public VersionRange Versions { get; }

    public bool IsCommand { get; private init; }

    /// <summary>The type of the result; null if there is none.</summary>
    public Type? Result { get; private init; }

    /// <summary>Serializes a message.</summary>
    public required Func<object, CodecRules, byte[]> Encode { get; init; }

    /// <summary>Deserializes a message.</summary>
    public required Func<ReadOnlySpan<byte>, CodecRules, object> Decode { get; init; }

    /// <summary>Deserializes a command's result; null if it has none.</summary>
    public Func<ReadOnlySpan<byte>, object?>? DecodeResult { get; private init; }

    /// <summary>Serializes a command's result; null if it has none.</summary>
    public Func<object?, CodecRules, byte[]>? EncodeResult { get; private init; }

    /// <summary>Handles a message, and returns its serialized result.</summary>
    public required Func<object, QueryContext, byte[]> Run { get; init; }

    public static Handler OfCommand<TCommand, TResult>(Func<TCommand, CommandContext, TResult> handler, ValueCodec codec) =>
        Of<TCommand>(handler, codec, isCommand: true, typeof(TResult),
            (command, context) =>
                codec.Encode(handler((TCommand)command, (CommandContext)context), context.Transaction.Rules, ValueUse.Result),
            bytes => codec.Decode<TResult>(bytes, CodecRules.AllVersions),
            (result, rules) => codec.Encode((TResult)result!, rules, ValueUse.Result));

    public static Handler OfCommand<TCommand>(Action<TCommand, CommandContext> handler, ValueCodec codec)
    {
        if (typeof(TCommand).GetInterfaces().Any(type => type.IsGenericType && type.GetGenericTypeDefinition() == typeof(ICommand<>)))
            throw new ArgumentException($"{typeof(TCommand)} has a result; register it with Command<TCommand, TResult>");
        return Of<TCommand>(handler, codec, isCommand: true, result: null, (command, context) =>
        {
            handler((TCommand)command, (CommandContext)context);
            return [];
        });
    }

    public static Handler OfQuery<TQuery, TResult>(Func<TQuery, QueryContext, TResult> handler, ValueCodec codec) =>
        Of<TQuery>(handler, codec, isCommand: false, typeof(TResult), (query, context) =>
            codec.Encode(handler((TQuery)query, context), context.Transaction.Rules with { Version = int.MaxValue }, ValueUse.Result));

    /// <summary>Decodes a command as its handler sees it.</summary>
    /// <remarks>A timer, and a caller that reports no version, may have nothing in place of a removed property, so it is kept.</remarks>
    public object DecodeCommand(Proto.Call call, AppliedAt at) =>
        Decode(call.Content.Span, new CodecRules(call.Version > 0 ? at.Version : 1, at.Version, at.Revision));

    /// <summary>The rest of an async lambda would run outside the command, at a different time on each node.</summary>
    public static void RequireSynchronous(Delegate handler, string subject)
    {
        if (handler.Method.IsDefined(typeof(AsyncStateMachineAttribute), inherit: false))
            throw new ArgumentException($"{subject} is async; do I/O in the caller, and pass its result in the command");
    }

    private static Handler Of<TMessage>(
        Delegate handler, ValueCodec codec, bool isCommand, Type? result, Func<object, QueryContext, byte[]> run,
        Func<ReadOnlySpan<byte>, object?>? decodeResult = null, Func<object?, CodecRules, byte[]>? encodeResult = null) =>
        new(typeof(TMessage), handler)
        {
            IsCommand = isCommand,
            Result = result,
            Encode = (message, rules) => codec.Encode((TMessage)message, rules),
            Decode = (bytes, rules) =>
                codec.Decode<TMessage>(bytes, rules) ?? throw new FormatException($"the {typeof(TMessage)} is null"),
            DecodeResult = decodeResult,
            EncodeResult = encodeResult,
            Run = run,
        };
}
