using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using AkkaPaxos.Consensus;
using AkkaPaxos.Links;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>
/// Introduces a node to the other members before its roles run. No two nodes may act under one number, and no node with a disk that has
/// forgotten its promises (Paxos Made Live 5.1).
/// </summary>
/// <remarks>
/// A node says hello to the addresses in its own configuration. Another node refuses it where its own configuration has another address
/// under that number. All members refuse an impostor, so an impostor never says anything but hello. <see cref="DiskStanding"/> judges what
/// each node says of its disk, and <see cref="ReleaseCheck"/> what it says of its state machine.
/// <see cref="PeerLiveness"/> knows which nodes are reachable, and when a hello is due.
/// </remarks>
internal sealed class Introduction : UntypedActor, IWithTimers
{
    internal const string Name = "introduction";
    internal static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);
    // A node that no majority has welcomed yet says hello more often, as its roles wait for that.
    private static readonly TimeSpan UntilWelcomed = TimeSpan.FromMilliseconds(100);
    // Refusals decide at once where they leave no majority. Otherwise a misconfigured peer has this long to be outvoted.
    private const int GraceTicks = 10;
    // Members that are started together acknowledge each other in less time, so nothing is logged.
    private const int TicksUntilLogged = 6;
    private const int TicksBetweenLines = 120;
    // Nodes that are there have sent a hello by then, even if they had to reconnect.
    private const int TicksForOthers = 10;

    private sealed class Again;

    private readonly PaxosSettings _settings;
    private readonly Func<NodeId, IActorRef> _others;
    private readonly int? _linkPort;
    private readonly IRoleHost _host;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly DiskStanding _disk;
    private readonly PeerScreening _screening;
    private readonly ReleaseCheck _releases;
    private readonly MachineCheck _machines;
    private readonly SkipAgreement? _skips;
    private readonly SortedDictionary<NodeId, string> _refusedBy = [];
    private readonly PeerLiveness _liveness;
    private readonly ClientUrls _clientUrls;
    private readonly HashSet<string> _reported = [];
    private readonly PeerLog _peerLog;
    private Admissibility _verdict;
    private string? _logged;
    private long _loggedAt;
    private ReleaseStage? _sentStage;
    private long _firstRefusal;
    private bool _isTurnedAway;
    private OwnProblem _own = new(null, false);

    /// <param name="settings">The node's settings.</param>
    /// <param name="others">Finds the introductions of other nodes.</param>
    /// <param name="linkPort">The port for direct links; null where the node takes none.</param>
    /// <param name="host">Is asked for a review when a peer's state changes.</param>
    /// <param name="releases">Compares the members' state machines.</param>
    /// <param name="skips">Exchanges reports about skipped operations; null if no operator can skip any.</param>
    /// <param name="fence">Is told which nodes belong to this cluster.</param>
    public Introduction(PaxosSettings settings, Func<NodeId, IActorRef> others, int? linkPort, IRoleHost host, ReleaseCheck releases,
        SkipAgreement? skips, PeerFence fence)
    {
        _settings = settings;
        _others = others;
        _linkPort = linkPort;
        _host = host;
        _releases = releases;
        _skips = skips;
        _disk = new DiskStanding(settings);
        _verdict = _disk.Now;
        _screening = new PeerScreening(settings, _disk, fence);
        _liveness = new PeerLiveness(settings, host);
        _machines = new MachineCheck(settings, isTyped: !releases.Own.Contracts.IsEmpty, Context.System.Scheduler, _log);
        _clientUrls = new ClientUrls(settings.NodeId, settings.Membership);
        _peerLog = new PeerLog(_log, Others, Context.System.Scheduler.Now);
    }

    /// <summary>See the constructor.</summary>
    public static Props Props(PaxosSettings settings, Func<NodeId, IActorRef> others, int? linkPort, IRoleHost host,
        ReleaseCheck releases, SkipAgreement? skips, PeerFence fence) =>
        Akka.Actor.Props.Create(() => new Introduction(settings, others, linkPort, host, releases, skips, fence));

    public ITimerScheduler Timers { get; set; } = null!;

    private IEnumerable<Member> Others => _settings.Membership.Members.Where(m => m.Id != _settings.NodeId);

    private long Ticks => _liveness.Ticks;

    private bool IsDecided => _isTurnedAway || _verdict.MayRun || _verdict.IsOver;

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(AssociationErrorEvent));
        if (_linkPort is not null) Context.System.EventStream.Subscribe(Self, typeof(LinkEstablished));
        _settings.Membership.Version.Report(_settings.NodeId, ClusterVersion.Current);
        _settings.Membership.HasPriority(_settings.NodeId, _settings.Protocol.LeaderPriority);
        Self.Tell(Tick.Instance);
        // All groups of a placed set start at once. Fast retries from each of them would delay startup.
        if (_settings.Placed is not { Set.Count: > 0 }) RepeatHelloLater();
        Context.Parent.Tell(new GetDisk(), Self);
    }

    private void RepeatHelloLater() => Timers.StartSingleTimer(nameof(Again), new Again(), UntilWelcomed);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Tick: OnTick(); break;
            case Review review:
                if (review.WithPeers) _liveness.RequestHello(hasChanged: _releases.Own.Stage != _sentStage);
                break;
            case Again:
                if (IsDecided) break;
                RepeatHelloLater();
                SendHello();
                break;
            case AssociationErrorEvent e:
                if (e.RemoteAddress is not null) _peerLog.ConnectionFailed($"{e.RemoteAddress}", e.Cause.GetBaseException().Message);
                break;
            case DiskMemory memory:
                _disk.Remember(memory);
                _screening.ScreenAll();
                _clientUrls.Learn(memory);
                // What the disk has just recorded may be another member's welcome.
                SendHello();
                Decide();
                break;
            case Hello hello:
                Answer(hello);
                if (_liveness.TakeReply(hello, Context.System.Scheduler.MonotonicClock))
                    _others(hello.From).Tell(NewHello(isReply: true), Self);
                break;
            case Refused refused:
                if (_refusedBy.TryAdd(refused.From, refused.Reason))
                {
                    // Whether a member has been removed is for the log to say, so this is no error.
                    if (_disk.Memory is { IsMember: true })
                        _log.Info("node {0} does not consider this node a member: {1}", refused.From, refused.Reason);
                    else _log.Error("refused by node {0}: {1}", refused.From, refused.Reason);
                    if (_firstRefusal == 0) _firstRefusal = Ticks;
                }
                Decide();
                break;
            case FindLink { WantsHello: true }: Sender.Tell(NewHello(isReply: true), Self); break;
            case FindLink find:
                if (_linkPort is not { } port) break;
                Sender.Tell(new LinkAt(port), Self);
                if (find.Port != 0) Context.System.EventStream.Publish(new LinkOffered($"{Sender.Path.Address}", find.Port));
                break;
            case LinkEstablished link:
                // Akka.Remote may have dropped the latest hello.
                if (Others.Any(m => _settings.AddressOf(m) == link.Address)) SendHello();
                break;
            case GetSeen: Sender.Tell(Seen(), Self); break;
            case AnnounceClientUrl announced:
                _own = _own with { ClientUrl = announced.Url };
                SendHello();
                break;
            case OwnProblem own:
                _disk.IsSound = own.IsDiskSound;
                _own = own;
                break;
            default: Unhandled(message); break;
        }
        if (!_liveness.IsTicking && message is not GetSeen && (_liveness.HasHellosDue || !IsSettled)) OnTick();
    }

    private void OnTick()
    {
        _liveness.Advance();
        if (!_liveness.TakeHello(IsSettled)) return;
        Timers.TickAfter(Interval);
        _screening.ForgetBefore(Ticks - PeerLiveness.SeenForTicks);
        _clientUrls.ForgetRemoved();
        RecordClientUrls();
        SendHello();
        var reachable = _liveness.Reachable.ToHashSet();
        if (_settings.Placed is not null) _peerLog.Forget(_settings.Membership.IsRemoved);
        _peerLog.Reached(reachable, Context.System.Scheduler.Now);
        _releases.Retain(reachable, Ticks >= TicksForOthers);
        Decide();
        if (Ticks >= TicksUntilLogged) LogVerdict();
        if (_liveness.HasJustLostPeer) _host.Request(Review.Full);
        else if (IsSkipPlanned || Ticks == TicksForOthers) _host.Request(Review.Local);
        else _host.RequestCheck(); // the hellos report its result
    }

    private bool IsSettled => !_host.IsPeriodic && Ticks >= TicksForOthers && !HasOwnProblem && !HasPeerProblem && !IsSkipPlanned;

    private bool HasOwnProblem => _isTurnedAway || _refusedBy.Count > 0 || _settings.Membership.Latest.Find(_settings.NodeId) is null
        || _verdict is not { MayRun: true, Problem: null } || _own is not { Text: null, IsDiskSound: true };

    private bool HasPeerProblem => _screening.Foreign.Any() || _liveness.HasPeerProblem;

    private bool IsSkipPlanned => _skips?.Planned.IsEmpty == false;

    private Seen Seen()
    {
        var lately = _liveness.Reachable.ToList();
        var problems = _liveness.Problems.IntersectBy(lately, problem => problem.Key).ToDictionary();
        return new Seen([_settings.NodeId, .. lately], problems, _clientUrls.Known)
        {
            Disk = _disk.Memory,
            Bootstrapping = _disk.Bootstrapping,
            KnowsCluster = _disk.KnowsCluster,
        };
    }

    private Hello NewHello(bool isReply) =>
        new(_settings.NodeId, _settings.Address, _settings.Membership.Members, _own.Text ?? "", _disk.Claim(_liveness.Reachable),
            _own.ClientUrl)
        {
            LeaderPriority = _settings.Protocol.LeaderPriority,
            StateMachine = _settings.StateMachineName,
            AbsentClientUrls = _clientUrls.Except(_liveness.Reachable),
            Release = _releases.Own,
            Skips = _skips?.Own,
            Machine = _machines.Own,
            IsReply = isReply,
        };

    private void SendHello()
    {
        var hello = NewHello(isReply: false);
        _sentStage = hello.Release!.Stage;
        foreach (var member in Others.Select(m => m.Id).Concat(_liveness.Reachable.Where(_settings.Membership.IsRemoved)))
            _others(member).Tell(hello, Self);
        // Otherwise they would not learn why this node ignores them.
        foreach (var foreign in _screening.Foreign.Where(f => Others.All(m => _settings.AddressOf(m) != f.Address)))
            foreign.Introduction.Tell(hello, Self);
    }

    private void Answer(Hello hello)
    {
        _disk.LearnMembers(hello.Disk);
        var known = _disk.Find(hello.From, hello.Disk) is { } member ? member with { Address = _settings.AddressOf(member) ?? "" } : null;
        if (hello.Disk is { } foreign && _disk.IsForeign(hello.From, foreign))
        {
            OnForeign(hello, foreign, isAtMembersAddress: known?.Address == hello.Address);
            return;
        }
        var mayHaveChanged = _disk.Memory is null && (known is null || hello.Disk?.Configurations is not null);
        if (known?.Address != hello.Address && (mayHaveChanged || _disk.IsMemberOfTheirs(hello.Disk)))
        {
            // This disk may know of changes of the members that the file does not have. Should the disk be empty or unreadable, the others'
            // claims still count.
            if (hello.Disk is { } theirs) _disk.Claimed(hello.From, theirs);
            Saw(hello);
            return;
        }
        var reason = _screening.WhyRefused(hello, known);
        // A node that was removed long ago still has to learn that from the log.
        var isFormerMember = known is null && hello.Version >= ClusterVersion.Minimum && _disk.IsOfThisCluster(hello.Disk);
        _screening.Add(hello, Sender, isRefused: reason is not null && !isFormerMember, Ticks);
        if (reason is not null)
        {
            // Members of a placed group come and go, and the placement stops those that do not belong.
            if (_settings.Placed is not null) return;
            // Its disk may turn out to belong to another cluster, which a refusal must not stop (P3).
            if (hello.Disk is { } unread && DiskStanding.IsUnread(unread)) return;
            if (IsFirstReport($"{hello.From} {hello.Address}"))
                _log.Warning("refused a node with id {0} at {1}: {2}", hello.From, hello.Address, reason);
            Sender.Tell(new Refused(_settings.NodeId, reason), Self);
            return;
        }
        if (_screening.OtherStateMachine(hello) is { } mismatch && IsFirstReport(mismatch)) _log.Warning("{0}", mismatch);
        _liveness.RecordProblem(hello);
        _clientUrls.Learn(hello);
        RecordClientUrls();
        _settings.Membership.Version.Report(hello.From, hello.Version);
        _settings.Membership.HasPriority(hello.From, hello.LeaderPriority);
        if (hello.Machine is { } machine) _machines.Add(hello.From, machine);
        if (hello.Release is { } release && _releases.Add(hello.From, release)) _host.Request(Review.Local);
        // A sender with the same members knows this node as this node knows itself.
        Saw(hello);
        if (hello.Disk is { } claim) OnClaim(hello.From, claim, hello.Skips);
        Decide();
    }

    // It gets no refusal, which could stop it: that another cluster does not know a node says nothing about that node's settings.
    private void OnForeign(Hello hello, DiskClaim claim, bool isAtMembersAddress)
    {
        _screening.Add(hello, Sender, isRefused: true, Ticks);
        if (IsFirstReport($"{hello.Address} {claim.Start.Disk}")) _log.Warning("{0}", PeerScreening.Describe(hello.From, hello.Address));
        // No other node vouches for a sole voter, so it also listens to strangers that count it as their member.
        if (!isAtMembersAddress && !_disk.IsSoleVoter) return;
        _liveness.RecordProblem(hello);
        Saw(hello);
        _disk.Claimed(hello.From, claim);
        Decide();
    }

    private bool IsFirstReport(string subject) => _reported.Count < 100 && _reported.Add(subject);

    // Repeated until the disk reports them, because a write may fail.
    private void RecordClientUrls()
    {
        if (_disk.Memory is not { IsMember: true } memory) return;
        foreach (var peer in _clientUrls.NotOn(memory)) Context.Parent.Tell(new RecordClientUrl(peer), Self);
    }

    private void Saw(Hello hello)
    {
        _refusedBy.Remove(hello.From);
        _liveness.Observe(hello);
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
        if (_releases.Refusal() is { } conflict)
        {
            TurnAway(conflict);
            return;
        }
        if (_disk.Next(_refusedBy.Keys) is { } step) Context.Parent.Tell(step, Self);
        _disk.Judge(_liveness.Reachable.ToHashSet(), _liveness.Problems, Ticks >= TicksForOthers);
        var wait = _disk.Now.MayRun ? _releases.TryStart() : null;
        var verdict = wait is null ? _disk.Now : _disk.Now with { MayRun = false, Problem = wait };
        if (verdict != _verdict)
        {
            Context.Parent.Tell(_verdict = verdict, Self);
            if (verdict.IsOver) LogVerdict();
        }
        if (IsDecided || _refusedBy.Count == 0) return;
        // The log says whether this node has been removed.
        if (_disk.Memory is null || (_disk.Memory.IsMember && _disk.IsChanged)) return;
        var possible = _settings.Membership.Members.Select(m => m.Id).Where(id => !_refusedBy.ContainsKey(id)).ToHashSet();
        if (_settings.Membership.Latest.IsKeptBy(possible) && Ticks - _firstRefusal < GraceTicks) return;
        var (node, reason) = _refusedBy.First();
        TurnAway($"node {node} refused this node: {reason}");
    }

    private void TurnAway(string reason)
    {
        _isTurnedAway = true;
        Context.Parent.Tell(new TurnedAway(reason), Self);
    }

    // A problem that differs only behind its colon, as members come and go, is logged once a minute at most.
    private void LogVerdict()
    {
        if (_verdict.Problem is not { } problem || problem == _logged) return;
        if (_logged is not null && Head(_logged) == Head(problem) && Ticks - _loggedAt < TicksBetweenLines) return;
        (_logged, _loggedAt) = (problem, Ticks);
        if (_disk.Now.IsOver) _log.Error("node {0}: {1}", _settings.NodeId, problem);
        else if (_disk.Conflict is not null) _log.Warning("node {0}: {1}", _settings.NodeId, problem);
        else _log.Info("node {0}: {1}", _settings.NodeId, problem);

        static string Head(string text) => text.Split(':')[0];
    }
}
