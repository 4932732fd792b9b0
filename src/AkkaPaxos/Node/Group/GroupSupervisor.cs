using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>
/// One group on one node, <c>/user/paxos/&lt;group&gt;</c>: the parent of PMMC's roles. It reports what happens to them to the
/// <see cref="GroupLifecycle"/>, and carries out its steps.
/// </summary>
internal sealed class GroupSupervisor : UntypedActor, IWithTimers
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private readonly GroupRuntime _group;
    private readonly IGroupHost _host;
    private readonly GroupFactory _factory;
    private readonly GroupState _state;
    private readonly GroupLifecycle _lifecycle;
    private readonly Quarantine _quarantine;
    private readonly List<(IActorRef Asker, object Reply)> _awaitingStop = [];

    public GroupSupervisor(GroupRuntime group, IGroupHost host, GroupFactory factory)
    {
        var log = Context.GetLogger();
        (_group, _host, _factory, _state) = (group, host, factory, new GroupState(group, host, log));
        _lifecycle = factory.NewLifecycle(_state, log);
        _quarantine = new Quarantine(group.Settings, log, () => _state.Now);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        _host.Start(Context);
        foreach (var role in _group.Settings.Roles)
            Context.LocalActorOf(new RoleRouter(() => _group[role], _group.Peers.Fence).Props(), role);
        Context.LocalActorOf(new RoleRouter(() => _group[Introduction.Name]).Props(), Introduction.Name);
        Handle(new GroupEvent.Started());
    }

    // The roles have stopped by then.
    protected override void PostStop()
    {
        _group.Node.ServingPeers.Report(_group.Settings.Group, false);
        if (_state.Stores.Durability.Level == DurabilityLevel.InMemory) _group.Node.DeleteState(_group.Settings.Group, _state.Gate.Disk);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case RecoveryFailed m when RoleOf(Sender) is { } role: Handle(new GroupEvent.Failed(role, m.Cause, InRecovery: true)); break;
            case WriteFailed m when RoleOf(Sender) is { } role: Handle(new GroupEvent.Failed(role, m.Cause, InWrite: true)); break;
            case Terminated terminated when RoleOf(terminated.ActorRef) is { } role:
                _group.Peers.SetOwn(role.Name, ActorRefs.Nobody);
                Handle(new GroupEvent.Ended(role));
                break;
            case RecoveryFailed or WriteFailed or Terminated: break; // of a role whose end is not awaited
            case Tick: OnTick(); break;
            case Review:
                if (_group.Work.IdleSupervisor is not null) CheckLater();
                break;
            case ThisActorSystemQuarantinedEvent e:
                if (_quarantine.By($"{e.RemoteAddress}") is { } cutOff) Handle(new StartAgain(cutOff));
                break;
            case DetachDisk or ReleaseGroup:
                _awaitingStop.Add((Sender, message is DetachDisk ? Akka.Done.Instance : message));
                Handle(message);
                break;
            case DiskMemory { IsMember: true } or DiskMemory { Founding: not null }:
                _group.Node.BindDirectory();
                Handle(message);
                break;
            case GetRoles: Sender.Tell(_lifecycle.Problems.Status(), Self); break;
            default: Handle(message); break;
        }
        // A role has started or ended, or the disk or the members have changed.
        if (message is not (Tick or Review or GetRoles or OthersProgress)) _group.Work.Request(Review.Full);
    }

    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(failure =>
    {
        // The strategy runs while the child's failure is the current message, so the sender is that child.
        if (RoleOf(Sender) is not { } role || !_state.RolesAndDisk.Contains(role))
            return failure.IsOutOfMemory() ? Directive.Escalate : Directive.Restart;
        Handle(new GroupEvent.Failed(role, failure));
        return Directive.Stop;
    });

    private NodeRole? RoleOf(IActorRef actor) => _state.DiskUsers.FirstOrDefault(role => role.IsRunning && actor.Equals(_group[role.Name]));

    private void CheckLater()
    {
        _group.Work.IdleSupervisor = null;
        Timers.TickAfter(CheckInterval);
    }

    private void OnTick()
    {
        if (!_group.IsHeld) return;
        if (_group.Work.IsPeriodic || _lifecycle.IsBusy) CheckLater();
        else _group.Work.IdleSupervisor = Self;
        if (_state.Phase == GroupPhase.Detached) return;
        Handle(Tick.Instance);
        _host.SeekLinks();
        var mayHaveFiles = _group.Memory.HasFiles || _group.Settings.Placed is not null;
        _group.StoredBytes = _state.Health.StateBytes + (mayHaveFiles ? _host.SizeOf(_state.Folder) : 0);
        _group.Settings.Placed?.Condition = new()
        {
            Group = _group.Settings.Group,
            Fault = _lifecycle.Problems.LocalFault() ?? "",
            Bytes = _group.StoredBytes,
            Memory = _group.Memory.State.Used,
            Fetched = _state.Health.FetchedPages,
            HasLostDisk = _state.Gate.IsReplacement,
        };
    }

    private void Handle(object message)
    {
        if (_lifecycle.Handle(message) is { } steps) steps.ForEach(Perform);
        else Unhandled(message);
    }

    private void Perform(GroupStep step)
    {
        var self = Self;
        switch (step)
        {
            case GroupStep.Start { Role: var role } start:
                _group.Peers.SetOwn(role.Name, Context.Watch(Context.LocalActorOf(_factory.PropsOf(start, _state), role.ActorName)));
                break;
            case GroupStep.BackOff(var role, var pause):
                Timers.StartSingleTimer(role.Name, new GroupEvent.BackoffElapsed(role), pause);
                break;
            case GroupStep.Stop(var role, var isAwaited):
                Timers.Cancel(role.Name);
                if (_group[role.Name] is var actor && !actor.IsNobody()) Context.Stop(actor);
                if (!isAwaited) _group.Peers.SetOwn(role.Name, ActorRefs.Nobody);
                break;
            case GroupStep.ToRole send: _group[send.Role].Tell(send.Message, self); break;
            case GroupStep.ToNode send: Context.Parent.Tell(send.Message, self); break;
            case GroupStep.ConfirmStop:
                foreach (var (asker, reply) in _awaitingStop) asker.Tell(reply, self);
                _awaitingStop.Clear();
                break;
            case GroupStep.WatchMembers:
                // If all nodes restarted before a change is on disk, they would wait for members that have been removed.
                _group.Settings.Membership.Learned += () => self.Tell(new MembersLearned(), ActorRefs.NoSender);
                _host.SeekLinks();
                CheckLater();
                break;
            case GroupStep.MoveStateAside move: Handle(new GroupEvent.StateMoved(TryMoveStateAside(move.KeepsEarlierCopy))); break;
            case GroupStep.HandOver(var then): _group.HandOver().PipeTo(self, success: () => then, failure: _ => then); break;
        }
    }

    private Exception? TryMoveStateAside(bool keepsEarlierCopy)
    {
        try
        {
            _host.MoveAside(_state.Folder, keepsEarlierCopy);
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return e;
        }
    }
}
