using Akka.Actor;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.MultiPaxos;

/// <summary>
/// References to the roles of all nodes. A role never looks up an address: its node gives it references that outlast a peer's restart, a
/// test gives it probes, and the simulator gives it simulated links. An unknown node's roles are <see cref="ActorRefs.Nobody"/>.
/// </summary>
public interface IPeerDirectory
{
    /// <summary>The acceptor of <paramref name="node"/>.</summary>
    IActorRef Acceptor(NodeId node);

    /// <summary>The leader of <paramref name="node"/>.</summary>
    IActorRef Leader(NodeId node);

    /// <summary>The replica of <paramref name="node"/>.</summary>
    IActorRef Replica(NodeId node);

    /// <summary>The snapshotter of <paramref name="node"/>; roles ask for their own node's.</summary>
    IActorRef Snapshotter(NodeId node);

    /// <summary>The fetcher of <paramref name="node"/>; roles ask for their own node's.</summary>
    IActorRef Fetcher(NodeId node);

    /// <summary>
    /// The role on <paramref name="node"/> to which <c>akkapaxos.role</c> gives the name, AkkaPaxos' own or another. Messages to a node
    /// that does not run the role are lost.
    /// </summary>
    /// <param name="node">The node, this one or another.</param>
    /// <param name="role">The role's name, such as <c>hello</c>.</param>
    IActorRef Find(NodeId node, string role) => role switch
    {
        "acceptor" => Acceptor(node),
        "leader" => Leader(node),
        "replica" => Replica(node),
        "snapshotter" => Snapshotter(node),
        "fetcher" => Fetcher(node),
        _ => ActorRefs.Nobody, // a directory that knows no others
    };
}
