using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.Experiments.Mencius;

/// <summary>Tells the simulation which slots their owners skip, so that it can check the no-ops that replicas execute there.</summary>
/// <remarks>No acceptor records a skip. So its slot must have no value of an earlier ballot, which a later scout could find.</remarks>
public sealed class MenciusChecker : ProtocolChecker
{
    private readonly Dictionary<long, Ballot> _firstProposed = [];

    /// <inheritdoc/>
    public override SkippedSlots? SkippedBy(object message) =>
        message is Skip skip ? new SkippedSlots(new Ballot(skip.Round, new NodeId(skip.Leader)), skip.Slots) : null;

    /// <inheritdoc/>
    public override void OnSent(string sender, string receiver, object message)
    {
        if (message is Accept { PValue: { Value.IsNoOp: false } pvalue }) _firstProposed.TryAdd(pvalue.Slot, pvalue.Ballot);
        if (SkippedBy(message) is not { } skipped) return;
        foreach (var slot in skipped.Slots)
            Check("C2", !_firstProposed.TryGetValue(slot, out var ballot) || ballot >= skipped.Ballot,
                () => $"{sender} skips slot {slot} under {skipped.Ballot}, but a value was proposed for it under {ballot}");
    }
}
