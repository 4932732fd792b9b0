using System.Collections.Immutable;
using System.IO.Hashing;
using System.Text;
using Google.Protobuf;

namespace AkkaPaxos.StateMachine;

/// <summary>
/// One of many small states, such as an account, a cart or a room. As for an <see cref="IStateMachine"/>, all that it does follows from its
/// operations.
/// </summary>
public interface IEntity
{
    /// <summary>Executes an operation that may change the entity.</summary>
    /// <param name="operation">What the caller sent.</param>
    /// <param name="at">Slot, epoch and time, which are the same on every node.</param>
    /// <returns>The answer for the caller.</returns>
    ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation, AppliedAt at);

    /// <summary>Answers a read, which changes nothing.</summary>
    /// <param name="query">What the caller sent.</param>
    ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query);

    /// <summary>
    /// The whole state, in bytes that nobody changes; equal ones for equal states. It is asked for after each operation, so it is best
    /// small. Nothing: the entity is as if it had never been, and is forgotten.
    /// </summary>
    ReadOnlyMemory<byte> Save();

    /// <summary>Takes a state that <see cref="Save"/> returned. Called on a new entity, which may keep the bytes.</summary>
    /// <param name="state">The state, which is not empty.</param>
    void Restore(ReadOnlyMemory<byte> state);
}

/// <summary>
/// The entities of one group. Each has an id, and comes into being with the first operation on it. <see cref="Node.PaxosEntities"/> spreads
/// them over several groups, and finds them there.
/// </summary>
/// <remarks>
/// Derive a class without parameters, <c>class Accounts : EntityStateMachine&lt;Account&gt;</c>, and set it as the <c>state-machine</c> of
/// the groups. An entity that was not asked for a while is kept as its bytes alone; <see cref="DurableEntityStateMachine{T}"/> keeps
/// these on disk.
/// <para>
/// The number of groups is part of the state from the first operation on: with another number an entity would be looked for in a group that
/// does not have it.
/// </para>
/// </remarks>
/// <typeparam name="T">The entity.</typeparam>
public abstract class EntityStateMachine<T> : IStateMachine where T : IEntity, new()
{
    // So many entities, or bytes of them, are kept as objects; to make one of its bytes again takes some microseconds.
    private const int MostAwake = 10_000;
    private const int MostAwakeBytes = 8 << 20;
    private const int PartBytes = 64 << 10;
    private const int AroundEntity = 12; // bytes beside its id and state

    private readonly IEntityStates _states;
    private Dictionary<string, T> _awake = [];
    private Dictionary<string, T> _dozing = []; // not asked since the awake ones were last too many
    private long _awakeBytes; // of the states from which they were made
    private int _groups; // 0 before the first operation
    private ulong _digest;

    /// <summary>There is no entity yet.</summary>
    protected EntityStateMachine() : this(new EntitiesInMemory())
    {
    }

    private protected EntityStateMachine(IEntityStates states) => _states = states;

    /// <summary>How many entities there are.</summary>
    public long Count { get; private set; }

    /// <inheritdoc/>
    public ulong Checksum => unchecked(_digest + (ulong)_groups);

    /// <summary>What the state machine knows beside the entities' states. It is set when other states take their place.</summary>
    private protected Proto.EntityTotals Totals
    {
        get => new() { Groups = _groups, Digest = _digest, Count = Count };
        set => (_groups, _digest, Count, _awake, _dozing) = (value.Groups, value.Digest, value.Count, [], []);
    }

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation) => Apply(operation, default);

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> operation, AppliedAt at)
    {
        if (Parse(operation) is not { } call) return default;
        if (_groups == 0) _groups = call.Groups;
        if (call.Id.Length == 0 || call.Groups != _groups) return SpreadOver(_groups);
        var entity = Find(call.Id);
        var answer = entity.Apply(call.Content.Memory, at);
        Keep(call.Id, entity.Save());
        return Answer(answer);
    }

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query)
    {
        if (Parse(query) is not { } call) return default;
        if (call.Id.Length == 0 || (_groups != 0 && call.Groups != _groups)) return SpreadOver(_groups);
        return Answer(Find(call.Id).Query(call.Content.Memory));
    }

    // Bytes that PaxosEntities did not make are answered with nothing.
    private static Proto.EntityCall? Parse(ReadOnlyMemory<byte> call)
    {
        try
        {
            return Proto.EntityCall.Parser.ParseFrom(call.Span) is { Groups: > 0 } parsed ? parsed : null;
        }
        catch (InvalidProtocolBufferException)
        {
            return null;
        }
    }

    private static byte[] Answer(ReadOnlyMemory<byte> answer) =>
        new Proto.EntityAnswer { Answer = UnsafeByteOperations.UnsafeWrap(answer) }.ToByteArray();

    private static byte[] SpreadOver(int groups) => new Proto.EntityAnswer { Groups = groups }.ToByteArray();

    private T Find(string id)
    {
        if (_awake.TryGetValue(id, out var entity)) return entity;
        var state = _states.Find(id);
        if (state.IsEmpty) return new T(); // it is kept once it has a state
        if (!_dozing.Remove(id, out entity)) (entity = new T()).Restore(state);
        if (_awake.Count >= MostAwake || _awakeBytes >= MostAwakeBytes) (_awake, _dozing, _awakeBytes) = ([], _awake, 0);
        _awakeBytes += state.Length;
        return _awake[id] = entity;
    }

    private void Keep(string id, ReadOnlyMemory<byte> state)
    {
        if (_states.Find(id) is { IsEmpty: false } before) (_digest, Count) = (unchecked(_digest - Digest(id, before)), Count - 1);
        _states.Keep(id, state);
        if (state.IsEmpty) _awake.Remove(id);
        else (_digest, Count) = (unchecked(_digest + Digest(id, state)), Count + 1);
    }

    // The sum of all digests is equal for equal states, in whatever order they came about.
    private static ulong Digest(string id, ReadOnlyMemory<byte> state) =>
        XxHash3.HashToUInt64(state.Span, (long)XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(id)));

    /// <inheritdoc/>
    public Func<IEnumerable<ReadOnlyMemory<byte>>> Snapshot()
    {
        var (states, groups) = (_states.Freeze(), _groups);
        return () => Parts(states, groups);
    }

    private static IEnumerable<ReadOnlyMemory<byte>> Parts(IEnumerable<KeyValuePair<string, ReadOnlyMemory<byte>>> states, int groups)
    {
        var (part, bytes) = (new Proto.Entities { Groups = groups }, 0);
        foreach (var (id, state) in states)
        {
            var size = id.Length + state.Length + AroundEntity;
            if (bytes > 0 && bytes + size > PartBytes)
            {
                yield return part.ToByteArray();
                (part, bytes) = (new Proto.Entities { Groups = groups }, 0);
            }
            part.Entities_.Add(new Proto.Entity { Id = id, State = UnsafeByteOperations.UnsafeWrap(state) });
            bytes += size;
        }
        yield return part.ToByteArray();
    }

    /// <inheritdoc/>
    public void Restore(ReadOnlyMemory<byte> part)
    {
        var parsed = Proto.Entities.Parser.ParseFrom(part.Span);
        _groups = parsed.Groups;
        foreach (var entity in parsed.Entities_) Keep(entity.Id, entity.State.ToByteArray()); // the rest of the part is soon collected
    }
}

/// <summary>Where an <see cref="EntityStateMachine{T}"/> keeps the states of its entities. An empty state is none.</summary>
internal interface IEntityStates
{
    /// <summary>An entity's state.</summary>
    ReadOnlyMemory<byte> Find(string id);

    /// <summary>Puts a state in the place of an entity's earlier one.</summary>
    void Keep(string id, ReadOnlyMemory<byte> state);

    /// <summary>Takes hold of all states as they are, to be read once, by id and on any thread.</summary>
    IEnumerable<KeyValuePair<string, ReadOnlyMemory<byte>>> Freeze();
}

/// <summary>The states in a tree that its frozen copies share, so a snapshot costs nothing while it is encoded.</summary>
internal sealed class EntitiesInMemory : IEntityStates
{
    private readonly ImmutableSortedDictionary<string, ReadOnlyMemory<byte>>.Builder _states =
        ImmutableSortedDictionary.CreateBuilder<string, ReadOnlyMemory<byte>>(StringComparer.Ordinal);

    public ReadOnlyMemory<byte> Find(string id) => _states.GetValueOrDefault(id);

    public void Keep(string id, ReadOnlyMemory<byte> state)
    {
        if (state.IsEmpty) _states.Remove(id);
        else _states[id] = state;
    }

    public IEnumerable<KeyValuePair<string, ReadOnlyMemory<byte>>> Freeze() => _states.ToImmutable();
}
