using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using AkkaPaxos.Consensus;
using AkkaPaxos.Hocon;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>
/// Carries out <c>akkapaxos.accept-data-loss</c>: a recovery in place before the node starts, for services that have no command line.
/// </summary>
/// <remarks>
/// Invariant: only the node that the setting names first recovers, only from the loss that it names, and only if no group has a majority
/// that may still have the lost writes. In all other cases the node starts as it would without the setting.
/// </remarks>
/// <param name="system">The node's actor system, whose stores are not claimed yet.</param>
/// <param name="config">The node's configuration, with its identity.</param>
/// <param name="node">The node's settings.</param>
/// <param name="log">The node's log.</param>
/// <param name="stopping">Cancelled when the host stops.</param>
internal sealed class LossAcceptance(ExtendedActorSystem system, Config config, NodeSettings node, ILoggingAdapter log,
    CancellationToken stopping)
{
    /// <param name="options">The host's state machines and name.</param>
    /// <returns>Whether the node's data was replaced.</returns>
    /// <exception cref="ConfigurationException">The recovery has failed. The old data is unchanged.</exception>
    public bool TryRecover(RestoreOptions options)
    {
        if (node.AcceptedLosses is not [var accepted, ..] || accepted.Node != node.NodeId) return false;
        var setup = system.Settings.Setup;
        var isOpenedByHost = setup.Get<NodeStorage>().HasValue || setup.Get<StoresSetup>().HasValue;
        options = options with { Setup = setup, OpenStores = isOpenedByHost ? (_, _) => setup : null };
        try
        {
            if (WhyNotRecover(accepted, options) is { } why)
            {
                Warn($"node {node.NodeId} ignores {LossId.Key}: {why}");
                return false;
            }
            var result = new Restorer(InitialPlacement.WithSeedsAsMembers(config), options, stopping).Recover([node.DataDirectory]);
            foreach (var warning in result.Warnings) Warn(warning);
            Warn($"node {node.NodeId} has given up the lost writes, and starts a new cluster from {result.Source}; start the other nodes"
                + $"{(node.HasPlacement ? " with empty data directories" : "")}, and remove {LossId.Key}");
            return true;
        }
        catch (Exception e) when (e is BackupException or IOException)
        {
            throw new SettingException(LossId.Key, $"{LossId.Key}: node {node.NodeId} cannot recover: {e.OneLine()}", e);
        }
    }

    private string? WhyNotRecover(LossId accepted, RestoreOptions options)
    {
        if (!SurvivingStores.AreSource([node.DataDirectory], config, node, options)) return "its data is not in a database; remove it";
        var journal = new JournalAccess(system, node, Warn, stopping);
        var records = journal.Retry(journal.RecordsIn);
        // The last attempt was interrupted after it had switched to the new generation.
        if (RestoreTarget.WasWriting(node.DataDirectory, records.Generation)) return null;
        if (ExternalStores.ReadKnownLoss(journal, records) is not { } loss) return "no loss is on record; remove it";
        if (loss.Code != accepted.Code) return $"{accepted} names another loss than the present one";
        if (options.Setup.Get<NodeStorage>() is { HasValue: true, Value.HasLockedDirectory: true })
            return $"its snapshots are in its data directory; stop it, and run `akkapaxos recover --from {node.DataDirectory}`";
        using var stores = new ConfiguredStores(config, node, options.Setup, stopping);
        if (SurvivingStores.FindIntactMajority(stores, node.AcceptedLosses.Select(id => id.Node)) is not { } intact) return null;
        return $"{NodeNames.Of(intact)} may still have the lost writes; start them, and if they report a loss too, restart this node; "
            + "if they use other databases, first append their values to the setting";
    }

    private void Warn(string line) => log.Warning("{0}", line);
}
