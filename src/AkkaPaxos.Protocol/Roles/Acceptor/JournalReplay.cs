using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>Rebuilds an acceptor's durable state from its journal, within the node's memory.</summary>
internal sealed class JournalReplay(RoleContext context, DurableAcceptorState durable)
{
    private Func<Value, Value>? _spill; // only until the replay is complete

    /// <summary>The places at which the journal has lost entries.</summary>
    public JournalGaps Gaps { get; } = new();

    /// <summary>Applies the next entry.</summary>
    public void Apply(object entry, long sequenceNr)
    {
        // With full durability a gap is a rejected write, which was never acknowledged, or a loss that keeps the node from starting.
        if (context.Settings.IsDurabilityRelaxed) entry = Gaps.Replay(entry, sequenceNr);
        if (entry is AcceptorAccepted accepted) entry = accepted with { PValue = Recover(accepted.PValue) };
        if (entry is SlotsExecuted executed) entry = executed with { Missed = Array.ConvertAll(executed.Missed, Recover) };
        durable.Replay(entry, sequenceNr);
        context.Host.Memory.Accepted.Set(durable.Bytes);
    }

    /// <summary>The journal has no more entries.</summary>
    public void Complete()
    {
        _spill = null;
        var executedBelow = durable.Executions.Digests.Keys.LastOrDefault();
        context.Health.PreviouslyExecutedBelow = executedBelow;
        context.Host.Skips.OnJournalRead(executedBelow);
    }

    private PValue Recover(PValue pvalue)
    {
        context.Host.Skips.OnRecovered(pvalue.Value);
        _spill ??= context.Host.NewSpill();
        return pvalue with { Value = _spill(pvalue.Value) };
    }
}
