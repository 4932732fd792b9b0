using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

// What stands on a witness where other nodes have their replica (Lamport and Massa, Cheap Paxos, 2004). When its acceptor is woken is drawn
// in WitnessedLeader.cs.
//
//   Client   Witness   Replica of the leader   Snapshotter   Acceptor
//     c        r3             r1                    s3          a3
//     X------->|              |                     |           |      Request(V)
//     |        X------------->|                     |           |      Request(V), in the client's name
//     |<----------------------X                     |           |      Response
//     |        |<-------------X                     |           |      Progress(41, 30): 40 slots executed, 29 in a snapshot
//     |        X----------------------------------->|           |      Progress(41, 30)
//     |        |              |                     X---------->|      Truncate(30), once all others have so many in theirs

namespace AkkaPaxos.Experiments.Witnesses;

/// <summary>The replica of every node: on a witness it executes nothing, and passes clients on to the leader's.</summary>
public class Witness(RoleContext context) : Replica(context)
{
    private readonly RoleContext _context = context;
    private readonly bool _isWitness = Of(context).Contains(context.Self);
    private long _slotOut = 1; // the highest that another replica has told of
    private LeaderChanged _led = new(Ballot.Bottom, false);

    /// <summary>
    /// The witnesses of a cluster: of those that founded it and vote the last ones, as many as a majority can do without.
    /// </summary>
    public static IReadOnlyList<NodeId> Of(RoleContext context) =>
        context.Membership.Founding.Latest.Voters is var voters ? [.. voters.Skip(voters.Count / 2 + 1)] : [];

    /// <inheritdoc/>
    protected override void OnCommand(object message)
    {
        if (_isWitness) OnWitness(message);
        else base.OnCommand(message);
    }

    private void OnWitness(object message)
    {
        switch (message)
        {
            case Request or QueryRequest or FetchAnswer or Withdraw or Reconfigure: PassOn(message); break;
            case Relay { Hops: > 0 } relay: PassOn(relay with { Hops = relay.Hops - 1 }); break;
            case LeaderChanged changed: _led = changed; break;
            case Progress other:
                _slotOut = Math.Max(_slotOut, other.SlotOut);
                _context.Peers.Snapshotter(_context.Self).Tell(other, Self);
                break;
            case Decision { Value.Configuration: { } configuration } decision:
                _context.Membership.Learn(_context.Membership.History.Decided(decision.Slot, configuration));
                break;
            case CatchUp: Sender.Tell(new Decisions([]), Self); break;
            // As far as the others are: so it asks nobody for what it lacks.
            case GetReplicaStatus:
                Sender.Tell(new ReplicaStatus(_slotOut, _slotOut, _slotOut - 1, NodeId.None, _led.Ballot,
                    _led.IsActive, 0, 1, 0, 0, 0, _led.Via), Self); break;
        }
    }

    // Who asked is answered by that one. Without a leader it is lost, and asked again.
    private void PassOn(object message)
    {
        if (_led.IsActive) _context.Peers.Replica(_led.Via == NodeId.None ? _led.Ballot.Leader : _led.Via).Forward(message);
    }
}

/// <summary>
/// The fetcher of every node: on a witness it tells nobody how far the replica is, as there is no state whose checksum others could compare
/// with theirs.
/// </summary>
public class WitnessFetcher(RoleContext context) : Fetcher(context)
{
    private readonly bool _isWitness = Witness.Of(context).Contains(context.Self);

    /// <inheritdoc/>
    protected override void OnReceive(object message)
    {
        if (!_isWitness || message is not ReplicaStatus) base.OnReceive(message);
    }
}

/// <summary>
/// The snapshotter of every node: a witness saves no snapshots, and has its acceptor forget what those of the others hold.
/// </summary>
public class WitnessSnapshotter(RoleContext context) : Snapshotter(context)
{
    private readonly bool _isWitness = Witness.Of(context).Contains(context.Self);

    /// <inheritdoc/>
    protected override long Kept => _isWitness ? long.MaxValue : base.Kept;
}
