using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

// Mencius: slots belong to the nodes in turn, and each proposes for its own. So there is no leader whom every command has to pass, and a
// client's own node serves it in one round trip (Mao, Junqueira and Marzullo, Mencius: Building Efficient Replicated State Machines for
// WANs, 2008, 4). Node 1 has nothing to propose:
//
//   Client   Replica    Leader        Acceptor     Replica
//     c      r1 r2 r3  l1 l2 l3       a1 a2 a3     r1 r2 r3
//     X------|->|  |   |  |  |        |  |  |      |  |  |    Request(V); slot 7 is node 1's, slot 8 node 2's
//     |      |  X------|->|  |        |  |  |      |  |  |    Propose(8, V)
//     |      |  |  |   |  X---------->|->|->|      |  |  |    Accept(1.1, 8, V): the paper's SUGGEST
//     |      |  |  |   |  |<----------X--X--X      |  |  |    Accepted(1.1, 8)
//     |      |  |  |   X-------------------------->|->|->|    Skip(1.1, 7): l1 has heard of slot 8 from the acceptor beside it
//     |      |  |  |   |  X----------------------->|->|->|    Decision(8, 1.1, V): and so 7 is a no-op
//     |<--------X  |   |  |  |        |  |  |      |  |  |    Response
//
// No slot is executed before the owners of all below have been heard of: so the slowest node sets the pace.
//
// Why the owner's word is enough: nobody else proposes anything but a no-op there (the paper's simple consensus), and who leads later finds
// slot 8, and puts no-ops into what is empty below. Where a node is silent its slots are revoked. The paper has one ballot for each slot;
// here acceptors have one for all, as in plain Paxos, so this takes a new ballot:
//
//   Leader      Acceptor
//   l1 l2 l3    a1 a2 a3
//   |  X--|---->|->|->|    Prepare(2.2): node 1 was silent
//   |  |<-|-----X--X--X    Promise(2.2, ...)
//   |<-X->|     |  |  |    Turn(2.2, from slot 9 on, nodes 2 and 3): node 2 puts no-ops into node 1's slots
//   X->|  |     |  |  |    Join: it is there again, and gets its slots back with the next ballot

namespace AkkaPaxos.Experiments.Mencius;

/// <summary>
/// The leader of a ballot gives every node its turn; each proposes for its own slots under that ballot. What acceptors had accepted before,
/// the ballot's leader sees through, as it does in plain Paxos.
/// </summary>
/// <remarks>A standard leader could put a command into a skipped slot, which some replicas have executed as a no-op.</remarks>
[ProtocolVariant("mencius")]
public class MenciusLeader(RoleContext context) : Leader(context)
{
    private sealed record GiveTurns : INodeMessage
    {
        public static readonly GiveTurns Instance = new();
    }

    private readonly RoleContext _context = context;
    // another one at each start: what an earlier one did under a ballot this one does not know
    private readonly long _life = Context.System.Scheduler.Now.UtcTicks;
    private readonly Dictionary<int, long> _lives = []; // who is there
    private readonly SortedDictionary<long, TimeSpan> _complaints = []; // slots that hold others up, and since when

    private Turn? _scouted; // to be given once its ballot is adopted
    private Turn? _turn; // the latest, whether or not this node has one
    private OwnSlots? _slots; // where it has
    private long _slotOut = 1; // as the replica beside it last said
    // the highest that it ever said: one that was started again is behind, and what it had executed is decided all the same
    private long _executed = 1;
    private long _inUse; // the highest slot in which anything is accepted
    private long _unused = 1; // above each in which this life has proposed

    private bool IsGiver => _turn?.Leader == _context.Self.Value;

    /// <inheritdoc/>
    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case Turn m: OnTurn(m); break;
            case Join m: OnJoin(m); break;
            case GiveTurns when _lives.Any(l => _turn!.Lives.GetValueOrDefault(l.Key) != l.Value): GiveAnew(); break;
            case GiveTurns: break; // another ballot has begun since, with all of them
            case InUse m:
                _inUse = Math.Max(_inUse, m.Slot);
                _slots?.Close(_inUse, _executed);
                break;
            case Propose m: OnPropose(m.Slot, m.Value, true); break;
            case Stuck m: OnPropose(m.Slot, Value.NoOp, false); break;
            // it does not know what others have had chosen: replicas ask acceptors
            case ReadIndex m: Sender.Tell(new ReadIndexResult(m.Id, -1), Self); break;
            default:
                if (message is SlotChosen chosen) _slots?.Chosen(chosen);
                base.OnCommand(message);
                if (message is Adopted adopted) Give(adopted.Ballot);
                if (message is Heartbeat { IsScouting: false } heartbeat) AskForTurn(heartbeat.Ballot);
                if (message is Executed executed) OnExecuted(executed.SlotOut);
                break;
        }
    }

    // ---- turns ----

    /// <inheritdoc/>
    protected override Props NewScout(Ballot ballot, long fromSlot)
    {
        _lives[_context.Self.Value] = _life;
        _scouted = new Turn(ballot.Round, ballot.Leader.Value, 0, _context.Membership.Latest.Version, new Dictionary<int, long>(_lives));
        return base.NewScout(ballot, fromSlot);
    }

    private void Give(Ballot adopted)
    {
        if (!IsActive || _scouted?.Ballot != adopted || _turn?.Ballot == adopted) return;
        var turn = _scouted with { From = HighestSlot + 1 };
        foreach (var node in _context.Membership.Latest.Ids.Where(n => n != _context.Self)) _context.Peers.Leader(node).Tell(turn, Self);
        OnTurn(turn);
        // EndBallotIfReconfigured is not called again for a change that took effect during phase 1.
        if (_context.Membership.Latest.Version > turn.Version) GiveAnew();
    }

    private void OnTurn(Turn turn)
    {
        if (turn.Ballot <= (_turn?.Ballot ?? Ballot.Bottom)) return;
        EndTurn();
        _turn = turn;
        _complaints.Clear();
        if (turn.Lives.GetValueOrDefault(_context.Self.Value) != _life) return;
        // An earlier life of this node has proposed for no slot beyond a window after what was chosen then, which this ballot's leader has
        // found.
        var skipsFrom = Math.Max(turn.From + _context.Membership.Latest.Window, _unused);
        _slots = new OwnSlots(_context, Context, this, turn, skipsFrom);
        TellReplica();
        _slots.Close(_inUse, _executed);
    }

    private void EndTurn()
    {
        _unused = Math.Max(_unused, _slots?.Unused ?? 1);
        _slots?.End();
        _slots = null;
    }

    private void TellReplica() => _context.Peers.Replica(_context.Self).Tell(_turn, Self);

    private void AskForTurn(Ballot ballot)
    {
        if (ballot.Leader == _context.Self
            || (_slots is not null && _turn!.Ballot >= ballot) || !_context.Membership.Latest.HasVoter(_context.Self)) return;
        // whoever leads next knows it, too
        foreach (var node in _context.Membership.Latest.Voters)
            _context.Peers.Leader(node).Tell(new Join(_context.Self.Value, _life), Self);
    }

    private void OnJoin(Join join)
    {
        _lives[join.Node] = join.Life;
        if (!IsGiver) return;
        // it was lost
        if (_turn!.Lives.GetValueOrDefault(join.Node) == join.Life) _context.Peers.Leader(new NodeId(join.Node)).Tell(_turn, Self);
        // for all that come meanwhile
        else if (!Timers.IsTimerActive(GiveTurns.Instance))
            Timers.StartSingleTimer(GiveTurns.Instance, GiveTurns.Instance, _context.Settings.HeartbeatInterval);
    }

    private void GiveAnew()
    {
        if (IsActive && IsGiver && _scouted?.Ballot == _turn!.Ballot) StartOver();
    }

    /// <summary>Turns are for slots whose configuration was known when they were given.</summary>
    protected override bool EndBallotIfReconfigured()
    {
        if (base.EndBallotIfReconfigured()) return true;
        if (!IsGiver || _scouted?.Ballot != _turn!.Ballot || _context.Membership.Latest.Version <= _turn.Version) return false;
        StartOver();
        return true;
    }

    // ---- slots ----

    /// <summary>Whether it may say of a slot of its own that nothing was or will be proposed there.</summary>
    /// <param name="slot">The slot.</param>
    /// <param name="from">From there on neither this life nor an earlier one has proposed anything.</param>
    protected internal virtual bool MaySkip(long slot, long from) => slot >= from;

    /// <summary>Whether it may propose a value for a slot of its own.</summary>
    /// <param name="slot">The slot.</param>
    /// <param name="next">All slots below are used or skipped.</param>
    protected internal virtual bool MayUse(long slot, long next) => slot >= next;

    internal Props CommanderOf(PValue pvalue) => NewCommander(pvalue);

    private void OnPropose(long slot, Value value, bool isFirst)
    {
        if (_turn is null || slot < Math.Max(_turn.From, _executed) || !_turn.Covers(_context, slot, _executed)) return;
        var proposer = _turn.ProposerOf(_context, slot);
        if (proposer == _context.Self) _slots?.Propose(slot, value, _executed);
        else if (value.IsNoOp && isFirst)
            // a replica waits for it
            foreach (var node in new[] { proposer, _turn.Ballot.Leader }.Distinct())
                _context.Peers.Leader(node).Tell(new Stuck(slot), Self);
        if (value.IsNoOp && IsGiver) Consider(slot, proposer);
    }

    // What is complained of for so long its proposer will not see to any more.
    private void Consider(long slot, NodeId proposer)
    {
        var now = Context.System.Scheduler.MonotonicClock;
        if (_complaints.TryAdd(slot, now) || now - _complaints[slot] < _context.Settings.LeaderTimeout) return;
        if (proposer != _context.Self) _lives.Remove(proposer.Value);
        _complaints.Clear();
        GiveAnew();
    }

    private void OnExecuted(long slotOut)
    {
        var stands = slotOut <= _slotOut;
        _slotOut = slotOut;
        _executed = Math.Max(_executed, slotOut);
        foreach (var slot in _complaints.Keys.TakeWhile(s => s < _executed).ToList()) _complaints.Remove(slot);
        if (_slots is null) return;
        if (stands) TellReplica(); // it may have been started again
        _slots.Executed(_executed, stands);
        _slots.Close(_inUse, _executed);
    }
}
