using Akka.Actor;
using Akka.Configuration;

namespace AkkaPaxos.Node;

/// <summary>Chooses the plugins through which a node reaches its external stores.</summary>
internal static class ExternalPlugins
{
    // The node does its own backoff.
    private const int NeverOpens = 1_000_000;

    /// <summary>Adds their settings to the actor system, imports the snapshot files of earlier releases, and returns their ids.</summary>
    public static (string Journal, string Snapshots) Start(JournalAccess access, long generation)
    {
        var system = access.System;
        var journal = InstanceOf(system, "journal");
        // The application may have got a snapshot store since.
        var usesJournal = JournalSnapshotStore.IsNeeded(system.Settings.Config)
            || access.Retry(stores => JournalSnapshotStore.HasSnapshots(stores, access.Node));
        if (!usesJournal) return (journal, InstanceOf(system, "snapshot-store"));
        system.Settings.InjectTopLevelFallback(JournalSnapshotStore.SettingsFor(journal));
        return access.Retry(stores =>
        {
            if (generation == 0) SnapshotFileImport.Run(system, access.Node, stores, access.Warn);
            return (journal, JournalSnapshotStore.PluginId);
        });
    }

    // A plugin has one circuit breaker, so the node's polls and retries would open it for the application's actors. Any number of
    // instances can connect to a database, but other plugins may assume that they are alone.
    private static string InstanceOf(ActorSystem system, string store)
    {
        var id = Durability.PluginOf(system.Settings.Config, store);
        var plugin = system.Settings.Config.GetConfig(id) ?? Config.Empty;
        var isDatabase = plugin.HasPath("connection-string")
            || plugin.GetString("class")?.StartsWith("Akka.Persistence.Sql.", StringComparison.Ordinal) == true;
        if (!isDatabase || plugin.GetInt("circuit-breaker.max-failures") >= NeverOpens) return id;
        var own = $"akkapaxos-{store}";
        system.Settings.InjectTopLevelFallback(ConfigurationFactory.ParseString($"{own}.circuit-breaker.max-failures = {NeverOpens}")
            .WithFallback(plugin.Root.AtKey(own)));
        return own;
    }
}
