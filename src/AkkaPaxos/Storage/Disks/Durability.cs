using Akka.Configuration;
using Akka.Persistence.Journal;
using Akka.Persistence.Snapshot;
using AkkaPaxos.Hocon;

namespace AkkaPaxos.Node;

/// <summary>What an acknowledged write survives, from most to least.</summary>
public enum DurabilityLevel
{
    /// <summary>The node has verified at startup that a write is synced to the disks of a quorum before it is acknowledged.</summary>
    Full,

    /// <summary>
    /// A write survives the end of the process, but not a power failure (<c>akkapaxos.durability = relaxed</c>, or files on tmpfs).
    /// </summary>
    Relaxed,

    /// <summary>The journal or the snapshot store is a plugin whose settings the node does not know.</summary>
    Unverified,

    /// <summary>A write is lost with the process.</summary>
    InMemory,
}

/// <summary>
/// How durable a node's journal and snapshots are. Paxos is safe only while acceptors remember their promises, so <see cref="NodeStatus"/>
/// shows this.
/// </summary>
/// <param name="Level">What an acknowledged write survives.</param>
/// <param name="Detail">Which stores the node has, and what makes them durable, in one line.</param>
public sealed record Durability(DurabilityLevel Level, string Detail)
{
    /// <summary>The level as text: <c>full</c>, <c>relaxed</c>, <c>unverified</c> or <c>in memory</c>.</summary>
    public string Word => Level switch
    {
        DurabilityLevel.Full => "full",
        DurabilityLevel.Relaxed => "relaxed",
        DurabilityLevel.Unverified => "unverified",
        _ => "in memory",
    };

    /// <summary>The durability that a configuration's journal and snapshot store have by their settings alone.</summary>
    /// <param name="config">A whole configuration, with or without Akka.Persistence's defaults.</param>
    public static Durability Unopened(Config config) => OfBoth(UnopenedStore(config, "journal"), UnopenedStore(config, "snapshot-store"));

    /// <summary>The durability that one store has by its settings alone.</summary>
    /// <param name="config">A whole configuration.</param>
    /// <param name="store"><c>journal</c> or <c>snapshot-store</c>.</param>
    public static Durability UnopenedStore(Config config, string store)
    {
        var plugin = PluginOf(config, store);
        return IsInMemory(plugin)
            ? new Durability(DurabilityLevel.InMemory, $"{Words(store)} in memory, lost with the process")
            : new Durability(DurabilityLevel.Unverified, $"{Words(store)} in {plugin}, whose durability is unknown");
    }

    /// <summary>The durability of both stores together, which is that of the weaker one.</summary>
    public static Durability OfBoth(Durability journal, Durability snapshots) => new(
        (DurabilityLevel)Math.Max((int)journal.Level, (int)snapshots.Level),
        $"{journal.Detail}; {snapshots.Detail}");

    /// <summary>The path of the plugin that a configuration names; Akka.Persistence's default if it names none.</summary>
    /// <param name="config">A whole configuration.</param>
    /// <param name="store"><c>journal</c> or <c>snapshot-store</c>.</param>
    public static string PluginOf(Config config, string store) =>
        config.GetString($"akka.persistence.{store}.plugin") is { Length: > 0 } set ? set
        : store == "journal" ? "akka.persistence.journal.inmem" : "akka.persistence.snapshot-store.local";

    /// <summary>
    /// Whether a configuration leaves both stores to Akka.Persistence, whose defaults are a journal in memory and snapshots in files.
    /// </summary>
    internal static bool IsAkkasDefault(Config config) =>
        PluginOf(config, "journal") == "akka.persistence.journal.inmem"
            && PluginOf(config, "snapshot-store") == "akka.persistence.snapshot-store.local";

    /// <summary>
    /// Refuses a store that outlives the process beside one that does not: after a restart they would disagree about the past.
    /// </summary>
    /// <exception cref="ConfigurationException">Only one of the stores outlives the process; one line that names both.</exception>
    internal static void RequireAlike(Config config)
    {
        var forgetsJournal = IsVolatile(config, "journal");
        if (forgetsJournal == IsVolatile(config, "snapshot-store") || IsAkkasDefault(config)) return;
        var (forgets, keeps) = forgetsJournal ? ("journal", "snapshot-store") : ("snapshot-store", "journal");
        throw new SettingException($"akka.persistence.{keeps}.plugin",
            $"akka.persistence.{keeps}.plugin = {PluginOf(config, keeps)} outlives the process, but akka.persistence.{forgets}.plugin = "
                + $"{PluginOf(config, forgets)} does not: set both or neither, or set akkapaxos.durability = memory");
    }

    /// <summary>Whether a store is lost with the process.</summary>
    internal static bool IsVolatile(Config config, string store) => PluginOf(config, store) is var plugin
        && (IsInMemory(plugin) || Is<MemoryJournal>(config, plugin) || Is<MemorySnapshotStore>(config, plugin));

    // A user's own plugin may be made of Akka's.
    private static bool Is<TStore>(Config config, string plugin) =>
        config.GetString($"{plugin}.class") is { Length: > 0 } name && Type.GetType(name)?.IsAssignableTo(typeof(TStore)) == true;

    private static bool IsInMemory(string plugin) => plugin.EndsWith(".inmem", StringComparison.Ordinal);

    /// <summary>The name of a store in messages.</summary>
    /// <param name="store"><c>journal</c> or <c>snapshot-store</c>.</param>
    public static string Words(string store) => store == "journal" ? "journal" : "snapshots";

    /// <inheritdoc/>
    public override string ToString() => $"{Word}: {Detail}";
}
