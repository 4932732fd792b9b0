using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.TestKit.Mutants;

/// <summary>This leader proposes the replicas' commands, whatever pvalues its scout found (C2).</summary>
internal sealed class IgnoresFoundPValues(RoleContext context) : Leader(context)
{
    protected override void OnCommand(object message) =>
        base.OnCommand(message is Adopted adopted ? adopted with { PValues = [] } : message);
}

/// <summary>
/// This leader prefers a replica's proposal to the pvalue that its scout found (C2). It has the proposals ◁ pmax of PMMC's figure 7 the
/// wrong way round.
/// </summary>
internal sealed class PrefersOwnProposals(RoleContext context) : Leader(context)
{
    private readonly HashSet<long> _proposed = [];

    protected override void OnCommand(object message)
    {
        if (message is Propose propose) _proposed.Add(propose.Slot);
        if (message is Adopted adopted) message = adopted with { PValues = [.. adopted.PValues.Where(p => !_proposed.Contains(p.Slot))] };
        base.OnCommand(message);
    }
}

/// <summary>
/// This leader proposes a no-op in every slot below the highest that its scout found, and not only where no pvalue was found (C2).
/// </summary>
internal sealed class FillsFoundSlots(RoleContext context) : Leader(context)
{
    protected override void OnCommand(object message)
    {
        if (message is Adopted adopted)
            message = adopted with
            {
                PValues = [.. adopted.PValues.Select((p, i) => i < adopted.PValues.Count - 1 ? p with { Value = Value.NoOp } : p)],
            };
        base.OnCommand(message);
    }
}

/// <summary>This leader stamps also what its scout found, as if it had proposed that first (C2).</summary>
internal sealed class StampsFoundPValues(RoleContext context) : Leader(context)
{
    private readonly IScheduler _clock = Context.System.Scheduler;

    protected override void OnCommand(object message) => base.OnCommand(message is Adopted adopted
        ? adopted with
        {
            PValues = [.. adopted.PValues.Select(p => p with { Value = p.Value.With(new Stamp(adopted.Ballot.Epoch, _clock.Now)) })],
        }
        : message);
}

/// <summary>This leader ignores truncation points, and proposes for slots whose pvalues the acceptors have forgotten (C2).</summary>
internal sealed class IgnoresTruncation(RoleContext context) : Leader(context)
{
    protected override void OnCommand(object message) =>
        base.OnCommand(message is Adopted adopted ? adopted with { TruncatedBelow = 1 } : message);
}

/// <summary>This leader asks for accepted pvalues only from a later slot on than the first for which it proposes (C2).</summary>
internal sealed class ScoutsFromLaterSlot(RoleContext context) : Leader(context)
{
    protected override Props NewScout(Ballot ballot, long fromSlot) => base.NewScout(ballot, fromSlot + 1);
}

/// <summary>This leader does not read its round back at a restart (S2).</summary>
internal sealed class ReusesRound(RoleContext context) : Leader(context)
{
    protected override void OnRecover(object message)
    {
        if (message is not LeaderRound) base.OnRecover(message);
    }
}

/// <summary>
/// This leader answers a preemption with a higher round for its commanders and no scout, so phase 2 runs without phase 1 (C2).
/// </summary>
internal sealed class SkipsPhaseOne(RoleContext context) : Leader(context)
{
    private readonly NodeId _self = context.Self;
    private Ballot _adopted;
    private Ballot _preempted;

    protected override Props NewCommander(PValue pvalue)
    {
        _adopted = pvalue.Ballot;
        return base.NewCommander(pvalue with { Ballot = _preempted > _adopted ? new Ballot(_preempted.Round + 1, _self) : _adopted });
    }

    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case Preempted preempted when preempted.Ballot > _preempted: _preempted = preempted.Ballot; break;
            case SlotChosen chosen: base.OnCommand(chosen with { Ballot = _adopted }); break;
            default: base.OnCommand(message); break;
        }
    }
}

/// <summary>
/// This leader gives each proposal a commander, also where the slot has one, as PMMC's figure 7 would without its ∄c' (C1).
/// </summary>
internal sealed class CommandsEveryProposal(RoleContext context) : Leader(context)
{
    private Ballot _ballot;
    private readonly HashSet<long> _commanded = []; // the slots that have a commander under that ballot

    protected override Props NewScout(Ballot ballot, long fromSlot)
    {
        _ballot = ballot;
        _commanded.Clear();
        return base.NewScout(ballot, fromSlot);
    }

    protected override Props NewCommander(PValue pvalue)
    {
        _commanded.Add(pvalue.Slot);
        return base.NewCommander(pvalue);
    }

    protected override void OnCommand(object message)
    {
        if (message is Propose propose && _commanded.Contains(propose.Slot))
            Context.ActorOf(base.NewCommander(new PValue(_ballot, propose.Slot, propose.Value)));
        base.OnCommand(message);
    }
}

/// <summary>This leader ignores the drift of clocks when it trusts its lease (linearizability).</summary>
internal sealed class TrustsItsClock(RoleContext context) : Leader(context with { Settings = context.Settings with { ClockDrift = 0 } });

/// <summary>This leader counts its lease for three times as long as acceptors do, so its node stays the master too long (E3).</summary>
internal sealed class OutlivesItsLease(RoleContext context) : Leader(context)
{
    protected override void OnCommand(object message) =>
        base.OnCommand(message is BallotConfirmed confirmed ? confirmed with { Lease = 3 * confirmed.Lease } : message);
}

internal sealed class LeadsWhileStalled(RoleContext context) : Leader(context with { Health = new ReplicaHealth() });

/// <summary>This leader sees its node's health, except for how far the replica is behind (L1).</summary>
internal sealed class LeadsWhileBehind(RoleContext context, ReplicaHealth seen) : Leader(context with { Health = seen })
{
    private readonly ReplicaHealth _health = context.Health;

    public LeadsWhileBehind(RoleContext context) : this(context, new ReplicaHealth())
    {
    }

    protected override void OnCommand(object message)
    {
        (seen.IsFailing, seen.IsHalted, seen.IsBehindSnapshot) = (_health.IsFailing, _health.IsHalted, _health.IsBehindSnapshot);
        (seen.BusySince, seen.AcceptorJournal) = (_health.BusySince, _health.AcceptorJournal);
        base.OnCommand(message);
    }
}

/// <summary>This leader always assumes that callers wait for its blocked replica (L2).</summary>
internal sealed class HandsOverWithoutCallers(RoleContext context) : Leader(context)
{
    private readonly ReplicaHealth _health = context.Health;
    private Ballot _adopted;

    protected override void OnCommand(object message)
    {
        if (message is Adopted adopted) _adopted = adopted.Ballot;
        if (message is Tick && _health.BusySince is not null) base.OnCommand(new SlotChosen(_adopted, 0));
        base.OnCommand(message);
    }
}

/// <summary>This leader treats the request of a stalled one as a planned move, and so does not compare their delays (L2).</summary>
internal sealed class TakesOverFromEquals(RoleContext context) : Leader(context)
{
    protected override void OnCommand(object message) =>
        base.OnCommand(message is Lead { Delay: not null } request ? Lead.Planned(request.Instead) : message);
}

/// <summary>This leader treats an optional move like an operator's, and so ignores its recent stalls (L2).</summary>
internal sealed class AcceptsEveryOffer(RoleContext context) : Leader(context)
{
    protected override void OnCommand(object message) =>
        base.OnCommand(message is Lead request ? request with { IsOptional = false } : message);
}
