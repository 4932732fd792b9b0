using Akka.Actor;
using AkkaPaxos.TestKit.Simulation;

namespace AkkaPaxos.TestKit.Placed;

/// <summary>Sends to an actor of the machine that has an address at that moment. The message is lost if none has.</summary>
internal sealed class AddressLink(PlacedCluster cluster, NodeStart start, string address, string actor) : ActorRefBase
{
    private Machine? _machine;
    private IActorRef _link = ActorRefs.Nobody;

    public override ActorPath Path => field ??= ActorPath.Parse(SimulatedNode.PathOf(Address.Parse(address).System, actor));

    protected override void TellInternal(object message, IActorRef sender)
    {
        if (_machine?.Address != address)
        {
            _machine = cluster.Machines.FirstOrDefault(machine => machine.Address == address);
            _link = _machine is null ? ActorRefs.Nobody : start.Peer(_machine.Node.Name, actor);
        }
        _link.Tell(message, sender);
    }
}
