using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// Lets a role with its own messages declare its steps, so that scenarios and simulations can check the invariants of Paxos. On a real node
/// the calls do nothing. A role that makes one kind of call must make it for every such step, before it sends the step's messages.
/// Repeating a call is harmless.
/// </summary>
public class ProtocolReport
{
    internal static readonly ProtocolReport None = new();

    internal ProtocolReport()
    {
    }

    /// <summary>An acceptor replies that it has adopted a ballot (p1b).</summary>
    /// <param name="ballot">Its ballot.</param>
    /// <param name="accepted">The pvalues in the reply, if that is meant to have all of them from <paramref name="fromSlot"/> on.</param>
    /// <param name="fromSlot">The first slot that the reply covers.</param>
    public virtual void Promised(Ballot ballot, IEnumerable<PValue>? accepted = null, long fromSlot = 1)
    {
    }

    /// <summary>An acceptor replies that it has accepted a pvalue (p2b). A quorum of these chooses the value.</summary>
    public virtual void Accepted(PValue pvalue)
    {
    }

    /// <summary>A scout asks the acceptors to adopt a ballot (p1a).</summary>
    public virtual void StartedPhase1(Ballot ballot)
    {
    }

    /// <summary>A commander asks the acceptors to accept a pvalue (p2a).</summary>
    public virtual void StartedPhase2(PValue pvalue)
    {
    }

    /// <summary>A replica proposes for a slot, and has executed all slots below <paramref name="slotOut"/>.</summary>
    public virtual void Proposed(long slot, long slotOut)
    {
    }

    /// <summary>A role takes a slot's value as final. This also suits protocols that have no ballots.</summary>
    public virtual void Decided(long slot, Value value)
    {
    }
}
