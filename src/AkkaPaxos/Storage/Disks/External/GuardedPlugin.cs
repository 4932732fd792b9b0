using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using AkkaPaxos.Hocon;
using AkkaPaxos.MultiPaxos;

namespace AkkaPaxos.Node;

/// <summary>The journal and snapshot plugin of roles with external stores. It forwards to the node's <see cref="StoreGuard"/>.</summary>
internal sealed class GuardedPlugin : UntypedActor
{
    private const string Journal = "akkapaxos.guarded-journal", Snapshots = "akkapaxos.guarded-snapshots";

    // Dozens of groups that recover at once would make calls time out.
    private const int MaxRecoveries = 8;

    private readonly PersistencePlugins _plugins = PersistencePlugins.Of(Context.System);

    /// <summary>Makes the roles of an actor system use this plugin.</summary>
    public static void Install(ActorSystem system)
    {
        var config = system.Settings.Config;
        var timeout = config.GetString($"{Durability.PluginOf(config, "journal")}.recovery-event-timeout");
        var settings = $$"""
            {
              class = "{{typeof(GuardedPlugin).FullName}}, AkkaPaxos"
              plugin-dispatcher = "akka.actor.default-dispatcher"
              max-concurrent-recoveries = {{MaxRecoveries}}
              {{(timeout is null ? "" : $"recovery-event-timeout = {HoconText.Quote(timeout)}")}}
            }
            """;
        system.Settings.InjectTopLevelFallback(ConfigurationFactory.ParseString($"{Journal} {settings}\n{Snapshots} {settings}"));
        PersistencePlugins.Of(system).Are(Journal, Snapshots);
        Persistence.Instance.Apply(system).JournalFor(Journal);
        PersistencePlugins.SnapshotStoreOf(system);
    }

    protected override void OnReceive(object message) => _plugins.Guard.Forward(message);
}
