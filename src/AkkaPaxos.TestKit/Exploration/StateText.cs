using System.Collections;
using System.Collections.Concurrent;
using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.RegularExpressions;
using Akka.Actor;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.StateMachine;
using AkkaPaxos.Synod;

namespace AkkaPaxos.TestKit.Exploration;

/// <summary>
/// Writes the state of an actor, or a message, as a text that is equal for equal ones. The text has all fields of our and users' types,
/// down to the last. So a role can be explored even if it tells nothing of itself, and none can keep a part of its state back.
/// </summary>
/// <remarks>
/// The text leaves out what no step of an exploration reads, as time does not move and nobody asks for the state. These are settings, links
/// to other roles, fields only for logs, time-outs and their chance, remembered checksums, clients' reads, and what matters
/// only for stamps, as there are none. Journals are compared by what a role has read from them, so the text also leaves out where in its
/// journal an entry stands.
/// </remarks>
internal static partial class StateText
{
    private static readonly Type[] LeftOut =
    [
        typeof(RoleContext), typeof(ProtocolSettings), typeof(RoleLink), typeof(RoleJournal), typeof(LeaderTimeout), typeof(Transfer),
        typeof(ChecksumHistory), typeof(Reads), typeof(Mastership), typeof(ExecutedSlot), typeof(Dictionary<long, ExecutedSlot>),
        typeof(Delegate), typeof(SynodContext), typeof(SynodSettings), typeof(SynodLink), typeof(SharedBytes.Share),
        typeof(CommandCost), typeof(Fitness),
    ];

    private static readonly string[] LeftOutNames =
    [
        "SequenceNr", "PersistenceId", "_bytesSinceHeartbeat", "_acceptedLocally", "_learned", "_sortedDigests", "_found", "_withHeadroom",
    ];

    private static readonly Type[] ReplicaParts =
        [typeof(DecisionLog), typeof(Requests), typeof(Proposals), typeof(Clients), typeof(Reconfigurations)];

    private static readonly ConcurrentDictionary<Type, FieldInfo[]> Fields = [];
    private static readonly ConcurrentDictionary<Type, bool> Own = [];

    /// <summary>The text of an actor, with its children.</summary>
    /// <param name="actor">A reference to the actor. Where the actor has ended the text is empty.</param>
    public static string OfActor(IActorRef actor)
    {
        var text = new StringBuilder();
        AddActor(text, actor);
        return text.ToString();
    }

    /// <summary>The text of an immutable object.</summary>
    public static string Of(object? what)
    {
        var text = new StringBuilder();
        new Walk(text).Add(what);
        return text.ToString();
    }

    /// <summary>A path without the parts that differ between two copies of an actor: its uid, and the number behind <c>~</c>.</summary>
    public static string PathOf(ActorPath path) => Copy().Replace(path.ToStringWithoutAddress(), "");

    [GeneratedRegex("~[0-9]+")]
    public static partial Regex Copy();

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_Actor")]
    private static extern ActorBase? ActorOf(ActorCell cell);

    private static void AddActor(StringBuilder text, IActorRef actor)
    {
        if (actor is not LocalActorRef { Cell: var cell } || ActorOf(cell) is not { } role) return;
        new Walk(text).Add(role);
        foreach (var child in cell.GetChildren().OrderBy(c => c.Path.Name, StringComparer.Ordinal))
        {
            text.Append(PathOf(child.Path));
            AddActor(text, child);
        }
    }

    private static FieldInfo[] FieldsOf(Type type)
    {
        List<FieldInfo> fields = [];
        for (var t = type; t is not null && (IsOwn(t) || IsPair(t)); t = t.BaseType)
            fields.AddRange(t.GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly)
                .Where(f => !LeftOutNames.Any(n => f.Name.Contains(n, StringComparison.Ordinal))
                    && !LeftOut.Any(l => l.IsAssignableFrom(f.FieldType)) && IsState(f.FieldType) && !IsReplicaPart(f)));
        return [.. fields];
    }

    // The parts of a replica refer to each other. Each one is written once, as a field of the replica.
    private static bool IsReplicaPart(FieldInfo field) => field.DeclaringType != typeof(Replica) && ReplicaParts.Contains(field.FieldType);

    // The types of the project and of users' assemblies. The compiler's own collections have names that start with <.
    private static bool IsOwn(Type type) => Own.GetOrAdd(type, t => !t.IsArray
        && (t.Namespace?.StartsWith("AkkaPaxos", StringComparison.Ordinal) == true
            || !(t.Name.StartsWith('<') || t.Assembly.GetName().Name!.Split('.')[0] is "System" or "Microsoft" or "Akka" or "Google")));

    private static bool IsPair(Type type) =>
        type.IsGenericType && (type.GetGenericTypeDefinition() == typeof(KeyValuePair<,>)
            || type.FullName!.StartsWith("System.ValueTuple`", StringComparison.Ordinal));

    // Fields of Akka's own types are no state, nor are those for threads or chance.
    private static bool IsState(Type type) =>
        IsOwn(type) || IsPair(type)
            || typeof(IActorRef).IsAssignableFrom(type) || type.IsPrimitive || type == typeof(TimeSpan) || type == typeof(DateTimeOffset)
        || type == typeof(ReadOnlyMemory<byte>)
        || typeof(IEnumerable).IsAssignableFrom(type) || (Nullable.GetUnderlyingType(type) is { } inner && IsState(inner));

    private readonly struct Walk(StringBuilder text)
    {
        private readonly List<object> _within = []; // the objects around the current one: one that contains itself is not entered twice

        public void Add(object? what)
        {
            switch (what)
            {
                case null: text.Append('-'); break;
                case string s: text.Append(s); break;
                case IActorRef actor: text.Append(PathOf(actor.Path)); break;
                case ReadOnlyMemory<byte> bytes: text.Append(Convert.ToHexString(bytes.Span)); break;
                case bool yes: text.Append(yes ? '1' : '0'); break;
                case IFormattable number when what.GetType().IsPrimitive || what is Enum or TimeSpan or DateTimeOffset:
                    text.Append(number.ToString(null, CultureInfo.InvariantCulture));
                    break;
                case IEnumerable items when !IsOwn(what.GetType()): AddItems(items); break;
                default: AddFields(what); break;
            }
        }

        private void AddItems(IEnumerable items)
        {
            text.Append('[');
            var kind = items.GetType() is { IsGenericType: true } type ? type.GetGenericTypeDefinition() : null;
            if (kind == typeof(Dictionary<,>) || kind == typeof(HashSet<>))
                text.AppendJoin(';', items.Cast<object?>().Select(Of).Order(StringComparer.Ordinal));
            else
                foreach (var item in items)
                {
                    Add(item);
                    text.Append(';');
                }
            text.Append(']');
        }

        private void AddFields(object what)
        {
            foreach (var outer in _within)
                if (ReferenceEquals(outer, what))
                {
                    text.Append('^');
                    return;
                }
            _within.Add(what);
            text.Append('{');
            foreach (var field in Fields.GetOrAdd(what.GetType(), FieldsOf))
            {
                Add(field.GetValue(what));
                text.Append(',');
            }
            text.Append('}');
            _within.RemoveAt(_within.Count - 1);
        }
    }
}
