using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>Passes the steps that one life of a custom role declares to the checks.</summary>
internal sealed class ObservedReport(ClusterObserver observer, Incarnation life, string role) : ProtocolReport
{
    private readonly string _node = life.Node.Name;

    // The actors of a crashed node may still run while its actor system is emptied.
    private ClusterObserver? Observer => life.IsAlive ? observer : null;

    public override void Promised(Ballot ballot, IEnumerable<PValue>? accepted = null, long fromSlot = 1)
    {
        observer.Seen |= Evidence.ReportedPromises;
        Observer?.Acceptors.OnBallotReplied(_node, ballot, "promised");
        if (accepted is not null) Observer?.Acceptors.CheckComplete(_node, ballot, accepted, fromSlot, long.MaxValue);
    }

    public override void Accepted(PValue pvalue) => Observer?.Acceptors.OnVoteReplied(_node, pvalue);

    public override void StartedPhase1(Ballot ballot)
    {
        Observer?.CountCheck("S2");
        Observer?.Ballots.OnPhase1(_node, ballot, this);
    }

    public override void StartedPhase2(PValue pvalue)
    {
        Observer?.CountCheck("C1");
        Observer?.Ballots.OnPhase2(_node, pvalue, new Commander(observer, pvalue.Value, _node), to: null);
    }

    public override void Proposed(long slot, long slotOut) => Observer?.Replicas.OnProposed(_node, slot, slotOut);

    public override void Decided(long slot, Value value) => Observer?.Replicas.OnDecided(_node, slot, ballot: null, value);

    public override string ToString() => $"the {role} of {_node}'s start {life.Number}";

    // A report does not identify its actor, so each value counts as another commander.
    private sealed record Commander(ClusterObserver Observer, Value Value, string Node)
    {
        public override string ToString() => $"{Observer.Show(Value)} at {Node}";
    }
}
