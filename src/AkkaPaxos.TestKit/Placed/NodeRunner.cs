using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.MultiPaxos;
using AkkaPaxos.Node;

namespace AkkaPaxos.TestKit.Placed;

/// <summary>Stands in for the real node's supervisor: it starts, stops and erases groups in the order in which the agent asks.</summary>
internal sealed class NodeRunner(PlacedNode node) : UntypedActor
{
    private readonly Dictionary<string, List<object>> _stopping = []; // with the requests that wait for the end of the roles

    internal sealed record Hold(HeldGroup Group) : INodeMessage;

    protected override void PreStart() => node.Boot(Context);

    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(_ => Directive.Escalate);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Hold hold when _stopping.TryGetValue(hold.Group.Name, out var waiting): waiting.Add(hold); break;
            case ReleaseGroup release when _stopping.TryGetValue(release.Group, out var waiting): waiting.Add(release); break;
            case Hold { Group: var group }:
                node.Held.Add(group.Name, group);
                Context.Watch(Context.ActorOf(Props.Create(typeof(GroupRunner), group), group.Name));
                break;
            case ReleaseGroup release when node.Held.Remove(release.Group):
                _stopping.Add(release.Group, [release]);
                Context.Stop(Context.Child(release.Group));
                node.Reroute(release.Group);
                break;
            case ReleaseGroup { ErasesFor: { } agent, Group: var group }:
                node.Cluster.Observer.OnErasing(node.Machine, group);
                Action<DiskId> noFiles = _ => { };
                Context.ActorOf(Props.Create(typeof(GroupEraser), group, node.Id, node.Cluster.Template.Roles, noFiles, agent));
                break;
            case ReleaseGroup: break;
            case Terminated stopped when _stopping.Remove(stopped.ActorRef.Path.Name, out var waiting): waiting.ForEach(OnReceive); break;
            default: Unhandled(message); break;
        }
    }
}
