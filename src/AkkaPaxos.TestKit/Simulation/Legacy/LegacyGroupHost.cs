using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>Creates roles as recorded seeds need them: with an adapted context, and a handshake that is partial or assumed.</summary>
internal sealed class LegacyGroupHost(SimulatedProcess process, GroupRuntime group, Func<string, RoleContext, RoleContext> adapt)
    : SimulatedGroupHost(process, group)
{
    private readonly ClusterWorld _world = process.World;

    protected override Props Role(string name, RoleContext context) => Settings.Registry.Props(name, adapt(name, Observed(name, context)));

    protected override Props Disk(RoleContext context, GroupState state) => _world.HasHandshakes ? base.Disk(context, state)
        : Assume(new DiskMemory { Own = new DiskStart(new DiskId(Group.Node.DiskNumbers(Settings.Group)()), 1, 1), IsWelcomed = true });

    protected override Props Handshake(RoleContext context) => _world.HasHandshakes
        ? Handshake(adapt(Introduction.Name, context), releases: null) : Assume(new Admissibility(true, null));

    private Props Assume(object result) => Props.Create(typeof(AssumedResult), _world, result);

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
}
