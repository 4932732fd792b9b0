using AkkaPaxos.Node;
using AkkaPaxos.Typed;

namespace AkkaPaxos.TestKit;

/// <summary>Queries all classes of a <see cref="TestApplication"/>. It is valid only during the callback that receives it.</summary>
public sealed class ApplicationState
{
    private readonly TestApplication _application;
    private readonly ILookup<MachineFactory, LocalReplica> _groups;

    internal ApplicationState(TestApplication application, IEnumerable<LocalReplica> groups) =>
        (_application, _groups) = (application, groups.ToLookup(group => group.Release));

    /// <summary>A view of a class that has no entities.</summary>
    public StateView StateMachine<T>() where T : ReplicatedStateMachine => new(ReplicaOf(typeof(T), ""));

    /// <summary>A view of one entity.</summary>
    /// <param name="id">The entity's id.</param>
    public StateView Entity<T>(string id) where T : ReplicatedEntity
    {
        ArgumentException.ThrowIfNullOrEmpty(id);
        return new(ReplicaOf(typeof(T), id), id) { FindEntity = Entity<T> };
    }

    /// <summary>A view of each entity of a class that has data in a collection, ordered by id.</summary>
    public IReadOnlyList<StateView> Entities<T>() where T : ReplicatedEntity =>
    [
        .. GroupsOf(typeof(T), isEntity: true).SelectMany(group => group.Store.Below(Keys.Collections.ToArray()))
            .Select(FirstTextOf).Distinct().Order(StringComparer.Ordinal).Select(Entity<T>),
    ];

    /// <summary>The entity or class with which a row's key begins.</summary>
    internal static string FirstTextOf(Row row)
    {
        var key = row.Key.Span[1..];
        return Keys.ReadText(ref key);
    }

    internal LocalReplica ReplicaOf(Type type, string entityId)
    {
        var groups = GroupsOf(type, entityId.Length > 0);
        return groups[PaxosEntities.GroupIndexOf(entityId, groups.Length)];
    }

    private LocalReplica[] GroupsOf(Type type, bool isEntity) => [.. _groups[_application.Classes[_application.IndexOf(type, isEntity)]]];
}
