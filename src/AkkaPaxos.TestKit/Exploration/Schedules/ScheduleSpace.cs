using AkkaPaxos.TestKit.Scenarios;

namespace AkkaPaxos.TestKit.Exploration;

/// <summary>The scenario that all schedules of a search continue, and the requests and faults that they can contain.</summary>
internal sealed class ScheduleSpace
{
    private readonly Dictionary<string, ScenarioLine> _parsed = [];
    private readonly IReadOnlyList<string> _without;
    private List<KeyValuePair<string, string>>? _notChecked;

    /// <param name="draft">A Multi-Paxos scenario.</param>
    /// <param name="cancellationToken">Ends the search.</param>
    /// <exception cref="ScenarioException">The scenario is invalid, or one of its commands fails.</exception>
    public ScheduleSpace(ScenarioDraft draft, CancellationToken cancellationToken)
    {
        var written = draft.Run(); // before lines are added, so that an error has the user's line number
        var first = SearchPlan.Unused(ref draft, "clients", []);
        string[] clients = [first, SearchPlan.Unused(ref draft, "clients", [first])];
        (Draft, Cancellation) = (written.HidesHeartbeats ? draft : draft.Then(["hide heartbeats"]), cancellationToken);
        Start = Draft.Run();
        Protocol = (MultiPaxosProtocol)Start.Protocol;
        _without = Protocol.Variant.WithoutFaults;
        var (nodes, replicas, leaders) = (Named(""), Named("replica"), Named("leader"));
        var timeout = Advance(2 * Protocol.Settings.LeaderTimeout + Protocol.Settings.ReadLease);
        var isLed = Protocol.Participants.Any(who =>
            who.Role == "leader" && Start.Network.IsUp(who.Node) && !Protocol.MayElect(Start.Network, who));

        // An acceptor that has just started may be bound by a lease. A client's first write opens its session.
        Opening =
        [
            .. Protocol.Settings.ReadLease > TimeSpan.Zero ? [timeout] : isLed ? [] : (ScheduleStep[])[new(StepKind.Elect, leaders[0])],
            // Another protocol may elect its leader only after a timeout.
            .. Protocol.IsStandard("leader") || !Protocol.HasSlots ? [] : (ScheduleStep[])[ScheduleStep.Quiet, timeout],
            ScheduleStep.Quiet, Write(0), Write(1), ScheduleStep.Quiet,
        ];
        Workload = [Write(0), Read(1), timeout, Write(1), Read(0), new(StepKind.Heal), timeout, Read(2)];
        Actions =
        [
            .. Enumerable.Range(0, nodes.Count).SelectMany(index => (ScheduleStep[])[Write(index), Read(index)]),
            .. leaders.Select(leader => new ScheduleStep(StepKind.Elect, leader)),
            .. nodes.Select(node => new ScheduleStep(StepKind.Restart, node)),
            .. nodes.Where(_ => nodes.Count > 1)
                .Select(node => new ScheduleStep(StepKind.Partition, $"{node} | {string.Join(' ', nodes.Except([node]))}")),
            new(StepKind.Heal), timeout, Advance(Protocol.Settings.ResendInterval),
        ];

        List<string> Named(string role) => [.. Protocol.Participants.Where(who => who.Role == role).Select(who => who.Name)];
        ScheduleStep Write(int index) => new(StepKind.Write, $"{clients[Math.Min(index, 1)]} -> {replicas[index % replicas.Count]}");
        ScheduleStep Read(int index) => Write(index) with { Kind = StepKind.Read };
        static ScheduleStep Advance(TimeSpan time) => new(StepKind.Advance, $"{Math.Clamp((long)time.TotalMilliseconds, 1, 9999)}ms");
    }

    public ScenarioDraft Draft { get; }

    /// <summary>The finished run of <see cref="Draft"/>.</summary>
    public ScenarioRun Start { get; }

    public MultiPaxosProtocol Protocol { get; }

    public CancellationToken Cancellation { get; }

    /// <summary>The steps that elect a leader and open the sessions of two clients.</summary>
    public IReadOnlyList<ScheduleStep> Opening { get; }

    /// <summary>Writes, reads and timeouts, each of which the default schedule starts when no message is pending.</summary>
    public IReadOnlyList<ScheduleStep> Workload { get; }

    /// <summary>The steps that do not refer to a message.</summary>
    public IReadOnlyList<ScheduleStep> Actions { get; }

    /// <summary>Whether the variant claims to tolerate a fault, by its name in the simulator.</summary>
    public bool Allows(string fault) => !_without.Contains(fault);

    /// <summary>Whether some run has completed a write and a read. Without that, no violation means little.</summary>
    public bool HasCompletedOperations { get; private set; }

    /// <summary>The invariants that no run has checked, each with what it needs.</summary>
    public IEnumerable<string> NeverChecked => _notChecked?.Select(gap => $"{gap.Key} ({gap.Value})") ?? [];

    public void RecordRun(IReadOnlyDictionary<string, string> notChecked, bool hasCompletedOperations)
    {
        _notChecked = [.. notChecked.Where(gap => _notChecked?.Exists(earlier => earlier.Key == gap.Key) != false)];
        HasCompletedOperations |= hasCompletedOperations;
    }

    public ScenarioLine Parse(string command) =>
        _parsed.TryGetValue(command, out var line) ? line : _parsed[command] = ScenarioFile.Parse("search", command).Lines[0];
}
