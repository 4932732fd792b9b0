using AkkaPaxos.TestKit.Experiments;
using AkkaPaxos.TestKit.Mutants;
using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.Cli;

/// <summary>The cluster sizes of a check, which its seeds take in turn. Some mistakes, such as quorums of half, need one size.</summary>
/// <param name="experiment">The variant.</param>
/// <param name="given">The only size to check; null for all that the variant supports.</param>
internal sealed class CheckedSizes(Experiment experiment, int? given)
{
    private readonly List<int> _sizes = given is { } only ? [only] : [.. experiment.Sizes];

    public SimulationCase Case(int seed, Mutant? mutant)
    {
        // The seed's remainder selects its outage, so each outage meets each size.
        var (round, turn) = Math.DivRem((uint)unchecked(seed - 1), Outage.Period);
        var size = _sizes[(int)((round + turn) % _sizes.Count)];
        return experiment.Case(seed, mutant, given) with { Nodes = size, Quorums = experiment.RequireQuorums(size) };
    }
}
