using Akka.Actor;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// The changes of the members that the active leader's replica was asked for (PMMC 4.4). The replica proposes one at a time, as a
/// configuration made from the latest, and answers when the log has decided.
/// </summary>
/// <remarks>
/// Where another configuration was decided first, the change is made again from that one.
/// The disks of the new voters do not hold what the old ones decided. So votes change only once a quorum of both phases has in snapshots
/// all slots from before the last such change. Then the old voters may be gone, with their disks (M3).
/// </remarks>
/// <param name="context">What the replica was given.</param>
/// <param name="log">What the replica knows of the log.</param>
internal class Reconfigurations(RoleContext context, IExecutedLog log)
{
    private const int MostAsked = 100;
    private static readonly TimeSpan MinSilence = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ReportDelay = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(1);

    private sealed record Asked(Reconfigure What, IActorRef Client, TimeSpan At);

    private readonly List<Asked> _asked = [];
    // What each replica last reported, when, and how many slots it was behind this one then.
    private readonly SortedDictionary<NodeId, (TimeSpan At, long Behind, Progress Progress)> _heard = [];
    private (Asked For, Configuration Next)? _proposed;

    protected ConfigurationHistory Decided => log.State.Configurations;

    /// <summary>Whether there is a change to propose.</summary>
    public bool IsWaiting => _asked.Count > 0 && _proposed is null;

    /// <summary>The configuration that is proposed and not executed yet; null if there is none.</summary>
    public Configuration? Proposed => _proposed?.Next;

    /// <summary>Measures how long a node has been silent. Ticks cannot, because an idle replica has none.</summary>
    public ITimeProvider Clock { private get; set; } = null!;

    /// <summary>Another replica reports how far it is.</summary>
    public void Heard(Progress other) => _heard[other.From] = (Clock.MonotonicClock, log.State.SlotOut - other.SlotOut, other);

    /// <summary>Takes a change if this node leads, and else passes it on to the leader's replica.</summary>
    public void Ask(Reconfigure change, IActorRef client, Leadership leadership)
    {
        if (leadership.IsHere) Add(change, client);
        else if (leadership.IsLed && change.Hops > 0)
            context.Peers.Replica(leadership.NextHop).Tell(change with { Hops = change.Hops - 1 }, client);
        else client.Tell(new Reconfigured(Reconfigured.Unled, null));
    }

    /// <summary>Takes a change, which this node will propose.</summary>
    public void Add(Reconfigure change, IActorRef client)
    {
        if (_asked.Count < MostAsked) _asked.Add(new Asked(change, client, Clock.MonotonicClock));
        else client.Tell(new Reconfigured($"{MostAsked} membership changes are already pending", null));
    }

    /// <summary>Takes the next configuration to propose, and refuses changes that cannot be made.</summary>
    /// <returns>Null where there is nothing to propose.</returns>
    public Configuration? TakeNext()
    {
        var mustWait = false;
        foreach (var asked in IsWaiting ? _asked.ToList() : [])
        {
            var (what, client, askedAt) = asked;
            if (mustWait && !what.Force) continue; // a forced change does not wait behind one that waits for snapshots
            var next = MemberChange.Apply(Decided.Latest, what.Changes, out var invalid);
            var refusal = next is null ? new Reconfigured(invalid, null) : Objection(what, next);
            if (next is not null && refusal is null)
            {
                mustWait = !what.Force && !next.HasQuorumsOf(Decided.Latest) && !(IsOnDisk() && HasRecentQuorum(next, askedAt));
                if (mustWait) continue;
                _proposed = (asked, next);
                return next;
            }
            if (next is not null && !what.Force && AwaitsReports(askedAt)) continue;
            _asked.Remove(asked);
            client.Tell(refusal!);
        }
        return null;
    }

    // An idle replica reports only when it is asked, so a refusal may be premature.
    private bool AwaitsReports(TimeSpan askedAt) => Clock.MonotonicClock - askedAt < ReplyTimeout
        && Decided.Latest.Ids.Any(node => context.Host.IsMonitored(node) && !(_heard.TryGetValue(node, out var last) && last.At > askedAt));

    // A node that has just crashed still counts as reachable. The change waits until it reports again, or has been silent for too long.
    private bool HasRecentQuorum(Configuration next, TimeSpan askedAt)
    {
        var since = askedAt - 2 * context.Settings.ProgressInterval;
        var recent = Reachable(next).Where(node => node == context.Self || _heard[node].At >= since).ToHashSet();
        return next.IsKeptBy(recent);
    }

    // A vote from another disk than the configuration names would not count.
    private HashSet<NodeId> Reachable(Configuration next) =>
        [context.Self, .. _heard.Keys.Where(node => IsHeard(node) && next.Counts(node, _heard[node].Progress.Disk))];

    // Only a forced change may stop the cluster, or do what cannot be taken back.
    protected virtual Reconfigured? Objection(Reconfigure what, Configuration next)
    {
        if (what.IfVersion is { } version && version != Decided.Latest.Version)
            return new($"configuration {version} is not the latest", null);
        var promotions = what.Changes.Where(c => c.Kind == MemberChangeKind.Promote).Select(c => c.Node).ToList();
        // This holds for forced changes too. The node will come with an empty disk, and nobody could tell whether that had forgotten a
        // vote.
        foreach (var promoted in promotions)
            if (next.Find(promoted)?.Disk == DiskId.None && Decided.Latest.Members.Any(m => m.Disk != DiskId.None))
                return Temporary($"the disk of node {promoted} is not known yet: start the node first");
        if (what.Force || next.HasQuorumsOf(Decided.Latest)) return null;
        foreach (var promoted in promotions)
        {
            if (promoted == context.Self || next.Find(promoted) is not { Disk: var disk }) continue;
            if (!IsHeard(promoted) || (disk != DiskId.None && _heard[promoted].Progress.Disk != disk))
                return Temporary($"nothing is heard of node {promoted}: it must be reachable and caught up to be promoted");
            if (Behind(promoted) is var behind && behind > 2 * context.Settings.Window)
                return Temporary($"node {promoted} is {behind} slots behind: it must catch up to be promoted");
        }
        var heard = Reachable(next);
        return next.IsKeptBy(heard)
            ? null
            : Temporary($"no {next.Quorums.One} would be left: of voters {string.Join(", ", next.Voters)}, nothing is heard of "
                + $"{string.Join(", ", next.Voters.Where(v => !heard.Contains(v)))}, or its disk differs from the recorded one");

        static Reconfigured Temporary(string why) => new(why, null) { Code = RefusalCode.Temporary };
    }

    /// <summary>Whether a quorum of today's voters has in snapshots what was decided before they voted.</summary>
    protected virtual bool IsOnDisk()
    {
        var from = Decided.QuorumsFrom;
        HashSet<NodeId> have = [.. _heard.Where(h => h.Value.Progress.SnapshotSlot >= from).Select(h => h.Key)];
        if (log.SnapshotSlot >= from) have.Add(context.Self);
        return Decided.Latest.IsKeptBy(have);
    }

    // This replica may have started from a snapshot just now, and be behind itself. So the other replicas' reports count as well.
    private long Behind(NodeId node) =>
        Math.Max(_heard[node].Behind, _heard.Where(h => IsHeard(h.Key)).Max(h => h.Value.Progress.SlotOut) - _heard[node].Progress.SlotOut);

    private bool IsHeard(NodeId node) => _heard.TryGetValue(node, out var heard) && Clock.MonotonicClock - heard.At <= MaxSilence;

    // A live node must never count as silent between two reports, however rare the settings make them.
    private TimeSpan MaxSilence =>
        context.Settings.ProgressInterval + ReportDelay is var due && due > MinSilence ? due : MinSilence;

    /// <summary>The slot of the proposed configuration was decided as something else, or the proposal was taken back.</summary>
    public void NotDecided() => _proposed = null;

    /// <summary>The replica has executed slots, among them perhaps the one of the proposed configuration.</summary>
    public void Executed()
    {
        if (_proposed is not var (asked, next) || Decided.Latest.Version < next.Version) return;
        _proposed = null;
        if (!Decided.Entries.Any(e => e.Configuration.Equals(next))) return;
        _asked.Remove(asked);
        asked.Client.Tell(new Reconfigured("", Decided.Latest));
    }

    /// <summary>This node leads no more. Whoever asked for a change has to find out what has become of it.</summary>
    public void GiveUp()
    {
        foreach (var asked in _asked) asked.Client.Tell(new Reconfigured(Reconfigured.LeadsNoMore, null));
        _asked.Clear();
        _proposed = null;
    }
}
