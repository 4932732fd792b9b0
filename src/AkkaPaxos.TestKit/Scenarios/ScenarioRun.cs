using System.Text.RegularExpressions;
using AkkaPaxos.TestKit.Diagrams;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Scenarios;

/// <summary>Something in a scenario did not go as the file says.</summary>
/// <param name="Line">The command's line.</param>
/// <param name="Text">What was expected and what happened; may have several lines.</param>
/// <param name="IsOutput">Whether only the output under a command differs: rewriting the file fixes that, and nothing else.</param>
public sealed record ScenarioProblem(int Line, string Text, bool IsOutput)
{
    /// <summary>The line and the text. <see cref="ScenarioRun.Explain"/> adds the diagram.</summary>
    public override string ToString() => $"line {Line}: {Text}";
}

/// <summary>Runs a scenario line by line on real actors, and compares their output with the file.</summary>
public sealed class ScenarioRun
{
    private const int MaxMessages = ScenarioCommands.MaxMessages;
    private const int MaxEvents = 100_000; // of the whole run

    private ScenarioFile _file;
    private readonly List<IReadOnlyList<string>> _outputs = [];
    private readonly List<ScenarioProblem> _problems = [];
    private readonly Declarations _declared;
    private readonly DeclarationReader _reader;
    private readonly List<ScenarioLine> _violatedBy = []; // the line that caused each of the network's violations
    private readonly List<Diagram> _diagramsAtViolations = [];
    private readonly Dictionary<int, Diagram> _diagramsAtFailedLines = [];
    private Action<SimulationEvent>? _followed;
    private List<Fact>? _history; // only in the playground, for its goals
    private long _events;

    // From the first command on.
    private ScenarioDrawing _drawing = null!;
    private ScenarioFacts _facts = null!;
    private ScenarioCommands _commands = null!;

    private ScenarioRun(ScenarioFile file, Declarations declared) => (_file, _declared, _reader) = (file, declared, new(file, declared));

    /// <summary>The whole run, ready to be drawn.</summary>
    public Diagram Diagram => _drawing.Diagram;

    /// <inheritdoc cref="ScenarioDrawing.WithAllLifelines"/>
    internal Diagram DiagramWithAllLifelines => _drawing.WithAllLifelines;

    /// <summary>What did not go as the file says, by line.</summary>
    public IReadOnlyList<ScenarioProblem> Problems => _problems;

    /// <summary>The command that could not be run, and has ended the run; null if there is none.</summary>
    internal ScenarioProblem? FailedCommand { get; private set; }

    /// <summary>The file's text with what the commands print now.</summary>
    public string Rewritten => _file.With(_outputs);

    /// <summary>What is chosen at its end, without slots: single-decree Paxos has one.</summary>
    internal IReadOnlyList<ScenarioChoice> Choices => ChoicesIn(0);

    /// <summary>What is chosen in a slot at its end.</summary>
    internal IReadOnlyList<ScenarioChoice> ChoicesIn(long slot) => _facts.Chosen(slot);

    /// <summary>The messages that wait at its end.</summary>
    internal IReadOnlyList<MessageInFlight> Waiting => Network.InFlight;

    /// <summary>Runs a scenario.</summary>
    /// <exception cref="ScenarioException">It uses an undeclared name, or a declaration is invalid.</exception>
    public static ScenarioRun Of(ScenarioFile file) => Of(file, new Declarations());

    /// <summary>
    /// Describes one of the <see cref="Problems"/> for a test's message, with the scenario's names. Unless only the output differs, it adds
    /// the diagram up to the first unexpected violation, or up to the problem's line if there was none before.
    /// </summary>
    public string Explain(ScenarioProblem problem)
    {
        ArgumentNullException.ThrowIfNull(problem);
        var text = $"{_file.Name}:{problem.Line}: {problem.Text}";
        if (problem.IsOutput) return text;
        var diagram = _diagramsAtFailedLines.GetValueOrDefault(problem.Line);
        if (UnexpectedViolations().FirstOrDefault() is ({ } violation, var line, var before) && line.Number <= problem.Line)
        {
            var cause = $"{_file.Name}:{line.Number}: {line.Text}\n    {violation.Invariant} is violated: {violation.What}";
            if (text != cause) text = $"{cause}\n{text}";
            diagram = before;
        }
        foreach (var (_, invariant, withCommandIds) in Network.Violations)
            text = text.Replace(withCommandIds, Network.Checks.Explanations[invariant].Text, StringComparison.Ordinal);
        return $"{text}\n\n{(diagram ?? Diagram).Draw(DiagramFormat.Text)}";
    }

    /// <summary>Runs a scenario, with roles other than the real ones.</summary>
    internal static ScenarioRun With(ScenarioFile file, IReadOnlyDictionary<Synod.SynodRole, Type> doubles) =>
        Of(file, new Declarations { Doubles = doubles });

    /// <summary>Runs a scenario, and reports its network events from the first command on.</summary>
    internal static ScenarioRun Followed(ScenarioFile file, Action<SimulationEvent> happened) => Of(file, new Declarations(), happened);

    internal static ScenarioRun Of(ScenarioFile file, Declarations declared, Action<SimulationEvent>? happened = null)
    {
        var run = new ScenarioRun(file, declared) { _followed = happened };
        while (run.Step()) { }
        if (!run.HasBegun) throw new ScenarioException(file.Name, 1, 1, "the file ends before its first command");
        run.ReportUnexpectedViolations();
        return run;
    }

    private void ReportUnexpectedViolations()
    {
        if (Protocol is not MultiPaxosProtocol cluster) return;
        foreach (var (violation, line, _) in UnexpectedViolations())
            if (cluster.Enforces(Network, violation.Invariant))
                _problems.Insert(_problems.FindLastIndex(p => p.Line <= line.Number) + 1,
                    new ScenarioProblem(line.Number, $"{line.Text}\n    {violation.Invariant} is violated: {violation.What}", false));
    }

    private IEnumerable<(Violation Violation, ScenarioLine Line, Diagram Diagram)> UnexpectedViolations()
    {
        var expected = _file.Lines.Select(l => l.Statement).OfType<ExpectViolation>().Select(e => e.Invariant).ToHashSet();
        return Network.Violations.Zip(_violatedBy, _diagramsAtViolations).Where(found => !expected.Contains(found.First.Invariant));
    }

    private void KeepDiagramOfNewViolations()
    {
        while (_diagramsAtViolations.Count < Network.Violations.Count) _diagramsAtViolations.Add(Diagram);
    }

    /// <summary>Runs the next line; false: there is none.</summary>
    /// <exception cref="ScenarioException">The line is invalid, and the run cannot continue.</exception>
    internal bool Step()
    {
        if (_file.Lines.ElementAtOrDefault(_outputs.Count) is not { } line) return false;
        Line = line.Number;
        var output = FailedCommand is null ? RunLine(line) : line.Expected;
        _outputs.Add(output);
        if (HasBegun) KeepDiagramOfNewViolations();
        while (HasBegun && _violatedBy.Count < Network.Violations.Count) _violatedBy.Add(line);
        if (!output.SequenceEqual(line.Expected) && !(HasBegun && _commands.IsEquivalent(line, output)))
            _problems.Add(new ScenarioProblem(line.Number, $"{line.Text}\n{Difference(line.Expected, output)}", true));
        return true;
    }

    /// <summary>Repeats this run's commands on new nodes, without any output. Crash the nodes afterwards, to reuse their systems.</summary>
    internal ScenarioRun RepeatSilently()
    {
        var run = new ScenarioRun(_file, _declared) { Line = Line };
        run.StartNodes(Protocol.Of(_declared), reusesSystems: true);
        foreach (var line in _file.Lines)
            if (line.Statement is not (Declaration or ExpectChosen or ExpectNoDecision or ExpectState or ExpectViolation)) run.Apply(line);
        return run;
    }

    /// <summary>A run without commands or nodes, for <see cref="RepeatSilently"/>.</summary>
    internal static ScenarioRun Empty(Declarations declared) =>
        new(ScenarioFile.Parse("search", ""), declared) { Protocol = Protocol.Of(declared) };

    /// <summary>Runs one more command, which must be possible now.</summary>
    /// <exception cref="InvalidOperationException">The command failed.</exception>
    internal void Apply(ScenarioLine line)
    {
        _commands.Execute(line);
        DeliverHeartbeats();
    }

    /// <summary>Like <see cref="Followed"/>, but the caller runs each line with <see cref="Step"/>, and may add lines.</summary>
    internal static ScenarioRun Open(ScenarioFile file, Action<SimulationEvent> happened) =>
        new(file, new Declarations()) { _followed = happened, _history = [] };

    /// <summary>Starts the roles, unless a command has already done so.</summary>
    /// <exception cref="ScenarioException">What is declared makes no cluster.</exception>
    internal void Begin()
    {
        if (!HasBegun)
            Start(_file.Lines.LastOrDefault() ?? throw new ScenarioException(_file.Name, 1, 1, "the text is empty, expected a protocol"));
    }

    /// <summary>Whether a scenario only adds commands to this one.</summary>
    internal bool IsContinuedBy(ScenarioFile longer) =>
        FailedCommand is null
        && _file.Lines.Select(l => (l.Number, l.Text)).SequenceEqual(longer.Lines.Take(_outputs.Count).Select(l => (l.Number, l.Text)))
        && longer.Lines.Skip(_outputs.Count).All(l => l.Statement is not Declaration);

    /// <summary>Takes the lines that a scenario adds to this one, for <see cref="Step"/>.</summary>
    internal void Continue(ScenarioFile longer) => _file = longer;

    /// <summary>Called within a command: once the roles have started, and between the rounds of <c>run until quiet</c>.</summary>
    internal Action? Paused { get; set; }

    /// <summary>The number of the line that runs, or ran last.</summary>
    internal int Line { get; private set; }

    /// <summary>For each statement the lines that it printed.</summary>
    internal IReadOnlyList<IReadOnlyList<string>> Outputs => _outputs;

    /// <summary>The statements so far, and the text that has them.</summary>
    internal IReadOnlyList<ScenarioLine> Statements => _file.Lines;

    /// <inheritdoc cref="Statements"/>
    internal string Text => _file.With([.. _file.Lines.Select(_ => (IReadOnlyList<string>)[])]);

    /// <inheritdoc cref="ScenarioFile.Description"/>
    internal string Description => _file.Description;

    /// <summary>Whether its roles have started.</summary>
    internal bool HasBegun => Network is not null;

    /// <summary>The time after which a write is safe.</summary>
    internal TimeSpan Sync => _declared.Sync;

    /// <summary>Whether heartbeats and progress reports are delivered immediately and not drawn.</summary>
    internal bool HidesHeartbeats => _drawing.HidesHeartbeats;

    internal ActiveFaults Faults => _drawing.Faults;

    internal Protocol Protocol { get; private set; } = null!;

    internal SteppingNetwork Network { get; private set; } = null!;

    internal Arrow Arrow(MessageInFlight message) => _drawing.Arrow(message);

    /// <summary>Whether a message is a hidden heartbeat that arrives before the current command ends.</summary>
    internal bool IsHidden(MessageInFlight message) => message.NotBefore <= Network.Now && _drawing.IsHidden(message);

    internal string Owner(PendingTimer timer) => _commands.Owner(timer);

    /// <summary>What is chosen in any slot.</summary>
    internal IEnumerable<ScenarioChoice> AllChosen => _facts.AllChosen;

    /// <summary>Notes that the last line has violated an invariant.</summary>
    internal void RecordViolation(string invariant) => _facts.RecordOnce(new Fact(InvariantWord(invariant), Fact.IsViolated));

    private static string InvariantWord(string invariant) => invariant.Replace(' ', '-');

    /// <summary>Returns why a goal is not met, or null if it is.</summary>
    /// <param name="goal">A <see cref="Property"/> of the run, or an <c>expect</c> command.</param>
    /// <exception cref="ScenarioException">The goal is invalid.</exception>
    /// <param name="invariants">The invariants that are checked in this run.</param>
    internal string? Against(string goal, IEnumerable<string> invariants)
    {
        const string Task = "the task";
        try
        {
            if (!goal.StartsWith("expect ", StringComparison.Ordinal))
                return PropertyParser.Parse(goal, new Vocabulary(
                        Protocol.Participants, [.. invariants.Select(InvariantWord)], Protocol.MessageNames, VariableNames))
                    .Solve(new RunHistory(_history!, Protocol.Participants, Variables), Bindings.None).Any() ? null : $"not met: {goal}";
            _commands.Execute(ScenarioFile.Parse(Task, goal).Lines[0]);
            return null;
        }
        catch (FormatException e)
        {
            throw new ScenarioException(Task, 1, 1, e.Message);
        }
        catch (ScenarioFailure e)
        {
            return e.Message;
        }
    }

    private List<string> VariableNames(string role)
    {
        List<string> names = [.. Protocol.Participants.Where(p => p.Role == role).SelectMany(Variables).Select(v => v.Key).Distinct()];
        // An acceptor of single-decree Paxos shows two more while it writes.
        return Protocol is SynodProtocol && names.Contains("promised") ? [.. names.Union(["promising", "accepting"])] : names;
    }

    private IEnumerable<(string Key, string Value)> Variables(Participant who) => !Network.IsUp(who.Node) ? []
        : Regex.Matches(Protocol.State(Network, who), @"([^\s=]+)=(\([^)]*\)|\[[^\]]*\]|\S+)")
            .Select(m => (m.Groups[1].Value, m.Groups[2].Value));

    private IReadOnlyList<string> RunLine(ScenarioLine line)
    {
        if (!HasBegun && _reader.TryRead(line)) return [];
        if (line.Statement is Declaration)
            throw _file.ErrorAt(line, line.Text.Trim().Split(' ')[0], "declarations must precede the first command");
        if (!HasBegun) Start(line);
        Network.Checks.Observer?.Step = line.Number;
        _drawing.BeginCommand();
        try
        {
            DeliverHeartbeats();
            if (_commands.Execute(line) is { } output) return output;
            DeliverHeartbeats();
            return _drawing.PrintEvents();
        }
        catch (Exception e) when (e is InvalidOperationException or ArgumentException)
        {
            _problems.Add(new ScenarioProblem(line.Number, $"{line.Text}\n    {e.Message}", false));
            _diagramsAtFailedLines[line.Number] = Diagram;
            if (e is not ScenarioFailure { IsFatal: false }) FailedCommand = _problems[^1];
            return line.Expected;
        }
    }

    /// <summary>Reads only a file's declarations.</summary>
    /// <exception cref="ScenarioException">They are invalid or incomplete.</exception>
    internal static (Protocol Protocol, Declarations Declared) Declared(ScenarioFile file,
        IReadOnlyDictionary<Synod.SynodRole, Type> doubles)
    {
        var run = new ScenarioRun(file, new Declarations { Doubles = doubles });
        var command = file.Lines.FirstOrDefault(line => !run._reader.TryRead(line))
            ?? throw new ScenarioException(file.Name, 1, 1, "the file ends before its first command");
        return (run._reader.CreateProtocol(command), run._declared);
    }

    private void StartNodes(Protocol protocol, bool reusesSystems)
    {
        (Protocol, Network) = (protocol, protocol.NewNetwork());
        Network.ReusesSystems = reusesSystems;
        _drawing = new ScenarioDrawing(protocol, Network) { HidesHeartbeats = _reader.HidesHeartbeats };
        _facts = new ScenarioFacts(protocol, _drawing, _history);
        _commands = new ScenarioCommands(_file, protocol, Network, _drawing, _facts, DeliverHeartbeats) { BetweenRounds = Paused };
        protocol.Start(Network);
    }

    private void Start(ScenarioLine line)
    {
        StartNodes(_reader.CreateProtocol(line), reusesSystems: false);
        if (Network.Failures is [var failure, ..]) throw _reader.Invalid(line, $"{failure.Node} failed to start: {failure.Cause.Message}");
        Network.Happened += _ => _events++;
        Network.Happened += _ => KeepDiagramOfNewViolations(); // before the next event is drawn
        Network.Happened += _facts.Observe;
        Protocol.FollowVotes(Network, _facts.CountVote);
        _drawing.FollowNetwork(Sync);
        if (_followed is not null) Network.Happened += _followed;
        DeliverHeartbeats();
        Paused?.Invoke();
    }

    internal void DeliverHeartbeats()
    {
        RequireSmall();
        for (var count = 0; HidesHeartbeats && Network.NextDue(_drawing.IsHidden) is { } next; count++)
        {
            RequireSmall();
            if (count == MaxMessages) throw new InvalidOperationException($"still not quiet after {MaxMessages} heartbeats");
            Network.Deliver(next.Id);
        }
        _drawing.DiscardUndrawnTimer();
    }

    private void RequireSmall()
    {
        _events += Network.Pending / 100; // each step looks through them
        if (_events > MaxEvents || Network.Pending > MaxMessages)
            throw new ScenarioException(_file.Name, Line, 1, $"a scenario may have about {MaxEvents} events and {MaxMessages} pending "
                + "messages; use less time or fewer nodes, or akkapaxos simulate");
    }

    private static string Difference(IReadOnlyList<string> expected, IReadOnlyList<string> happened) =>
        string.Join('\n', expected.Except(happened).Select(l => $"  - {l}").Concat(happened.Except(expected).Select(l => $"  + {l}"))
            .DefaultIfEmpty("  the lines are in a different order"));

    /// <summary>A description without its stack trace or other further lines, which a scenario file could not hold.</summary>
    internal static string FirstLine(string text) => text.Trim().Split('\n')[0].TrimEnd();
}
