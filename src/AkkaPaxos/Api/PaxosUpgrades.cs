using Akka.Actor;
using AkkaPaxos.Node;

namespace AkkaPaxos;

/// <summary>Shows and finalizes the upgrades of state machines and entities, whether they are placed or have a member list.</summary>
public static class PaxosUpgrades
{
    /// <summary>The upgrades that are held, waiting or in progress. It needs no majority.</summary>
    /// <param name="system">The actor system of any running node.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public static async Task<IReadOnlyList<UpgradeStatus>> GetStatusAsync(ActorSystem system, CancellationToken cancellationToken = default)
    {
        var node = NodeExtension.Of(system);
        var placed = node.Placement is null ? null : await node.Placement.GetStatusAsync(cancellationToken).ConfigureAwait(false);
        return [.. MemberListUpgrade.All(node.Node).Select(upgrade => upgrade.Status).OfType<UpgradeStatus>(), .. placed?.Upgrades ?? []];
    }

    /// <summary>
    /// Upgrades groups that <c>akkapaxos.hold-upgrades</c> keeps at their version, to the one that all nodes have. The deployment can then
    /// no longer be rolled back. Later deployments are held again.
    /// </summary>
    /// <param name="system">The actor system of any running node. For a group with a member list, that of a member.</param>
    /// <param name="name">One group, or one entity type; null for all.</param>
    /// <param name="cancellationToken">Stops waiting. The groups may still upgrade.</param>
    /// <returns>The names of the groups that have upgraded; empty if none was behind.</returns>
    /// <exception cref="UpgradeRefusedException">The name is unknown, or a node lacks the version or is not ready.</exception>
    /// <exception cref="OutcomeUnknownException">A group has not upgraded within 30 seconds, or its upgrade has thrown.</exception>
    public static Task<IReadOnlyList<string>> FinalizeAsync(
        ActorSystem system, string? name = null, CancellationToken cancellationToken = default) =>
        new Finalization(NodeExtension.Of(system), name).RunAsync(cancellationToken);
}
