using System.Globalization;
using AkkaPaxos.Synod;
using AkkaPaxos.TestKit.Diagrams;
using AkkaPaxos.TestKit.Exploration;
using AkkaPaxos.TestKit.Mutants;
using AkkaPaxos.TestKit.Scenarios;

namespace AkkaPaxos.Experiments.Tests;

/// <summary>
/// A variant of single-decree Paxos: nothing that it promises depends on time, so instead of many seeds every order of its messages is
/// tried. Its roles stand in the scenarios that this starts from.
/// </summary>
/// <param name="Paths">The scenarios; all have the same roles.</param>
/// <param name="Settings">What may go wrong.</param>
public sealed record Decree(IReadOnlyList<string> Paths, ExplorationSettings Settings)
{
    /// <summary>The classes that the scenario puts in the place of the product's, by role.</summary>
    public IReadOnlyDictionary<string, Type> Roles { get; } = File.ReadLines(Paths[0])
        .Where(l => l.StartsWith("set role.", StringComparison.Ordinal)).Select(l => l["set role.".Length..].Split(' ', 2))
        .ToDictionary(l => l[0], l => Type.GetType(l[1], throwOnError: true)!);

    /// <summary>Tries every order that may follow on a scenario.</summary>
    /// <param name="path">The scenario.</param>
    /// <param name="mutant">What is wrong with it; null: nothing.</param>
    public ExplorationResult Explore(string path, Mutant? mutant = null) => Explorer.Explore(ScenarioFile.Read(path), Settings with
    {
        Doubles = Enum.GetValues<SynodRole>().Where(r => mutant?.Roles.ContainsKey(SynodLink.Name(r)) == true)
            .ToDictionary(r => r, r => mutant!.Roles[SynodLink.Name(r)]),
    });

    /// <summary>What shows that the mutant's rule is broken, and not only that its roles broke down; null: no exploration does.</summary>
    public string? Caught(Mutant mutant) =>
        Paths.Select(p => Explore(p, mutant).Violation).FirstOrDefault(v => v?.Contains(mutant.Rule, StringComparison.Ordinal) == true);

    /// <summary>
    /// What a decision costs while nothing goes wrong, with a leader that has phase 1 behind it where the protocol has one, and a client
    /// that asks another proposer.
    /// </summary>
    /// <param name="acceptors">How many there are.</param>
    /// <param name="isPlain">Whether it is the plain protocol's that is wanted.</param>
    /// <returns>The messages, and how many of them, one after the other, the client waits for.</returns>
    /// <exception cref="InvalidOperationException">Nothing is decided.</exception>
    public (int Messages, int Delays) Cost(int acceptors, bool isPlain)
    {
        var own = File.ReadLines(Paths[0]).Where(l => l.StartsWith("set ", StringComparison.Ordinal)).ToList();
        var learners = isPlain || File.ReadLines(Paths[0]).Any(l => l.StartsWith("learners", StringComparison.Ordinal))
            ? "learners l1" : "";
        var diagram = ScenarioRun.Of(ScenarioFile.Parse(Paths[0], $"""
            protocol synod
            {string.Join('\n', isPlain ? ["set distinguished-proposer 1"] : own)}
            clients c
            proposers p1 p2
            acceptors {string.Join(' ', Enumerable.Range(1, acceptors).Select(i => string.Create(CultureInfo.InvariantCulture, $"a{i}")))}
            {learners}
            elect p1
            run until quiet
            propose c -> p2 V
            run until quiet
            """)).Diagram;
        var rows = diagram.Rows.OfType<MessageRow>().SkipWhile(r => r.Arrows[0].Label.Name != nameof(Request)).ToList();
        var told = new Dictionary<Lifeline, int>(); // after how many messages it was told last
        foreach (var row in rows)
        {
            var answer = row.Arrows.FirstOrDefault(a => a.To.Group == LifelineGroup.Client);
            if (answer is not null) return (rows.Sum(r => r.Arrows.Count), told[answer.From] + 1);
            var before = told.ToDictionary();
            foreach (var arrow in row.Arrows)
                told[arrow.To] = Math.Max(told.GetValueOrDefault(arrow.To), before.GetValueOrDefault(arrow.From) + 1);
        }
        throw new InvalidOperationException($"{Paths[0]}: with {acceptors} acceptors the client gets no response");
    }
}
