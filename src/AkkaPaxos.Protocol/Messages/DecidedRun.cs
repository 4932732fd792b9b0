using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// Consecutive slots that are decided under one ballot. A pvalue of one of them under that ballot or a higher one has the chosen value (A4,
/// A5); a pvalue under a lower ballot may have another.
/// </summary>
/// <param name="FromSlot">The first slot.</param>
/// <param name="BelowSlot">The slot behind the last one.</param>
/// <param name="Ballot">The ballot.</param>
internal readonly record struct DecidedRun(long FromSlot, long BelowSlot, Ballot Ballot);

/// <summary>Decided slots that wait to be passed on. They are a single run for as long as one leader leads.</summary>
internal sealed class DecidedRuns
{
    private readonly List<DecidedRun> _runs = [];

    /// <summary>The first slot of the oldest run; null if there is none.</summary>
    public long? FirstSlot => _runs is [var first, ..] ? first.FromSlot : null;

    /// <summary>Adds a run, or makes the last one longer by it.</summary>
    public void Add(DecidedRun run)
    {
        if (_runs is [.., var last] && (last.BelowSlot, last.Ballot) == (run.FromSlot, run.Ballot))
            _runs[^1] = last with { BelowSlot = run.BelowSlot };
        else _runs.Add(run);
    }

    /// <summary>Forgets the runs that end before a slot.</summary>
    public void Truncate(long belowSlot) => _runs.RemoveAll(run => run.BelowSlot <= belowSlot);

    /// <summary>Takes all runs.</summary>
    public DecidedRun[] Take()
    {
        var runs = _runs.ToArray();
        _runs.Clear();
        return runs;
    }
}
