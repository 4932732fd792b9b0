using Akka.Actor;

namespace AkkaPaxos.MultiPaxos;

/// <summary>Reads that wait for their turn at a replica, oldest first. A read that its client has resent is queued once.</summary>
internal sealed class ReadQueue
{
    private readonly LinkedList<PendingRead> _reads = [];
    private readonly Dictionary<(IActorRef Client, long Id), LinkedListNode<PendingRead>> _byId = [];

    public long Bytes { get; private set; }

    public bool IsEmpty => _reads.Count == 0;

    public void Enqueue(PendingRead read)
    {
        var id = (read.Client, read.Query.Id);
        if (_byId.ContainsKey(id)) return;
        _byId.Add(id, _reads.AddLast(read));
        Bytes += read.Bytes;
    }

    /// <summary>Takes the oldest read; null if there is none.</summary>
    public PendingRead? Dequeue()
    {
        if (_reads.First is not { Value: var read }) return null;
        Remove(read.Client, read.Query.Id);
        return read;
    }

    /// <summary>Drops reads that their client has abandoned.</summary>
    public void Withdraw(IActorRef client, IEnumerable<long> ids)
    {
        foreach (var id in ids) Remove(client, id);
    }

    private void Remove(IActorRef client, long id)
    {
        if (!_byId.Remove((client, id), out var node)) return;
        _reads.Remove(node);
        Bytes -= node.Value.Bytes;
    }
}
