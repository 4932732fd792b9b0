using Akka.Actor;

namespace AkkaPaxos.TestKit.Simulation;

/// <summary>Resolves an <see cref="ActorSelection"/> at its sender, so that diagrams and checks see the receiver and the message.</summary>
internal static class Selections
{
    private const string Alternative = "use Peers.Find(node, role), or its Path";

    /// <summary>The path of the selected actor of another node.</summary>
    /// <exception cref="NotSupportedException">The selection has a wildcard, whose matches Akka.NET visits in hash order.</exception>
    public static ActorPath TargetOf(ActorPath anchor, ActorSelectionMessage selection) =>
        selection.Elements.Aggregate(anchor, (path, element) => element switch
        {
            SelectChildName child => path / child.Name,
            SelectParent => path.Parent ?? path,
            _ => throw new NotSupportedException(
                $"an ActorSelection with the wildcard {element} cannot reach another node in virtual time; {Alternative}"),
        });

    /// <summary>Refuses the path of a real node's role, if the sender's simulation runs its roles at other paths.</summary>
    public static void RequireSimulatedPath(Incarnation sender, ActorPath target)
    {
        if (sender is { Process: null, Driver.Running: not null } && target.Elements is ["user", "paxos", ..])
            throw new NotSupportedException(
                $"the ActorSelection {target.ToStringWithoutAddress()} matches no role of a simulated node; {Alternative}");
    }
}
