using AkkaPaxos.Typed.Proto;
using Google.Protobuf;

namespace AkkaPaxos.TestKit;

/// <summary>Queries a simulated or replayed state. It is valid only during the callback that receives it.</summary>
public sealed class StateView
{
    private readonly LocalReplica _replica;
    private readonly Action<Call, Reply>? _answered;

    internal StateView(LocalReplica replica, string entityId = "", Action<Call, Reply>? answered = null) =>
        (_replica, EntityId, _answered) = (replica, entityId, answered);

    /// <summary>The entity that queries address; empty if there is none.</summary>
    public string EntityId { get; }

    /// <summary>The log's time.</summary>
    public DateTimeOffset Time => _replica.At.Time;

    /// <summary>The group's version.</summary>
    public int Version => _replica.At.Version;

    /// <summary>Set if other entities may be in other groups.</summary>
    internal Func<string, StateView>? FindEntity { get; init; }

    /// <summary>A view of one <see cref="ReplicatedEntity"/>.</summary>
    /// <param name="id">The entity's id.</param>
    public StateView Entity(string id)
    {
        ArgumentException.ThrowIfNullOrEmpty(id);
        return _replica.Release.Contract.IsEntity ? FindEntity?.Invoke(id) ?? new StateView(_replica, id, _answered)
            : throw new InvalidOperationException($"{_replica.Release.Contract.Machine} is not an entity; call Query directly");
    }

    /// <summary>Runs a query, and returns its result or throws its exception.</summary>
    public TResult Query<TResult>(IQuery<TResult> query)
    {
        var release = _replica.Release;
        if (release.Contract.IsEntity && EntityId.Length == 0)
            throw new InvalidOperationException($"{release.Contract.Machine} is an entity; call Entity(id).Query");
        var call = release.Codec.Query(query);
        (call.Entity, call.Groups) = (EntityId, release.Contract.IsEntity ? Math.Max(1, _replica.Store.Groups) : 0);
        var reply = Reply.Parser.ParseFrom(_replica.Query(call.ToByteArray()).Span);
        _answered?.Invoke(call, reply);
        return release.Codec.Result<TResult>(reply);
    }
}
