using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.Experiments.Thrifty;
using AkkaPaxos.MultiPaxos;

// Proxy leaders and the acceptor grid (Whittaker et al. 2021, 3.1 and 3.2). With akkapaxos.quorums = "grid(2, 3)" a column of two chooses,
// and commanders ask the columns in turn: so no acceptor sees more than a third of all commands.
//
//   Leader   Proxy leader  Commander       Acceptor          Replica
//     l1         l2           k2       a1 a2 a3 a4 a5 a6   r1 r2 ... r6
//     X--------->|            |        |  |  |  |  |  |    |  |      |     Accept(1.1, 1, V)
//     |          X----------->|        |  |  |  |  |  |    |  |      |     once node 2 knows who votes on slot 1
//     |          |            X--------|->|--|--|->|  |    |  |      |     Accept(1.1, 1, V)
//     |          |            |<-------|--X--|--|--X  |    |  |      |     Accepted(1.1, 1)
//     |          |            X--------|--|--|--|--|--|--->|->|----->|     Decision(1, 1.1, V)
//     |          |<-----------X        |  |  |  |  |  |    |  |      |     SlotChosen(1.1, 1), or Preempted(2.4) ...
//     |<---------X            |        |  |  |  |  |  |    |  |      |     ... and then Overtaken(2.4)

namespace AkkaPaxos.Experiments.Compartmentalized;

/// <summary>Has a commander of its own for each pvalue that a leader hands to it.</summary>
/// <remarks>
/// A ballot and slot may so have several commanders, as a leader asks another proxy leader where one is silent. They are all given the same
/// value, so it makes no difference which one's acceptors choose it.
/// </remarks>
public class ProxyLeader(RoleContext context) : UntypedActor, IWithTimers
{
    private const int Patience = 3; // resend intervals: by then the leader has asked others, or is none any more

    private sealed record Tick : INodeMessage
    {
        public static readonly Tick Instance = new();
    }

    private sealed record Work(PValue PValue, IActorRef Leader)
    {
        public IActorRef? Commander { get; set; }

        public int Age { get; set; }
    }

    private readonly SortedDictionary<(long Slot, Ballot Ballot), Work> _works = [];
    private readonly Avoided _avoided = new();
    private long _executed = 1;

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    protected override void PreStart() => TickLater();

    private void TickLater() => Timers.StartSingleTimer(Tick.Instance, Tick.Instance, context.Settings.ResendInterval);

    /// <inheritdoc/>
    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Accept { PValue: var pvalue }:
                if (_works.TryAdd((pvalue.Slot, pvalue.Ballot), new Work(pvalue, Sender))) Command();
                break;
            case Executed executed:
                _executed = Math.Max(_executed, executed.SlotOut);
                Command();
                break;
            case SlotChosen chosen: _works.Remove((chosen.Slot, chosen.Ballot)); break;
            case Preempted preempted: OnPreempted(preempted.Ballot); break;
            case Silent silent: _avoided.Add(silent.Nodes, _executed); break;
            case Tick: OnTick(); break;
            default: Unhandled(message); break;
        }
    }

    /// <summary>
    /// Whether this node knows who votes on a slot (M1). The leader's replica may be ahead of the local one, and the local one may have
    /// skipped the configuration of an old slot by loading a snapshot.
    /// </summary>
    protected virtual bool KnowsWhoGoverns(long slot) =>
        slot < _executed ? context.Membership.History.IsWholeFrom(slot) : slot < _executed + context.Window;

    private void Command()
    {
        foreach (var work in _works.Values.Where(w => w.Commander is null && KnowsWhoGoverns(w.PValue.Slot)))
            work.Commander = Context.ActorOf(NewCommander(context, work.PValue, _avoided.At(work.PValue.Slot)));
    }

    /// <summary>What the commander of a pvalue is made of.</summary>
    protected virtual Props NewCommander(RoleContext context, PValue pvalue, IReadOnlyList<NodeId> avoid) =>
        Props.Create(typeof(ColumnCommander), context, Self, pvalue, avoid);

    private void OnPreempted(Ballot by)
    {
        if (_works.Values.FirstOrDefault(w => Sender.Equals(w.Commander)) is not { } work) return;
        work.Leader.Tell(new Overtaken(by.Round, by.Leader.Value), Self);
        _works.Remove((work.PValue.Slot, work.PValue.Ballot));
    }

    private void OnTick()
    {
        TickLater();
        foreach (var work in _works.Values.ToList())
        {
            if (++work.Age == 1) continue; // it may have begun just now
            if (work.Age <= Patience) work.Commander?.Tell(Resend.Instance, Self);
            else
            {
                if (work.Commander is { } commander) Context.Stop(commander);
                _works.Remove((work.PValue.Slot, work.PValue.Ballot));
            }
        }
    }
}

/// <summary>
/// A commander that asks a column, and all once one of it is silent. Its node does not lead: whether its disk hangs need not be found out.
/// </summary>
public class ColumnCommander(RoleContext context, IActorRef leader, PValue pvalue, IReadOnlyList<NodeId> avoid)
    : ThriftyCommander(context, leader, pvalue, avoid)
{
    /// <inheritdoc/>
    protected override bool AsksItsOwn => false;
}
