using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace My_Idea;

/// <summary>The commander of figure 6(a): runs phase 2 for one pvalue, as a child of its leader.</summary>
/// <remarks>It announces a decision only after a majority has accepted the pvalue, so replicas never disagree (R1).</remarks>
public sealed class Commander : ReceiveActor, IWithTimers
{
    private readonly RoleContext _node;
    private readonly PValue _pvalue;

    public Commander(RoleContext node, PValue pvalue)
    {
        _node = node;
        _pvalue = pvalue;
        WaitFor = [.. Acceptors];
        Receive<P2b>(OnP2b);
        Receive<Tick>(_ => SendP2a());
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public SortedSet<NodeId> WaitFor { get; }

    private IReadOnlyList<NodeId> Acceptors => _node.Membership.Acceptors(_pvalue.Slot);

    private IEnumerable<IActorRef> Replicas => _node.Membership.Replicas(_pvalue.Slot).Select(_node.Peers.Replica);

    protected override void PreStart()
    {
        _node.Report.StartedPhase2(_pvalue);
        SendP2a();
    }

    // Large values may take longer to send than the interval, so the ticks of a periodic timer would pile up.
    private void SendP2a()
    {
        foreach (var acceptor in WaitFor) _node.Peers.Acceptor(acceptor).Tell(new P2a(_pvalue));
        Timers.StartSingleTimer("Resend", new Tick(), _node.Settings.ResendInterval);
    }

    private void OnP2b(P2b m)
    {
        if (m.BallotNum == _pvalue.Ballot)
        {
            WaitFor.Remove(m.Acceptor);
            if (WaitFor.Count < Acceptors.Count / 2.0)
            {
                foreach (var replica in Replicas) replica.Tell(new Decision(_pvalue.Slot, _pvalue.Value));
                Context.Stop(Self);
            }
        }
        else
        {
            Context.Parent.Tell(new Preempted(m.BallotNum));
            Context.Stop(Self);
        }
    }
}
