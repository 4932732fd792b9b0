using System.ComponentModel;
using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using AkkaPaxos.Consensus;
using AkkaPaxos.Links;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>A node tells the other members, at its start and again and again, who it is and which members it knows.</summary>
/// <param name="From">The node's number.</param>
/// <param name="Address">Its address.</param>
/// <param name="Members">The members that it knows, by number.</param>
/// <param name="Problem">What keeps it from its work, in one line; empty where nothing does.</param>
/// <param name="Disk">What it says of its disk, which every node does.</param>
/// <param name="ClientUrl">Where it serves clients; empty where it does not say.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record Hello(NodeId From, string Address, IReadOnlyList<Member> Members, string Problem,
    DiskClaim? Disk = null, string ClientUrl = "") : IPaxosMessage
{
    /// <summary>Whether it reads values with a <see cref="Stamp"/>; release a534204 says nothing of it.</summary>
    public bool ReadsStamps { get; init; }

    /// <summary>The highest protocol version that it supports; null if its release does not report one.</summary>
    internal ProtocolVersion? Version { get; init; }

    /// <summary><see cref="Version"/>, or else what the other fields imply.</summary>
    internal ProtocolVersion Supported => Version ?? (ReadsStamps ? ProtocolVersion.Stamps : ProtocolVersion.Initial);

    /// <summary>Its priority as a leader.</summary>
    public int LeaderPriority { get; init; } = 1;

    /// <summary>The name of its state machine's class; empty where it does not say.</summary>
    public string StateMachine { get; init; } = "";

    /// <summary>The client URLs of the members that it does not reach.</summary>
    internal IReadOnlyList<PeerClientUrl> AbsentClientUrls { get; init; } = [];

    /// <summary>Its release of the state machine; null if it reports none.</summary>
    internal Release? Release { get; init; }

    /// <summary>Which operations it has executed or left out; null if its release cannot skip any.</summary>
    internal SkipReport? Skips { get; init; }

    /// <summary>Its clock and globalization mode; null if it reports none.</summary>
    internal MachineReport? Machine { get; init; }
}

/// <summary>Answers a <see cref="Hello"/> whose sender is not the node that the configuration has under that number.</summary>
/// <param name="From">The node that refuses.</param>
/// <param name="Reason">The reason, in one line.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record Refused(NodeId From, string Reason) : IPaxosMessage;

/// <summary>
/// The introduction asks its node what the disk says, and is answered with a <see cref="DiskMemory"/> once the disk has been read.
/// </summary>
internal sealed record GetDisk : INodeMessage;

/// <summary>The introduction tells its node that it must not run: no majority can acknowledge it, or its release conflicts.</summary>
internal sealed record TurnedAway(string Reason) : INodeMessage;

/// <summary>Asks the introduction which nodes were heard of lately; answered with <see cref="Seen"/>.</summary>
internal sealed record GetSeen : INodeMessage;

/// <summary>The nodes that were heard of lately, this one among them.</summary>
/// <param name="Nodes">The nodes.</param>
/// <param name="Problems">What keeps some of the other nodes from their work, as they say.</param>
/// <param name="ClientUrls">Where nodes serve clients, as they last said, also where they are not heard of now.</param>
internal sealed record Seen(IReadOnlyList<NodeId> Nodes, IReadOnlyDictionary<NodeId, string> Problems,
    IReadOnlyDictionary<NodeId, string> ClientUrls) : INodeMessage;

/// <summary>The node tells its introduction what to say to the other members.</summary>
/// <param name="Text">What keeps the node from its work, in one line; null where nothing does.</param>
/// <param name="IsDiskSound">Whether the node has read all that its roles need from its disk.</param>
/// <param name="ClientUrl">Where the node serves clients; empty where that is not known.</param>
internal sealed record OwnProblem(string? Text, bool IsDiskSound, string ClientUrl = "") : INodeMessage;

/// <summary>
/// Introduces a node to the other members before its roles run. No two nodes may act under one number, and no node with a disk that has
/// forgotten its promises (Paxos Made Live 5.1).
/// </summary>
/// <remarks>
/// A node says hello to the addresses in its own configuration. Another node refuses it where its own configuration has another address
/// under that number. All members refuse an impostor, so an impostor never says anything but hello. <see cref="DiskStanding"/> judges what
/// each node says of its disk, and <see cref="ReleaseCheck"/> what it says of its state machine.
/// <para>
/// It also decides whether the group may be quiescent (<see cref="TickSource"/>). Its ticks are rare then, so peers stay reachable until
/// the <see cref="PeerMonitor"/> wakes it, and it answers the hellos of peers that are awake.
/// </para>
/// </remarks>
internal sealed class Introduction : UntypedActor, IWithTimers
{
    internal const string Name = "introduction";
    internal static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);
    // A node that no majority has welcomed yet says hello more often, as its roles wait for that.
    private static readonly TimeSpan UntilWelcomed = TimeSpan.FromMilliseconds(100);
    private const int SeenForTicks = 4;
    private const int OverdueAfterTicks = 3; // 1 to 1.5 s after a peer's last hello
    // Refusals decide at once where they leave no majority. Otherwise a misconfigured peer has this long to be outvoted.
    private const int GraceTicks = 10;
    // Members that are started together welcome each other in less time, and nothing need be said.
    private const int TicksUntilSaid = 6;
    private const int TicksBetweenLines = 120;
    // Nodes that are there have said hello by then, also where a connection has to be made anew.
    private const int TicksForOthers = 10;

    private sealed class Again
    {
        public static readonly Again Instance = new();
    }

    private readonly PaxosSettings _settings;
    private readonly Func<NodeId, IActorRef> _others;
    private readonly int? _linkPort;
    private readonly TickSource _groupTicks;
    private readonly LivePeers? _livePeers;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly DiskStanding _disk;
    private readonly PeerScreening _screening;
    private readonly ReleaseCheck? _releases;
    private readonly MachineCheck? _machines;
    private readonly SkipAgreement? _skips;
    private readonly SortedDictionary<NodeId, string> _refusedBy = [];
    private readonly SortedDictionary<NodeId, long> _seenAt = [];
    private readonly SortedDictionary<NodeId, string> _problems = [];
    private readonly HashSet<NodeId> _serving = []; // by their latest hellos
    private readonly ClientUrls _clientUrls;
    private readonly HashSet<string> _reported = [];
    private readonly PeerLog _peerLog;
    private Admissibility _verdict;
    private string? _said;
    private long _saidAt;
    private long _tick;
    private long _firstRefusal;
    private bool _isTurnedAway;
    private bool _isQuiescent;
    private TimeSpan _saidHelloAt;
    private OwnProblem _own = new(null, false);

    /// <param name="settings">The node's settings.</param>
    /// <param name="others">Finds the introductions of other nodes.</param>
    /// <param name="linkPort">The port for direct links; null where the node takes none.</param>
    /// <param name="groupTicks">Is woken when a peer falls silent, so that an idle group finds out whether it still has a leader.</param>
    /// <param name="releases">Compares the members' state machines; null in a simulation, which compares no machines either.</param>
    /// <param name="skips">Exchanges reports about skipped operations; null if no operator can skip any.</param>
    /// <param name="fence">Is told which nodes belong to this cluster; null if there is no other cluster, as in a simulation.</param>
    /// <param name="livePeers">The nodes whose heartbeats arrive; null if there is no monitor, so that the group never quiesces.</param>
    public Introduction(PaxosSettings settings, Func<NodeId, IActorRef> others, int? linkPort, TickSource? groupTicks,
        ReleaseCheck? releases, SkipAgreement? skips, PeerFence? fence, LivePeers? livePeers)
    {
        (_settings, _others, _linkPort, _groupTicks, _livePeers) = (settings, others, linkPort, groupTicks ?? new(), livePeers);
        _disk = new DiskStanding(settings);
        _screening = new PeerScreening(_disk, fence ?? new PeerFence());
        (_releases, _skips, _verdict) = (releases, skips, _disk.Now);
        if (releases is not null) _machines = new(settings, isTyped: !releases.Own.Contracts.IsEmpty, Context.System.Scheduler, _log);
        _clientUrls = new ClientUrls(settings.NodeId, settings.Membership);
        _peerLog = new PeerLog(_log, settings.Membership.Members.Where(m => m.Id != settings.NodeId), Context.System.Scheduler.Now);
    }

    /// <summary>See the constructor.</summary>
    public static Props Props(PaxosSettings settings, Func<NodeId, IActorRef> others, int? linkPort, TickSource? groupTicks = null,
        ReleaseCheck? releases = null, SkipAgreement? skips = null, PeerFence? fence = null, LivePeers? livePeers = null) =>
        Akka.Actor.Props.Create(() => new Introduction(settings, others, linkPort, groupTicks, releases, skips, fence, livePeers));

    public ITimerScheduler Timers { get; set; } = null!;

    private IEnumerable<Member> Others => _settings.Membership.Members.Where(m => m.Id != _settings.NodeId);

    private bool IsDecided => _isTurnedAway || _verdict.MayRun || _verdict.IsOver;

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(AssociationErrorEvent));
        if (_linkPort is not null) Context.System.EventStream.Subscribe(Self, typeof(LinkEstablished));
        _settings.Membership.Version.SetSupported(_settings.NodeId, ClusterVersion.OfThisRelease);
        _settings.Membership.HasPriority(_settings.NodeId, _settings.Protocol.LeaderPriority);
        Self.Tell(Tick.Instance);
        AgainLater();
        Context.Parent.Tell(new GetDisk(), Self);
    }

    private void AgainLater() => Timers.StartSingleTimer(Again.Instance, Again.Instance, UntilWelcomed);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Tick:
                _tick++;
                if (_isQuiescent) BackdateSilentPeers();
                if (_seenAt.ContainsValue(_tick - OverdueAfterTicks)) _groupTicks.Wake();
                _isQuiescent = _groupTicks.ScheduleNextOrQuiesce(Timers, Self, Interval, isBusy: Lately().Any(n => _tick - _seenAt[n] > 1));
                _screening.ForgetBefore(_tick - SeenForTicks);
                _clientUrls.ForgetRemoved();
                RecordClientUrls();
                SayHello();
                var reachable = Lately().ToHashSet();
                if (_settings.Placed is not null) _peerLog.Forget(IsRemoved);
                _peerLog.Reached(reachable, Context.System.Scheduler.Now);
                _releases?.Retain(reachable, _tick >= TicksForOthers);
                Decide();
                if (_tick >= TicksUntilSaid) SayHowItStands();
                break;
            case Again:
                if (IsDecided) break;
                AgainLater();
                SayHello();
                break;
            case AssociationErrorEvent e:
                if (e.RemoteAddress is not null) _peerLog.ConnectionFailed($"{e.RemoteAddress}", e.Cause.GetBaseException().Message);
                break;
            case DiskMemory memory:
                _disk.Remember(memory);
                _screening.ScreenAll();
                _clientUrls.Learn(memory);
                // What the disk has just recorded may be another member's welcome.
                SayHello();
                Decide();
                break;
            case Hello hello:
                Answer(hello);
                // The answer to this node's own hello comes too soon to cause another.
                if (_isQuiescent && Context.System.Scheduler.MonotonicClock - _saidHelloAt >= Interval / 2) SayHello();
                break;
            case Refused refused:
                if (_refusedBy.TryAdd(refused.From, refused.Reason))
                {
                    // Whether a member has been removed is for the log to say, so this is no error.
                    if (_disk.Memory is { IsMember: true })
                        _log.Info("node {0} does not consider this node a member: {1}", refused.From, refused.Reason);
                    else _log.Error("refused by node {0}: {1}", refused.From, refused.Reason);
                    if (_firstRefusal == 0) _firstRefusal = _tick;
                }
                Decide();
                break;
            case FindLink find:
                if (_linkPort is not { } port) break;
                Sender.Tell(new LinkAt(port), Self);
                if (find.Port != 0) Context.System.EventStream.Publish(new LinkOffered($"{Sender.Path.Address}", find.Port));
                break;
            case LinkEstablished link:
                // Akka.Remote may have dropped the latest hello.
                if (Others.Any(m => _settings.AddressOf(m) == link.Address)) SayHello();
                break;
            case GetSeen:
                Sender.Tell(Seen(), Self);
                break;
            case AnnounceClientUrl announced:
                _own = _own with { ClientUrl = announced.Url };
                SayHello();
                break;
            case OwnProblem own:
                _disk.IsSound = own.IsDiskSound;
                _own = own;
                break;
            default: Unhandled(message); break;
        }
        _groupTicks.MayQuiesce = IsSettled;
    }

    // Whatever involves a problem or a change of the members keeps the normal pace. A member that is absent does not.
    // One that is running but has sent no hello may still be reading its disk, and may know of this node only from its hellos.
    private bool IsSettled => _livePeers is not null && _tick >= TicksForOthers && !_isTurnedAway && _refusedBy.Count == 0
        && _verdict is { MayRun: true, Problem: null } && _own is { Text: null, IsDiskSound: true } && !_screening.Foreign.Any()
        && Lately().Append(_settings.NodeId).All(node => _settings.Membership.Latest.Find(node) is not null)
        && Lately().All(node => _serving.Contains(node) && _livePeers.Contains(node))
        && Others.All(member => !_livePeers.Contains(member.Id) || Lately().Contains(member.Id));

    // The monitor has already waited for them, while no ticks were counted here.
    private void BackdateSilentPeers()
    {
        foreach (var node in Lately().Where(node => !_livePeers!.Contains(node)).ToList()) _seenAt[node] = _tick - OverdueAfterTicks;
    }

    private IEnumerable<NodeId> Lately() => _seenAt.Where(s => _tick - s.Value <= SeenForTicks).Select(s => s.Key);

    private bool IsRemoved(NodeId node) =>
        _settings.Membership.Latest.Find(node) is null && _settings.Membership.History.FindLast(node) is not null;

    private Seen Seen()
    {
        var lately = Lately().ToList();
        return new Seen([_settings.NodeId, .. lately], lately.Where(_problems.ContainsKey)
            .ToDictionary(node => node, node => _problems[node]), _clientUrls.Known);
    }

    private void SayHello()
    {
        _saidHelloAt = Context.System.Scheduler.MonotonicClock;
        var hello = new Hello(_settings.NodeId, _settings.Address, _settings.Membership.Members, _own.Text ?? "",
            _disk.Claim(), _own.ClientUrl)
        {
            ReadsStamps = true,
            Version = ClusterVersion.OfThisRelease,
            LeaderPriority = _settings.Protocol.LeaderPriority,
            StateMachine = _settings.StateMachineName,
            AbsentClientUrls = _clientUrls.Except(Lately()),
            Release = _releases?.Own,
            Skips = _skips?.Own,
            Machine = _machines?.Own,
        };
        foreach (var member in Others.Select(m => m.Id).Concat(Lately().Where(IsRemoved))) _others(member).Tell(hello, Self);
        // Otherwise they would not learn why this node ignores them.
        foreach (var foreign in _screening.Foreign.Where(f => Others.All(m => _settings.AddressOf(m) != f.Address)))
            foreign.Introduction.Tell(hello, Self);
    }

    private void Answer(Hello hello)
    {
        if (hello is { Problem: "", Disk: { Stage: DiskStage.Member, IsSound: true } }) _serving.Add(hello.From);
        else _serving.Remove(hello.From);
        _disk.LearnMembers(hello.Disk);
        var known = _disk.Find(hello.From, hello.Disk) is { } member ? member with { Address = _settings.AddressOf(member) ?? "" } : null;
        if (hello.Disk is { } foreign && _disk.IsForeign(hello.From, foreign))
        {
            OnForeign(hello, foreign, isAtMembersAddress: known?.Address == hello.Address);
            return;
        }
        if ((known is null && _disk.Memory is null) || (known?.Address != hello.Address && _disk.IsMemberOfTheirs(hello.Disk)))
        {
            // This disk may know of changes of the members that the file does not have. Should the disk be empty or unreadable, the others'
            // claims still count.
            if (hello.Disk is { } theirs) _disk.Claimed(hello.From, theirs);
            Saw(hello.From);
            return;
        }
        var reason = known is null
            ? $"node id {hello.From} is not among the members that node {_settings.NodeId} "
                + $"knows{(_disk.IsChanged ? $", which are those of configuration {_settings.Membership.Latest.Version}" : "")}; add it "
                + $"with `akkapaxos member add{(_settings.IsNamedGroup ? $" --group {_settings.Group}" : "")}`"
                + (_settings.IsNamedGroup ? ", or delete the group from its akkapaxos.groups" : "")
            : known.Address != hello.Address
                ? $"node id {hello.From} belongs to {known.Address}, not to {hello.Address}; give each node its own akkapaxos.node-id"
            : !IsFounded(hello) && !hello.Members.Select(m => (m.Id, m.Address))
            .SequenceEqual(_settings.Membership.Members.Select(m => (m.Id, m.Address)))
            ? $"akkapaxos.members differs from that of node {_settings.NodeId}"
            // Released programs may change the class of akkapaxos.state-machine node by node, so that only gets a warning.
            : _settings.IsNamedGroup ? OtherStateMachine(hello)
            : null;
        // A node that was removed long ago still has to learn that from the log.
        var isFormerMember = known is null && _disk.IsOfThisCluster(hello.Disk);
        _screening.Add(hello, Sender, isRefused: reason is not null && !isFormerMember, _tick);
        if (reason is not null)
        {
            // Members of a placed group come and go, and the placement stops those that do not belong.
            if (_settings.Placed is not null) return;
            if (IsFirstReport($"{hello.From} {hello.Address}"))
                _log.Warning("refused a node with id {0} at {1}: {2}", hello.From, hello.Address, reason);
            Sender.Tell(new Refused(_settings.NodeId, reason), Self);
            return;
        }
        if (OtherStateMachine(hello) is { } mismatch && IsFirstReport(mismatch)) _log.Warning("{0}", mismatch);
        NoteProblem(hello);
        _clientUrls.Learn(hello);
        RecordClientUrls();
        _settings.Membership.Version.SetSupported(hello.From, hello.Supported);
        _settings.Membership.HasPriority(hello.From, hello.LeaderPriority);
        if (hello.Machine is { } machine) _machines?.Add(hello.From, machine);
        if (_releases?.Add(hello.From, hello.Release) == true) _groupTicks.Wake();
        // A sender with the same members knows this node as this node knows itself.
        Saw(hello.From);
        if (hello.Disk is { } claim) OnClaim(hello.From, claim, hello.Skips);
        Decide();
    }

    // It gets no refusal, which could stop it: that another cluster does not know a node says nothing about that node's settings.
    private void OnForeign(Hello hello, DiskClaim claim, bool isAtMembersAddress)
    {
        _screening.Add(hello, Sender, isRefused: true, _tick);
        if (IsFirstReport($"{hello.Address} {claim.Start.Disk}")) _log.Warning("{0}", PeerScreening.Describe(hello.From, hello.Address));
        // No other node vouches for a sole voter, so it also listens to strangers that count it as their member.
        if (!isAtMembersAddress && !_disk.IsSoleVoter) return;
        NoteProblem(hello);
        Saw(hello.From);
        _disk.Claimed(hello.From, claim);
        Decide();
    }

    private void NoteProblem(Hello hello)
    {
        if (hello.Problem.Length == 0) _problems.Remove(hello.From);
        else _problems[hello.From] = hello.Problem;
    }

    private bool IsFirstReport(string subject) => _reported.Count < 100 && _reported.Add(subject);

    // Repeated until the disk reports them, because a write may fail.
    private void RecordClientUrls()
    {
        if (_disk.Memory is not { IsMember: true } memory) return;
        foreach (var peer in _clientUrls.NotOn(memory)) Context.Parent.Tell(new RecordClientUrl(peer), Self);
    }

    private string? OtherStateMachine(Hello hello) =>
        hello.StateMachine.Length == 0 || hello.StateMachine == _settings.StateMachineName ? null
        : $"group {_settings.Group} has the state machine {hello.StateMachine} on node {hello.From}, and {_settings.StateMachineName} on "
            + $"node {_settings.NodeId}; give it the same state-machine on every node";

    // Once a cluster is founded the log has its members, and the file's do not matter.
    private bool IsFounded(Hello hello) =>
        hello.Disk is { Stage: DiskStage.Member } || (hello.Disk is not null && _disk.Memory is { IsMember: true });

    private void Saw(NodeId node)
    {
        if (_isQuiescent && !Lately().Contains(node)) _groupTicks.Wake();
        _seenAt[node] = _tick;
        _refusedBy.Remove(node);
    }

    private void OnClaim(NodeId from, DiskClaim claim, SkipReport? skips)
    {
        var (reason, news) = _disk.Claimed(from, claim);
        // A node that gets a placed group a second time has erased the disk by which its peers remember it. They forget that disk only
        // when their own has recorded the configuration that admits the new one.
        var isExpected = _settings.Placed is not null && _settings.Membership.Latest.Find(from) is { } member
            && (member is { Votes: false, Disk.Value: 0 }
                || (member.Disk == claim.Start.Disk && _disk.Memory?.DiskOf(from) != member.Disk));
        if (reason is not null && !isExpected && IsFirstReport($"{from} {claim.Start}"))
            _log.Warning("node {0} must not vote: {1}", from, reason);
        foreach (var start in news) Context.Parent.Tell(start, Self);
        // The slots of another cluster's log mean nothing here.
        if (skips is not null && reason is null && claim.Stage == DiskStage.Member && _disk.Memory is { IsMember: true })
            _skips?.Add(from, skips);
    }

    private void Decide()
    {
        if (_isTurnedAway) return;
        if (_releases?.Refusal() is { } conflict)
        {
            TurnAway(conflict);
            return;
        }
        if (_disk.Next(_refusedBy.Keys) is { } step) Context.Parent.Tell(step, Self);
        _disk.Judge(Lately().ToHashSet(), _problems, _tick >= TicksForOthers);
        var verdict = _disk.Now.MayRun && _releases?.TryStart() is { } wait ? _disk.Now with { MayRun = false, Problem = wait } : _disk.Now;
        if (verdict != _verdict)
        {
            Context.Parent.Tell(_verdict = verdict, Self);
            if (verdict.IsOver) SayHowItStands();
        }
        if (IsDecided || _refusedBy.Count == 0) return;
        // The log says whether this node has been removed.
        if (_disk.Memory is null || (_disk.Memory.IsMember && _disk.IsChanged)) return;
        var possible = _settings.Membership.Members.Select(m => m.Id).Where(id => !_refusedBy.ContainsKey(id)).ToHashSet();
        if (_settings.Membership.Latest.IsKeptBy(possible) && _tick - _firstRefusal < GraceTicks) return;
        var (node, reason) = _refusedBy.First();
        TurnAway($"node {node} refused this node: {reason}");
    }

    private void TurnAway(string reason)
    {
        _isTurnedAway = true;
        Context.Parent.Tell(new TurnedAway(reason), Self);
    }

    // A problem that differs only behind its colon, as members come and go, is logged once a minute at most.
    private void SayHowItStands()
    {
        if (_verdict.Problem is not { } problem || problem == _said) return;
        if (_said is not null && Head(_said) == Head(problem) && _tick - _saidAt < TicksBetweenLines) return;
        (_said, _saidAt) = (problem, _tick);
        if (_disk.Now.IsOver) _log.Error("node {0}: {1}", _settings.NodeId, problem);
        else if (_disk.Conflict is not null) _log.Warning("node {0}: {1}", _settings.NodeId, problem);
        else _log.Info("node {0}: {1}", _settings.NodeId, problem);

        static string Head(string text) => text.Split(':')[0];
    }
}

/// <summary>
/// Logs which members a node reaches, with one line a minute for each at most. What changes back and forth within the minute is logged only
/// if it has changed in the end.
/// </summary>
internal sealed class PeerLog
{
    // Members that are started together reach each other in less time, and a garbage collection is shorter.
    private static readonly TimeSpan Unheard = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Pause = TimeSpan.FromMinutes(1);

    private sealed class Peer(string address)
    {
        public string Address { get; } = address;
        public bool IsReached { get; set; }
        public bool IsSaidToBe { get; set; } = true;
        public DateTimeOffset? SaidAt { get; set; }
        public string? Why { get; set; }
    }

    private readonly ILoggingAdapter _log;
    private readonly DateTimeOffset _start;
    private readonly SortedDictionary<NodeId, Peer> _peers = [];

    /// <summary>Begins to log of these members; one that is never reached is reported after a while.</summary>
    public PeerLog(ILoggingAdapter log, IEnumerable<Member> peers, DateTimeOffset now)
    {
        (_log, _start) = (log, now);
        foreach (var peer in peers) _peers.Add(peer.Id, new Peer(peer.Address));
    }

    /// <summary>Remembers why a connection to an address has failed, in case the member there is not reached.</summary>
    public void ConnectionFailed(string address, string why)
    {
        foreach (var peer in _peers.Values.Where(p => p.Address == address))
            peer.Why = why.Replace(address["akka.".Length..], "").TrimEnd();
    }

    /// <summary>Stops logging about some nodes. One that a group has moved away from is silent, but not unreachable.</summary>
    public void Forget(Func<NodeId, bool> isGone)
    {
        foreach (var node in _peers.Keys.Where(isGone).ToList()) _peers.Remove(node);
    }

    /// <summary>Takes the nodes that are reached at this time.</summary>
    public void Reached(IReadOnlySet<NodeId> nodes, DateTimeOffset now)
    {
        foreach (var (id, peer) in _peers)
        {
            if (nodes.Contains(id)) (peer.IsReached, peer.Why) = (true, null);
            else if (peer.IsReached || now - _start > Unheard) peer.IsReached = false;
            // The member may still be starting.
            else continue;
            if (peer.IsReached == peer.IsSaidToBe || now - peer.SaidAt < Pause) continue;
            (peer.IsSaidToBe, peer.SaidAt) = (peer.IsReached, now);
            if (peer.IsReached) _log.Info("node {0} at {1} is reachable", id, peer.Address);
            else _log.Info("node {0} at {1} is unreachable{2}", id, peer.Address, peer.Why is { } why ? $": {why}" : "");
        }
    }
}
