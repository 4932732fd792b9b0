using Akka.Actor;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// How a replica that starts gets back, from its own node's disk, the decisions that it had executed since its snapshot (Paxos Made Live
/// 5.5: a snapshot, and the log behind it).
/// </summary>
/// <remarks>
/// The acceptor beside the replica has the values in its journal, but does not know which of them were chosen. So the replica tells it at
/// each tick which slots it has executed, and asks for them after its next start. What that acceptor lacks, the <see cref="Fetcher"/>
/// brings from other nodes.
/// </remarks>
/// <param name="replica">The replica.</param>
/// <param name="context">What the replica was given.</param>
internal sealed class Recollection(IActorRef replica, RoleContext context)
{
    // An acceptor answers once it has read its journal. The replica does without one whose disk takes longer than this.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private readonly DecidedRuns _untold = new();
    private long _askedFrom;
    private long _silentTicks;

    /// <summary>Whether more decisions may come from the acceptor, so that other nodes need not be asked yet.</summary>
    public bool IsUnderWay { get; private set; } = true;

    private IActorRef Acceptor => context.Peers.Acceptor(context.Self);

    /// <summary>The replica has executed a slot that was decided under this ballot.</summary>
    public void Executed(long slot, Ballot ballot) => _untold.Add(new DecidedRun(slot, slot + 1, ballot));

    /// <summary>Asks the acceptor for the decisions from the replica's slotOut on, unless it has no more.</summary>
    public void Ask(long slotOut)
    {
        if (Acceptor.IsNobody()) IsUnderWay = false;
        if (IsUnderWay) Acceptor.Tell(new Recall(_askedFrom = slotOut), replica);
    }

    /// <summary>The acceptor has answered; false where the answer has no decisions, or is to an earlier question.</summary>
    public bool Answered(Recalled answer)
    {
        if (!IsUnderWay || answer.FromSlot != _askedFrom) return false;
        _silentTicks = 0;
        return IsUnderWay = answer.Entries.Count > 0;
    }

    /// <summary>A resend interval has passed.</summary>
    public void Tick(long slotOut)
    {
        if (_untold.Take() is [_, ..] runs) Acceptor.Tell(new Decided(runs), replica);
        if (!IsUnderWay) return;
        IsUnderWay = ++_silentTicks * context.Settings.ResendInterval < Patience;
        if (_silentTicks > 1) Ask(slotOut); // the acceptor may have been started again
    }
}
