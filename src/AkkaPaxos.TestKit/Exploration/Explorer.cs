using System.Diagnostics;
using AkkaPaxos.Synod;
using AkkaPaxos.TestKit.Scenarios;
using static AkkaPaxos.TestKit.Exploration.ExplorationResult;

namespace AkkaPaxos.TestKit.Exploration;

/// <summary>
/// Tries, breadth-first, everything that may happen after a scenario's commands: messages in every order, and up to a budget lost messages
/// and crashed nodes. It explores single-decree Paxos, its variants and the wrong designs itself, and leaves Multi-Paxos to
/// <see cref="ClusterExplorer"/>.
/// </summary>
/// <remarks>
/// A state consists of the states of all proposers and acceptors, the messages that wait, all votes so far, and the budgets. The explorer
/// keeps the states small, but leaves out nothing that could be seen:
/// <list type="bullet">
/// <item>Clients and learners tell proposers and acceptors nothing as long as no timer fires. Their own outcomes depend only on the
/// messages to them. So learners have a search of their own (<see cref="ListenerSearch"/>), and clients none.</item>
/// <item>A message that never arrives is lost, so the loss of a message is no step. A crash for good is the loss of all messages that would
/// still come. Both count only where nothing else waits any more: there the explorer checks whether a value can still be chosen.</item>
/// <item>A message that would neither change a state nor cause another message is not delivered. The state without it can do nothing that
/// this one cannot.</item>
/// </list>
/// One case is left out: a node that was down for a time has lost more messages than the budget allows. Whether a value can still be chosen
/// then is not checked.
/// </remarks>
internal sealed class Explorer
{
    // An action is a number. Its upper bits have the kind of step, and its lower bits a role; without a kind it is a message to deliver.
    private const int Restarted = 1 << 16, Elected = 2 << 16;
    private const ushort Down = ushort.MaxValue; // the state of a role that is down

    private readonly ScenarioFile _file;
    private readonly MessageNumbers _messages = new();
    private readonly ExplorationStart _start;
    private readonly SynodProtocol _protocol;
    private readonly CounterexampleWriter _writer;
    private readonly RoleTable[] _roles; // the proposers, then the acceptors
    private readonly int _proposers; // the number of proposers
    private readonly Dictionary<string, int> _placeOf; // the place of each role in _roles
    private readonly HashSet<string> _learners;
    private readonly VoteCounts _votes;
    private readonly ListenerSearch _listeners;
    private readonly StuckCheck _stuck;
    private readonly ushort[] _leadMessages; // for each proposer the message that tells it to begin
    private readonly Dictionary<string, Found?> _stuckRuns = []; // for states that look stuck: the violation that a run showed, or null
    private readonly List<ushort> _pending = []; // the waiting messages that would have an effect in the state that is expanded

    // The current search.
    private ExplorationSettings _settings;
    private StateStore _states = new();
    private long _steps;
    private Found? _shortest; // the violation with the fewest steps

    /// <summary>A violation, and the way to it.</summary>
    /// <param name="Length">The number of steps to it.</param>
    /// <param name="What">The violation in words.</param>
    /// <param name="State">The state before the last steps.</param>
    /// <param name="Last">The last steps, as commands.</param>
    /// <param name="ToLearners">The messages that these steps deliver to learners.</param>
    private sealed record Found(int Length, string What, int State, IReadOnlyList<string> Last, IReadOnlyList<ushort>? ToLearners = null);

    internal Explorer(ScenarioFile file, ExplorationSettings settings)
    {
        (_file, _settings) = (file, settings);
        var (protocol, declared) = ScenarioRun.Declared(file, settings.Doubles);
        var synod = (SynodProtocol)protocol;
        _start = new ExplorationStart(file, synod, declared, _messages);
        _protocol = synod;
        _writer = new CounterexampleWriter(file, f => ScenarioRun.With(f, settings.Doubles));
        _roles = [.. synod.Participants.Where(p => p.Role is "proposer" or "acceptor").Select(p => _start.Tables[p.Name])];
        _proposers = _roles.Count(r => r.Who.Role == "proposer");
        _placeOf = _roles.Select((r, i) => (r.Who.Name, i)).ToDictionary(r => r.Name, r => r.i);
        var learners = synod.Participants.Where(p => p.Role == "learner" && _start.States.ContainsKey(p.Name))
            .Select(p => (_start.Tables[p.Name], _start.States[p.Name])).ToList();
        _learners = [.. learners.Select(l => l.Item1.Who.Name)];
        _listeners = new ListenerSearch(learners, _messages);
        _votes = new VoteCounts(synod.Acceptors, synod.HasPromises, _start.Proposed.Select(p => p.Value).ToHashSet(), synod.Rules);
        _stuck = new StuckCheck(_roles, _proposers, _placeOf, _messages, _votes,
            [.. _start.Proposed.Select(p => (p.Client, p.Value)).Distinct()]);
        _leadMessages = [.. _roles.Take(_proposers).Select(r => _start.Lead(r.Who.Name))];
    }

    /// <summary>
    /// Explores what may happen after a scenario's commands, in single-decree Paxos, a wrong design of it, or Multi-Paxos.
    /// </summary>
    /// <exception cref="ScenarioException">The scenario cannot be explored.</exception>
    public static ExplorationResult Explore(ScenarioFile file, ExplorationSettings? settings = null)
    {
        settings ??= new ExplorationSettings();
        if (file.Lines.All(l => l.Statement is Declaration or Heartbeats)) file = new ScenarioDraft(file).File;
        var protocol = ScenarioRun.Declared(file, settings.Doubles).Protocol;
        if (WhyUnsupported(protocol) is { } reason) throw new ScenarioException(file.Name, 1, 1, reason);
        try
        {
            return protocol is MultiPaxosProtocol cluster
                ? ClusterExplorer.Explore(file, settings, cluster) : new Explorer(file, settings).Run(settings);
        }
        catch (UnrepeatableException e)
        {
            throw new ScenarioException(file.Name, 1, 1, $"the explorer cannot check these roles: {e.Message}");
        }
    }

    /// <summary>Why the roles of a scenario cannot be explored; null if they can.</summary>
    internal static string? WhyUnsupported(Protocol protocol)
    {
        if (protocol is not MultiPaxosProtocol { Variant: var variant }) return null;
        static bool IsOwn(Type type) => type.IsBuiltIn() || type.Assembly == typeof(Explorer).Assembly; // the latter has the mutants
        var role = !IsOwn(variant.Classes["replica"]) ? "replica" : variant.AddedRoles.FirstOrDefault()
            ?? variant.Classes.FirstOrDefault(c => c.Key is not ("acceptor" or "leader") && !IsOwn(c.Value)).Key;
        var what = role is not null ? $"a custom {role} role"
            : variant.Checker is not null || variant.Exempt.Count > 0 ? "custom invariants" : null;
        return what is null ? null
            : $"the search of states does not support this variant, which has {what}; use --depth instead of budgets, or ViolationSearch";
    }

    /// <summary>Whether an exploration can start after a statement.</summary>
    internal static bool CanFollow(Protocol protocol, Statement statement) =>
        protocol is MultiPaxosProtocol ? ClusterExplorer.CanFollow(statement) : ExplorationStart.CanObey(statement);

    /// <summary>Tries random runs, and reports their number in place of the number of states. All roles must be up.</summary>
    internal ExplorationResult Sample(ExplorationSettings settings, int runs)
    {
        var clock = Stopwatch.StartNew();
        var random = new RandomRuns(_roles, _placeOf, _leadMessages, _messages, _votes, _start);
        var found = random.Find(settings, runs, () => settings.IsExhausted(clock.Elapsed, 0));
        Replay((found?.Moves ?? []).Select(move => move.Kind == MoveKind.Restart ? Restarted | move.Role : move.Message));
        return new ExplorationResult(random.Count, 0, 0, false, found?.Violation)
        {
            Bounds = Bounds(settings, "any losses"),
            Commands = [.. (found?.Moves ?? []).SelectMany(IEnumerable<string> (move) => move.Kind switch
            {
                MoveKind.Deliver => [$"deliver first {Selector(move.Message)}"],
                MoveKind.Elect => [$"elect {_roles[move.Role].Who.Name}"],
                _ => [$"crash {_roles[move.Role].Who.Name}", $"restart {_roles[move.Role].Who.Name}"],
            })],
        };
    }

    private string Bounds(ExplorationSettings settings, string losses) =>
        $"{Counted(_start.Proposed.Count, "request")} ({Counted(_proposers, "proposer")}, {losses}, "
        + $"{Counted(settings.Crashes ?? 1, "crash", "crashes")}, {Counted(settings.Retries, "retry", "retries")} per proposer)";

    // ---- a state's encoding: roles' states, retries left, crashes left, votes (4), and the messages that wait, in order ----

    private int RetriesAt => _roles.Length;

    private int CrashesAt => _roles.Length + _proposers;

    private int VotesAt => CrashesAt + 1;

    private int WaitingAt => VotesAt + 4;

    private ulong VotesOf(ReadOnlySpan<ushort> state) =>
        state[VotesAt] | ((ulong)state[VotesAt + 1] << 16) | ((ulong)state[VotesAt + 2] << 32) | ((ulong)state[VotesAt + 3] << 48);

    /// <summary>Searches breadth-first. The roles' tables are kept from one search to the next.</summary>
    internal ExplorationResult Run(ExplorationSettings settings)
    {
        (_settings, _states, _steps, _shortest) = (settings, new StateStore(), 0, null);
        var clock = Stopwatch.StartNew();
        Initial();
        var (next, depth, layer) = (0, 0, _states.Count);
        var isComplete = true;
        for (; next < _states.Count; next++)
        {
            if (next == layer) (depth, layer) = (depth + 1, _states.Count);
            if (_shortest is not null && depth >= _shortest.Length) break;
            if ((next & 15) == 0 && _settings.IsExhausted(clock.Elapsed, _states.Count))
            {
                isComplete = false;
                break;
            }
            Expand(next, depth);
        }
        var asked = _start.Tables.Values.Sum(t => t.Asked);
        var bounds = Bounds(settings, Counted(settings.Drops, "drop"));
        if (_shortest is null) return new ExplorationResult(_states.Count, _steps, asked, isComplete) { Bounds = bounds };
        Replay([.. Origins(_shortest.State).Reverse().Select(origin => origin.Action), .. _shortest.ToLearners ?? []]);
        List<string> commands = [.. Path(_shortest.State), .. _shortest.Last];
        var (text, drawing) = _writer.Write(_shortest.What, commands, End);
        return new ExplorationResult(_states.Count, _steps, asked, false, _shortest.What, text, drawing)
        {
            Bounds = bounds,
            Commands = commands,
        };
    }

    private void Initial()
    {
        var state = new ushort[WaitingAt];
        for (var i = 0; i < _roles.Length; i++) state[i] = _start.States.TryGetValue(_roles[i].Who.Name, out var s) ? s : Down;
        for (var i = 0; i < _proposers; i++) state[RetriesAt + i] = checked((ushort)_settings.Retries);
        state[CrashesAt] = checked((ushort)(_settings.Crashes ?? 1));
        ushort[] waiting = [.. _start.Waiting.Where(IsKept).Order()];
        var votes = _votes.With(0, _start.Sent.Select(m => _messages[m]));
        SetVotes(state, votes);
        state = [.. state, .. waiting];
        _states.Add(state, -1, 0);
        if (_start.Violation is { } violation) _shortest = new Found(0, violation, 0, []);
        else Check(0, 0, votes);
    }

    private bool IsKept(ushort message) => _placeOf.ContainsKey(_messages[message].To) || _learners.Contains(_messages[message].To);

    private void Expand(int number, int depth)
    {
        var state = _states[number].ToArray();
        var effective = 0;
        for (var i = WaitingAt; i < state.Length; i++)
        {
            var message = state[i];
            if (!_placeOf.TryGetValue(_messages[message].To, out var role) || state[role] == Down) continue;
            var step = _roles[role].Deliver(state[role], message);
            if (step.IsIdle(state[role])) continue;
            _pending.Add(message);
            effective++;
            if (i == WaitingAt || state[i - 1] != message) Take(number, depth, state, role, step, i, message);
        }
        if (_votes.Count(VotesOf(state)).Chosen.Count == 0) CheckStuck(number, depth, state);
        _pending.Clear();

        if (state[CrashesAt] > 0)
            for (var role = 0; role < _roles.Length; role++)
            {
                if (state[role] == Down) continue;
                var step = _roles[role].Restart(state[role]);
                if (step.IsIdle(state[role])) continue; // a crash that changes nothing would waste the budget
                Take(number, depth, With(state, CrashesAt, -1), role, step, -1, Restarted | role);
            }
        for (var role = 0; role < _proposers; role++)
        {
            if (state[RetriesAt + role] == 0 || state[role] == Down) continue;
            var step = _roles[role].Deliver(state[role], _leadMessages[role]);
            if (!step.IsIdle(state[role])) Take(number, depth, With(state, RetriesAt + role, -1), role, step, -1, Elected | role);
        }
    }

    private static ushort[] With(ushort[] state, int at, int change)
    {
        var copy = (ushort[])state.Clone();
        copy[at] = (ushort)(copy[at] + change);
        return copy;
    }

    private void Take(int from, int depth, ushort[] state, int role, RoleStep step, int delivered, int action)
    {
        _steps++;
        var kept = 0;
        foreach (var sent in step.Sent)
            if (IsKept(sent)) kept++;
        var next = new ushort[state.Length + kept - (delivered >= 0 ? 1 : 0)];
        Array.Copy(state, next, WaitingAt);
        next[role] = step.Next;
        var at = WaitingAt;
        for (var i = WaitingAt; i < state.Length; i++)
            if (i != delivered) next[at++] = state[i];
        if (kept > 0)
        {
            foreach (var sent in step.Sent)
                if (IsKept(sent)) next[at++] = sent;
            Array.Sort(next, WaitingAt, next.Length - WaitingAt);
        }
        var before = VotesOf(state);
        var votes = step.Sent.Count == 0 ? before : _votes.With(before, step.Sent.Select(m => _messages[m]));
        if (votes != before) SetVotes(next, votes);
        if (!_states.Add(next, from, action)) return;

        if ((step.Violation ?? WronglyTold(role, step, votes)) is { } violation)
            Report(new Found(depth + 1, violation, _states.Count - 1, []));
        else if (votes != before || kept > 0) Check(_states.Count - 1, depth + 1, votes);
    }

    // Where there are no learners, a proposer tells the clients the chosen value.
    private string? WronglyTold(int role, RoleStep step, ulong votes)
    {
        if (_learners.Count > 0) return null;
        foreach (var sent in step.Sent)
            if (_messages[sent].Message is Response told && _votes.Count(votes).Chosen.All(c => c.Value != told.Value))
                return $"{_roles[role].Who.Name} reports {told.Value} to clients, but it is not chosen";
        return null;
    }

    private void SetVotes(ushort[] state, ulong votes)
    {
        for (var i = 0; i < 4; i++) state[VotesAt + i] = (ushort)(votes >> (16 * i));
    }

    private void Report(Found found)
    {
        if (_shortest is null || found.Length < _shortest.Length) _shortest = found;
    }

    // ---- what must hold ----

    private void Check(int number, int depth, ulong votes)
    {
        var count = _votes.Count(votes);
        if (count.Violation is { } violation)
        {
            Report(new Found(depth, violation, number, []));
            return;
        }
        var state = _states[number];
        Span<ushort> waiting = stackalloc ushort[state.Length - WaitingAt];
        var length = 0;
        foreach (var message in state[WaitingAt..])
            if (_learners.Contains(_messages[message].To)) waiting[length++] = message;
        foreach (var outcome in _listeners.Of(waiting[..length]))
        {
            var wrong = outcome.Failure
                ?? (count.Chosen.Contains(outcome.Learned!) ? null : $"{outcome.Who} learns {outcome.Learned}, which is not chosen");
            if (wrong is not null) Report(new(depth + outcome.Path.Count, wrong, number, [.. outcome.Path.Select(Deliver)], outcome.Path));
        }
    }

    // Checks whether no value can be chosen if all messages that would still have an effect are lost. Some roles may crash for good, but a
    // majority of acceptors and a proposer stay up.
    private void CheckStuck(int number, int depth, ushort[] state)
    {
        foreach (var down in _stuck.Crashes(state, state[CrashesAt]))
        {
            var lost = 0;
            foreach (var message in _pending)
                if (!down.Contains(_placeOf[_messages[message].To])) lost++;
            if (lost > _settings.Drops || _shortest?.Length <= depth + lost + down.Count) continue;
            var gone = (ushort[])state.Clone();
            foreach (var role in down) gone[role] = Down;
            if (!_stuck.IsStuck(gone.AsSpan(0, _roles.Length), VotesOf(state))) continue;
            List<string> last =
            [
                .. _pending.Where(m => !down.Contains(_placeOf[_messages[m].To])).Select(Drop),
                .. down.Select(role => $"crash {_roles[role].Who.Name}"),
                "run until quiet",
            ];
            var key = $"{string.Join(',', gone.Take(_roles.Length))}";
            if (!_stuckRuns.TryGetValue(key, out var found))
            {
                const string What =
                    "no value can ever be chosen, even with no further message loss and a majority of acceptors up";
                found = StaysUndecided([.. Path(number), .. last]) ? new Found(depth + lost + down.Count, What, number, last) : null;
                _stuckRuns.Add(key, found);
            }
            if (found is not null) Report(found with { Length = depth + lost + down.Count, State = number, Last = last });
        }
    }

    // Whether no value is chosen after these steps, nor in the 20 s of virtual time after them.
    private bool StaysUndecided(IReadOnlyList<string> steps)
    {
        List<string> all = [.. steps];
        for (var i = 0; i < 40; i++) all.AddRange(["advance 500ms", "run until quiet"]);
        var run = _writer.Run(all);
        return run.Choices.Count == 0 && run.Problems.All(p => p.IsOutput);
    }

    // ---- the way there, as commands ----

    private string Deliver(ushort message) => $"deliver {Selector(message)}";

    private string Drop(ushort message) => $"drop {Selector(message)}";

    private string Selector(ushort number)
    {
        var message = _messages[number];
        return $"{message.From} -> {message.To} {_protocol.Label(message.Message)}";
    }

    private IEnumerable<string> End(ScenarioRun run)
    {
        var chosen = run.Choices.Select(c => c.Value).Distinct().Order(StringComparer.Ordinal).ToList();
        yield return chosen.Count == 0 ? "expect no decision" : $"expect chosen {string.Join(" and ", chosen)}";
        yield return $"state {string.Join(' ', _protocol.Participants.Where(p => p.Role is "acceptor" or "learner").Select(p => p.Name))}";
    }

    private void Replay(IEnumerable<int> actions)
    {
        var inputs = actions.Select(action => action >= Elected ? _leadMessages[action - Elected] : action).ToLookup(
            action => action >= Restarted ? _roles[action - Restarted].Who.Name : _messages[(ushort)action].To,
            action => action >= Restarted ? null : (ushort?)action);
        foreach (var role in inputs) _start.Tables[role.Key].Replay(_start.States[role.Key], role);
    }

    // The steps that lead to a state, last first.
    private IEnumerable<(int Parent, int Action)> Origins(int state)
    {
        for (var at = state; _states.Origin(at) is { Parent: >= 0 } origin; at = origin.Parent) yield return origin;
    }

    private IEnumerable<string> Path(int state)
    {
        List<string> path = [];
        foreach (var origin in Origins(state))
        {
            var role = origin.Action & 0xffff;
            if (origin.Action >= Elected) path.Add($"elect {_roles[role].Who.Name}");
            else if (origin.Action >= Restarted) path.AddRange([$"restart {_roles[role].Who.Name}", $"crash {_roles[role].Who.Name}"]);
            else if (_states[origin.Parent][WaitingAt..].Count((ushort)origin.Action) > 1)
                path.Add($"deliver first {Selector((ushort)origin.Action)}");
            else path.Add(Deliver((ushort)origin.Action));
        }
        path.Reverse();
        return path;
    }
}
