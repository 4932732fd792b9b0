using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>
/// The gatekeeper does for a simulated node what a real one does before its roles run and beside them. It has the real introduction, the
/// real record of the disk's identity, and the real gate between them. Its role is named <c>introduction</c>, so that other nodes find it.
/// </summary>
/// <param name="settings">The settings in the node's file.</param>
/// <param name="context">The context of the actor that keeps the disk's record.</param>
/// <param name="others">The introductions of other nodes.</param>
/// <param name="stores">The watches that show how the journals and snapshots of the roles behind the gate do.</param>
/// <param name="hasPredecessor">Whether the node has put an earlier disk aside itself.</param>
/// <param name="draw">Makes numbers that no other disk has.</param>
/// <param name="trustsItself">Whether the node goes on with its disk whatever others know of it, for a mutant.</param>
/// <param name="unfit">Hears why the node cannot go on as it is.</param>
/// <param name="fence">Is told which nodes belong to this cluster; null if there is no other cluster.</param>
internal sealed class Gatekeeper(
    PaxosSettings settings, RoleContext context, Func<NodeId, IActorRef> others, IReadOnlyList<StoreWatch> stores,
    bool hasPredecessor, Func<ulong> draw, bool trustsItself, Action<Gatekeeper.Unfitness> unfit, PeerFence? fence)
    : UntypedActor, IWithTimers
{
    /// <summary>Its role's name.</summary>
    public const string Role = "introduction";

    private static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(1); // the interval of GroupSupervisor
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    /// <summary>Tells the roles' supervisor whether the gate is open.</summary>
    /// <param name="IsOpen">Whether the roles may run.</param>
    internal sealed record Gate(bool IsOpen) : INodeMessage;

    /// <summary>Stops the group's roles until the node restarts. The node's other groups go on.</summary>
    internal sealed record Leave : INodeMessage;

    /// <summary>Why a node cannot go on as it is.</summary>
    internal enum Unfitness
    {
        /// <summary>Its disk counts for nothing, and the others would admit an empty one.</summary>
        Disk,

        /// <summary>Nobody takes it for a member.</summary>
        Stranger,

        /// <summary>It was a member, and is needed no more.</summary>
        Dismissed,
    }

    private sealed record Look;

    private sealed record StartDisk;

    private readonly DiskGate _gate = new(settings, hasPredecessor);
    private IActorRef _introduction = ActorRefs.Nobody;
    private IActorRef? _disk;
    private int _starts;
    private bool _hasLeft;

    public ITimerScheduler Timers { get; set; } = null!;

    private bool IsOpen => _gate.IsOpen && !_hasLeft;

    protected override void PreStart()
    {
        _introduction = Context.ActorOf(
            Introduction.Props(settings, others, null, context.Ticks, fence: fence, livePeers: context.LivePeers), "self");
        _gate.Watch(Self);
        Start();
        LookLater();
    }

    private void LookLater() => Timers.StartSingleTimer("look", new Look(), LookInterval);

    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(_ => Directive.Escalate);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case not null when DiskGate.Takes(message):
                var wasOpen = IsOpen;
                if (trustsItself && message is Admissibility { IsOver: true }) message = new Admissibility(true, null);
                _gate.Pass(message, _disk, _introduction, Self);
                if (IsOpen != wasOpen) Context.Parent.Tell(new Gate(IsOpen), Self);
                break;
            case Leave:
                _hasLeft = true;
                Context.Parent.Tell(new Gate(false), Self);
                break;
            case Look:
                LookLater();
                _introduction.Tell(new OwnProblem(null, IsOpen && stores.All(s => !s.IsReading) && !context.Health.IsFailing), Self);
                _gate.RecordMembers(_disk, Self);
                if (_gate.WhyLost(null) is not null) unfit(Unfitness.Disk);
                if (_gate.Memory is { IsMember: true } && settings.Membership.Latest.Find(settings.NodeId) is null)
                    context.Peers.Fetcher(settings.NodeId).Tell(GetOthersProgress.Instance, Self);
                break;
            case OthersProgress others:
                if (_gate.IsDismissed(others)) unfit(Unfitness.Dismissed);
                break;
            case TurnedAway: unfit(Unfitness.Stranger); break;
            case Hello or Refused: _introduction.Forward(message); break;
            case RecoveryFailed or WriteFailed: Context.Parent.Forward(message); break;
            case Terminated:
                _disk = null;
                Timers.StartSingleTimer("disk", new StartDisk(), Pause);
                break;
            case StartDisk: Start(); break;
            default: Unhandled(message); break;
        }
    }

    private void Start() =>
        _disk = Context.Watch(Context.ActorOf(Props.Create(typeof(NodeDisk), context, _gate.Memory?.Own, true, draw), $"disk-{++_starts}"));
}
