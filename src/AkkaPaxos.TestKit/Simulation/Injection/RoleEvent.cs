using System.Collections.Concurrent;
using System.Reflection;
using Akka.Actor;
using Akka.Persistence;
using static AkkaPaxos.TestKit.Simulation.Introspection;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>An event at a role, recognized by Akka.NET's own messages and so without knowledge of the protocol.</summary>
/// <param name="Type">What happened.</param>
/// <param name="IsCustom">Whether the message, journal event or timer belongs to a variant.</param>
internal readonly record struct RoleEvent(EventType Type, bool IsCustom)
{
    private static readonly ConcurrentDictionary<Type, PropertyInfo?> TimerKeys = [];

    public static RoleEvent Of(EventKind kind, object payload) => new(new(kind, payload.GetType().Name), !IsStandard(payload.GetType()));

    /// <summary>One event for each class in a batch of journal writes.</summary>
    public static IEnumerable<RoleEvent> OfBatch(WriteMessages batch) => batch.Messages.OfType<AtomicWrite>()
        .SelectMany(write => (IEnumerable<IPersistentRepresentation>)write.Payload).Select(e => Of(EventKind.Write, e.Payload)).Distinct();

    /// <summary>The event that a message in an actor's mailbox stands for; null if it is Akka.NET's own business.</summary>
    public static RoleEvent? OfMessage(ActorCell cell, object message)
    {
        if (cell.Self.Path.Depth < 4) return null; // a role is /user/paxos/GROUP/ROLE
        if (message is WriteMessageSuccess written) return Of(EventKind.Sync, written.Persistent.Payload);
        var type = message.GetType();
        if (type.Assembly != typeof(ActorCell).Assembly && type.Assembly != typeof(Eventsourced).Assembly)
            return Of(EventKind.Receive, message);
        return TimerKeys.GetOrAdd(type, static t => t.GetProperty("Key"))?.GetValue(message) switch
        {
            null => null,
            string key => new(new(EventKind.Timer, NameOf(key)), !IsStandard(cell.Props.Type)),
            var key => Of(EventKind.Timer, key),
        };
    }

    // Keys such as resend-17 name one kind of timer.
    private static string NameOf(string key) => string.Concat(key.TakeWhile(char.IsAsciiLetter)) is [_, ..] name ? name : nameof(String);
}
