using AkkaPaxos.Consensus;
using static AkkaPaxos.TestKit.Simulation.ClusterObserver;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>Checks that a ballot has one value per slot (A4), and that no higher ballot contradicts a chosen value (A5, C2, R1).</summary>
internal sealed class ValueInvariants(ClusterObserver observer)
{
    private readonly Dictionary<long, SortedDictionary<Ballot, (Value Value, int Step)>> _proposed = []; // by slot
    private readonly Dictionary<long, int> _chosenInStep = [];
    // A slot that its owner skips has a no-op once a higher slot is chosen under the same ballot.
    private readonly Dictionary<Ballot, (SortedSet<long> Slots, long Chosen)> _skipped = [];

    /// <summary>Raised after an acceptor's vote has been counted.</summary>
    public event Action<string, PValue>? Voted;

    private ChosenLog Log => observer.Log;

    /// <summary>The pvalues that were proposed or accepted in a slot, by ballot.</summary>
    public IEnumerable<PValue> ProposedIn(long slot) => ValuesOf(slot).Select(entry => new PValue(entry.Key, slot, entry.Value.Value));

    /// <summary>The step in which a slot was chosen; 0 if it is not.</summary>
    public int StepOfChoice(long slot) => _chosenInStep.GetValueOrDefault(slot);

    /// <summary>A commander has proposed a pvalue, or an acceptor has it. The text names who did what.</summary>
    public void OnProposed(PValue pvalue, string by)
    {
        var (ballot, slot, value) = pvalue;
        if (!ValuesOf(slot).TryAdd(ballot, (value, observer.Step)) && ValuesOf(slot)[ballot] is var (known, step))
            observer.Check("A4", known.Equals(value),
                () => $"{by} {Show(value)} under ballot {ballot} in slot {slot}, where {Show(known)} was proposed before", step);
        else if (Log[slot] is { } chosen && ballot > chosen.Ballot)
            observer.Check("C2", chosen.Value.Equals(value), () => $"{by} {Show(value)} under {ballot} in slot {slot}, where "
                + $"{Show(chosen.Value)} is chosen under {chosen.Ballot}", StepOfChoice(slot));
    }

    public void OnVote(string node, PValue pvalue)
    {
        OnProposed(pvalue, $"{node} accepted");
        var (ballot, slot, _) = pvalue;
        var value = ValuesOf(slot)[ballot].Value;
        var chosen = Log[slot];
        if (chosen is not null && ballot > chosen.Ballot)
            observer.Check("A5", chosen.Value.Equals(value),
                () => $"{node} accepted {Show(value)} under {ballot} in slot {slot}, where {Show(chosen.Value)} is chosen",
                StepOfChoice(slot));
        if (Log.AddVote(pvalue, IdOf(node), observer.DiskOf(node)) && (chosen is null || ballot < chosen.Ballot))
            Choose(pvalue with { Value = value });
        Voted?.Invoke(node, pvalue);
    }

    public void OnSkipped(string node, SkippedSlots skipped)
    {
        var (slots, chosen) = _skipped.GetValueOrDefault(skipped.Ballot, ([], 0));
        _skipped[skipped.Ballot] = (slots, chosen);
        foreach (var slot in skipped.Slots.Where(slots.Add)) OnProposed(new(skipped.Ballot, slot, Value.NoOp), $"{node} skipped with");
        ChooseSkipped(chosen, skipped.Ballot);
    }

    private void Choose(PValue pvalue)
    {
        var (ballot, slot, value) = pvalue;
        var before = Log[slot];
        observer.Check("R1", before is null || before.Value.Equals(value),
            () => $"slot {slot}: {Show(before!.Value)} was chosen under {before.Ballot}, {Show(value)} under {ballot}", StepOfChoice(slot));
        _chosenInStep[slot] = observer.Step;
        Log.Choose(pvalue);
        ChooseSkipped(slot, ballot);
        foreach (var (higher, (other, step)) in ValuesOf(slot))
            if (higher > ballot)
                observer.Check("A5", other.Equals(value),
                    () => $"slot {slot}: {Show(value)} is chosen under {ballot}, but {Show(other)} was proposed under {higher}", step);
    }

    private void ChooseSkipped(long chosenSlot, Ballot ballot)
    {
        if (observer.Skips is null && observer.Checker is null) return;
        var (slots, highest) = _skipped.GetValueOrDefault(ballot, ([], 0));
        if (chosenSlot < highest) return;
        _skipped[ballot] = (slots, chosenSlot);
        foreach (var slot in slots.TakeWhile(slot => slot < chosenSlot).ToList())
        {
            slots.Remove(slot);
            if (Log[slot] is null) Choose(new PValue(ballot, slot, Value.NoOp));
        }
    }

    private string Show(Value value) => observer.Show(value);

    private SortedDictionary<Ballot, (Value Value, int Step)> ValuesOf(long slot)
    {
        if (!_proposed.TryGetValue(slot, out var values)) _proposed.Add(slot, values = []);
        return values;
    }
}
