using System.IO.Hashing;
using System.Runtime.Serialization;
using System.Text;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using AkkaPaxos.Hocon;
using AkkaPaxos.StateMachine;
using Google.Protobuf;
using Messages = AkkaPaxos.StateMachine.Proto;

namespace AkkaPaxos.Node;

/// <summary>The entities are spread over more groups than this node has. Nothing was executed.</summary>
public sealed class EntitiesSpreadOtherwiseException : PaxosException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="message">Both numbers, and what to do.</param>
    public EntitiesSpreadOtherwiseException(string message) : base(message) { }

    private EntitiesSpreadOtherwiseException(SerializationInfo info, StreamingContext context) : base(info, context) { }
}

/// <summary>
/// Many small replicated states, spread over several groups by id. Operations on an entity are linearizable and executed at most once, and
/// groups run independently. If a node fails, its groups fail over to nodes that already have the state.
/// </summary>
/// <remarks>
/// Configure the groups as <c>akkapaxos.groups.NAME</c>, with a <c>count</c> and an <see cref="EntityStateMachine{T}"/>. The first use
/// fixes the count, because a different one would map entities to other groups. Only typed entities can be regrouped.
/// </remarks>
public sealed class PaxosEntities
{
    private readonly string _name;
    private readonly ILoggingAdapter _log;
    private volatile EntityLayout _layout;

    internal PaxosEntities(string name, IReadOnlyList<Paxos> groups, ILoggingAdapter log) =>
        (_name, _log, _layout) = (name, log, new(name, groups, log));

    /// <summary>Gets the entities of the named groups on this node.</summary>
    /// <param name="system">The actor system.</param>
    /// <param name="name">The name of the groups in <c>akkapaxos.groups</c>.</param>
    /// <exception cref="ConfigurationException">The groups do not exist or have no <c>count</c>.</exception>
    public static PaxosEntities Get(ActorSystem system, string name) => NodeExtension.Of(system).Entities.GetValueOrDefault(name)
        ?? throw new SettingException(EntityLayout.CountKey(name),
            $"{EntityLayout.CountKey(name)} is not set: specify the number of groups for the entities");

    /// <summary>The groups that get calls now. A regrouping replaces them.</summary>
    internal EntityLayout Layout => _layout;

    /// <inheritdoc cref="EntityLayout.Groups"/>
    internal IReadOnlyList<Paxos> Groups => _layout.Groups;

    /// <summary>The order of each entity's commands, which outlives a layout.</summary>
    internal SubmissionOrder Order { get; } = new();

    /// <summary>Extracts the entity and its operation from an operation in a group's <see cref="Paxos.Log"/>.</summary>
    /// <returns>Null if the operation addresses no entity, as the one that fixes the number of groups.</returns>
    public static (string Id, ReadOnlyMemory<byte> Operation)? Decode(LoggedOperation logged) =>
        Messages.EntityCall.Parser.ParseFrom(logged.Operation.Span) is { Id.Length: > 0 } call ? (call.Id, call.Content.Memory) : null;

    /// <summary>Executes an operation on an entity, at most once, and after those that this node submitted to it before.</summary>
    /// <param name="id">The entity's id, a non-empty string.</param>
    /// <param name="operation">The operation.</param>
    /// <param name="cancellation">Cancels the wait. The operation may still be executed later.</param>
    /// <returns>The entity's result.</returns>
    /// <exception cref="EntitiesSpreadOtherwiseException">The entities are spread over more groups than this node has.</exception>
    /// <exception cref="OutcomeUnknownException">The operation may or may not have been executed.</exception>
    public async Task<ReadOnlyMemory<byte>> Submit(string id, ReadOnlyMemory<byte> operation, CancellationToken cancellation = default)
    {
        using var place = new SubmissionOrder.Place(Order, id);
        var group = await place.KeepDuring(GroupOf(id, cancellation)).ConfigureAwait(false);
        var call = new ClientCall(Call(id, operation, _layout.Count), CallKind.Command) { OrderKey = id };
        return Answer(await place.ExecuteAsync(group.Runtime.Session, call, cancellation).ConfigureAwait(false));
    }

    /// <summary>Reads from an entity.</summary>
    /// <param name="id">The entity's id.</param>
    /// <param name="query">The query.</param>
    /// <param name="serializable">True reads this node's local state, which may be stale. False is linearizable.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="EntitiesSpreadOtherwiseException">The entities are spread over more groups than this node has.</exception>
    public async Task<ReadOnlyMemory<byte>> Query(string id, ReadOnlyMemory<byte> query, bool serializable = false,
        CancellationToken cancellation = default)
    {
        var group = await GroupOf(id, cancellation).ConfigureAwait(false);
        return Answer(await group.Query(Call(id, query, _layout.Count), serializable, cancellation).ConfigureAwait(false));
    }

    /// <summary>The group that an entity is in.</summary>
    /// <exception cref="EntitiesSpreadOtherwiseException">The entities are spread over more groups than this node has.</exception>
    public async ValueTask<Paxos> GroupOf(string id, CancellationToken cancellation = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(id);
        return (await ResolveAsync(cancellation).ConfigureAwait(false)).GroupOf(id);
    }

    /// <summary>The index of an entity's group. Stored entities and messages depend on it, so it must never change.</summary>
    internal static int GroupIndexOf(string id, int count) => GroupIndexOf(HashOf(id), count);

    /// <inheritdoc cref="GroupIndexOf(string, int)"/>
    internal static int GroupIndexOf(ulong hash, int count) => (int)(hash % (ulong)count);

    internal static ulong HashOf(string id) => XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(id));

    /// <summary>The current layout, with the number of groups that the logs have.</summary>
    internal async ValueTask<EntityLayout> ResolveAsync(CancellationToken cancellation)
    {
        while (true)
        {
            var layout = _layout;
            // The first use fixes the number in the logs, so it must not be a guess.
            if (layout.IsProvisional)
            {
                await layout.WaitUntilReplacedAsync(cancellation).ConfigureAwait(false);
                continue;
            }
            try
            {
                await layout.ResolveAsync(cancellation).ConfigureAwait(false);
                return layout;
            }
            catch (PaxosException) when (layout != _layout)
            {
                // Its groups were removed meanwhile.
            }
        }
    }

    /// <summary>Takes the groups that get calls now.</summary>
    internal void Follow(IReadOnlyList<Paxos> groups)
    {
        var before = _layout;
        var after = new EntityLayout(_name, groups, _log);
        if (before.Groups.SequenceEqual(groups) && before.IsProvisional == after.IsProvisional) return;
        _layout = after;
        before.MarkReplaced();
    }

    private static byte[] Call(string id, ReadOnlyMemory<byte> content, int groups) =>
        new Messages.EntityCall { Id = id, Content = UnsafeByteOperations.UnsafeWrap(content), Groups = groups }.ToByteArray();

    private ReadOnlyMemory<byte> Answer(ReadOnlyMemory<byte> result)
    {
        var answer = Messages.EntityAnswer.Parser.ParseFrom(result.Span);
        return answer.Groups == 0 ? answer.Answer.Memory : throw new EntitiesSpreadOtherwiseException(_layout.Differs(answer.Groups));
    }
}
