using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// A hint from a node to its leaders: the connection to another node has ended, and could not be restored at once. It can be late, repeated
/// or wrong.
/// </summary>
/// <param name="Node">The other node.</param>
internal sealed record PeerLost(NodeId Node) : INodeMessage, Akka.Event.IDeadLetterSuppression;

/// <summary>
/// One node's part in an election that starts before the timeout, because the leader's node is lost or the group has no leader yet. All
/// nodes start at nearly the same moment, so a fixed order replaces the random wait that otherwise keeps their ballots apart.
/// </summary>
/// <remarks>
/// A node tries to lead only if every node before it has declined. If one of those is silent, the election timeout takes over.
/// </remarks>
internal sealed class Succession
{
    private readonly NodeId[] _order;
    private readonly int _place;
    private readonly bool _isFirstElection;
    private readonly Dictionary<NodeId, long> _polls = [];

    /// <param name="context">The node's context.</param>
    /// <param name="lost">The lost leader's node; <see cref="NodeId.None"/> if there was no leader.</param>
    public Succession(RoleContext context, NodeId lost)
    {
        // Equal priorities are rotated by the group's name, so that a node's groups do not all move to the same successor.
        var voters = context.Membership.Latest.Voters.Where(node => node != lost).Order().ToList();
        var first = voters.Count == 0 ? 0 : context.Group.Sum(c => c) % voters.Count;
        _order = [.. voters.Skip(first).Concat(voters.Take(first)).OrderByDescending(context.Membership.PriorityOf)];
        _place = Array.IndexOf(_order, context.Self);
        _isFirstElection = lost == NodeId.None;
        HasDeclined = _place < 0;
    }

    /// <summary>Whether this node cannot lead, and leaves it to the next one.</summary>
    public bool HasDeclined { get; set; }

    /// <summary>Whether the lost leader may still hold a read lease, during which acceptors would ignore a new ballot.</summary>
    public bool AwaitsLease { get; set; }

    /// <summary>The nodes that must have answered that they neither hear a leader nor will lead, before this one tries.</summary>
    /// <remarks>In a new cluster these are all voters: they start together, and one that missed slot 1 would have to fetch it.</remarks>
    public IEnumerable<NodeId> Awaited => _isFirstElection ? _order.Where((_, place) => place != _place) : _order.Take(_place);

    /// <summary>Whether <paramref name="node"/> has to wait for this one.</summary>
    public bool Precedes(NodeId node) => !HasDeclined && !_order.Take(_place).Contains(node);

    /// <summary>Records another node's poll; returns false if it is a repetition.</summary>
    public bool Add(Poll poll)
    {
        if (_polls.GetValueOrDefault(poll.From) == poll.Id) return false;
        _polls[poll.From] = poll.Id;
        return true;
    }
}
