using System.Text.RegularExpressions;
using AkkaPaxos.TestKit.Diagrams;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Scenarios;

/// <summary>
/// Draws a scenario's events: the whole run as a diagram, and the current command as its output. Scenario files record that output, so
/// only the diagram has full labels, writes and syncs.
/// </summary>
internal sealed partial class ScenarioDrawing(Protocol protocol, SteppingNetwork network)
{
    private readonly DiagramBuilder _whole = new(protocol.Participants.SelectMany(p => p.Lines));
    private readonly TextDiagram _page = new([.. new SortedSet<Lifeline>(protocol.Participants.SelectMany(p => p.Lines))]);
    private DiagramBuilder _command = new();
    private HashSet<long> _sentEarlier = [];
    private bool _followsNetwork;
    private LatestRows? _abridged;
    private TimerDue? _undrawnTimer; // while heartbeats are hidden, a timer is drawn only if it sends something else

    // The few lifelines of single-decree Paxos are those of the textbook figures.
    public Diagram Diagram => protocol is MultiPaxosProtocol ? WithAllLifelines.WithoutIdleLifelines() : WithAllLifelines;

    /// <summary>The diagram with columns that stay in place while the run continues.</summary>
    public Diagram WithAllLifelines => _whole.Build();

    public bool HidesHeartbeats { get; set; }

    public ActiveFaults Faults => _whole.Faults;

    /// <summary>Draws the network's events from now on. A search does not call this.</summary>
    public void FollowNetwork(TimeSpan syncDelay)
    {
        _followsNetwork = true;
        network.Happened += Observe;
        if (protocol is MultiPaxosProtocol) network.FollowDisks(use => Draw(use, syncDelay));
    }

    /// <summary>Runs a command that has too many events to draw. Only this drawing sees them, and keeps the latest of each kind.</summary>
    public string Abridged(Func<string> command)
    {
        var rows = _abridged = new();
        try
        {
            return network.ObservedOnlyBy(_followsNetwork ? Observe : null, command);
        }
        finally
        {
            _abridged = null;
            rows.DrawIn(_whole);
        }
    }

    /// <summary>Adds the state of each running role to the diagram.</summary>
    public void DrawStates()
    {
        if (!_followsNetwork) return;
        foreach (var who in protocol.Participants.Where(p => p.Role is not ("" or "client") && network.IsUp(p.Node)))
            if (protocol.ShownState(network, who) is [_, ..] state)
                _whole.Note(NoteKind.Remark, $"{who.Name}: {RepeatedItem().Replace(state, "$1; …")}", [.. who.Lines]);
    }

    // A stalled role may have queued every request of the probe.
    [GeneratedRegex(@"\b(\w+)(?:; \1\b){2,}")]
    private static partial Regex RepeatedItem();

    public void BeginCommand()
    {
        _command = new();
        _sentEarlier = [.. network.InFlight.Select(m => m.Id)];
    }

    /// <summary>The command's events, and the messages that it has left pending.</summary>
    public IReadOnlyList<string> PrintEvents() =>
    [
        .. _command.Build().Rows.Select(r => _page.Line(r).TrimEnd()),
        .. Groups(network.InFlight.Where(m => !_sentEarlier.Contains(m.Id))).Select(g => $"sent: {g}"),
    ];

    public void DiscardUndrawnTimer() => _undrawnTimer = null;

    private void Observe(SimulationEvent what)
    {
        _whole.Faults = _whole.Faults.After(what);
        switch (what)
        {
            case MessageLeft e when _undrawnTimer is { } timer && !IsHidden(e.Message): Draw(timer); break;
            case MessageDelivered e:
                _undrawnTimer = null;
                Draw(e.Message, false);
                break;
            case MessageDropped e: Draw(e.Message, true); break;
            case NodeCrashed e: Remark(NoteKind.Crash, $"{e.Node} crashes", Lines(e.Node)); break;
            case NodeStarted e: Remark(NoteKind.Restart, $"{e.Node} restarts", Lines(e.Node)); break;
            case DiskLost e: Remark(NoteKind.Remark, $"{e.Node} loses its disk", Lines(e.Node)); break;
            case TimerDue e when HidesHeartbeats: _undrawnTimer = e; break;
            case TimerDue e: Draw(e); break;
            case RoleFailed e when protocol.Line(e.Node, e.Role, "") is var line:
                Remark(NoteKind.Crash, $"{line.Name} fails: {ScenarioRun.FirstLine(e.Cause.Message)}", [line]);
                break;
        }
    }

    /// <summary>Draws a write or a sync. If syncs take no time, only custom records are drawn, and only once.</summary>
    private void Draw(DiskUsed use, TimeSpan syncDelay)
    {
        if (syncDelay == TimeSpan.Zero && (use.IsSync || !use.Records.Any(MultiPaxosLabels.IsOwn))) return;
        var line = protocol.Line(use.Node, use.Role, "");
        var prefix = syncDelay == TimeSpan.Zero ? "durably " : "";
        AddRow((line, use.IsSync, use.Records[0].GetType()),
            diagram => diagram.Note(NoteKind.Disk, $"{line.Name} {prefix}{use.Describe(protocol.FullLabel)}", [line]));
    }

    /// <summary>A message as it is drawn.</summary>
    public Arrow Arrow(MessageInFlight message)
    {
        var label = protocol.Label(message.Message);
        // A message without a sender comes from the node as a whole, so from the role it goes to.
        var from = message.FromRole.Length > 0 ? message.FromRole : message.ToRole;
        return new Arrow(protocol.Line(message.From, from, label.Name), protocol.Line(message.To, message.ToRole, label.Name), label);
    }

    public bool IsHidden(MessageInFlight message) => HidesHeartbeats && protocol.IsHeartbeat(network, message.Message);

    private void Draw(TimerDue timer)
    {
        var line = protocol.Line(timer.Node, timer.Role, "");
        Remark(NoteKind.Timeout, $"{line.Name} times out: {timer.Key}", [line]);
        _undrawnTimer = null;
    }

    private void Draw(MessageInFlight message, bool isLost)
    {
        if (IsHidden(message)) return;
        var (from, to, label) = Arrow(message);
        AddRow((from, to, label.Name, isLost), diagram => diagram.Message(from, to, protocol.FullLabel(message.Message), isLost));
        if (_abridged is null) _command.Message(from, to, label, isLost);
    }

    public void Remark(NoteKind kind, string text, IReadOnlyList<Lifeline>? lines = null)
    {
        AddRow(text, diagram => diagram.Note(kind, text, lines));
        if (_abridged is null) _command.Note(kind, text, lines);
    }

    private void AddRow(object kind, Action<DiagramBuilder> draw)
    {
        if (_abridged is null) draw(_whole);
        else _abridged.Add(kind, draw);
    }

    private List<Lifeline> Lines(string node) =>
        [.. protocol.Participants.Where(p => p.Node == node).SelectMany(p => p.Lines).Distinct().Order()];

    /// <summary>Messages in short: <c>p1 -> a1 a2 a3 Prepare(1.1)</c>, <c>a1 a2 -> p1 Promise(1.1, {null,null})</c>.</summary>
    public IEnumerable<string> Groups(IEnumerable<MessageInFlight> messages)
    {
        var broadcasts = Runs(messages.Select(Arrow), (a, b) => a.From == b.From && a.Label.Equals(b.Label));
        var merged = Runs(broadcasts, (a, b) => a[0].Label.Joins(b[0].Label) && a.Select(x => x.To).SequenceEqual(b.Select(x => x.To)));
        return merged.Select(m =>
            $"{string.Join(' ', m.Select(g => g[0].From))} -> {string.Join(' ', m[0].Select(a => a.To))} "
            + MessageLabel.Text([.. m.Select(g => g[0].Label)]));
    }

    private static List<List<T>> Runs<T>(IEnumerable<T> items, Func<T, T, bool> areAlike)
    {
        List<List<T>> runs = [];
        foreach (var item in items)
            if (runs is [.., var last] && areAlike(last[0], item)) last.Add(item);
            else runs.Add([item]);
        return runs;
    }

    /// <summary>Keeps the last two rows of each kind, so that a long run shows what happened once and what it keeps repeating.</summary>
    private sealed class LatestRows
    {
        private const int RowsPerKind = 2;

        private readonly Dictionary<object, Queue<(int Number, Action<DiagramBuilder> Draw)>> _byKind = [];
        private int _count;

        public void Add(object kind, Action<DiagramBuilder> draw)
        {
            if (!_byKind.TryGetValue(kind, out var rows)) _byKind[kind] = rows = new();
            rows.Enqueue((_count++, draw));
            if (rows.Count > RowsPerKind) rows.Dequeue();
        }

        public void DrawIn(DiagramBuilder diagram)
        {
            var kept = _byKind.Values.SelectMany(rows => rows).OrderBy(row => row.Number).ToList();
            if (kept.Count < _count) diagram.Note(NoteKind.Remark, "only the last two events of each kind follow");
            foreach (var row in kept) row.Draw(diagram);
        }
    }
}
