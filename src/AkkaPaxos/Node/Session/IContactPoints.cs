using Akka.Actor;

namespace AkkaPaxos.Node;

/// <summary>The replicas to which a session may send its calls.</summary>
internal interface IContactPoints
{
    /// <summary>The one to use now; nobody if there is none.</summary>
    IActorRef Current { get; }

    /// <summary>Whether they can be on different nodes.</summary>
    bool AreSeveral { get; }

    /// <summary>Whether a read that one replica refuses goes to the next, because the caller has not chosen that replica.</summary>
    bool RetriesRefusedReads => false;

    /// <summary>A replica has not answered in time, so another should be next.</summary>
    void OnTimeout(IActorRef contact);
}

/// <summary>Contact points that are tried in order.</summary>
internal sealed class FixedContactPoints(IReadOnlyList<Func<IActorRef>> replicas) : IContactPoints
{
    private int _current = replicas.Count > 0 ? 0
        : throw new ArgumentException("a session needs at least one contact point", nameof(replicas));

    public IActorRef Current => replicas[_current]();

    public bool AreSeveral => replicas.Count > 1;

    public void OnTimeout(IActorRef contact) => _current = (_current + 1) % replicas.Count;
}
