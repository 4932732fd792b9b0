using System.Runtime.InteropServices;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;

namespace AkkaPaxos.TestKit.Simulation;

// This part has the network and its faults.
internal abstract partial class ClusterWorld
{
    private const string FrameKey = "akka.remote.dot-netty.tcp.maximum-frame-size";
    private const long DefaultFrameBytes = 4 << 20; // as in node-defaults.conf

    private static readonly TimeSpan MaxLinkDelay = TimeSpan.FromMilliseconds(3);

    private readonly Dictionary<(string From, string To, Type Message), Traffic> _traffic = [];
    private readonly Dictionary<(string From, string To), int> _cut = []; // the number of partitions that cut each link
    private int _heals; // the number of heals, by which a partition that was healed early does not end a later one
    private readonly Dictionary<(string From, string To), Link> _links = [];
    private readonly Dictionary<string, TimeSpan> _busyUntil = []; // by node, the time until which its processor is busy
    private readonly HashSet<string> _keptBehind = [];
    private readonly WideAreaNetwork? _wideArea;
    private readonly StormDetector _storms = new();
    private long? _maxFrameBytes;

    private sealed class Link(ulong key)
    {
        private long _messages;

        public TimeSpan LastArrival { get; set; }

        /// <summary>The chance of the next message, which does not depend on the fate of others.</summary>
        public SeededChance Next() => new(key, ++_messages);
    }

    public long Messages { get; private set; }

    /// <summary>The traffic from each node to each other one, by the messages' classes.</summary>
    public IReadOnlyDictionary<(string From, string To, Type Message), Traffic> Traffic => _traffic;

    /// <summary>Describes the first message that was dropped because real nodes could not send it; null if there was none.</summary>
    public string? Oversized { get; private set; }

    // ---- messages ----

    // A machine report has the globalization mode, and a handler's stack trace lacks the frames that the JIT has inlined by then.
    private static bool DependsOnProcess(Frame frame) =>
        frame.Message is Hello { Machine: not null } || frame.Bytes.AsSpan().IndexOf("   at "u8) >= 0;

    public override void Send(Frame frame)
    {
        if (_isStartInstant && frame.Message is Hello or Refused && !_cut.ContainsKey((frame.From.Name, frame.To)))
        {
            Faults.After(TimeSpan.Zero, () => Arrive(frame));
            return;
        }
        Messages++;
        ref var sent = ref CollectionsMarshal.GetValueRefOrAddDefault(_traffic, (frame.From.Name, frame.To, frame.Message.GetType()),
            out var isKnown);
        var (from, to) = isKnown ? (sent.From, sent.To) : (RoleOf(frame.FromRole), RoleOf(frame.ToRole));
        sent = new Traffic(from, to, sent.Messages + 1, sent.Bytes + (frame.Bytes?.Length ?? 0));
        Driver.Trace.Add(frame.From.Name);
        Driver.Trace.Add(frame.To);
        if (frame.Bytes is not null && !DependsOnProcess(frame)) Driver.Trace.Add(frame.Bytes);
        ObserverOf(frame.From.Name, SimulatedNode.GroupOf(frame.Target))?.Sent(frame);
        NoteFailedQueries(frame.From.Name, frame.Message, frame.Sender);
        if (_storms.Add(Now, frame.Message, isRequest: frame.From.Name == ClientNode, _links.Count) is { } storm)
            Verdict.Violated(StormDetector.Name, storm);
        if (DropIfOversized(frame)) return;
        var route = _wideArea?.RouteOf(frame);
        var link = route?.Link ?? (From: frame.From.Name, frame.To);
        if (!_links.TryGetValue(link, out var known)) _links.Add(link, known = new Link(SeededChance.Key(Seed, $"{link.From} {link.To}")));
        var chance = known.Next();
        // Chance is always drawn in this order, so that leaving one kind out does not change the others.
        var (dropped, duplicated) = (Strikes(Settings.Drop, ref chance), Strikes(Settings.Duplicate, ref chance));
        var injected = Filter(frame);
        if (injected.IsDropped || _cut.ContainsKey((frame.From.Name, frame.To))
            || (frame.Message is Decision or Decisions or SnapshotChunk && _keptBehind.Contains(frame.To)))
        {
            Events.Lost(Now, frame, "cut off");
            return;
        }
        if (dropped && Faults.Has("drop"))
        {
            Faults.Count("drop");
            Events.Lost(Now, frame, "dropped");
            return;
        }
        var arrival = Arrival(route, ref chance);
        Carry(frame, known, arrival, injected.Delay);
        if (injected.Copy is { } later) Carry(frame, known, arrival, later);
        if (!duplicated || !Faults.Has("duplicate")) return;
        Faults.Count("duplicate");
        Carry(frame, known, Arrival(route, ref chance));
    }

    // Custom messages use Akka.Remote. Standard ones use direct links, whose frames are larger than any of them.
    private bool DropIfOversized(Frame frame)
    {
        if (frame.Bytes is not { } bytes || bytes.Length <= MaxFrameBytes || !Introspection.IsCustom(frame.Message.GetType())) return false;
        Faults.Count("oversized");
        Events.Lost(Now, frame, "oversized");
        Oversized ??= $"{frame.Message.GetType().Name} ({bytes.Length:N0} bytes) from {frame.From.Name} to {frame.To} was dropped, as "
            + $"on real nodes, because it exceeds {FrameKey} ({MaxFrameBytes:N0} bytes): send it in parts";
        return true;
    }

    private long MaxFrameBytes => _maxFrameBytes ??= Settings.Config?.HasPath(FrameKey) == true
        ? Settings.Config.GetByteSize(FrameKey) ?? DefaultFrameBytes : DefaultFrameBytes;

    private static string RoleOf(string roleOrChild) => roleOrChild.Split('/')[0];

    // Returns the time at which a node's processor is done with one more message.
    private TimeSpan Handled(string node)
    {
        if (Settings.MessageCost == TimeSpan.Zero || node == ClientNode) return Now;
        var idle = _busyUntil.GetValueOrDefault(node);
        return _busyUntil[node] = (idle > Now ? idle : Now) + Settings.MessageCost;
    }

    private bool MessagesSuffer => Now >= Settings.MessageFaultsFrom && Now < Settings.MessageFaultsUntil;

    // A number is drawn in any case, so that all later draws stay the same.
    private bool Strikes(double rate, ref SeededChance chance) => chance.NextDouble() < rate && MessagesSuffer;

    private (TimeSpan Delay, bool IsLong) Arrival(Route? route, ref SeededChance chance)
    {
        var drawn = route is { } wide ? wide.Delay(chance.NextDouble())
            : TimeSpan.FromMicroseconds(chance.Next(100, (int)MaxLinkDelay.TotalMicroseconds));
        var delay = Settings.LinkDelay ?? drawn;
        var (isLong, more) = (Strikes(Settings.Delay, ref chance), chance.NextDouble());
        return isLong && Faults.Has("delay") ? (delay + Settings.LongDelay * more, true) : (delay, false);
    }

    private void Carry(Frame frame, Link link, (TimeSpan Delay, bool IsLong) how, TimeSpan injected = default)
    {
        var arrival = Handled(frame.From.Name) + how.Delay;
        if (how.IsLong) Faults.Count("delay");
        if (link.LastArrival >= arrival)
        {
            if (Settings.Reorder && MessagesSuffer && Faults.Has("reorder")) Faults.Count("reorder");
            else arrival = link.LastArrival + TimeSpan.FromTicks(1);
        }
        // Later messages overtake an injected delay, unless the roles rely on their order.
        if (injected > TimeSpan.Zero && !Faults.Has("reorder")) (arrival, injected) = (arrival + injected, TimeSpan.Zero);
        if (arrival > link.LastArrival) link.LastArrival = arrival;
        Faults.After(arrival + injected - Now, () =>
        {
            if (Handled(frame.To) is var handled && handled > Now) Faults.After(handled - Now, () => Arrive(frame));
            else Arrive(frame);
        });
    }

    private void Arrive(Frame frame)
    {
        if (_cut.ContainsKey((frame.From.Name, frame.To))) Events.Lost(Now, frame, "cut off");
        else if (!Nodes.TryGetValue(frame.To, out var node) || node.Current is not { } target)
            Events.Lost(Now, frame, $"{frame.To} is down");
        else if (target.Process?.Admits(frame) == false) Events.Lost(Now, frame, "no handshake");
        else
        {
            Events.Delivered(Now, frame);
            frame.Arrive(target);
        }
    }

    // ---- links ----

    private bool PartitionSomehow(SeededChance chance)
    {
        if (Members.Count == 1) return false;
        List<(string From, string To)> cuts;
        var all = Members.Select(n => n.Name).ToList();
        switch (chance.Next(5))
        {
            case var _ when Settings.IsolatesLeaders && Verdict.Log.HighestBallot.Leader is { Value: > 0 } leader:
                if (_cut.Count > 0) return false;
                cuts = LinksOf([$"n{leader}"]);
                if (ReportsLostPeers) ReportLost(Node($"n{leader}"), share: 1, ref chance);
                break;
            case 0: // two sides
                // The bits of this number select the nodes on this side: never none, and never all.
                var bits = 1 + chance.Next((1 << Members.Count) - 2);
                cuts = LinksOf(all.Where((_, i) => (bits & (1 << i)) != 0).ToList());
                break;
            case 1: // one node loses all incoming or all outgoing messages
                var one = Someone(ref chance).Name;
                var deaf = chance.Next(2) == 0;
                cuts = [.. all.Where(n => n != one).Select(n => deaf ? (n, one) : (one, n))];
                break;
            case 2: // partial: A-B-C with A-C cut
                var first = chance.Next(Members.Count);
                var (x, y) = (all[first], all[(first + 1 + chance.Next(Members.Count - 1)) % Members.Count]);
                cuts = [(x, y), (y, x)];
                break;
            case 3: // a chain, in which each node reaches only its neighbours: A-B-C-D-E
                var start = chance.Next(Members.Count);
                var chain = Enumerable.Range(0, Members.Count).Select(i => all[(start + i) % Members.Count]).ToList();
                cuts = [.. chain.SelectMany((a, i) => chain.Skip(i + 2).SelectMany(b => new[] { (a, b), (b, a) }))];
                break;
            default: // one node alone
                cuts = LinksOf([Someone(ref chance).Name]);
                break;
        }
        Cut(cuts, Settings.PartitionTime * chance.NextDouble());
        return true;
    }

    /// <summary>Permanently drops the messages with which a node's replica could catch up.</summary>
    protected void WithholdDecisions(SimulatedNode node) => _keptBehind.Add(node.Name);

    public bool IsCut(string from, string to) => _cut.ContainsKey((from, to));

    protected void Cut(List<(string From, string To)> cuts, TimeSpan time)
    {
        foreach (var (from, to) in cuts) Cut(from, to);
        var heals = _heals;
        Faults.After(time, () =>
        {
            if (heals != _heals) return;
            foreach (var (from, to) in cuts) Heal(from, to);
        });
    }

    public void Partition(IReadOnlyCollection<string> side)
    {
        foreach (var (from, to) in LinksOf(side)) Cut(from, to);
    }

    // Returns the links, in both directions, between the nodes of a side and all others.
    protected List<(string From, string To)> LinksOf(IReadOnlyCollection<string> side)
    {
        var others = Members.Select(n => n.Name).Except(side).ToList();
        return [.. side.SelectMany(a => others.SelectMany(b => new[] { (a, b), (b, a) }))];
    }

    public void Cut(string from, string to)
    {
        Node(from);
        Node(to);
        var partitions = _cut[(from, to)] = _cut.GetValueOrDefault((from, to)) + 1;
        if (partitions == 1) Events.Add(new LinkCut(Now, from, to));
    }

    private void Heal(string from, string to)
    {
        if (--_cut[(from, to)] > 0) return;
        _cut.Remove((from, to));
        Events.Add(new LinkHealed(Now, from, to));
    }

    public void Heal()
    {
        _heals++;
        foreach (var (from, to) in _cut.Keys.Order().ToList())
        {
            _cut[(from, to)] = 1;
            Heal(from, to);
        }
    }
}
