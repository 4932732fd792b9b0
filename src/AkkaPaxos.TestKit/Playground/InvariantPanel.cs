using AkkaPaxos.Consensus;
using AkkaPaxos.TestKit.Scenarios;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Playground;

/// <summary>Shows after each line of a run whether its invariants hold, and which lines have violated them.</summary>
internal abstract class InvariantPanel
{
    private readonly Dictionary<string, (string Problem, int[] Lines)> _violated = [];

    /// <summary>The verdicts so far. A violation is permanent.</summary>
    public IReadOnlyList<InvariantLamp> Lamps =>
    [
        .. Invariants.Union(_violated.Keys).Select(name => _violated.TryGetValue(name, out var violation)
            ? new InvariantLamp(name, StatementOf(name), violation.Problem, violation.Lines)
            : new InvariantLamp(name, StatementOf(name), null, []) { NotChecked = WhyNotChecked(name) }),
    ];

    /// <summary>The line that is running.</summary>
    protected int Line { get; private set; }

    /// <summary>The invariants that are shown before any violation.</summary>
    protected abstract IEnumerable<string> Invariants { get; }

    public static InvariantPanel Of(ScenarioRun run) =>
        run.Protocol is MultiPaxosProtocol cluster ? new ClusterPanel(cluster, run.Network) : new SynodPanel((SynodProtocol)run.Protocol);

    /// <summary>A line has caused an event.</summary>
    public void See(SimulationEvent what, int line)
    {
        Line = line;
        if (what is RoleFailed { Cause: InvariantViolationException broken }) Violated(broken.Invariant, broken.Message, 0);
        else Observe(what);
    }

    /// <summary>A line has ended.</summary>
    public void Settle(ScenarioRun run)
    {
        Line = run.Line;
        Check(run);
        foreach (var invariant in _violated.Keys) run.RecordViolation(invariant);
    }

    /// <summary>Whether a message is a rejection although its label does not say so.</summary>
    public virtual bool IsRejection(MessageInFlight message) => false;

    protected virtual string StatementOf(string invariant) => InvariantStatements.Of(invariant);

    protected virtual string? WhyNotChecked(string invariant) => null;

    protected virtual bool Applies(string invariant) => true;

    protected abstract void Observe(SimulationEvent what);

    protected abstract void Check(ScenarioRun run);

    protected void Violated(string name, string problem, int earlierLine)
    {
        if (Applies(name)) _violated.TryAdd(name, (problem, earlierLine > 0 && earlierLine < Line ? [earlierLine, Line] : [Line]));
    }
}
