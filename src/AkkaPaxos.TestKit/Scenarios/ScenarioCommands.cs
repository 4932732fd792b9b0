using System.Text.RegularExpressions;
using AkkaPaxos.TestKit.Diagrams;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Scenarios;

/// <summary>A command cannot be executed, which is fatal, or an expectation does not hold.</summary>
internal sealed class ScenarioFailure(string message, bool isFatal) : InvalidOperationException(message)
{
    public bool IsFatal { get; } = isFatal;
}

/// <summary>Executes a scenario's commands on its network.</summary>
internal sealed class ScenarioCommands(
    ScenarioFile file, Protocol protocol, SteppingNetwork network, ScenarioDrawing drawing, ScenarioFacts facts, Action deliverHeartbeats)
{
    public const int MaxMessages = 10_000; // in one command
    private const int MaxRounds = 50; // that one command reports

    /// <summary>Called during <c>run until quiet</c> whenever the messages of the previous round have arrived, and more follow.</summary>
    public Action? BetweenRounds { get; init; }

    /// <summary>Returns the command's output, or null if that is the drawing of its events.</summary>
    public IReadOnlyList<string>? Execute(ScenarioLine line)
    {
        switch (line.Statement)
        {
            case Propose s:
                facts.Record(new Fact(s.From, Fact.Proposes, s.Value, s.To));
                var replicas = protocol.Participants.Where(p => p.Role == "replica").Select(p => p.Node);
                if (s.To == Propose.ToAll) Cluster(line, s.To).Propose(network, Who(line, s.From), replicas, s.Value, s.Epoch);
                else protocol.Propose(network, Who(line, s.From), Who(line, s.To), s.Value, s.Epoch);
                break;
            case Tell s: Tell(line, s); break;
            case Send s:
                var receiver = Role(line, s.To);
                var request = Cluster(line, "send").Message(receiver.Role, s.Message);
                network.Send(Who(line, s.From).Node, receiver.Node, receiver.Role, request);
                break;
            case Heartbeats s: drawing.HidesHeartbeats = s.AreHidden; break;
            case ExpectViolation s: return Expect(Cluster(line, "violation"), s);
            case Ask s: protocol.Ask(network, Who(line, s.From), Who(line, s.To)); break;
            case ChangeMembers s: Reconfigure(line, s); break;
            case Handle s:
                foreach (var message in Selected(line, s.Selector))
                    if (s.Handling == Handling.Deliver) network.Deliver(message.Id);
                    else if (s.Handling == Handling.Drop) network.Drop(message.Id);
                    else network.Duplicate(message.Id);
                break;
            case Delay s:
                foreach (var message in Selected(line, s.Selector)) network.Delay(message.Id, s.By);
                return [$"later: {string.Join(", ", drawing.Groups(Selected(line, s.Selector)))}"];
            case ActOnNodes s: foreach (var name in s.Names) Act(line, s, Who(line, name)); break;
            case Partition s: Cut(line, s); break;
            case Heal:
                var nodes = network.Nodes;
                foreach (var a in nodes)
                    foreach (var b in nodes)
                        if (string.CompareOrdinal(a, b) < 0) network.Heal(a, b);
                drawing.Remark(NoteKind.Remark, "the network is whole again");
                break;
            case Fire s:
                Who(line, s.Name);
                network.Fire(FindTimer(network.Timers, s.Name, s.Timer));
                break;
            case Pause s: network.Pause(s.Time); break;
            case TimeOut s: network.TimeOut(FindTimer([.. network.TimersOf(Who(line, s.Name).Node)], s.Name, s.Timer)); break;
            case Sync s: foreach (var name in s.Names) network.Sync(Who(line, name).Node); break;
            case RunUntilServed: return [ProgressProbe.Run(Cluster(line, "served"), network, drawing)];
            case Advance s: Advance(s.By); break;
            case Note s: drawing.Remark(NoteKind.Remark, s.Text); break;
            case RunUntilQuiet:
                if (BetweenRounds is not null) DeliverInRounds(BetweenRounds);
                network.RunUntilQuiet(MaxMessages);
                break;
            case ShowWaiting:
                return network.InFlight.Count == 0 ? ["nothing"] : [.. drawing.Groups(network.InFlight)];
            case ShowState s: return [.. s.Names.Select(n => $"{n}: {State(line, n, protocol.ShownState)}".TrimEnd())];
            case ExpectChosen s: return Expect(s);
            case ExpectNoDecision s:
                var chosen = Chosen(s.Slot);
                return chosen.Count == 0 ? ["ok"]
                    : throw new ScenarioFailure($"expected no decision, but {string.Join(", ", chosen)}", false);
            case ExpectState s: return Expect(line, s);
            default: throw new InvalidOperationException($"{line.Statement.GetType().Name} cannot be run");
        }
        return null;
    }

    private long FindTimer(IReadOnlyList<PendingTimer> timers, string owner, string key) =>
        timers.FirstOrDefault(t => t.Key == key && Owner(t) == owner)?.Id ?? throw new ScenarioFailure(
            $"{owner} has no timer {key}; timers: {string.Join(", ", timers.Select(t => $"{Owner(t)} {t.Key}"))}", true);

    private MultiPaxosProtocol Cluster(ScenarioLine line, string word) =>
        protocol as MultiPaxosProtocol ?? throw file.ErrorAt(line, word, "requires protocol multipaxos");

    private Participant Role(ScenarioLine line, string name) =>
        Who(line, name) is { Role: not ("" or "client") } role ? role
        : throw file.ErrorAt(line, name, "expected a role of a node, such as r1");

    private void Tell(ScenarioLine line, Tell tell)
    {
        var (cluster, who) = (Cluster(line, "tell"), Role(line, tell.To));
        var message = cluster.Message(who.Role, tell.Message);
        drawing.Remark(NoteKind.Remark, $"{who.Name} is told {tell.Message}");
        foreach (var reply in network.Ask(who.Node, who.Role, message))
            drawing.Remark(NoteKind.Remark, $"{who.Name} replies {protocol.Label(reply)}");
    }

    private void Reconfigure(ScenarioLine line, ChangeMembers change)
    {
        var cluster = Cluster(line, "reconfigure");
        foreach (var node in change.Changes.SelectMany(c => c.Nodes))
            if (Who(line, node) is { Role.Length: > 0 }) throw file.ErrorAt(line, node, "expected a node");
        cluster.Reconfigure(network, Who(line, change.From), Who(line, change.To), change.Changes);
    }

    /// <summary>The role that has set a timer, as the scenario names it.</summary>
    public string Owner(PendingTimer timer) => protocol.Line(timer.Node, timer.Role, "").Name;

    private void Act(ScenarioLine line, ActOnNodes what, Participant who)
    {
        if (what.Action == NodeAction.Elect)
        {
            if (who.Role is not ("proposer" or "leader")) throw file.ErrorAt(line, who.Name, "expected a proposer or leader");
            drawing.Remark(NoteKind.Remark, $"{who.Name} is to lead");
            protocol.Elect(network, who);
            return;
        }
        if (!network.Nodes.Contains(who.Name))
            throw file.ErrorAt(line, who.Name, $"expected its node, {who.Node}: all roles of a node crash together");
        switch (what.Action)
        {
            case NodeAction.Crash: network.Crash(who.Node, what.KeepsAll ? int.MaxValue : 0); break;
            case NodeAction.Restart: network.Restart(who.Node); break;
            case NodeAction.LoseDisk: network.LoseDisk(who.Node); break;
        }
    }

    private void Cut(ScenarioLine line, Partition partition)
    {
        var sides = partition.Sides.Select(side => side.Select(n => Who(line, n).Node).Distinct().ToList()).ToList();
        var seen = new HashSet<string>();
        foreach (var node in sides.SelectMany(s => s))
            if (!seen.Add(node)) throw file.ErrorAt(line, node, "is on two sides");
        drawing.Remark(NoteKind.Remark, $"cut off: {string.Join(" | ", partition.Sides.Select(s => string.Join(' ', s)))}");
        for (var i = 0; i < sides.Count; i++)
            for (var j = i + 1; j < sides.Count; j++)
                foreach (var a in sides[i])
                    foreach (var b in sides[j])
                        network.Cut(a, b);
    }

    private Participant Who(ScenarioLine line, string name) =>
        protocol.Participants.FirstOrDefault(p => p.Name == name)
        ?? throw file.ErrorAt(line, name, $"expected one of {string.Join(", ", protocol.Participants.Select(p => p.Name))}");

    private List<MessageInFlight> Selected(ScenarioLine line, Selector selector)
    {
        foreach (var name in (selector.From ?? []).Concat(selector.To ?? [])) Who(line, name);
        var found = selector.Among(network.InFlight.Where(m => drawing.Arrow(m) is var (sender, receiver, label)
            && (selector.From?.Contains(sender.Name) ?? true)
            && (selector.To?.Contains(receiver.Name) ?? true)
            && (selector.Kind is null || selector.Kind == label.Name || selector.Kind == $"{label}")));
        if (found.Count > 0) return found;
        var waiting = string.Join("; ", drawing.Groups(network.InFlight));
        throw new ScenarioFailure(
            $"no pending message matches {selector}; {(waiting.Length > 0 ? $"pending: {waiting}" : "none is pending")}", true);
    }

    // The order is that of RunUntilQuiet: oldest first.
    private void DeliverInRounds(Action between)
    {
        for (var (round, delivered) = (0, 0); round < MaxRounds && delivered < MaxMessages; round++)
        {
            var due = network.InFlight.Where(m => m.NotBefore <= network.Now).ToList();
            if (due.Count == 0) return;
            if (round > 0 && !due.TrueForAll(drawing.IsHidden)) between();
            foreach (var message in due) network.Deliver(message.Id);
            delivered += due.Count;
        }
    }

    // Stops at every timer, so that a hidden heartbeat arrives before the timeout that it resets.
    private void Advance(TimeSpan by)
    {
        var end = network.Now + by;
        while (network.NextTimer is { } next && next < end)
        {
            network.Advance(next - network.Now);
            deliverHeartbeats();
        }
        network.Advance(end - network.Now);
    }

    private IReadOnlyList<string> Expect(ExpectChosen expected)
    {
        var chosen = Chosen(expected.Slot);
        var values = chosen.Select(c => c.Value).Distinct().Order(StringComparer.Ordinal);
        var happened = chosen.Count == 0 ? "there is no decision" : string.Join(", ", chosen);
        if (!values.SequenceEqual(expected.Values.Order(StringComparer.Ordinal)))
            throw new ScenarioFailure($"expected {string.Join(" and ", expected.Values)} to be chosen, but {happened}", false);
        if (expected.Ballot is { } ballot && chosen.All(c => c.Ballot != ballot))
            throw new ScenarioFailure($"expected ballot {ballot}, but {happened}", false);
        return [.. chosen.Select(c => $"{c}")];
    }

    private List<ScenarioChoice> Chosen(long slot) =>
        protocol.WhyChoicesAreUnknown(network) is { } why ? throw new ScenarioFailure(why, false) : facts.Chosen(slot);

    private IReadOnlyList<string> Expect(MultiPaxosProtocol cluster, ExpectViolation expected)
    {
        cluster.CheckStates(network);
        var (violations, notChecked) = (network.Violations, network.NotChecked);
        if (violations.FirstOrDefault(v => v.Invariant == expected.Invariant) is { } found) return [ScenarioRun.FirstLine(found.What)];
        if (expected.Invariant is null && violations.Count == 0)
        {
            var gaps = notChecked.GroupBy(gap => gap.Value, gap => gap.Key)
                .Select(same => $"{string.Join(", ", same)}: not checked ({same.Key})");
            if (cluster.Checker is null && EvidenceRules.Invariants.Except(network.Exempt).All(notChecked.ContainsKey))
                throw new ScenarioFailure($"no invariant was checked: {string.Join("; ", gaps)}", false);
            return EvidenceRules.HasOwnRole(cluster.Variant.Classes) ? ["ok", .. gaps] : ["ok"];
        }
        var happened = violations.Select(v => $"{v.Invariant} is violated: {network.Checks.Explanations[v.Invariant].Text}");
        if (expected.Invariant is { } name && network.Checks.Observer!.WhyNotChecked(name) is { } why)
            happened = happened.Prepend($"{name} was not checked ({why})");
        var wanted = expected.Invariant is null ? "no violation" : $"a violation of {expected.Invariant}";
        var otherwise = notChecked.Count == 0 ? "all invariants hold" : "all checked invariants hold";
        throw new ScenarioFailure($"expected {wanted}, but {string.Join("; ", happened.DefaultIfEmpty(otherwise))}", false);
    }

    private IReadOnlyList<string> Expect(ScenarioLine line, ExpectState expected)
    {
        var shown = State(line, expected.Name, protocol.ShownState);
        foreach (var (key, value) in expected.Parts)
        {
            var state = $" {shown}".Contains($" {key}=", StringComparison.Ordinal) ? shown : State(line, expected.Name, protocol.State);
            if (!Has(state, key, value)) throw new ScenarioFailure($"expected {key}={value}, but {expected.Name}: {state}", false);
        }
        return ["ok"];
    }

    /// <summary>Whether a state has a variable with this value. A list also matches its length.</summary>
    private static bool Has(string state, string key, string value)
    {
        if ($" {state} ".Contains($" {key}={value} ", StringComparison.Ordinal)) return true;
        var list = Regex.Match(state, $@"(?<!\S){Regex.Escape(key)}=\[([^\]]*)\]").Groups[1];
        return list.Success && value == $"{(list.Length == 0 ? 0 : list.Value.Split("; ").Length)}";
    }

    /// <summary>Whether a command's recorded output only has other variables, or lacks the invariants that were not checked.</summary>
    public bool IsEquivalent(ScenarioLine line, IReadOnlyList<string> output) => line.Statement switch
    {
        ShowState s => StatesMatch(line.Expected, [.. s.Names.Select(name => $"{name}: {State(line, name, protocol.State)}")]),
        ExpectViolation => line.Expected is ["ok"] && output is ["ok", ..],
        _ => false,
    };

    private static bool StatesMatch(IReadOnlyList<string> expected, IReadOnlyList<string> states) =>
        expected.Count == states.Count && expected.Zip(states).All(pair => pair.First == pair.Second || Matches(pair.First, pair.Second));

    private static bool Matches(string expected, string line)
    {
        var (name, state) = line.Split(": ", 2) is [var before, var after] ? (before, after) : (line, "");
        var parts = Regex.Match(expected, $@"^{name}:(?: ([^\s=]+)=(\([^)]*\)|\[[^\]]*\]|\S+))+$");
        var (keys, values) = (parts.Groups[1].Captures, parts.Groups[2].Captures);
        return parts.Success && keys.Zip(values).All(part => Has(state, part.First.Value, part.Second.Value));
    }

    private string State(ScenarioLine line, string name, Func<SteppingNetwork, Participant, string> read)
    {
        var who = Who(line, name);
        return network.IsUp(who.Node) ? read(network, who) : "status=down";
    }
}
