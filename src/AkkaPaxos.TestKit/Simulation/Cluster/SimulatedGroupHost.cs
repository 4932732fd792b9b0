using Akka.Actor;
using Akka.Event;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>Gives a group its simulated files, seeded roles, and a lifecycle that the world observes.</summary>
internal sealed class SimulatedGroupHost(SimulatedProcess process, GroupRuntime group) : GroupFactory(group), IGroupHost
{
    public bool IsNewerThanDisk => false;

    // Simulated links need no actors and no connections.
    public void Start(IActorContext supervisor) { }

    public void SeekLinks() { }

    public long SizeOf(StateFolder folder) => 0;

    public void MoveAside(StateFolder folder, bool keepsEarlierCopy)
    {
        process.World.Faults.Count("rebuild");
        process.DeleteState(Settings.Group, default);
    }

    public override GroupLifecycle NewLifecycle(GroupState state, ILoggingAdapter log) =>
        new ObservedLifecycle(process, Group, process.States[Settings.Group] = state, log);

    protected override Props Role(string name, RoleContext context) => Settings.Registry.Props(name, process.Adapt(name, context));

    protected override Props Disk(RoleContext context, GroupState state) => process.World.HasHandshakes
        ? Props.Create(typeof(NodeDisk), context, state.Gate.Memory?.Own, true, process.DiskNumbers(Settings.Group))
        : Assume(new DiskMemory { Own = new DiskStart(new DiskId(process.DiskNumbers(Settings.Group)()), 1, 1), IsWelcomed = true });

    protected override Props Handshake(RoleContext context) => process.World.HasHandshakes
        ? Handshake(process.Adapt(Introduction.Name, context), releases: null) : Assume(new Admissibility(true, null));

    private Props Assume(object result) => Props.Create(typeof(AssumedResult), process.World, result);

    /// <summary>Reports a successful handshake at once, so that a run tests the roles without its protection.</summary>
    private sealed class AssumedResult(ClusterWorld world, object result) : UntypedActor
    {
        protected override void PreStart() => Context.Parent.Tell(result, Self);

        protected override void OnReceive(object message)
        {
            if (message is not GetSeen) return;
            Dictionary<NodeId, string> none = [];
            Sender.Tell(new Seen([.. world.Processes.Select(other => other.Id)], none, none), Self);
        }
    }

    private sealed class ObservedLifecycle(SimulatedProcess process, GroupRuntime group, GroupState state, ILoggingAdapter log)
        : GroupLifecycle(group, state, log)
    {
        private readonly GroupRuntime _group = group;

        public override List<GroupStep>? Handle(object message)
        {
            var (world, hadEnded) = (process.World, _group.Ended.IsCompleted);
            var steps = world.Settings.LifecycleFlaw is { } flaw ? flaw(message, base.Handle) : base.Handle(message);
            if (message is GroupEvent.Failed { InWrite: false } failed) world.OnRoleFailed(process, _group.Settings.Group, failed);
            if (!hadEnded && _group.Ended.IsCompleted) world.Faults.After(TimeSpan.Zero, () => world.OnGroupEnded(process, _group));
            return steps;
        }
    }
}
