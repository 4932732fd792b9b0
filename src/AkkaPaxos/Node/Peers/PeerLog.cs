using Akka.Event;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.Node;

/// <summary>
/// Logs which members a node reaches, with one line a minute for each at most. What changes back and forth within the minute is logged only
/// if it has changed in the end. A member that is never reached is reported after a while.
/// </summary>
internal sealed class PeerLog(ILoggingAdapter log, IEnumerable<Member> peers, DateTimeOffset start)
{
    // Members that are started together reach each other in less time, and a garbage collection is shorter.
    private static readonly TimeSpan StartupGrace = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Pause = TimeSpan.FromMinutes(1);

    private sealed class Peer(string address)
    {
        public string Address { get; } = address;
        public bool IsReached { get; set; }
        public bool IsLoggedAsReached { get; set; } = true;
        public DateTimeOffset? LoggedAt { get; set; }
        public string? Why { get; set; }
    }

    private readonly SortedDictionary<NodeId, Peer> _peers = new(peers.ToDictionary(peer => peer.Id, peer => new Peer(peer.Address)));

    /// <summary>Remembers why a connection to an address has failed, in case the member there is not reached.</summary>
    public void ConnectionFailed(string address, string why)
    {
        foreach (var peer in _peers.Values.Where(p => p.Address == address))
            peer.Why = why.Replace(address["akka.".Length..], "").TrimEnd();
    }

    /// <summary>Stops logging about some nodes. One that a group has moved away from is silent, but not unreachable.</summary>
    public void Forget(Func<NodeId, bool> isGone)
    {
        foreach (var node in _peers.Keys.Where(isGone).ToList()) _peers.Remove(node);
    }

    /// <summary>Takes the nodes that are reached at this time.</summary>
    public void Reached(IReadOnlySet<NodeId> nodes, DateTimeOffset now)
    {
        foreach (var (id, peer) in _peers)
        {
            if (nodes.Contains(id)) (peer.IsReached, peer.Why) = (true, null);
            else if (peer.IsReached || now - start > StartupGrace) peer.IsReached = false;
            // The member may still be starting.
            else continue;
            if (peer.IsReached == peer.IsLoggedAsReached || now - peer.LoggedAt < Pause) continue;
            (peer.IsLoggedAsReached, peer.LoggedAt) = (peer.IsReached, now);
            if (peer.IsReached) log.Info("node {0} at {1} is reachable", id, peer.Address);
            else log.Info("node {0} at {1} is unreachable{2}", id, peer.Address, peer.Why is { } why ? $": {why}" : "");
        }
    }
}
