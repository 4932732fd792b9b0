using System.IO.Hashing;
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
/// <param name="message">Both numbers, and what to do.</param>
public sealed class EntitiesSpreadOtherwiseException(string message) : PaxosException(message);

/// <summary>
/// Many small replicated states, spread over several groups by id. Operations on an entity are linearizable and executed at most once, and
/// groups run independently. If a node fails, its groups fail over to nodes that already have the state.
/// </summary>
/// <remarks>
/// Configure the groups as <c>akkapaxos.groups.NAME</c>, with a <c>count</c> and an <see cref="EntityStateMachine{T}"/>. The first use
/// fixes the count permanently, because a different count would map entities to other groups.
/// </remarks>
public sealed class PaxosEntities
{
    private readonly string _name;
    private readonly IReadOnlyList<Paxos> _groups;
    private readonly ILoggingAdapter _log;
    private int _count; // as the logs have it; 0 until one of them has said

    internal PaxosEntities(string name, IReadOnlyList<Paxos> groups, ILoggingAdapter log) => (_name, _groups, _log) = (name, groups, log);

    /// <summary>Gets the entities of the named groups on this node.</summary>
    /// <param name="system">The actor system.</param>
    /// <param name="name">The name of the groups in <c>akkapaxos.groups</c>.</param>
    /// <exception cref="ConfigurationException">The groups do not exist or have no <c>count</c>.</exception>
    public static PaxosEntities Get(ActorSystem system, string name) => NodeExtension.Of(system).Entities.GetValueOrDefault(name)
        ?? throw new SettingException(CountKey(name), $"{CountKey(name)} is not set: specify the number of groups for the entities");

    /// <summary>The configured groups, in order.</summary>
    internal IReadOnlyList<Paxos> Groups => _groups;

    /// <summary>The number of groups according to the logs, once <see cref="GroupOf"/> has returned.</summary>
    internal int AgreedCount => _count;

    /// <summary>Extracts the entity and its operation from an operation in a group's <see cref="Paxos.Log"/>.</summary>
    /// <returns>Null if the operation addresses no entity, as the one that fixes the number of groups.</returns>
    public static (string Id, ReadOnlyMemory<byte> Operation)? Decode(LoggedOperation logged) =>
        Messages.EntityCall.Parser.ParseFrom(logged.Operation.Span) is { Id.Length: > 0 } call ? (call.Id, call.Content.Memory) : null;

    private static string CountKey(string name) => $"akkapaxos.groups.{HoconText.Key(name)}.count";

    /// <summary>Executes an operation on an entity, at most once.</summary>
    /// <param name="id">The entity's id, a non-empty string.</param>
    /// <param name="operation">The operation.</param>
    /// <param name="cancellation">Cancels the wait. The operation may still be executed later.</param>
    /// <returns>The entity's result.</returns>
    /// <exception cref="EntitiesSpreadOtherwiseException">The entities are spread over more groups than this node has.</exception>
    /// <exception cref="OutcomeUnknownException">The operation may or may not have been executed.</exception>
    public async Task<ReadOnlyMemory<byte>> Submit(string id, ReadOnlyMemory<byte> operation, CancellationToken cancellation = default)
    {
        var group = await GroupOf(id, cancellation).ConfigureAwait(false);
        return Answer(await group.Submit(Call(id, operation, _count), cancellation).ConfigureAwait(false));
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
        return Answer(await group.Query(Call(id, query, _count), serializable, cancellation).ConfigureAwait(false));
    }

    /// <summary>The group that an entity is in.</summary>
    /// <exception cref="EntitiesSpreadOtherwiseException">The entities are spread over more groups than this node has.</exception>
    public async ValueTask<Paxos> GroupOf(string id, CancellationToken cancellation = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(id);
        var count = await CountAsync(cancellation).ConfigureAwait(false);
        return _groups[GroupIndexOf(id, count)];
    }

    /// <summary>The index of an entity's group. Stored entities and messages depend on it, so it must never change.</summary>
    internal static int GroupIndexOf(string id, int count) => (int)(XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(id)) % (ulong)count);

    /// <summary>The number of groups according to the logs.</summary>
    internal async ValueTask<int> CountAsync(CancellationToken cancellation)
    {
        if (Volatile.Read(ref _count) == 0)
        {
            var count = await AskForCount(cancellation).ConfigureAwait(false);
            if (Interlocked.Exchange(ref _count, count) == 0 && count != _groups.Count) _log.Warning("{0}", Differs(count));
        }
        return _count <= _groups.Count ? _count : throw new EntitiesSpreadOtherwiseException(Differs(_count));
    }

    // Each group that was used knows what the first one has settled. So all are asked, and none has to be there.
    private async Task<int> AskForCount(CancellationToken cancellation)
    {
        using var asking = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var call = Call("", default, _groups.Count);
        var answers = _groups.Select(g => g.Query(call, serializable: true, asking.Token)).Append(_groups[0].Submit(call, asking.Token));
        Task? failed = null;
        try
        {
            await foreach (var answer in Task.WhenEach(answers).ConfigureAwait(false))
                if (answer.IsFaulted) failed = answer; // that group may have stopped, and another one may know
                else if (Messages.EntityAnswer.Parser.ParseFrom((await answer.ConfigureAwait(false)).Span).Groups is > 0 and var count)
                    return count;
            if (failed is not null) await failed.ConfigureAwait(false);
        }
        finally
        {
            await asking.CancelAsync().ConfigureAwait(false);
        }
        throw _groups[0].Settings.Wrong("state-machine",
            " does not host entities: derive it from ReplicatedEntity or EntityStateMachine<T>");
    }

    private static byte[] Call(string id, ReadOnlyMemory<byte> content, int groups) =>
        new Messages.EntityCall { Id = id, Content = UnsafeByteOperations.UnsafeWrap(content), Groups = groups }.ToByteArray();

    private ReadOnlyMemory<byte> Answer(ReadOnlyMemory<byte> result)
    {
        var answer = Messages.EntityAnswer.Parser.ParseFrom(result.Span);
        return answer.Groups == 0 ? answer.Answer.Memory : throw new EntitiesSpreadOtherwiseException(Differs(answer.Groups));
    }

    internal string Differs(int count) =>
        $"the entities of {_name} are spread over {count} groups, but this node has {_groups.Count}: set {CountKey(_name)} to {count}";
}
