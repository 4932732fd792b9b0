using Akka.Event;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.StateMachine;

namespace AkkaPaxos.Node;

/// <summary>
/// Decides when a group's roles run on this node: it starts them, restarts them with backoff, and repairs or stops the group. It takes
/// events and returns steps, which the <see cref="GroupSupervisor"/> carries out.
/// </summary>
/// <remarks>
/// No role runs before a majority has acknowledged this node and its disk. So a node with another node's id sends nothing but handshakes,
/// and a node whose disk has forgotten its promises does not vote. A role that found a violated invariant or corrupt data stays stopped.
/// </remarks>
internal class GroupLifecycle(GroupRuntime group, GroupState state, ILoggingAdapter log)
{
    // A replica that has failed must run this long before its node may lead again.
    private static readonly TimeSpan Probation = TimeSpan.FromSeconds(5);

    private readonly PaxosSettings _settings = group.Settings;
    private List<GroupStep> _steps = [];
    private bool _awaitsStop; // of all users of the disk
    private bool _isDetached; // unlike the phase, also if the group is released
    private HoldGroup? _nextHold; // it arrived during either

    public GroupProblems Problems { get; } = new(group, state);

    /// <summary>Whether the check must be repeated.</summary>
    public bool IsBusy =>
        state.Phase != GroupPhase.Running || state.RolesAndDisk.Any(r => r.Journal.Calls > 0) || Problems.Problem() is not null;

    private bool MayRun => state.Phase is GroupPhase.Running or GroupPhase.HandingOver;

    private FailureClassifier Failures => new(state.Stores);

    /// <returns>The steps, in order; null if the message is unknown.</returns>
    public virtual List<GroupStep>? Handle(object message)
    {
        _steps = [];
        switch (message)
        {
            case GroupEvent.Started:
                if (MayRun) StartOnDisk();
                break;
            case not null when DiskGate.Takes(message): OnGate(message); break;
            case GroupEvent.Failed failed: OnFailed(failed); break;
            case GroupEvent.Ended ended: OnEnded(ended.Role); break;
            case GroupEvent.BackoffElapsed elapsed when elapsed.Role == state.Disk: StartDisk(); break;
            case GroupEvent.BackoffElapsed elapsed: Start(elapsed.Role); break;
            case GroupEvent.StateMoved moved: Rebuild(state.Replica!, moved.Error); break;
            case Tick: OnTick(); break;
            case OthersProgress others:
                if (state.Gate.IsDismissed(others))
                    Stop(new NodeFailedException($"it is no longer a member: configuration {_settings.Membership.Latest.Version} has "
                        + $"nodes {string.Join(", ", _settings.Membership.Latest.Ids)}; to rejoin, add it and give it a new data directory",
                        isRemoved: true));
                break;
            case TurnedAway turned: Stop(new NodeFailedException(turned.Reason)); break;
            case StartAgain again: RequestRestart(again.Reason); break;
            case StopGroup stop: Stop(stop.Failure); break;
            case StoresRolledBack: OnRolledBack(); break;
            case DetachDisk: Detach(); break;
            case AttachDisk attach: Attach(attach.Stores); break;
            case HoldGroup hold: Hold(hold); break;
            case ReleaseGroup: Release(); break;
            default: return null;
        }
        // A corrupt journal has digests too. Without them the replica would serve whatever a changed release makes of the log (U1).
        state.Health.ExpectsAcceptor = state["acceptor"] is { IsOver: false } or { AfterEnd: AfterEnd.NeedsEmptyDisk };
        return _steps;
    }

    // ---- starting roles ----

    private void StartOnDisk()
    {
        _steps.Add(new GroupStep.WatchMembers());
        Run(state.Handshake);
        if (_settings.Placed is not null) Run(state.Mover);
        StartDisk();
        foreach (var role in state.Roles) Start(role);
    }

    private void StartDisk()
    {
        if (state.Disk.IsRunning || state.Disk.IsOver || !MayRun) return;
        if (state.Stores.Unreadable is { } why) OnGate(DiskMemory.Empty with { Unfit = why });
        else if (state.Stores.Health?.Problem is not null) OnRolledBack();
        else Run(state.Disk);
    }

    // The disk is now a stale copy (S3), so the handshake closes the gate.
    private void OnRolledBack()
    {
        if (!MayRun || state.Stores.Health?.Rollback is not { } rollback || state.Gate.Memory is { Rollback: not null }) return;
        state.ServedChecks = 0;
        OnGate((state.Gate.Memory ?? DiskMemory.Empty) with { Unfit = rollback.Problem, Rollback = rollback });
    }

    private void OnGate(object message)
    {
        if (state.Phase is GroupPhase.Detached or GroupPhase.Released) return;
        var wasOpen = state.Gate.IsOpen;
        _steps.AddRange(state.Gate.Pass(message));
        if (state.Gate.IsOpen == wasOpen) return;
        if (wasOpen)
        {
            StopRoles();
            return;
        }
        foreach (var role in state.Roles) Start(role);
        _steps.Add(new GroupStep.ToNode(new NodeAcknowledged()));
    }

    private void Start(NodeRole role, TimeSpan writesAfter = default)
    {
        if (role.IsRunning || role.IsOver || !MayRun || state.Gate.Admissibility.IsOver) return;
        if (!state.Gate.IsOpen)
        {
            role.Problem = "it is waiting for a majority of the members to acknowledge this node";
            return;
        }
        if (!role.HasStarted) role.Problem = null;
        if (role == state.Replica) state.Versions.OwnStage = ReleaseStage.Loading;
        Run(role, writesAfter);
    }

    private void Run(NodeRole role, TimeSpan writesAfter = default)
    {
        _steps.Add(new GroupStep.Start(role, !role.HasStarted, writesAfter));
        role.Run(state.Now);
    }

    // ---- failing roles ----

    private void OnFailed(GroupEvent.Failed failed)
    {
        var (role, failure) = (failed.Role, failed.Cause);
        if (failure.IsOutOfMemory())
        {
            if (failure is StateMachineException { Call: { Operation: { } operation } call })
                log.Error("in group {0}, {1}; add memory; only if the operation itself is at fault, deploy a fix, or {2}",
                    _settings.Group, call.Describe("exhausted the memory"), new StopPoint(_settings.Group, operation).Remedy);
            // Other allocations will have failed too, in timers or connections that report to no supervisor.
            Stop(NodeFailedException.Crashed($"the {role.Name} of group {_settings.Group}", failure));
        }
        else if (!_awaitsStop)
        {
            var cause = Failures.CauseOf(failure);
            var runtimes = FailureClassifier.BlameRuntimes(cause, _settings.Membership.Runtimes);
            role.Cause = cause;
            role.Problem = GroupProblems.Join(Problems.Describe(cause), runtimes);
            role.AfterEnd = runtimes is null ? Failures.RemedyFor(cause, failed.InWrite) : AfterEnd.StaysStopped;
        }
        if (failed.InRecovery && Failures.UnknownFormat(failure) is { } unknown)
            Stop(new($"the stored data of its {role.Name} cannot be read: {unknown.OneLine()}; start the release that wrote it"));
    }

    private void OnEnded(NodeRole role)
    {
        role.End();
        if (_awaitsStop) ConfirmStop();
        else if (MayRun && state.RolesAndDisk.Contains(role)) OnRoleEnded(role);
    }

    private void OnRoleEnded(NodeRole role)
    {
        if (state.Gate.Admissibility.IsOver && role != state.Disk)
        {
            role.Problem = "it must not run";
            return;
        }
        role.Problem ??= "it stopped itself; see the log";
        if (role == state.Replica) OnReplicaEnded(role);
        if (role.IsOver)
        {
            (state.ServedChecks, state.FetchableChecks) = (0, 0);
            // Akka.NET logs no stack trace for a child that its supervisor stops.
            log.Error(role.Cause is StateMachineException ? role.Cause : null, "role {0} of node {1} stopped{2}: {3}", role.Name,
                _settings.NodeId, MayHeal(role) ? "" : " permanently", role.Problem);
            return;
        }
        var pause = role.NextPause(state.Now);
        if (role.AfterEnd == AfterEnd.StartsUnwritten)
        {
            role.AfterEnd = AfterEnd.StartsAgain;
            role.LogJournalProblem(_settings.NodeId, log, state.Now);
            if (role != state.Disk)
            {
                Start(role, writesAfter: pause);
                return;
            }
            // The disk writes as it starts, so its start has to wait.
        }
        else
            log.Error("role {0} of node {1} stopped and will restart in {2} ms: {3}", role.Name, _settings.NodeId,
                pause.TotalMilliseconds, role.Problem);
        _steps.Add(new GroupStep.BackOff(role, pause));
    }

    private bool MayHeal(NodeRole role) => role.AfterEnd == AfterEnd.NeedsRebuild
        || (role.AfterEnd == AfterEnd.NeedsEmptyDisk && _settings.Recovers && _settings.Membership.Members.Count > 1);

    private void OnReplicaEnded(NodeRole replica)
    {
        // The only node that can lead has to, or its replica would never get the slots that it lost.
        state.Health.IsFailing =
            _settings.Membership.Latest.Voters.Any(v => v != _settings.NodeId && _settings.Membership.PriorityOf(v) > 0);
        state.Versions.OwnStage = replica.IsOver ? ReleaseStage.Stopped : ReleaseStage.Loading;
        if (!replica.IsOver) return;
        var failure = new NodeFailedException($"group {_settings.Group} has stopped on this node: {replica.Problem}")
        {
            ReplicaFailure = replica.Cause,
        };
        if (replica.AfterEnd == AfterEnd.StaysStopped) group.Fail(failure);
        else group.FailCalls(failure);
        if (replica.AfterEnd != AfterEnd.NeedsRebuild) StopLeader(replica);
    }

    // Nothing is discarded, so one serving peer is enough: the files are kept, and the acceptor keeps its journal and its vote.
    private void Rebuild(NodeRole replica, Exception? error)
    {
        if (error is not null)
        {
            replica.Problem = $"{replica.Cause?.OneLine()}; the files cannot be moved to {state.Folder.Damaged}: {error.OneLine()}";
            return;
        }
        log.Warning("node {0} is rebuilding the state of group {1} from its peers; any damaged files are in {2}", _settings.NodeId,
            _settings.Group, state.Folder.Damaged);
        replica.AfterEnd = AfterEnd.StartsAgain;
        state.Health.BeginRebuild();
        group.FailCalls(null);
        Start(replica);
    }

    // A leader can propose only a window beyond what the local replica has executed, so another node must lead.
    private void StopLeader(NodeRole replica)
    {
        if (state["leader"] is not { } leader) return;
        if (!leader.IsOver) leader.AfterEnd = AfterEnd.StaysStopped;
        leader.Problem = $"the local replica has stopped permanently: {replica.Problem}";
        _steps.Add(new GroupStep.Stop(leader, IsAwaited: false));
        leader.End();
    }

    // The state is half changed after an exception, so a new replica loads it again.
    private void ResumeIfSkipped()
    {
        if (state.Phase != GroupPhase.Running || state.ApplyFailure is not { Command: { } command, Slot: var slot }
            || !state.Skips.Includes(new Skip(slot, command))) return;
        log.Info("node {0} is reloading the state of group {1} to skip operation {2} in slot {3}", _settings.NodeId, _settings.Group,
            command, slot);
        state.Health.IsFailing = false;
        group.Resume();
        foreach (var role in state.Roles.Where(
            r => r == state.Replica || (r.Name == "leader" && (r.Cause is null || !Failures.IsFinal(r.Cause)))))
        {
            (role.AfterEnd, role.Problem, role.Cause) = (AfterEnd.StartsAgain, null, null);
            Start(role);
        }
    }

    // ---- the periodic check ----

    private void OnTick()
    {
        foreach (var role in state.RolesAndDisk.Where(r => r.IsRunning)) role.LogJournalProblem(_settings.NodeId, log, state.Now);
        if (state["acceptor"]?.HasReadJournal != false) state.Skips.MarkJournalRead();
        ResumeIfSkipped();
        state.SlowCall.Check(state.Health, state.Replica?.IsRunning == true, state.Now - DateTimeOffset.UnixEpoch);
        if (state.Replica?.HasRunFor(Probation, state.Now) == true) state.Health.IsFailing = false;
        ReportWhetherServed();
        state.ServedChecks = state.Gate.Admissibility.OthersSuffice ? state.ServedChecks + 1 : 0;
        state.FetchableChecks = state.Gate.Admissibility.AnotherServes ? state.FetchableChecks + 1 : 0;
        var isServing = state.RolesAndDisk.All(r => r.HasReadJournal) && !state.Health.IsFailing && !state.Health.IsRebuilding
            && state.Stores.Health?.IsVerified(state.Now - DateTimeOffset.UnixEpoch) != false;
        _steps.Add(new GroupStep.ToRole(Introduction.Name, new OwnProblem(Problems.Problem(), isServing, group.Peers.ClientUrl)));
        _steps.AddRange(state.Gate.RecordMembers());
        // The placement stops a placed group.
        if (state.Gate.Memory is { IsMember: true } && _settings.Placed is null
            && _settings.Membership.Latest.Find(_settings.NodeId) is null)
            _steps.Add(new GroupStep.ToRole("fetcher", GetOthersProgress.Instance));
        if (state.Gate.WhyLost(state.WhyDiskIsLost) is { } why && state.WhyDiskMayGo is not null)
            _steps.Add(new GroupStep.ToNode(new DiskUnusable(state.Stores, why)));
        else if (_settings.Recovers && state.FetchableChecks >= GroupState.ChecksUntilConfirmed && MayRun
            && state.Replica is { AfterEnd: AfterEnd.NeedsRebuild, IsRunning: false })
            _steps.Add(new GroupStep.MoveStateAside(KeepsEarlierCopy: state.Health.IsRebuilding));
        RestartIfLossIsTolerated();
    }

    // Only a new actor system will do, because sessions, watches and streams remember the lost writes.
    private void RestartIfLossIsTolerated()
    {
        state.NeededChecks = state.Gate.Admissibility.IsNeededDespiteLoss ? state.NeededChecks + 1 : 0;
        if (state.NeededChecks < (_settings.Membership.Members.Count == 1 ? 1 : GroupState.ChecksAfterRollback)) return;
        RequestRestart($"{state.Gate.Admissibility.Unfit}; it will continue without the lost writes, because its durability is relaxed");
    }

    // A removed node stops only once the others no longer need its data: see DiskGate.IsDismissed.
    private void ReportWhetherServed()
    {
        if (!group.IsHeld) group.Node.ServingPeers.Remove(_settings.Group);
        else
            group.Node.ServingPeers.Report(_settings.Group,
                state.WhyStopped?.IsRemoved == true || (state.Phase == GroupPhase.Running && state.Gate.Admissibility.OthersSuffice));
    }

    // ---- changing disks, and moving to and from this node ----

    private void Detach()
    {
        _isDetached = true;
        if (state.Phase == GroupPhase.Running) state.Phase = GroupPhase.Detached;
        StopDiskUsers();
    }

    private void Attach(StoresSetup stores)
    {
        _isDetached = false;
        if (state.Phase == GroupPhase.Detached) StartOver(stores);
        else if (_nextHold is { } hold) Hold(hold);
    }

    private void Release()
    {
        if (state.Phase != GroupPhase.Stopped) state.Phase = GroupPhase.Released;
        _nextHold = null;
        group.Leave();
        StopDiskUsers();
    }

    private void Hold(HoldGroup hold)
    {
        _nextHold = _awaitsStop || _isDetached ? hold : null;
        if (state.Phase != GroupPhase.Released || _nextHold is not null) return;
        if (hold.Members is { } members) _settings.UseMembers(members);
        StartOver(group.Node.Stores);
        group.Arrive();
        ReportWhetherServed();
    }

    private void StopDiskUsers()
    {
        ReportWhetherServed();
        _awaitsStop = true;
        foreach (var role in state.DiskUsers)
        {
            role.AfterEnd = AfterEnd.StaysStopped;
            _steps.Add(new GroupStep.Stop(role));
        }
        ConfirmStop();
    }

    // A role's messages arrive before its end, so none about the old disk follows this.
    private void ConfirmStop()
    {
        if (state.DiskUsers.Any(role => role.IsRunning)) return;
        _awaitsStop = false;
        _steps.Add(new GroupStep.ConfirmStop());
        if (state.Phase == GroupPhase.Released && _nextHold is { } hold) Hold(hold);
    }

    private void StartOver(StoresSetup stores)
    {
        state.Phase = GroupPhase.Running;
        foreach (var role in state.DiskUsers) role.Reset();
        _settings.ResetMembership();
        state.UseDisk(stores);
        if (!group.Failed.IsCompleted) group.FailCalls(null);
        StartOnDisk();
    }

    // ---- stopping ----

    private void RequestRestart(string reason)
    {
        if (state.Phase is GroupPhase.HandingOver or GroupPhase.Stopped or GroupPhase.Released) return;
        state.Phase = GroupPhase.HandingOver;
        _steps.Add(new GroupStep.HandOver(new StopGroup(new NodeFailedException(reason, startAgain: true))));
    }

    private void Stop(NodeFailedException why)
    {
        if (state.Phase == GroupPhase.Stopped) return;
        (state.Phase, state.WhyStopped) = (GroupPhase.Stopped, why);
        state.Versions.OwnStage = ReleaseStage.Stopped;
        ReportWhetherServed();
        if (group.Node.Stopped.IsCompleted) log.Debug("group {0} is stopping with its node", _settings.Group);
        else if (why is { StartAgain: true, NeedsNewProcess: false })
            log.Warning("node {0} needs a new actor system: {1}", _settings.NodeId, why.Message);
        else if (why.IsRemoved) log.Info("node {0} is stopping: {1}", _settings.NodeId, why.Message);
        else log.Error("node {0} is stopping: {1}", _settings.NodeId, why.Message);
        StopRoles();
        group.Fail(why);
    }

    private void StopRoles() => _steps.AddRange(state.Roles.Where(role => role.IsRunning).Select(role => new GroupStep.Stop(role)));
}
