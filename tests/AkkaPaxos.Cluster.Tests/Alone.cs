// Tests with nodes wait for a fifth of their time: three at a time take all of a machine with two cores.
[assembly: CollectionBehavior(MaxParallelThreads = 3)]

namespace AkkaPaxos.Cluster.Tests;

/// <summary>
/// For tests that count changes of leader, measure gaps, or take all of the machine: one at a time, when all others are done.
/// </summary>
[CollectionDefinition(Name, DisableParallelization = true)]
public sealed class Alone
{
    public const string Name = "alone";
}
