using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>A node is running. One heartbeat serves all the groups that two nodes share.</summary>
/// <param name="From">The node.</param>
/// <param name="Incarnation">Differs after each start of the node.</param>
/// <param name="Suspect">A node that may have failed. It answers at once, and any other receiver checks it too.</param>
internal sealed record NodeHeartbeat(NodeId From, int Incarnation, NodeId Suspect = default) : IPaxosMessage
{
    /// <summary>The progress of the groups that have advanced since the last heartbeat.</summary>
    public IReadOnlyList<(string Group, Progress Progress)> Reports { get; init; } = [];

    /// <summary>The number of reports that the receiver was sent before these, which shows whether any were lost.</summary>
    public long EarlierReports { get; init; }
}

/// <summary>An action that the <see cref="PeerTable"/> returns for the <see cref="PeerMonitor"/> to run.</summary>
internal abstract record PeerStep(NodeId Node)
{
    public sealed record Send(NodeId Node, NodeHeartbeat Heartbeat) : PeerStep(Node);

    /// <summary>Call <see cref="PeerTable.OnPingTimer"/> after a leader's heartbeat interval.</summary>
    public sealed record StartPingTimer(NodeId Node) : PeerStep(Node);

    /// <summary>The node has fallen silent, returned or restarted, or its reports were lost: its groups compare their state.</summary>
    public sealed record ReviewGroups(NodeId Node) : PeerStep(Node);

    /// <summary>The node is probably down, so its leaders are replaced.</summary>
    public sealed record ReportLost(NodeId Node) : PeerStep(Node);
}

/// <summary>A node's failure detector: which other nodes are reachable. It takes events and returns steps, and knows no actor.</summary>
/// <remarks>
/// A node is unreachable after three missed heartbeats. That is too slow for a caller, so a late call starts pings, and a node that answers
/// none for a leader timeout is reported as lost. The other nodes ping it too, because an election needs a quorum that has lost the leader.
/// <para>
/// A node that has answered a ping late is <em>busy</em> for a while, and both limits are longer, as a timeout grows after a mistake in
/// PMMC 3: replacing its leaders would only add to the load. Time is counted in timer events, because a pause of this process says nothing
/// about the others.
/// </para>
/// </remarks>
/// <param name="self">This node.</param>
/// <param name="leaderTimeoutTicks">The longest leader timeout of its groups, in intervals between pings.</param>
internal sealed class PeerTable(NodeId self, long leaderTimeoutTicks)
{
    /// <summary>The time between heartbeats.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    private const int SilentAfterTicks = 3;
    private const int BusyForTicks = 10;
    private const int FactorIfBusy = 3;
    // Per message. A large one would take a link's other connection and be overtaken, which looks like a loss and reviews every group.
    private const int MaxReports = 64;

    private sealed class Peer
    {
        public int? Incarnation { get; set; } // null while it is unreachable
        public long HeardAt { get; set; }
        public long BusyUntil { get; set; }
        public int Pings { get; set; } // of the current check; 0 if there is none
        public bool HasAnswered { get; set; } // since that check began
        public long SentReports { get; set; }
        public long ReceivedReports { get; set; }
        public Dictionary<string, Progress> Unsent { get; } = [];
    }

    private readonly SortedDictionary<NodeId, Peer> _peers = [];
    private volatile NodeId[] _reachable = [];
    private IReadOnlyList<NodeId> _members = [];
    private long _tick;

    /// <summary>This start of the node.</summary>
    public int Incarnation { get; set; }

    /// <summary>The only member that other threads may call.</summary>
    public bool IsReachable(NodeId node) => _reachable.AsSpan().Contains(node);

    /// <summary>Keeps a group's latest report for the next heartbeat to a node.</summary>
    public void Post(NodeId node, string group, Progress report) => PeerOf(node).Unsent[group] = report;

    /// <param name="members">The other members of this node's groups.</param>
    public List<PeerStep> OnTick(IReadOnlyList<NodeId> members)
    {
        _tick++;
        _members = members;
        List<PeerStep> steps = [];
        foreach (var node in members)
        {
            var unsent = PeerOf(node).Unsent;
            if (unsent.Count == 0) steps.Add(Send(node));
            foreach (var part in unsent.Chunk(MaxReports)) steps.Add(Send(node, reports: Array.ConvertAll(part, r => (r.Key, r.Value))));
            unsent.Clear();
        }
        foreach (var node in _reachable)
        {
            var peer = _peers[node];
            if (_tick - peer.HeardAt < FactorOf(peer) * SilentAfterTicks) continue;
            SetIncarnation(peer, null);
            steps.Add(new PeerStep.ReviewGroups(node));
        }
        return steps;
    }

    public List<PeerStep> OnHeartbeat(NodeHeartbeat heartbeat)
    {
        var (node, peer) = (heartbeat.From, PeerOf(heartbeat.From));
        var isNew = peer.Incarnation != heartbeat.Incarnation;
        List<PeerStep> steps = [];
        // This node may have missed the addition of the sender, which would then never learn that it is back.
        var isStranger = peer.HeardAt < _tick && !_members.Contains(node);
        if (isNew || isStranger || heartbeat.Suspect == self) steps.Add(Send(node));
        if (heartbeat.Suspect != self && heartbeat.Suspect != NodeId.None) steps.AddRange(BeginCheck(heartbeat.Suspect, pings: 1));
        if (isNew && peer.Incarnation is not null) steps.Add(new PeerStep.ReportLost(node));
        if (isNew || heartbeat.EarlierReports != peer.ReceivedReports) steps.Add(new PeerStep.ReviewGroups(node));
        peer.ReceivedReports = heartbeat.EarlierReports + heartbeat.Reports.Count;
        if (isNew) SetIncarnation(peer, heartbeat.Incarnation);
        Observe(node);
        return steps;
    }

    /// <summary>Something from a node has arrived.</summary>
    public void Observe(NodeId node)
    {
        var peer = PeerOf(node);
        if (peer is { Pings: > 1, HasAnswered: false }) peer.BusyUntil = _tick + BusyForTicks;
        peer.HasAnswered = true;
        peer.HeardAt = _tick;
    }

    /// <summary>A call has waited for a node for one interval between pings.</summary>
    public List<PeerStep> Check(NodeId node) => BeginCheck(node, pings: 0);

    public List<PeerStep> OnPingTimer(NodeId node)
    {
        var peer = _peers[node];
        if (peer.HasAnswered || peer.Pings >= Math.Max(2, (FactorOf(peer) * leaderTimeoutTicks) - 1))
        {
            peer.Pings = 0;
            return peer.HasAnswered ? [] : [new PeerStep.ReportLost(node)];
        }
        var others = peer.Pings == 1 ? _members.Where(other => other != node) : [];
        return [.. others.Select(other => Send(other, suspect: node)), .. Ping(node, peer)];
    }

    private List<PeerStep> BeginCheck(NodeId node, int pings)
    {
        if (!IsReachable(node) || _peers[node] is not { Pings: 0 } peer) return [];
        peer.Pings = pings;
        peer.HasAnswered = false;
        return Ping(node, peer);
    }

    private List<PeerStep> Ping(NodeId node, Peer peer)
    {
        peer.Pings++;
        return [Send(node, suspect: node), new PeerStep.StartPingTimer(node)];
    }

    private PeerStep.Send Send(NodeId node, NodeId suspect = default, (string, Progress)[]? reports = null)
    {
        var peer = PeerOf(node);
        var heartbeat = new NodeHeartbeat(self, Incarnation, suspect) { EarlierReports = peer.SentReports, Reports = reports ?? [] };
        peer.SentReports += heartbeat.Reports.Count;
        return new PeerStep.Send(node, heartbeat);
    }

    private int FactorOf(Peer peer) => _tick < peer.BusyUntil ? FactorIfBusy : 1;

    private Peer PeerOf(NodeId node) => _peers.GetValueOrDefault(node) ?? (_peers[node] = new Peer());

    private void SetIncarnation(Peer peer, int? incarnation)
    {
        peer.Incarnation = incarnation;
        _reachable = [.. _peers.Where(other => other.Value.Incarnation is not null).Select(other => other.Key)];
    }
}
