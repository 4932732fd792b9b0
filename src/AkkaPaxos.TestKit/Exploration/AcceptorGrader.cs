using System.Reflection;
using AkkaPaxos.Synod;
using AkkaPaxos.TestKit.Exercises;
using AkkaPaxos.TestKit.Scenarios;

namespace AkkaPaxos.TestKit.Exploration;

/// <summary>
/// Grades the exercise "write the acceptor" for safety, also across restarts, and for progress. It checks one acceptor's replies to every
/// short sequence of requests, and then searches the exercise's scenario with all roles.
/// </summary>
/// <remarks>The student's code runs in this process, without a sandbox.</remarks>
internal static class AcceptorGrader
{
    private const string Key = "role.acceptor";
    private const string Standard = "protocol synod\nclients c1 c2\nproposers p1 p2\nacceptors a1 a2 a3\nlearners l1\n";

    /// <summary>Grades the class that a scenario names with <c>set role.acceptor CLASS, ASSEMBLY</c>.</summary>
    /// <exception cref="ScenarioException">The scenario is invalid, or the class cannot be loaded.</exception>
    public static Finding Grade(ScenarioFile exercise, SearchLimits? limits = null, CancellationToken cancellationToken = default) =>
        new ScenarioDraft(exercise).Protocol is SynodProtocol { Exercise: { } acceptor }
            ? Grade(acceptor, exercise, limits, cancellationToken)
            : new Finding(Verdict.NotSupported,
                $"Nothing to grade: name a class that derives from {nameof(ExerciseAcceptor)} with \"set {Key} CLASS, ASSEMBLY\".");

    /// <summary>Grades a class that derives from <see cref="ExerciseAcceptor"/>.</summary>
    /// <param name="acceptor">The student's class.</param>
    /// <param name="exercise">A scenario with <c>protocol synod</c>; null for two proposers and three acceptors.</param>
    /// <param name="limits">The limits for the search of that scenario.</param>
    /// <param name="cancellationToken">Cancels the grading.</param>
    /// <exception cref="ScenarioException">The scenario is invalid.</exception>
    public static Finding Grade(
        Type acceptor, ScenarioFile? exercise = null, SearchLimits? limits = null, CancellationToken cancellationToken = default)
    {
        if (!acceptor.IsSubclassOf(typeof(ExerciseAcceptor)) || acceptor.IsAbstract || acceptor.GetConstructor([]) is null)
            return new Finding(Verdict.NotSupported,
                $"{acceptor.Name} must derive from {nameof(ExerciseAcceptor)} and have a public constructor without parameters.");
        var name = $"{acceptor.FullName}, {acceptor.Assembly.GetName().Name}";
        var standard = ScenarioFile.Parse("exercise", Standard);
        var draft = new ScenarioDraft(exercise ?? standard).Set(Key, name);
        if (draft.Protocol is not SynodProtocol { IsPaxos: true })
            return new Finding(Verdict.NotSupported, "The exercise needs protocol synod, with no custom role other than the acceptor.");
        if (SharedField(acceptor) is { } field)
            return new Finding(Verdict.Violation,
                $"The field {field.Name} is static, so all acceptors share it and no crash erases it. Make it an instance field.");

        var broken = new AcceptorRules(acceptor).Check(cancellationToken);
        // A run of all roles shows what harm an unsafe reply does.
        var run = broken is { IsUnsafe: false } ? null : ViolationSearch.Sample(draft, limits ?? new SearchLimits(), cancellationToken);
        if (broken is null && run!.Verdict is Verdict.NoViolation or Verdict.Inconclusive)
            return new Finding(Verdict.NoViolation, "Passed: the acceptor is safe and makes progress in every sequence of up to "
                + $"{AcceptorRules.Length} requests and restarts with {AcceptorRules.Proposals.Count} ballots. {run.Summary}");
        if (broken is null) return run!;
        var text = $"{broken.Text.ReplaceLineEndings(" ").TrimEnd('.')}.";
        if (run?.Verdict == Verdict.Violation) return run with { Summary = $"{text} The counterexample shows the harm: {run.Summary}" };
        return new Finding(Verdict.Violation, text, Replay(new ScenarioDraft(standard).Set(Key, name), broken.Inputs));
    }

    private static FieldInfo? SharedField(Type type) => type == typeof(ExerciseAcceptor) ? null
        : type.GetFields(BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly).FirstOrDefault(f =>
            !f.IsLiteral && !f.IsInitOnly) ?? SharedField(type.BaseType!);

    // A scenario in which a1 gets these inputs. The proposers collect their promises from a2 and a3, so their requests to a1 stay pending.
    private static string? Replay(ScenarioDraft draft, IReadOnlyList<object?> inputs)
    {
        if (inputs.Count == 0) return null;
        var requests = inputs.OfType<object>().ToList();
        List<string> steps = [];
        foreach (var (ballot, value) in AcceptorRules.Proposals.Where(p => requests.Any(r => AcceptorRules.BallotOf(r) >= p.Ballot)))
        {
            var (client, proposer) = ($"c{ballot.Leader}", $"p{ballot.Leader}");
            if (ballot.Round > 1) steps.AddRange([$"crash {proposer}", $"restart {proposer}"]);
            steps.AddRange([$"propose {client} -> {proposer} {value}", $"deliver {client} -> {proposer}"]);
            if (requests.Contains(new Accept(ballot, value)))
                steps.AddRange([$"deliver {proposer} -> a2 a3 Prepare({ballot})", $"deliver a2 a3 -> {proposer}"]);
        }
        for (var i = 0; i < inputs.Count; i++)
        {
            if (inputs[i] is not { } request)
            {
                steps.AddRange(["crash a1", "restart a1"]);
                continue;
            }
            var selector = $"first p{AcceptorRules.BallotOf(request).Leader} -> a1 {AcceptorRules.Label(request)}";
            if (inputs.Skip(i + 1).Contains(request)) steps.Add($"duplicate {selector}");
            steps.Add($"deliver {selector}");
        }
        try
        {
            var replay = draft.Then(steps);
            return ScenarioRun.Of(replay.File).Problems.All(p => p.IsOutput) ? replay.Text : null;
        }
        catch (ScenarioException)
        {
            return null; // the constructor throws, so no scenario starts
        }
    }
}
