using System.Diagnostics;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.TestKit.Scenarios;
using AkkaPaxos.TestKit.Simulation;
using static AkkaPaxos.TestKit.Exploration.ExplorationResult;

namespace AkkaPaxos.TestKit.Exploration;

/// <summary>
/// Tries, breadth-first, everything that may happen to a cluster of Multi-Paxos after a scenario's commands, also while its members change.
/// </summary>
/// <remarks>
/// A state consists of the states of all roles, and of all messages that they have ever sent. So a message may arrive at any time after it
/// was sent, more than once, or never, without a budget. The explorer keeps the states small, but leaves out nothing that could break an
/// invariant:
/// <list type="bullet">
/// <item>Time does not move. The exploration itself chooses who leads: it delivers no heartbeats, polls and hand-overs.</item>
/// <item>A node only votes if the scenario has addressed neither its leader nor its replica. The messages to such a replica are checked as
/// they are sent.</item>
/// <item>An acceptor's promises and votes matter only to the role that counts them, or where the acceptor refuses a later message. So
/// acceptors are asked at the last moment: when a scout or commander gets the answers of a quorum. Before that, each acceptor may get any
/// of the messages that it would refuse afterwards.</item>
/// <item>A refusal only makes a leader give up. The same states follow if the leader's messages just have no effect any more. So no refusal
/// is delivered.</item>
/// </list>
/// </remarks>
internal sealed class ClusterExplorer
{
    // An action is a number. Its upper bits have the kind of step, and its lower bits (Number) a message, a node, or a row of messages.
    private const int ReadsNext = 1 << 24, Restarted = 2 << 24, Elected = 3 << 24, Row = 4 << 24, Number = (1 << 24) - 1;

    private readonly ExplorationSettings _settings;
    private readonly MultiPaxosProtocol _protocol;
    private readonly CounterexampleWriter _writer;
    private readonly NodeMessages _messages = new();
    private readonly ClusterSteps _steps;
    private readonly ClusterChecks _checks;
    private readonly StateStore _states = new();
    private readonly HashSet<int> _past = []; // messages that were delivered or lost before the exploration starts
    private readonly List<int> _requests = []; // messages from clients that wait at the start: each arrives once
    private readonly List<int> _localAtStart = []; // local messages that wait at the start
    private readonly int[] _leadMessages; // for each node the message that makes its leader begin; -1: the node only votes
    private readonly List<int[]> _rows = []; // rows of messages that are delivered one after the other
    private readonly Dictionary<string, int> _knownRows = [];
    private readonly bool _hidesHeartbeats;
    private long _stepsTaken;
    private (int From, int Action, string What)? _found;

    // Behind the places of ClusterSteps a state has the requests that wait, as bits, the crashes left, and each leader's retries left.
    private int RequestsAt => _steps.Length;

    private int CrashesAt => _steps.Length + 1;

    private int RetriesAt => _steps.Length + 2;

    private ClusterExplorer(ScenarioFile file, ExplorationSettings settings, MultiPaxosProtocol protocol)
    {
        (_settings, _protocol, _writer) = (settings, protocol, new CounterexampleWriter(file, ScenarioRun.Of));
        if (file.Lines.FirstOrDefault(l => !CanFollow(l.Statement)) is { } line)
            throw new ScenarioException(file.Name, line.Number, 1,
                $"\"{line.Text.Trim()}\", commands that advance time or stop a node cannot precede a multipaxos exploration");
        List<NodeMessage> told = [];
        var run = ScenarioRun.Followed(file, what => Follow(what, told));
        if (run.Problems.FirstOrDefault(p => !p.IsOutput) is { } problem)
            throw new ScenarioException(file.Name, problem.Line, 1, problem.Text);
        _hidesHeartbeats = run.HidesHeartbeats;
        List<NodeMessage> waiting = [.. run.Waiting.Select(Of)];
        var proposed = told.Concat(waiting).Select(m => m.Message).OfType<Accept>().Select(a => a.PValue)
            .ToLookup(p => (p.Slot, p.Ballot), p => p.Value);
        told = [.. told.Select(m => Whole(m, proposed))];
        waiting = [.. waiting.Select(m => Whole(m, proposed))];
        var active = told.Where(m => m.Message is Lead)
            .Concat(told.Concat(waiting).Where(m => m.From.EndsWith("/client", StringComparison.Ordinal)))
            .Select(m => Declarations.Number(m.Role.Split('/')[0]) - 1).ToHashSet();
        _steps = new ClusterSteps(protocol, _messages, active);
        _checks = new ClusterChecks(protocol.Founding, _steps.Tables);
        _leadMessages = [.. Enumerable.Range(1, _steps.Nodes)
            .Select(n => active.Contains(n - 1) ? _messages.Of(new NodeMessage("", $"n{n}/leader", Lead.InsteadOfAnybody)) : -1)];
        Start(told, waiting);
    }

    /// <summary>Explores what may happen after a scenario's commands.</summary>
    /// <exception cref="ScenarioException">The scenario cannot be explored.</exception>
    public static ExplorationResult Explore(ScenarioFile file, ExplorationSettings settings, MultiPaxosProtocol protocol) =>
        new ClusterExplorer(file, settings, protocol).Run();

    // ---- where it starts ----

    /// <summary>Whether an exploration can start after this statement.</summary>
    public static bool CanFollow(Statement statement) =>
        statement is not (Advance or Delay or Fire or Tell or Send or SyncDeclaration or ActOnNodes { Action: not NodeAction.Elect });

    private static void Follow(SimulationEvent what, List<NodeMessage> told)
    {
        switch (what)
        {
            case MessageDelivered { Message: { ToRole: not "client" } m }: told.Add(Of(m)); break;
            case ToldDirectly { Message: Lead } m: told.Add(new NodeMessage("", $"{m.Node}/{m.Role}", m.Message)); break;
        }
    }

    private static NodeMessage Of(MessageInFlight m) =>
        new(m.Sender.Length == 0 ? "" : $"{m.From}/{m.Sender}", $"{m.To}/{m.ToRole}", m.Message);

    // In an exploration every decision has its value (see NodeRoleTable), so those of the scenario get theirs.
    private static NodeMessage Whole(NodeMessage message, ILookup<(long, Ballot), Value> proposed) =>
        message.Message is Decision { Value: null } d
            ? message with { Message = d with { Value = proposed[(d.Slot, d.Ballot)].First() } } : message;

    // Gives the roles of the tables the messages that those of the scenario got.
    private void Start(List<NodeMessage> told, List<NodeMessage> waiting)
    {
        var state = new ushort[RetriesAt + _steps.Nodes];
        _steps.Begin(state);
        foreach (var message in told.Select(_messages.Of)) _steps.DeliverAlone(state, message);
        HashSet<int> left = [.. waiting.Select(_messages.Of)];
        for (var i = 0; i < _steps.Tables.Count; i++) _past.UnionWith(_steps.Tables[i][state[i]].Sent.Where(m => !left.Contains(m)));
        foreach (var message in waiting.Where(m => m.IsLocal).Select(_messages.Of)) _steps.Tell(state, message, _localAtStart);
        _requests.AddRange(left.Where(m => _messages[m].From.EndsWith("/client", StringComparison.Ordinal) && _steps.ReceiverOf(m) >= 0));
        _steps.Forget(state);
        state[RequestsAt] = checked((ushort)((1 << _requests.Count) - 1));
        state[CrashesAt] = checked((ushort)(_settings.Crashes ?? 0));
        for (var node = 0; node < _steps.Nodes; node++)
            state[RetriesAt + node] = _leadMessages[node] < 0 ? (ushort)0 : checked((ushort)_settings.Retries);
        _states.Add(state, -1, 0);
    }

    // ---- breadth-first ----

    private ExplorationResult Run()
    {
        var clock = Stopwatch.StartNew();
        var next = 0;
        for (; next < _states.Count && _found is null; next++)
        {
            if (_settings.IsExhausted(clock.Elapsed, _states.Count)) break;
            Expand(next);
        }
        var asked = _steps.Tables.Sum(t => t.Asked);
        var bounds = $"{Counted(_requests.Count, "pending request")} ({Counted(_leadMessages.Count(m => m >= 0), "active node")} of "
            + $"{_steps.Nodes}, any losses and duplicates, {Counted(_settings.Crashes ?? 0, "crash", "crashes")}, "
            + $"{Counted(_settings.Retries, "retry", "retries")} per leader)";
        if (_found is not { } found)
            return new ExplorationResult(_states.Count, _stepsTaken, asked, next == _states.Count) { Bounds = bounds };
        var commands = Path(found.From, found.Action);
        var (text, drawing) = _writer.Write(found.What, commands, End);
        return new ExplorationResult(_states.Count, _stepsTaken, asked, false, found.What, text, drawing)
        {
            Bounds = bounds,
            Commands = commands,
        };
    }

    private void Expand(int number)
    {
        var state = _states[number].ToArray();
        for (var role = 0; role < _steps.Tables.Count; role++)
            foreach (var message in _steps.Tables[role][state[role]].Sent)
            {
                var to = _steps.ReceiverOf(message);
                if (to < 0 || _past.Contains(message) || _messages[message].IsForChild) continue;
                var step = _steps.Tables[to].Deliver(state[to], message);
                // Asking an acceptor at the last moment is sound only if no request makes it fail or break its promise.
                if (to % ClusterSteps.RolesOfNode == ClusterSteps.Acceptor ? step.Violation is not null : !IsIdle(step, state[to]))
                    Step(number, state, [message]);
            }
        for (var i = 0; i < _requests.Count; i++)
            if ((state[RequestsAt] & (1 << i)) != 0) Step(number, With(state, RequestsAt, -(1 << i)), [_requests[i]]);
        for (var node = 0; node < _steps.Nodes; node++)
        {
            var leader = node * ClusterSteps.RolesOfNode + ClusterSteps.Leader;
            foreach (var child in _steps.Tables[leader].ChildrenIn(state[leader])) Complete(number, state, state, leader, child, 0, []);
            if (_steps.NextRead(state, node) >= 0) Step(number, state, ReadsNext | node);
            if (state[CrashesAt] > 0) Step(number, With(state, CrashesAt, -1), Restarted | node);
            if (state[RetriesAt + node] > 0 && !IsIdle(_steps.Tables[leader].Deliver(state[leader], _leadMessages[node]), state[leader]))
                Step(number, With(state, RetriesAt + node, -1), Elected | node);
        }
    }

    private static ushort[] With(ushort[] state, int at, int change)
    {
        var copy = (ushort[])state.Clone();
        copy[at] = (ushort)(copy[at] + change);
        return copy;
    }

    private static bool IsIdle(NodeRoleStep step, ushort before) => step.Next == before && step.Local.Length == 0 && step.Violation is null;

    // Gives a scout or commander answers until it does something. Only the last answer matters, not the order of those before. So each set
    // of acceptors answers in one order only.
    private void Complete(int number, ushort[] start, ushort[] state, int leader, string child, int from, int[] messages)
    {
        for (var node = 0; node < _steps.Nodes; node++)
            foreach (var (answered, way) in Answers(state, leader, child, node * ClusterSteps.RolesOfNode))
            {
                var table = _steps.Tables[leader];
                var step = table.Deliver(answered[leader], way[^1]);
                if (IsIdle(step, answered[leader])) continue;
                if (table[step.Next].Sent.Length > table[answered[leader]].Sent.Length
                    || step.Local.Length > 0 || step.Violation is not null)
                {
                    Step(number, start, [.. messages, .. way]);
                    continue;
                }
                if (node < from) continue;
                answered[leader] = step.Next;
                Complete(number, start, answered, leader, child, node + 1, [.. messages, .. way]);
            }
    }

    // The ways in which an acceptor may come to answer. Either it has answered already, or it is asked now. Before that it may get some of
    // the messages of lower ballots, which it would refuse from then on.
    private IEnumerable<(ushort[] State, int[] Messages)> Answers(ushort[] state, int leader, string child, int acceptor)
    {
        var table = _steps.Tables[acceptor];
        foreach (var answer in table[state[acceptor]].Sent)
            if (_messages[answer].To == child && !_past.Contains(answer))
            {
                yield return ((ushort[])state.Clone(), [answer]);
                yield break;
            }
        var request = Array.Find(_steps.Tables[leader][state[leader]].Sent,
            m => _messages[m].From == child && _steps.ReceiverOf(m) == acceptor && !_past.Contains(m));
        if (request == 0 || IsIdle(table.Deliver(state[acceptor], request), state[acceptor])) yield break;
        List<int> lower = [];
        for (var role = ClusterSteps.Leader; role < _steps.Tables.Count; role += ClusterSteps.RolesOfNode)
            lower.AddRange(_steps.Tables[role][state[role]].Sent.Where(m => _steps.ReceiverOf(m) == acceptor && !_past.Contains(m)
                && _messages[m].Ballot < _messages[request].Ballot
                && table[table.Deliver(state[acceptor], m).Next].Actor != table[state[acceptor]].Actor));
        lower.Sort((a, b) => _messages[a].Ballot.CompareTo(_messages[b].Ballot));
        for (var some = 0; some < 1 << lower.Count; some++)
        {
            var (next, way) = ((ushort[])state.Clone(), new List<int>());
            way.AddRange(lower.Where((_, i) => (some & (1 << i)) != 0));
            way.Add(request);
            string? wrong = null;
            foreach (var message in way) wrong ??= _steps.Deliver(next, message);
            var answer = Array.Find(table[next[acceptor]].Sent, m => _messages[m].To == child);
            if (answer > 0 || wrong is not null) yield return (next, [.. way, answer]);
        }
    }

    private void Step(int number, ushort[] state, int[] messages)
    {
        if (messages.Length == 1)
        {
            Step(number, state, messages[0]);
            return;
        }
        var key = string.Join(',', messages);
        if (!_knownRows.TryGetValue(key, out var row))
        {
            _knownRows.Add(key, row = _rows.Count);
            _rows.Add(messages);
        }
        Step(number, state, Row | row);
    }

    private void Step(int number, ushort[] state, int action)
    {
        var next = (ushort[])state.Clone();
        var wrong = Do(next, action, null);
        _stepsTaken++;
        wrong ??= _checks.Wrong(state.AsSpan(0, _steps.Tables.Count), next.AsSpan(0, _steps.Tables.Count));
        if (wrong is not null) _found ??= (number, action, wrong);
        _steps.Forget(next);
        _states.Add(next, number, action);
    }

    private string? Do(Span<ushort> state, int action, List<int>? read)
    {
        var number = action & Number;
        switch (action & ~Number)
        {
            case ReadsNext: return _steps.Read(state, number, read);
            case Restarted: return _steps.Restart(state, number);
            case Elected: return _steps.Deliver(state, _leadMessages[number]);
            case Row:
                string? wrong = null;
                foreach (var message in _rows[number]) wrong ??= _steps.Deliver(state, message, read);
                return wrong;
            default: return _steps.Deliver(state, number, read);
        }
    }

    // ---- the way there, as commands ----

    private List<string> Path(int from, int action)
    {
        List<(int State, int Action)> way = [(from, action)];
        for (var at = from; _states.Origin(at) is { Parent: >= 0 } origin; at = origin.Parent) way.Add(origin);
        way.Reverse();
        List<(string? Command, int Message)> steps = [.. _localAtStart.Select(m => ((string?)null, m))];
        foreach (var (state, step) in way)
        {
            List<int> read = [];
            Do(_states[state].ToArray(), step, read);
            steps.AddRange((step & ~Number) switch
            {
                Restarted => [($"crash n{1 + (step & Number)}", -1), ($"restart n{1 + (step & Number)}", -1)],
                Elected => [($"elect l{1 + (step & Number)}", -1)],
                _ => read.Select(m => ((string?)null, m)),
            });
        }
        Replay(way.Select(step => step.Action));
        List<string> commands = _hidesHeartbeats ? ["show heartbeats"] : []; // the path decides when each message arrives
        for (var i = 0; i < steps.Count; i++)
        {
            if (steps[i].Command is { } command) commands.Add(command);
            else
            {
                var selector = Selector(commands, steps[i].Message);
                if (steps.Skip(i + 1).Any(s => s.Message == steps[i].Message)) commands.Add($"duplicate {selector}");
                commands.Add($"deliver {selector}");
            }
        }
        return commands;
    }

    private void Replay(IEnumerable<int> actions)
    {
        foreach (var table in _steps.Tables) table.BeginReplay();
        var (state, checks) = (_states[0].ToArray(), new ClusterChecks(_protocol.Founding, _steps.Tables));
        foreach (var action in actions)
        {
            var before = state[.._steps.Tables.Count];
            if ((Do(state, action, null) ?? checks.Wrong(before, state.AsSpan(0, before.Length))) is not null) return;
            _steps.Forget(state);
        }
        throw new UnrepeatableException("a role");
    }

    // Selects a message as it waits in the scenario's run: there a decision may lack the value that it has here.
    private string Selector(IReadOnlyList<string> before, int message)
    {
        var wanted = _messages[message];
        var found = _writer.Run(before).Waiting.FirstOrDefault(m => Of(m) is var one
            && one.From == wanted.From && one.To == wanted.To && IsSame(one.Message, wanted.Message))
            ?? throw new InvalidOperationException(
                $"after {string.Join("; ", before)} no message matches {wanted.From} -> {wanted.To} {_protocol.Label(wanted.Message)}");
        var label = _protocol.Label(found.Message);
        var (from, to) = (_protocol.Line(found.From, found.FromRole, label.Name), _protocol.Line(found.To, found.ToRole, label.Name));
        return $"first {from} -> {to} {label}";
    }

    private bool IsSame(object waiting, object wanted) =>
        waiting is Decision { Value: null } a && wanted is Decision b ? a.Slot == b.Slot && a.Ballot == b.Ballot
        : waiting.GetType() == wanted.GetType() && StateText.Of(waiting) == StateText.Of(wanted);

    private IEnumerable<string> End(ScenarioRun run)
    {
        for (var slot = 1; slot <= 2 * _protocol.Founding.Window + 1; slot++)
        {
            var values = run.ChoicesIn(slot).Select(c => c.Value).Distinct().Where(v => !v.Contains(' '))
                .Order(StringComparer.Ordinal).ToList();
            if (values.Count > 0) yield return $"expect slot {slot} chosen {string.Join(" and ", values)}";
        }
        var shown = _protocol.Participants.Where(p =>
            p.Role is "acceptor" || (p.Role is "replica" && _leadMessages[Declarations.Number(p.Name) - 1] >= 0));
        yield return $"state {string.Join(' ', shown.Select(p => p.Name))}";
    }
}
