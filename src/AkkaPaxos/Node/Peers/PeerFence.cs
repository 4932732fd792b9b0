using Akka.Actor;
using AkkaPaxos.Links;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Wire;

namespace AkkaPaxos.Node;

/// <summary>
/// Lets a group's roles exchange protocol messages only with addresses whose handshake has shown a node of the same cluster. Thread-safe;
/// only one actor at a time changes it.
/// </summary>
/// <remarks>
/// Both directions are checked, and a node starts with no address admitted. So if a node comes back with another cluster's disk, its own
/// fence drops what its former peers still send. Replies need no check, because requests cannot cross the fence.
/// </remarks>
internal sealed class PeerFence
{
    private volatile HashSet<string> _admitted = []; // replaced, never changed
    private volatile string? _warning;

    /// <summary>Names the nodes of other clusters that are in contact with this one; null if there are none.</summary>
    public string? Warning { get => _warning; set => _warning = value; }

    /// <summary>Whether the node at this Akka address belongs to this node's cluster.</summary>
    public bool Admits(string address) => _admitted.Contains(address);

    /// <summary>Whether a role may receive this message.</summary>
    /// <remarks>
    /// Clients need no handshake. A relayed membership change has the sender of the node that asked, which this node may not reach. A
    /// custom message counts as a protocol message if a role sent it.
    /// </remarks>
    public bool Admits(object message, IActorRef? sender) =>
        message is Request or QueryRequest or FetchAnswer or Withdraw or Reconfigure { Hops: < Reconfigure.MostHops - 1 } or Identify
        || (message is not IPaxosMessage && sender?.Path.Elements is not ["user", "paxos", _, _, ..])
        || sender switch
        {
            null => true,
            LinkRef link => Admits(link.Address), // parsing its path would cost more than the message
            _ => sender.Path.Address.HasLocalScope || Admits(sender.Path.Address.ToString()),
        };

    /// <summary>Admits or excludes an address.</summary>
    public void Set(string address, bool isAdmitted)
    {
        if (Admits(address) != isAdmitted) _admitted = isAdmitted ? [.. _admitted, address] : [.. _admitted.Where(a => a != address)];
    }

    /// <summary>Forgets all nodes, because this node's next disk may join another cluster.</summary>
    public void Clear() => (_admitted, _warning) = ([], null);

    /// <summary>A reference that drops messages while its node is not admitted.</summary>
    public IActorRef Guard(string address, IActorRef role) => new Guarded(this, address, role);

    private sealed class Guarded(PeerFence fence, string address, IActorRef role) : ActorRefBase
    {
        public override ActorPath Path => role.Path;

        protected override void TellInternal(object message, IActorRef sender)
        {
            if (fence.Admits(address)) role.Tell(message, sender);
        }
    }
}
