using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.TestKit.Diagrams;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>
/// The trail keeps the latest events of a seeded run, or the first ones about one slot, so that they can be drawn. It leaves out messages
/// that are sent again and again.
/// </summary>
/// <param name="keep">The number of events to keep, besides the writes and syncs between them; 0 for none.</param>
/// <param name="slot">The slot whose first events are kept; null for the latest events of the run.</param>
/// <param name="names">The names of commands.</param>
internal sealed class EventTrail(int keep, long? slot, CommandNames names)
{
    // A second copy may be the cause of a violation, as when it is counted as another vote.
    private const int MaxCopies = 2;

    // A node that is cut off may write for a long time without any message.
    private const int MaxEventsPerCounted = 3;

    private readonly Dictionary<(string From, string To, Type Message, bool IsLost), (string Label, int Copies)> _latest = [];
    private readonly HashSet<string> _childrenOfSlot = [];
    private readonly HashSet<(string From, string To, string What, bool IsLost)> _said = []; // the messages about the slot
    private readonly Queue<(SimulationEvent What, ActiveFaults Before)> _events = new();
    private readonly Dictionary<string, object> _led = []; // by node, the last LeaderChanged that its replica was told
    private ActiveFaults _faults = ActiveFaults.None; // after all events, also those that are not kept
    private long _messages;
    private int _counted; // the events other than writes and syncs

    /// <summary>Whether the trail has any event.</summary>
    public bool Any => _events.Count > 0;

    /// <summary>Whether events are kept. Where they are not, callers need not create them.</summary>
    public bool IsKept => keep > 0;

    public void Add(SimulationEvent what)
    {
        if (!IsKept) return;
        var before = _faults;
        _faults = before.After(what);
        if (!(slot is { } one ? IsOf(one, what) : !IsRepeated(what))) return;
        _events.Enqueue((what, before));
        if (what is not DiskUsed) _counted++;
        while (_counted > keep || _events.Count > MaxEventsPerCounted * (long)keep)
            if (_events.Dequeue().What is not DiskUsed) _counted--;
    }

    // The periodic messages of custom roles are known only by their repetition.
    private bool IsRepeated(SimulationEvent what)
    {
        if (MessageOf(what) is not var (from, to, message, isLost) || !MultiPaxosLabels.IsOwn(message)) return false;
        var (key, label) = ((from, to, message.GetType(), isLost), $"{Label(message)}");
        var copies = _latest.TryGetValue(key, out var latest) && latest.Label == label ? latest.Copies + 1 : 1;
        _latest[key] = (label, copies);
        return copies > MaxCopies;
    }

    // The trail begins with the slot's first message. From then on the events of nodes and links count too, as they may show why the slot
    // hangs.
    private bool IsOf(long one, SimulationEvent what)
    {
        if (_counted == keep || _events.Count == MaxEventsPerCounted * (long)keep) return false;
        if (what is DiskUsed disk) return _said.Count > 0 && disk.Records.Any(record => SlotsOf.Message(record, one));
        if (MessageOf(what) is not var (from, to, message, isLost)) return _said.Count > 0;
        var namesSlot = SlotsOf.Message(message, one);
        if (namesSlot && from.Contains("/commander", StringComparison.Ordinal)) _childrenOfSlot.Add(from);
        // The paper's p2b names no slot, because its commander has only one. Phase 1 concerns every open slot, even if it finds nothing.
        var isImplied = MultiPaxosLabels.IsOwn(message) && _said.Count > 0 && (IsChildOfSlot(from) || IsChildOfSlot(to));
        return (namesSlot || isImplied) && _said.Add((from, to, $"{Label(message)}", isLost));

        bool IsChildOfSlot(string actor) => _childrenOfSlot.Contains(actor) || actor.Contains("/scout", StringComparison.Ordinal);
    }

    private static (string From, string To, object Message, bool IsLost)? MessageOf(SimulationEvent what) => what switch
    {
        MessageDelivered { Message: var m } => (m.From + m.FromRole, m.To + m.ToRole, m.Message, false),
        MessageDropped { Message: var m } => (m.From + m.FromRole, m.To + m.ToRole, m.Message, true),
        ToldWithinNode m => (m.Node + m.FromRole, m.Node + m.ToRole, m.Message, false),
        _ => null,
    };

    private MessageLabel Label(object message) => MultiPaxosLabels.Of(message, names.Of);

    public void Delivered(TimeSpan now, Frame frame)
    {
        if (IsKept && !IsChatter(frame.Message)) Add(new MessageDelivered(now, frame.InFlight(++_messages, now)));
    }

    public void Lost(TimeSpan now, Frame frame, string reason)
    {
        if (IsKept && !IsChatter(frame.Message)) Add(new MessageDropped(now, frame.InFlight(++_messages, now), reason));
    }

    public void ToldWithin(TimeSpan now, string node, string fromRole, ActorPath to, object message)
    {
        var isProtocol = message is IPaxosMessage or Learned or Adopted or Preempted or SlotChosen or LeaderChanged;
        if (!(isProtocol || MultiPaxosLabels.IsOwn(message)) || IsChatter(message)) return;
        if (message is LeaderChanged)
        {
            if (_led.TryGetValue(node, out var known) && known.Equals(message)) return; // the replica is told the same again
            _led[node] = message;
        }
        var toRole = SimulatedNode.RoleOf(to.ToStringWithoutAddress());
        if (fromRole != toRole && IsDrawn(fromRole) && IsDrawn(toRole)) Add(new ToldWithinNode(now, node, fromRole, toRole, message));

        static bool IsDrawn(string role) => !role.StartsWith('/') || IsNodeSession(role);
    }

    private static bool IsNodeSession(string role) => role.StartsWith("/user/paxos-session-", StringComparison.Ordinal);

    /// <summary>A diagram of the kept events.</summary>
    public Diagram Diagram()
    {
        var drawing = new DiagramBuilder();
        foreach (var (what, before) in _events)
        {
            drawing.Faults = before.After(what);
            Draw(drawing, what);
        }
        drawing.Faults = _faults;
        return drawing.Build().WithoutIdleLifelines() with { InitialFaults = Any ? _events.Peek().Before : _faults };
    }

    private static bool IsChatter(object message) =>
        message is Heartbeat or Progress or Executed or Confirm or Confirmed or ReadIndex or ReadIndexResult or Poll or PollResult
            or CatchUp { Waits: true } or Node.Hello or Node.NodeHeartbeat;

    private void Draw(DiagramBuilder drawing, SimulationEvent what)
    {
        switch (what)
        {
            case MessageDelivered e: Message(drawing, e.At, e.Message, false); break;
            case MessageDropped e: Message(drawing, e.At, e.Message, true); break;
            case ToldWithinNode e:
                Message(drawing, e.At, new MessageInFlight(0, e.Node, e.FromRole, e.Node, e.ToRole, e.Message, e.At, e.At), false);
                break;
            case NodeCrashed e: drawing.Note(NoteKind.Crash, $"{e.Node} crashes", LinesOf(e.Node), e.At); break;
            case NodeStarted e: drawing.Note(NoteKind.Restart, $"{e.Node} restarts", LinesOf(e.Node), e.At); break;
            case LinkCut e: drawing.Note(NoteKind.Remark, $"link {e.From} to {e.To} is cut", [], e.At); break;
            case LinkHealed e: drawing.Note(NoteKind.Remark, $"link {e.From} to {e.To} is restored", [], e.At); break;
            case TimerDue e:
                var line = Line(e.Node, e.Role, "");
                drawing.Note(NoteKind.Timeout, $"{line.Name} detects no leader", [line], e.At);
                break;
            case DiskUsed e when Line(e.Node, e.Role, "") is var writer:
                drawing.Note(NoteKind.Disk, $"{writer.Name} {e.Describe(Label)}", [writer], e.At);
                break;
            case RoleFailed e: drawing.Note(NoteKind.Crash, $"{e.Role} of {e.Node} fails", [Line(e.Node, e.Role, "")], e.At); break;
        }
    }

    private void Message(DiagramBuilder drawing, TimeSpan at, MessageInFlight message, bool isLost)
    {
        var label = Label(message.Message);
        var fromRole = message.FromRole.Length > 0 ? message.FromRole : message.ToRole;
        var (from, to) = (Line(message.From, fromRole, label.Name), Line(message.To, message.ToRole, label.Name));
        drawing.Add(new Arrow(from, to, label) { FromChild = ChildIn(fromRole), ToChild = ChildIn(message.ToRole) }, isLost, at);
    }

    private static string? ChildIn(string role) => role.Split('/', 2) is [_, var child] && !IsNodeSession(role) ? child : null;

    // Nodes are named n1, n2, ..., and the roles of the clients' node c1, c2, ... The sessions of nodes share the unnumbered client's line.
    private static Lifeline Line(string node, string role, string message) =>
        int.TryParse(node.AsSpan(1), out var number) && !IsNodeSession(role) ? RoleLifelines.Of(role.Split('/')[0], number, message)
        : new Lifeline(LifelineGroup.Client, int.TryParse(role.Split('/')[0].TrimStart('c'), out var client) ? client : 0);

    private static Lifeline[] LinesOf(string node) =>
        [.. new[] { ("leader", ""), ("acceptor", ""), ("replica", "Request"),
            ("replica", "Decision") }.Select(r => Line(node, r.Item1, r.Item2))];
}

/// <summary>Follows which nodes are down and which links are cut.</summary>
internal static class FaultEvents
{
    public static ActiveFaults After(this ActiveFaults faults, SimulationEvent what) => what switch
    {
        NodeCrashed e => faults with { Down = faults.Down.Add(e.Node) },
        NodeStarted e => faults with { Down = faults.Down.Remove(e.Node) },
        LinkCut e => faults with { Cuts = faults.Cuts.Add((e.From, e.To)) },
        LinkHealed e => faults with { Cuts = faults.Cuts.Remove((e.From, e.To)) },
        _ => faults,
    };
}

/// <summary>Finds out which slots a message is about.</summary>
internal static class SlotsOf
{
    /// <summary>Whether a message is about a slot, alone or among others.</summary>
    public static bool Message(object message, long slot) => message switch
    {
        Propose m => m.Slot == slot,
        Accept m => m.PValue.Slot == slot,
        Accepted m => m.Slot == slot,
        AcceptorAccepted e => e.PValue.Slot == slot,
        Learned m => m.PValue.Slot == slot,
        SlotChosen m => m.Slot == slot,
        Decision m => m.Slot == slot,
        Decisions m => m.Entries.Any(d => d.Slot == slot),
        CatchUp m => m.FromSlot == slot,
        Promise m => m.Accepted.Any(p => p.Slot == slot),
        Adopted m => m.PValues.Any(p => p.Slot == slot),
        _ => MultiPaxosLabels.IsOwn(message) && message is not string
            && message.GetType().GetProperties().Any(p => p.GetIndexParameters().Length == 0 && Field(p.Name, p.GetValue(message), slot)),
    };

    // A message of a role that is not the product's shows its slots by the names and types of its properties.
    private static bool Field(string name, object? value, long slot) => value switch
    {
        long number => name == "Slot" && number == slot,
        IEnumerable<long> numbers => name == "Slots" && numbers.Contains(slot),
        PValue pvalue => pvalue.Slot == slot,
        IEnumerable<PValue> pvalues => pvalues.Any(pvalue => pvalue.Slot == slot),
        IPaxosMessage inner => Message(inner, slot),
        _ => false,
    };
}
