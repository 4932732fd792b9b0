using System.Diagnostics.CodeAnalysis;
using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Event;
using Akka.Pattern;
using Akka.Remote;
using AkkaPaxos.Consensus;
using AkkaPaxos.Journal;
using AkkaPaxos.Links;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Placement;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Node;

/// <summary>Asks a group about its roles. The reply is <see cref="RolesStatus"/>.</summary>
internal sealed record GetRoles : INodeMessage;

/// <summary>The state of a group's roles on this node.</summary>
/// <param name="Roles">The roles.</param>
/// <param name="Problem">Why the node cannot work in this group; null if it can.</param>
/// <param name="Disk">The node's disk; <see cref="DiskId.None"/> until it is known.</param>
/// <param name="StoreCalls">The number of pending calls to the journal and the snapshot store.</param>
/// <param name="Dropped">The votes that were dropped.</param>
/// <param name="IsReading">Whether a role is recovering from disk, and has not failed before.</param>
/// <param name="Warning">See <see cref="NodeStatus.Warning"/>.</param>
internal sealed record RolesStatus(
    IReadOnlyList<RoleStatus> Roles, string? Problem, DiskId Disk, int StoreCalls, IReadOnlyList<(DroppedVote Why, long Count)> Dropped,
    bool IsReading, string? Warning) : INodeMessage
{
    /// <summary>The versions that the other members support.</summary>
    public MemberVersions? Versions { get; init; }

    /// <summary>The node's part in skipping operations.</summary>
    public SkipAgreement? Skips { get; init; }

    /// <inheritdoc cref="SlowCallWatch.Problem"/>
    public string? SlowCall { get; init; }

    /// <summary>What the state machine threw, if that has stopped the replica; otherwise null.</summary>
    public StateMachineException? Failure { get; init; }
}

/// <summary>Makes a group stop every actor that uses or describes the disk. The reply is <see cref="Akka.Done"/>, once all have.</summary>
internal sealed record DetachDisk : INodeMessage;

/// <summary>Makes a detached group start over on a new disk.</summary>
internal sealed record AttachDisk(StoresSetup Stores) : INodeMessage;

/// <summary>Makes a group stop its roles permanently, and report the failure.</summary>
internal sealed record StopGroup(NodeFailedException Failure) : INodeMessage;

/// <summary>
/// One group on one node, <c>/user/paxos/&lt;group&gt;</c>: the parent of PMMC's roles. It starts them, and restarts them with backoff when
/// they fail.
/// </summary>
/// <remarks>
/// No role runs before a majority has acknowledged this node and its disk. So a node with another node's id sends nothing but handshakes,
/// and a node whose disk has forgotten its promises does not vote. A role that found a violated invariant or corrupt data stays stopped.
/// </remarks>
internal sealed class GroupSupervisor : UntypedActor, IWithTimers
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);
    // A replica that has failed must run this long before its node may lead again.
    private static readonly TimeSpan Probation = TimeSpan.FromSeconds(5);
    // The same fault may have hit the other nodes, and their reports of it take up to two checks to arrive.
    internal const int ChecksUntilConfirmed = 3;

    private enum GroupState
    {
        /// <summary>The group runs, as far as its disk and its roles allow.</summary>
        Running,

        /// <summary>The node is replacing its disk, so the roles are stopping or have stopped.</summary>
        Detached,

        /// <summary>The placement has put the group on other nodes, so the roles are stopping or have stopped.</summary>
        Released,

        /// <summary>The node needs a new actor system, and transfers leadership first.</summary>
        HandingOver,

        /// <summary>The roles have stopped permanently in this actor system.</summary>
        Stopped,
    }

    private sealed record StartRole(string Name);

    private sealed record HandedOver(string Reason);

    private readonly DiskSample _fileBytes = new();
    private readonly Paxos _paxos;
    private readonly PaxosNode _node;
    private readonly PaxosSettings _settings;
    private readonly PeerDirectory _peers;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly List<NodeRole> _roles;
    private readonly NodeRole _disk = new("disk");
    private readonly NodeRole _introduction = new(Introduction.Name);
    private readonly NodeRole _mover = new(Mover.Name);
    private readonly Quarantine _quarantine;
    private readonly SlowCallWatch _slowCall;
    private readonly DroppedVotes _dropped = new();
    private readonly TickSource _ticks;
    private GroupState _state;
    private bool _isQuiescent;
    private NodeFailedException? _whyStopped;
    private readonly List<(IActorRef Asker, object Reply)> _awaitingStop = [];
    private HoldGroup? _nextHold; // it arrived while the roles were stopping

    // These belong to one disk.
    private StoresSetup _stores;
    private DiskGate _gate;
    private ReplicaHealth _health;
    private MemberVersions _versions;
    private SkipAgreement _skips;
    private int _servedChecks; // consecutive checks since a role last stopped at which a majority of the other nodes was serving
    private int _fetchableChecks; // likewise, at which at least one of them was

    public GroupSupervisor(Paxos paxos, PaxosNode node)
    {
        (_paxos, _node, _settings, _peers, _ticks) = (paxos, node, paxos.Settings, paxos.Peers, paxos.Ticks);
        _roles = [.. _settings.Roles.Select(name => new NodeRole(name))];
        _quarantine = new Quarantine(_settings, _log, () => Now);
        _slowCall = new SlowCallWatch(_settings.Group, _log);
        UseDisk(node.Storage.Stores);
        if (_settings.Placed is not null) _state = GroupState.Released;
    }

    public ITimerScheduler Timers { get; set; } = null!;

    // Only for durations, which a step of the wall clock must not change.
    private DateTimeOffset Now => DateTimeOffset.UnixEpoch + Context.System.Scheduler.MonotonicClock;

    private DiskId Disk => _gate.Disk;

    private IEnumerable<NodeRole> AllRoles => _roles.Prepend(_disk);

    private IEnumerable<NodeRole> DiskUsers => AllRoles.Append(_introduction).Append(_mover);

    private NodeRole? Replica => _roles.Find(r => r.Name == "replica");

    private IActorRef OwnIntroduction => _peers.Find(_settings.NodeId, _introduction.Name);

    private bool MayRun => _state is GroupState.Running or GroupState.HandingOver;

    protected override void PreStart()
    {
        if (!_node.Settings.HasPlacement) Context.System.EventStream.Subscribe(Self, typeof(ThisActorSystemQuarantinedEvent));
        if (_settings.Warning is { } warning) _log.Warning(warning);
        foreach (var role in _roles)
            if (_settings.Registry.OtherClass(role.Name) is { } other)
                _log.Info("node {0} runs {1} as its {2} (a custom class)", _settings.NodeId, other, role.Name);
        Context.ActorOf(Props.Create(typeof(Tracer), _settings.TraceSlots), "tracer");
        _peers.Links.Asker = Context.ActorOf(Props.Create(typeof(PeerLinkAnswers), _peers.Links, _ticks), "links");
        if (_settings.JoinCluster) Context.ActorOf(new RoleRouter(() => _node.ClusterJoin).Props(), ClusterJoin.Name);
        foreach (var role in _roles)
            Context.ActorOf(new RoleRouter(() => _peers.Find(_settings.NodeId, role.Name), _peers.Fence).Props(), role.Name);
        Context.ActorOf(new RoleRouter(() => OwnIntroduction).Props(), _introduction.Name);
        if (_state == GroupState.Released) return;
        SeekLinks();
        StartOnDisk();
        Timers.TickAfter(CheckInterval);
    }

    // The roles have stopped by then.
    protected override void PostStop()
    {
        _node.ServingPeers.Report(_settings.Group, false);
        if (IsInMemory) StateFolder.Delete();
    }

    protected override void OnReceive(object message)
    {
        if (_isQuiescent && message is not (Tick or GetRoles)) _ticks.Wake();
        switch (message)
        {
            case not null when DiskGate.Takes(message): OnGate(message); break;
            case StartRole start:
                if (start.Name == _disk.Name) StartDisk();
                else Start(_roles.First(r => r.Name == start.Name));
                break;
            case RecoveryFailed failed: OnRecoveryFailed(failed.Cause); break;
            case WriteFailed failed:
                if (RoleOf(Sender) is { } unwritten) OnRoleFailed(unwritten, failed.Cause, AfterEnd.StartsUnwritten);
                break;
            case Terminated terminated: OnTerminated(terminated.ActorRef); break;
            case Tick: OnTick(); break;
            case OthersProgress others:
                if (_gate.IsDismissed(others))
                    Stop(new NodeFailedException($"it is no longer a member: configuration {_settings.Membership.Latest.Version} has "
                        + $"nodes {string.Join(", ", _settings.Membership.Latest.Ids)}", isRemoved: true));
                break;
            case TurnedAway turned: Stop(new NodeFailedException(turned.Reason)); break;
            case StartAgain again: RequestRestart(again.Reason); break;
            case ThisActorSystemQuarantinedEvent e:
                if (_quarantine.By($"{e.RemoteAddress}") is { } cutOff) RequestRestart(cutOff);
                break;
            case HandedOver over: Stop(new NodeFailedException(over.Reason, startAgain: true)); break;
            case StopGroup stop: Stop(stop.Failure); break;
            case DetachDisk: Detach(); break;
            case AttachDisk attach: Attach(attach.Stores); break;
            case HoldGroup hold: Hold(hold); break;
            case ReleaseGroup release: Release(release); break;
            case GetRoles: Sender.Tell(Status(), Self); break;
            default: Unhandled(message); break;
        }
    }

    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(failure =>
    {
        // The strategy runs while the child's failure is the current message, so the sender is that child.
        if (RoleOf(Sender) is not { } role) return failure.IsOutOfMemory() ? Directive.Escalate : Directive.Restart;
        OnRoleFailed(role, failure);
        return Directive.Stop;
    });

    private NodeRole? RoleOf(IActorRef actor) => AllRoles.FirstOrDefault(r => actor.Equals(r.Actor));

    // ---- changing disks ----

    [MemberNotNull(nameof(_stores), nameof(_gate), nameof(_health), nameof(_versions), nameof(_skips))]
    private void UseDisk(StoresSetup stores)
    {
        (_stores, _health, _versions, _servedChecks, _fetchableChecks) = (stores, new ReplicaHealth(), new MemberVersions(), 0, 0);
        _skips = new SkipAgreement();
        _peers.Fence.Clear();
        if (Replica is null) _skips.SetExecuted(1, []);
        _gate = new DiskGate(_settings, _settings.Placed is null && stores.HasPredecessor && !DataFolder.IsAddedAfterSetAside(_settings));
    }

    private void StartOnDisk()
    {
        Run(_introduction, Introduction.Props(_settings, id => _peers.Find(id, _introduction.Name), _peers.Direct?.Port, _ticks,
            new ReleaseCheck(_settings, _paxos.Release, _versions), _skips, _peers.Fence, _node.LivePeers));
        if (_settings.Placed is { } placed) Run(_mover, Props.Create(typeof(Mover), ContextFor(_mover), placed));
        _gate.Watch(Self);
        StartDisk();
        foreach (var role in _roles) Start(role);
    }

    private void Detach()
    {
        if (_state == GroupState.Running) _state = GroupState.Detached;
        ReportWhetherServed();
        StopDiskUsers(Akka.Done.Instance);
    }

    private void StopDiskUsers(object reply)
    {
        _awaitingStop.Add((Sender, reply));
        foreach (var role in DiskUsers)
        {
            Timers.Cancel(role.Name);
            role.AfterEnd = AfterEnd.StaysStopped;
            if (role.Actor is not null) Context.Stop(role.Actor);
        }
        ConfirmStop();
    }

    // An actor's messages arrive before its Terminated, so none about the old disk follows this.
    private void ConfirmStop()
    {
        if (DiskUsers.Any(role => role.Actor is not null)) return;
        foreach (var (asker, reply) in _awaitingStop) asker.Tell(reply, Self);
        _awaitingStop.Clear();
        if (_state != GroupState.Released) return;
        _ticks.Suspend();
        if (_nextHold is { } hold) Hold(hold);
    }

    private void Attach(StoresSetup stores)
    {
        if (_state == GroupState.Detached) StartOver(stores);
    }

    private void StartOver(StoresSetup stores)
    {
        _state = GroupState.Running;
        foreach (var role in DiskUsers) role.Reset();
        _settings.ResetMembership();
        _ticks.Wake();
        UseDisk(stores);
        if (!_paxos.Failed.IsCompleted) _paxos.FailCalls(null);
        StartOnDisk();
    }

    // ---- moving to and from this node ----

    private void Hold(HoldGroup hold)
    {
        _nextHold = _awaitingStop.Count > 0 ? hold : null;
        if (_state != GroupState.Released || _nextHold is not null) return;
        if (hold.Members is { } members) _settings.UseMembers(members);
        _ticks.MayQuiesce = false;
        StartOver(_node.Storage.Stores);
        _paxos.Arrive();
        ReportWhetherServed();
        SeekLinks();
        Timers.TickAfter(CheckInterval);
    }

    private void Release(ReleaseGroup release)
    {
        if (_state != GroupState.Stopped) _state = GroupState.Released;
        (_nextHold, _isQuiescent) = (null, false);
        _paxos.Leave();
        ReportWhetherServed();
        StopDiskUsers(release);
    }

    // ---- starting roles ----

    private void OnGate(object message)
    {
        if (_state is GroupState.Detached or GroupState.Released) return;
        var wasOpen = _gate.IsOpen;
        _gate.Pass(message, _disk.Actor, OwnIntroduction, Self);
        if (_gate.IsOpen == wasOpen) return;
        if (wasOpen)
        {
            StopRoles();
            return;
        }
        foreach (var role in _roles) Start(role);
        Context.Parent.Tell(new NodeAcknowledged(), Self);
    }

    private void Start(NodeRole role)
    {
        if (role.Actor is not null || role.IsOver || !MayRun || _gate.Admissibility.IsOver) return;
        if (!_gate.IsOpen)
        {
            role.Problem = "it is waiting for a majority of the members to acknowledge this node";
            return;
        }
        if (!role.HasStarted) role.Problem = null;
        if (role == Replica) _versions.OwnStage = ReleaseStage.Loading;
        Run(role, DispatchedBy(_settings.Registry.Props(role.Name, ContextFor(role))));
    }

    private static Props DispatchedBy(Props role) =>
        role.Type.IsAssignableTo(typeof(JournaledRole)) ? role.WithDispatcher(ProtocolSettings.Dispatcher)
        : role.Type.IsAssignableTo(typeof(Replica)) ? role.WithDispatcher(ProtocolSettings.ReplicaDispatcher)
        : role;

    private void StartDisk()
    {
        if (_disk.Actor is not null || _disk.IsOver || !MayRun) return;
        if (_stores.Unreadable is { } why)
        {
            Self.Tell(DiskMemory.Empty with { Unfit = why });
            return;
        }
        Run(_disk, Props.Create(typeof(NodeDisk), ContextFor(_disk), _gate.Memory?.Own, !IsInMemory, (Func<ulong>)NodeDisk.Draw));
    }

    private void Run(NodeRole role, Props props)
    {
        role.Run(Now, name => Context.Watch(Context.ActorOf(props, name)));
        _peers.SetOwn(role.Name, role.Actor!);
    }

    private RoleContext ContextFor(NodeRole role)
    {
        var writesAfter = role.WritesAfter;
        role.WritesAfter = TimeSpan.Zero;
        role.Journal.Clock = Context.System.Scheduler;
        return new RoleContext(
            _settings.NodeId, _settings.Group, _settings.Membership, _peers, _settings.Protocol, _settings.NewStateMachine,
            _settings.Seed(role.Name))
        {
            Store = role.Journal,
            Dropped = _dropped,
            Master = _paxos.MasterLease,
            Subscriptions = _paxos.Subscriptions,
            Ticks = _ticks,
            WritesAfter = writesAfter,
            Disk = Disk,
            ElectsAtStart = !role.HasStarted && _gate.ExpectsNoLeader,
            Variant = _settings.Registry.Variant,
            StateFolder = StateFolder.Path,
            Health = _health,
            LivePeers = _node.LivePeers,
            Versions = _versions,
            Skips = _skips,
            IsNodeStopping = () => _paxos.IsStopping,
            ReusesChildren = true,
            IsErasable = _settings.Placed is not null,
        };
    }

    private bool IsInMemory => _stores.Durability.Level == DurabilityLevel.InMemory;

    private StateFolder StateFolder => StateFolder.Of(Disk, _stores.Durability, _settings.DataDirectory);

    // ---- failing roles ----

    // This report arrives before the role's Terminated.
    private void OnRecoveryFailed(Exception failure)
    {
        if (RoleOf(Sender) is { } unread) OnRoleFailed(unread, failure);
        if (UnknownFormat(failure) is { } unknown)
            Stop(new NodeFailedException($"the stored data of its {Sender.Path.Name.Split('-')[0]} cannot be read: {unknown.OneLine()}; "
                + "start the release that wrote it"));
    }

    private void OnRoleFailed(NodeRole role, Exception failure, AfterEnd otherwise = AfterEnd.StartsAgain)
    {
        if (failure.IsOutOfMemory())
        {
            if (failure is StateMachineException { Call: { Operation: { } operation } call })
                _log.Error("in group {0}, {1}; if the operation itself is at fault, deploy a fix, or {2}", _settings.Group,
                    call.Describe("exhausted the memory"), new StopPoint(_settings.Group, operation).Remedy);
            // Other allocations will have failed too, in timers or connections that report to no supervisor.
            Stop(NodeFailedException.Crashed($"the {role.Name} of group {_settings.Group}", failure));
            return;
        }
        if (_awaitingStop.Count > 0) return;
        var cause = Innermost(failure);
        (role.Cause, role.Problem) = (cause, cause.OneLine());
        if (cause is StateMachineException { Command: not null, Slot: var slot })
            role.Problem += $"; deploy a release that can apply the operation, or skip it with `akkapaxos skip {slot}"
                + $"{(_settings.IsNamedGroup ? $" --group {_settings.Group}" : "")}` or Paxos.SkipOperationAsync";
        role.AfterEnd = cause is StateFilesException files ? (files.IsDamage ? AfterEnd.NeedsRebuild : AfterEnd.StartsAgain)
            : IsOfDisk(cause) ? AfterEnd.NeedsEmptyDisk
            : IsFinal(cause) ? AfterEnd.StaysStopped
            : otherwise;
    }

    private void OnTerminated(IActorRef actor)
    {
        if (DiskUsers.FirstOrDefault(r => actor.Equals(r.Actor)) is not { } role) return;
        role.End();
        _peers.SetOwn(role.Name, ActorRefs.Nobody);
        _ticks.Wake();
        if (_awaitingStop.Count > 0) ConfirmStop();
        else if (MayRun && role != _introduction && role != _mover) OnRoleEnded(role);
    }

    private void OnRoleEnded(NodeRole role)
    {
        if (_gate.Admissibility.IsOver && role != _disk)
        {
            role.Problem = "it must not run";
            return;
        }
        role.Problem ??= "it stopped itself; see the log";
        if (role == Replica) OnReplicaEnded(role);
        if (role.IsOver)
        {
            (_servedChecks, _fetchableChecks) = (0, 0);
            // Akka.NET logs no stack trace for a child that its supervisor stops.
            _log.Error(role.Cause is StateMachineException ? role.Cause : null, "role {0} of node {1} stopped{2}: {3}", role.Name,
                _settings.NodeId, MayHeal(role) ? "" : " permanently", role.Problem);
            return;
        }
        var pause = role.NextPause(Now);
        if (role.AfterEnd == AfterEnd.StartsUnwritten)
        {
            role.AfterEnd = AfterEnd.StartsAgain;
            role.SayHowJournalDoes(_settings.NodeId, _log, Now);
            if (role != _disk)
            {
                role.WritesAfter = pause;
                Start(role);
                return;
            }
            // The disk writes as it starts, so its start has to wait.
        }
        else
            _log.Error("role {0} of node {1} stopped and will restart in {2} ms: {3}", role.Name, _settings.NodeId,
                pause.TotalMilliseconds, role.Problem);
        Timers.StartSingleTimer(role.Name, new StartRole(role.Name), pause);
    }

    private bool MayHeal(NodeRole role) => role.AfterEnd == AfterEnd.NeedsRebuild
        || (role.AfterEnd == AfterEnd.NeedsEmptyDisk && _settings.Recovers && _settings.Membership.Members.Count > 1);

    private void OnReplicaEnded(NodeRole replica)
    {
        // The only node that can lead has to, or its replica would never get the slots that it lost.
        _health.IsFailing = _settings.Membership.Latest.Voters.Any(v => v != _settings.NodeId && _settings.Membership.PriorityOf(v) > 0);
        _ticks.Wake(); // so that an idle leader steps down now
        _versions.OwnStage = replica.IsOver ? ReleaseStage.Stopped : ReleaseStage.Loading;
        if (!replica.IsOver) return;
        var failure = new NodeFailedException($"group {_settings.Group} has stopped on this node: {replica.Problem}")
        {
            ReplicaFailure = replica.Cause,
        };
        if (replica.AfterEnd == AfterEnd.StaysStopped) _paxos.Fail(failure);
        else _paxos.FailCalls(failure);
        if (replica.AfterEnd != AfterEnd.NeedsRebuild) StopLeader(replica);
    }

    // Nothing is discarded, so one serving peer is enough: the files are kept, and the acceptor keeps its journal and its vote.
    private void Rebuild(NodeRole replica)
    {
        try
        {
            StateFolder.MoveAside(keepsEarlierCopy: _health.IsRebuilding);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            replica.Problem = $"{replica.Cause?.OneLine()}; the files cannot be moved to {StateFolder.Damaged}: {e.OneLine()}";
            return;
        }
        _log.Warning("node {0} is rebuilding the state of group {1} from its peers; any damaged files are in {2}", _settings.NodeId,
            _settings.Group, StateFolder.Damaged);
        replica.AfterEnd = AfterEnd.StartsAgain;
        _health.BeginRebuild();
        _paxos.FailCalls(null);
        Start(replica);
    }

    // A leader can propose only a window beyond what the local replica has executed, so another node must lead.
    private void StopLeader(NodeRole replica)
    {
        if (_roles.Find(r => r.Name == "leader") is not { } leader) return;
        if (!leader.IsOver) leader.AfterEnd = AfterEnd.StaysStopped;
        leader.Problem = $"the local replica has stopped permanently: {replica.Problem}";
        if (leader.Actor is null) return;
        Context.Stop(Context.Unwatch(leader.Actor));
        leader.End();
        _peers.SetOwn(leader.Name, ActorRefs.Nobody);
    }

    // The state is half changed after an exception, so a new replica loads it again.
    private void ResumeIfSkipped()
    {
        if (_state != GroupState.Running || ApplyFailure is not { Command: { } command, Slot: var slot }
            || !_skips.Includes(new Skip(slot, command))) return;
        _log.Info("node {0} is reloading the state of group {1} to skip operation {2} in slot {3}", _settings.NodeId, _settings.Group,
            command, slot);
        _health.IsFailing = false;
        _paxos.Resume();
        foreach (var role in _roles.Where(r => r == Replica || (r.Name == "leader" && (r.Cause is null || !IsFinal(r.Cause)))))
        {
            (role.AfterEnd, role.Problem, role.Cause) = (AfterEnd.StartsAgain, null, null);
            Start(role);
        }
    }

    // A restart would only repeat the failure. The journal's replay filter reports entries from two writers as an illegal state.
    private bool IsFinal(Exception cause) =>
        IsOfDisk(cause) || cause is InvariantViolationException or StateMachineException or SerializationException
            or UnsupportedVersionException;

    // Data from a newer release is not a disk fault.
    private bool IsOfDisk(Exception cause) =>
        cause is CorruptRecordException or LogCorruptException { IsNewer: false } or IllegalStateException
            or StateDivergedException || _stores.IsCorrupt(cause);

    // The disk is intact, but another release wrote it. Neither a retry nor an empty disk would be right.
    private Exception? UnknownFormat(Exception? failure) =>
        failure is null or StateFilesException || IsOfDisk(failure)
            ? null : failure is FormatException or SerializationException ? failure : UnknownFormat(failure.InnerException);

    private Exception Innermost(Exception failure)
    {
        while (!IsFinal(failure) && failure is not StateFilesException && failure.InnerException is { } inner) failure = inner;
        return failure;
    }

    // ---- the periodic check ----

    private void OnTick()
    {
        if (!_paxos.IsHeld) return;
        var isBusy = _state != GroupState.Running || AllRoles.Any(r => r.Journal.Calls > 0) || Problem() is not null;
        _isQuiescent = _ticks.ScheduleNextOrQuiesce(Timers, Self, CheckInterval, isBusy);
        if (_state == GroupState.Detached) return;
        foreach (var role in AllRoles.Where(r => r.Actor is not null)) role.SayHowJournalDoes(_settings.NodeId, _log, Now);
        if (_roles.Find(r => r.Name == "acceptor")?.HasReadJournal != false) _skips.MarkJournalRead();
        ResumeIfSkipped();
        _slowCall.Check(_health, isRunning: Replica?.Actor is not null, Context.System.Scheduler.MonotonicClock);
        if (Replica?.HasRunFor(Probation, Now) == true) _health.IsFailing = false;
        ReportWhetherServed();
        _servedChecks = _gate.Admissibility.OthersSuffice ? _servedChecks + 1 : 0;
        _fetchableChecks = _gate.Admissibility.AnotherServes ? _fetchableChecks + 1 : 0;
        var isServing = AllRoles.All(r => r.HasReadJournal) && !_health.IsFailing && !_health.IsRebuilding;
        OwnIntroduction.Tell(new OwnProblem(Problem(), isServing, _peers.ClientUrl), Self);
        _settings.Placed?.Condition = new()
        {
            Group = _settings.Group,
            Fault = LocalFault() ?? "",
            Bytes = _health.StateBytes + (_fileBytes.Read(StateFolder.MeasureBytes) ?? 0),
            Fetched = _health.FetchedPages,
        };
        CheckMembers();
        if (_gate.WhyLost(WhyDiskIsLost()) is { } why && WhyDiskMayGo() is not null)
            Context.Parent.Tell(new DiskUnusable(_stores, why), Self);
        else if (_settings.Recovers && _fetchableChecks >= ChecksUntilConfirmed && MayRun
            && Replica is { AfterEnd: AfterEnd.NeedsRebuild, Actor: null } replica) Rebuild(replica);
    }

    // A removed node stops only once the others no longer need its data: see DiskGate.IsDismissed.
    private void ReportWhetherServed()
    {
        if (!_paxos.IsHeld) _node.ServingPeers.Remove(_settings.Group);
        else
            _node.ServingPeers.Report(_settings.Group,
                _whyStopped?.IsRemoved == true || (_state == GroupState.Running && _gate.Admissibility.OthersSuffice));
    }

    // Null unless the disk is useless to this node and every group can do without it.
    private string? WhyDiskMayGo() =>
        !_node.ServingPeers.InAllGroups ? null : _gate.Admissibility.Unfit ?? (_servedChecks >= ChecksUntilConfirmed ? WhyDiskIsLost()
            : null);

    private void CheckMembers()
    {
        var membership = _settings.Membership;
        SeekLinks();
        if (_gate.Memory is not { IsMember: true }) return;
        _gate.RecordMembers(_disk.Actor, Self);
        // The placement stops a placed group.
        if (membership.Latest.Find(_settings.NodeId) is null && _settings.Placed is null)
            _peers.Fetcher(_settings.NodeId).Tell(GetOthersProgress.Instance, Self);
    }

    private void SeekLinks()
    {
        if (_peers.Direct is not { } direct) return;
        var introduction = RoleContext.PathOf("", _settings.Group, _introduction.Name);
        foreach (var other in _settings.Membership.Members.Where(m => m.Id != _settings.NodeId))
            if (_settings.AddressOf(other) is { } address) _node.LinkFinder.Tell(new LinkFinder.Seek(direct.Node(address), introduction));
    }

    // ---- status ----

    private RolesStatus Status() =>
        new([.. _roles.Select(StatusOf)], Problem(), Disk, AllRoles.Sum(r => r.Journal.Calls), _dropped.All,
            AllRoles.Any(r => r.Problem is null && r.Journal.IsReading),
            NodeStatus.JoinWarnings(_health.SnapshotProblem, _peers.Fence.Warning))
        {
            Versions = _versions,
            Skips = _skips,
            Failure = ApplyFailure,
            SlowCall = _slowCall.Problem,
        };

    private StateMachineException? ApplyFailure =>
        Replica is { Actor: null, IsOver: true, Cause: StateMachineException failure } ? failure : null;

    private RoleStatus StatusOf(NodeRole role) =>
        new(role.Name, role.Actor is not null, role.ProblemAt(Now) ?? role.Problem) { Class = _settings.Registry.OtherClass(role.Name) };

    // Nothing runs without the disk, so its problem comes before those of the roles.
    private string? Problem() => _whyStopped?.Message ?? DiskProblem() ?? ProblemOf(_disk) ?? _gate.Admissibility.Problem
        ?? ReplicaProblem() ?? _roles.Select(ProblemOf).FirstOrDefault(p => p is not null) ?? _slowCall.Problem;

    // Unlike Problem, this leaves out recovery from disk and waiting for other nodes.
    private string? LocalFault() => _whyStopped?.Message ?? ReplicaProblem() ?? AllRoles
        .Where(r => r.Cause is not null || r.HasReadJournal).Select(ProblemOf).FirstOrDefault(problem => problem is not null);

    private string? DiskProblem()
    {
        if (_state == GroupState.Detached) return "it is replacing its disk with an empty one";
        if (WhyDiskMayGo() is not { } why)
            return BlockedRecovery() ?? (WhyDiskIsLost() is { } lost ? $"{lost}; {_settings.RemedyOfLostDisk}" : null);
        var manual = _node.WhyRecoveryIsManual;
        if (_settings.Recovers && manual is null) return $"{why}; it is about to rejoin with an empty disk";
        return $"{why}; a majority of the other nodes is serving, so stop this node, move its data directory away and start it again to "
            + "rejoin" + (manual is null ? "" : $" (it cannot do that itself: {manual})")
            + (Replica?.Cause is StateDivergedException ? "; if it runs another release or configuration, roll it back instead" : "");
    }

    // This group can do without the disk, but another cannot.
    private string? BlockedRecovery() =>
        _servedChecks >= ChecksUntilConfirmed && (_gate.Admissibility.Unfit ?? WhyDiskIsLost()) is { } why
            && _node.ServingPeers.FirstUnserved is { } group
            ? $"{why}; keep its data until a majority of the other nodes is also serving group {group}: check their status, or, if this "
                + "node was removed from that group, delete the group from its akkapaxos.groups"
            : null;

    private string? ReplicaProblem() => Replica switch
    {
        { Actor: null, AfterEnd: AfterEnd.NeedsRebuild } damaged => ProblemOf(damaged) + (
            _settings.Membership.Members.Count == 1 ? "; there is no other node to rebuild them from, so restore the data directory"
            : _settings.Recovers ? "; it will rebuild them once another node is serving"
            : "; restore the latest files, or set akkapaxos.recover = automatic to rebuild them from the other nodes"),
        { Actor: null, IsOver: true } stopped => ProblemOf(stopped),
        { Cause: StateFilesException { IsDamage: false } } failed when _health.IsFailing =>
            $"replica: {failed.Problem}; it is retrying from its last checkpoint",
        _ => null,
    };

    private string? ProblemOf(NodeRole role) => role.ProblemAt(Now) is { } problem ? $"{role.Name}: {problem}" : null;

    private string? WhyDiskIsLost() =>
        AllRoles.Where(r => r.AfterEnd == AfterEnd.NeedsEmptyDisk).Select(r => $"{r.Name}: {r.Problem}").FirstOrDefault();

    // ---- stopping ----

    private void RequestRestart(string reason)
    {
        if (_state is GroupState.HandingOver or GroupState.Stopped or GroupState.Released) return;
        _state = GroupState.HandingOver;
        _paxos.HandOver().ContinueWith(_ => new HandedOver(reason), TaskScheduler.Default).PipeTo(Self);
    }

    private void Stop(NodeFailedException why)
    {
        if (_state == GroupState.Stopped) return;
        (_state, _whyStopped) = (GroupState.Stopped, why);
        _versions.OwnStage = ReleaseStage.Stopped;
        ReportWhetherServed();
        if (_node.Stopped.IsCompleted) _log.Debug("group {0} is stopping with its node", _settings.Group);
        else if (why is { StartAgain: true, NeedsNewProcess: false })
            _log.Warning("node {0} needs a new actor system: {1}", _settings.NodeId, why.Message);
        else if (why.IsRemoved) _log.Info("node {0} is stopping: {1}", _settings.NodeId, why.Message);
        else _log.Error("node {0} is stopping: {1}", _settings.NodeId, why.Message);
        StopRoles();
        _paxos.Fail(why);
    }

    private void StopRoles()
    {
        foreach (var role in _roles.Where(r => r.Actor is not null)) Context.Stop(role.Actor);
    }
}
