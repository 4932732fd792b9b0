using System.Runtime.CompilerServices;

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

    /// <summary>Serializes a message at a version.</summary>
    public required Func<object, int, byte[]> Encode { get; init; }

    /// <summary>Deserializes a message at a version.</summary>
    public required Func<ReadOnlySpan<byte>, int, object> Decode { get; init; }

    /// <summary>Handles a message, and returns its serialized result.</summary>
    public required Func<object, QueryContext, byte[]> Run { get; init; }

    public static Handler OfCommand<TCommand, TResult>(Func<TCommand, CommandContext, TResult> handler, IStateSerializer serializer) =>
        Of<TCommand>(handler, serializer, isCommand: true, typeof(TResult),
            (command, context) => serializer.Serialize(handler((TCommand)command, (CommandContext)context), context.Version));

    public static Handler OfCommand<TCommand>(Action<TCommand, CommandContext> handler, IStateSerializer serializer)
    {
        if (typeof(TCommand).GetInterfaces().Any(type => type.IsGenericType && type.GetGenericTypeDefinition() == typeof(ICommand<>)))
            throw new ArgumentException($"{typeof(TCommand)} has a result; register it with Command<TCommand, TResult>");
        return Of<TCommand>(handler, serializer, isCommand: true, result: null, (command, context) =>
        {
            handler((TCommand)command, (CommandContext)context);
            return [];
        });
    }

    public static Handler OfQuery<TQuery, TResult>(Func<TQuery, QueryContext, TResult> handler, IStateSerializer serializer) =>
        Of<TQuery>(handler, serializer, isCommand: false, typeof(TResult),
            (query, context) => serializer.Serialize(handler((TQuery)query, context), int.MaxValue));

    /// <summary>The rest of an async lambda would run outside the command, at a different time on each node.</summary>
    public static void RequireSynchronous(Delegate handler, string subject)
    {
        if (handler.Method.IsDefined(typeof(AsyncStateMachineAttribute), inherit: false))
            throw new ArgumentException($"{subject} is async; do I/O in the caller, and pass its result in the command");
    }

    private static Handler Of<TMessage>(
        Delegate handler, IStateSerializer serializer, bool isCommand, Type? result, Func<object, QueryContext, byte[]> run) =>
        new(typeof(TMessage), handler)
        {
            IsCommand = isCommand,
            Result = result,
            Encode = (message, version) => serializer.Serialize((TMessage)message, version),
            Decode = (bytes, version) =>
                serializer.Deserialize<TMessage>(bytes, version) ?? throw new FormatException($"the {typeof(TMessage)} is null"),
            Run = run,
        };
}
