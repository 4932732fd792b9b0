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
/// <para>
/// After <see cref="PeerLost"/> a follower polls at once and reports no live leader, but keeps its timer and its route. So a wrong
/// hint costs one poll, and the next heartbeat undoes it.
/// </para>
/// </remarks>
internal sealed class Succession
{
    private readonly NodeId[] _order;
    private readonly int _place;
    private readonly bool _isFirstElection;
    private readonly Dictionary<NodeId, long> _polls = [];
    private readonly Poller _poller;
    private readonly ElectionSteps _steps;
    private TimeSpan _lease; // the lost leader may still hold it, and acceptors would ignore a new ballot; zero once it has expired
    private bool _hasDeclined; // this node cannot lead, and leaves it to the next one

    internal sealed record LeaseExpired(Succession Succession) : INodeMessage;

    /// <summary>Orders the successors of <paramref name="lost"/>, which is <see cref="NodeId.None"/> if there was no leader.</summary>
    public Succession(RoleContext context, NodeId lost, Poller poller, ElectionSteps steps)
    {
        // Equal priorities are rotated by the group's name, so that a node's groups do not all move to the same successor.
        var voters = context.Membership.Latest.Voters.Where(node => node != lost).Order().ToList();
        var first = voters.Count == 0 ? 0 : context.Group.Sum(c => c) % voters.Count;
        _order = [.. voters.Skip(first).Concat(voters.Take(first)).OrderByDescending(context.Membership.PriorityOf)];
        _place = Array.IndexOf(_order, context.Self);
        _isFirstElection = lost == NodeId.None;
        _lease = _isFirstElection ? TimeSpan.Zero : context.Lease;
        (_poller, _steps, _hasDeclined) = (poller, steps, _place < 0);
    }

    /// <summary>The nodes that must have answered that they neither hear a leader nor will lead, before this one tries.</summary>
    /// <remarks>In a new cluster these are all voters: they start together, and one that missed slot 1 would have to fetch it.</remarks>
    private IEnumerable<NodeId> Awaited => _isFirstElection ? _order.Where((_, place) => place != _place) : _order.Take(_place);

    /// <summary>Whether <paramref name="node"/> has to wait for this one.</summary>
    public bool Precedes(NodeId node) => !_hasDeclined && !_order.Take(_place).Contains(node);

    public void Begin(long fromSlot, long tick)
    {
        if (_lease > TimeSpan.Zero) _steps.Add(new LeaderStep.StartTimer(nameof(LeaseExpired), new LeaseExpired(this), _lease));
        _poller.SendNew();
        TryIfNext(fromSlot, tick);
    }

    public void OnLeaseExpired(LeaseExpired expired, long fromSlot, long tick)
    {
        if (expired.Succession != this) return;
        _lease = TimeSpan.Zero;
        TryIfNext(fromSlot, tick);
    }

    public void TryIfNext(long fromSlot, long tick)
    {
        if (!_hasDeclined && _lease <= TimeSpan.Zero && Awaited.All(_poller.HearsNobody) && _poller.IsNobodyHeard(fromSlot, tick))
            _steps.Add(new LeaderStep.TryToLead(Insists: false));
    }

    public void Decline()
    {
        if (_hasDeclined) return;
        _hasDeclined = true;
        _poller.SendNew(); // makes the others poll again
    }

    /// <summary>The sender of a new poll has just started, lost the leader or declined, so it would now answer differently.</summary>
    public void OnPoll(Poll poll)
    {
        if (_hasDeclined || _polls.GetValueOrDefault(poll.From) == poll.Id) return;
        _polls[poll.From] = poll.Id;
        if (!_poller.HearsNobody(poll.From)) _poller.SendTo(poll.From);
    }
}
