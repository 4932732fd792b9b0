using Akka.Configuration;
using AkkaPaxos.Node;
using AkkaPaxos.TestKit.Mutants;
using AkkaPaxos.TestKit.Runner;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Tests;

/// <summary>
/// Is the net tight? Roles with one rule broken must not go unnoticed; <c>akkapaxos simulate --mutants</c> prints how soon each is. They
/// are in two classes, which run beside each other.
/// </summary>
public abstract class MutantTests
{
    private const int MaxSeeds = 30;

    /// <summary>
    /// The full suite has every mutant, and CI those of S1 and the first of each other rule. Only S1 depends on the journal.
    /// </summary>
    protected static TheoryData<string, JournalModel> Rows(Func<Mutant, bool> which)
    {
        var rows = new TheoryData<string, JournalModel>();
        foreach (var mutant in Mutant.All.Where(which).DistinctBy(m => m.Rule == "S1" || Suite.IsFull ? m.Name : m.Rule))
        {
            if (!mutant.IsOfLog) rows.Add(mutant.Name, JournalModel.Sql);
            if (mutant.Rule == "S1") rows.Add(mutant.Name, JournalModel.Log);
        }
        return rows;
    }

    protected static void AssertCaught(string name, JournalModel journal)
    {
        var mutant = Mutant.Named(name);
        Assert.True(Enumerable.Range(1, MaxSeeds).Any(seed => IsCaught(DirectedFaults.Run(name,
            new SimulationCase(seed) { Mutant = name, Journal = journal }))),
            $"none of {MaxSeeds} seeds catches {name}; if it needs a rare schedule, create that in {nameof(DirectedFaults)}");

        // An acceptor that answers too early is to be caught at that, and not at what comes of it.
        bool IsCaught(Violation? violation) =>
            mutant is { Rule: "S1" or "S3" or "U1" or "U2" or "L1" or "L2" or "D1", IsOfLog: false }
                ? violation?.Invariant == mutant.Rule : mutant.IsCaughtBy(violation);
    }
}

/// <summary>What breaks a rule of the protocol, or of the journal's log.</summary>
[Trait("Guards", "protocol")]
public sealed class ProtocolMutantTests : MutantTests
{
    public static TheoryData<string, JournalModel> Mutants => Rows(m => m.Rule[0] is 'A' or 'C' or 'R' or 'S');

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Cost", "slow")]
    public void A_seed_catches_it(string name, JournalModel journal) => AssertCaught(name, journal);

    [Fact, Trait("Cost", "slow")]
    public void A_seed_catches_unbounded_results() => AssertCaught("ignores-result-limit", JournalModel.Log);

    [Theory]
    [InlineData("saves-by-replicas-log", 1), InlineData("overtakes-large-commands", 1), InlineData("overtakes-large-commands", 3)]
    [Trait("Cost", "slow")]
    public void Ordinary_seeds_with_a_tiny_budget_and_state_files_catch_it(string name, int nodes)
    {
        var runs = Enumerable.Range(1, 200)
            .Select(seed => new SimulationCase(seed) { Mutant = name, Nodes = nodes })
            .Where(run => run.Settings() is { HasFiles: true, Protocol.Memory: MemberCluster.TinyBudget });
        var caught = runs.First(run => Mutant.Named(name).IsCaughtBy(run.Run().Violation));
        Assert.Null((caught with { Mutant = null }).Run().Violation);
    }

    private static readonly string[] Rules =
    [
        "A1", "A2", "A3", "A4", "A5", "C1", "C2", "R1", "R2", "R3", "R4", "R5", "R6", "S1", "S2", "S3", "M1", "M2", "M3", "E1", "E2",
        "E3", "U1", "U2", "L1", "L2", "B1", "B2", "D1", "linearizability", "liveness", "failure",
    ];

    [Fact]
    public void There_are_many_of_them_and_each_tells_what_it_breaks()
    {
        Assert.True(Mutant.All.Count >= 20);
        Assert.Equal(Mutant.All.Count, Mutant.All.Select(m => m.Name).Distinct().Count());
        Assert.All(Mutant.All, m => Assert.Contains(m.Rule, Rules));
    }

    [Fact, Trait("Cost", "slow")]
    public void The_standard_roles_pass_the_directed_faults() => Assert.All(DirectedFaults.Rows, names =>
    {
        var journal = names.Select(Mutant.Named).Any(mutant => mutant.IsOfLog) ? JournalModel.Log : JournalModel.Sql;
        var isRun = Suite.IsFull || Rows(_ => true).Any(row => names.Contains((string)row[0]));
        if (isRun) Assert.Null(DirectedFaults.Run(names[0], new(1) { Journal = journal }));
    });

    [Fact]
    public void No_node_runs_one() => Assert.All(Mutant.All.SelectMany(m => m.Roles), role =>
    {
        var error = Assert.ThrowsAny<ConfigurationException>(() => new PaxosSettings(ConfigurationFactory.ParseString($$"""
            akkapaxos {
              node-id = 1
              members = [{ id = 1, address = "akka.tcp://s@h1:1" }]
              state-machine = "AkkaPaxos.TestKit.Tests.AppendMachine, AkkaPaxos.TestKit.Tests"
              role.{{role.Key}} = "{{role.Value.AssemblyQualifiedName}}"
            }
            """)));
        Assert.Contains($"akkapaxos.role.{role.Key}: class {role.Value.FullName} breaks the protocol on purpose", error.Message);
    });
}

/// <summary>What breaks a rule that matters where members change, disks are lost, or leaders have a lease.</summary>
[Trait("Guards", "protocol")]
public sealed class MemberMutantTests : MutantTests
{
    public static TheoryData<string, JournalModel> Mutants => Rows(m => m.Rule[0] is not ('A' or 'C' or 'R' or 'S'));

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Cost", "slow")]
    public void A_seed_catches_it(string name, JournalModel journal) => AssertCaught(name, journal);
}
