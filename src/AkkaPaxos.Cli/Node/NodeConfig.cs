using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Gateway;
using AkkaPaxos.Hocon;
using AkkaPaxos.Journal;
using AkkaPaxos.Kv.Upkeep;
using AkkaPaxos.Node;
using AkkaPaxos.Tls;

namespace AkkaPaxos.Cli;

/// <summary>
/// Makes the configuration of a node from three layers: the user's file with environment variables and the options <c>--set</c>, the
/// settings that follow from node id and members, and <see cref="Defaults"/>.
/// </summary>
internal static class NodeConfig
{
    private static readonly string[] LogLevels = ["DEBUG", "INFO", "WARNING", "ERROR", "OFF"];

    // What a node is that nobody has told who it is.
    private static readonly Config Alone = ConfigurationFactory.ParseString("""
        akkapaxos { node-id = 1, members = [{ id = 1, address = "akka.tcp://akkapaxos@127.0.0.1:4053" }] }
        """);

    /// <summary>Reads the user's settings of a node, and loads the assemblies that they name.</summary>
    /// <param name="file">The node's file; null where it has none.</param>
    /// <param name="set">Settings of the command line.</param>
    /// <exception cref="HoconFileException">
    /// The file, a setting or an environment variable is malformed, or an assembly in <c>akkapaxos.load</c> cannot be loaded.
    /// </exception>
    public static HoconFile Load(string? file, string[] set)
    {
        var user = HoconFile.Load(file, Environment.GetEnvironmentVariables(), set);
        try
        {
            JitBuild.RequireForClasses(user);
            UserAssemblies.Load(user.Config);
        }
        catch (SettingException e)
        {
            throw new HoconFileException(user.Describe(e), e);
        }
        return user;
    }

    /// <summary>Whether a node is a cluster of its own, because it has no file and no setting says who it is.</summary>
    public static bool IsAlone(HoconFile user) =>
        !user.HasFile && !user.Config.HasPath("akkapaxos.node-id") && !user.Config.HasPath("akkapaxos.members");

    /// <summary>program.conf, with node-defaults.conf as fallback.</summary>
    public static Config Defaults =>
        ConfigurationFactory.FromResource("AkkaPaxos.Cli.program.conf", typeof(NodeConfig).Assembly).WithFallback(NodeDefaults.All);

    /// <summary>
    /// A node's configuration for an actor system that only works on the node's stores, without a network and without a log.
    /// </summary>
    /// <remarks>It reads custom roles' events even if the node's settings are unknown. It has no peers to guard against.</remarks>
    public static Config Quiet(Config node) =>
        ConfigurationFactory.ParseString("akka.actor.provider = local\nakka.loggers = []\nakka.loglevel = OFF\nakka.stdout-loglevel = OFF")
            .WithFallback(ForOwnRoles).WithFallback(Defaults.GetString(Json) == node.GetString(Json) ? UnguardedJson : Config.Empty)
            .WithFallback(node);

    /// <summary>Makes the configuration that a node runs with.</summary>
    /// <param name="user">The user's file and settings.</param>
    /// <exception cref="HoconFileException">A key below <c>akkapaxos</c> is not known.</exception>
    /// <exception cref="ConfigurationException">A setting is wrong, or does not fit another one; the message names the key.</exception>
    public static Config Of(HoconFile user)
    {
        var defaults = Defaults;
        user.RequireKnownKeys(defaults.WithFallback(PaxosSettings.DefaultConfig()).WithFallback(GatewaySettings.DefaultConfig)
            .WithFallback(UpkeepSettings.DefaultConfig).WithFallback(StoresIn("", isLog: true)));
        var config = user.Config
            .WithFallback(user.Config.HasPath("akka.persistence.snapshot-store.sql") ? SqlSnapshots : ConfigurationFactory.Empty)
            .WithFallback(IsAlone(user) ? Alone : ConfigurationFactory.Empty)
            .WithFallback(user.HasOwnRoles ? ForOwnRoles : ConfigurationFactory.Empty)
            .WithFallback(AsksForJson(user.Config) ? UnguardedJson : ConfigurationFactory.Empty)
            .WithFallback(defaults);
        var node = new PaxosSettings(config);
        if (!node.IsInMemory && MemberFolder.Find(node.DataDirectory) is var folder && folder != node.DataDirectory)
        {
            config = ConfigurationFactory.ParseString($"akkapaxos.data-directory = {HoconText.Quote(folder)}").WithFallback(config);
            node = new PaxosSettings(config);
        }
        if (node.IsInMemory || IsInMemory(user.Config)) config = InMemory.WithFallback(config);
        if (user.HasOwnRoles && node.TraceSlots > 0) config = config.WithFallback(TracingMailbox.AsDefault);
        var isLog = IsLog(user.Config, config, node.DataDirectory);
        Durability.RequireAlike(config.WithFallback(StoresIn("", isLog)));
        if (!Address.TryParse(node.Address, out var address) || address.Host is null || address.Port is null)
            throw new SettingException("akkapaxos.members",
                $"akkapaxos.members: the address of node {node.NodeId}, \"{node.Address}\", is not like akka.tcp://akkapaxos@host:port");
        var log = Section.Of(config, "akkapaxos.log");
        var logLevel = log.Text("level").Equals("WARN", StringComparison.OrdinalIgnoreCase) ? "WARNING" : log.Text("level");
        if (!IsLevel(logLevel)) throw log.Wrong("level", OneOf(LogLevels));
        if (log.Text("format").ToLowerInvariant() is not ("text" or "json")) throw log.Wrong("format", "text or json");
        if (config.GetString("akka.loglevel") is { } level && !IsLevel(level))
            throw new SettingException("akka.loglevel", $"akka.loglevel = {level}: must be {OneOf(LogLevels)}");
        if (node.FrameProblem(config) is { } problem) throw new SettingException("akka.remote.dot-netty.tcp.maximum-frame-size", problem);
        var sync = node.IsDurabilityRelaxed ? "off" : "on";
        return AkkaMembership.TakeOver(config).WithFallback(ConfigurationFactory.ParseString($$"""
            akka.loglevel = {{logLevel}}
            akka.remote.dot-netty.tcp.hostname = {{HoconText.Quote(address.Host)}}
            akka.remote.dot-netty.tcp.port = {{address.Port}}
            akka.cluster.roles = ["paxos-{{node.NodeId}}"]
            akkapaxos.journal-log.sync = {{sync}}
            akka.persistence.snapshot-store.sql.sync = {{sync}}
            """)).WithFallback(NodeTls.IsWanted(config) ? NodeTls.Remoting : ConfigurationFactory.Empty)
                .WithFallback(StoresIn(node.DataDirectory, isLog));
    }

    /// <summary>Refuses a file's data directory while the image's has data. Up to release 1.3.0, the image overrode the file.</summary>
    /// <exception cref="SettingException">The node would start without that data.</exception>
    public static void RequireNoDataLeftBehind(HoconFile user, PaxosSettings node, IReadOnlyDictionary<string, string> variables)
    {
        const string Key = "akkapaxos.data-directory";
        if (node.IsInMemory || !user.IsSetByFile(Key)
            || variables.GetValueOrDefault("AKKAPAXOS_DEFAULT__DATA_DIRECTORY") is not { Length: > 0 } image) return;
        var (old, configured) = (FullPath(MemberFolder.Find(image)), FullPath(node.DataDirectory));
        if (old != configured && MemberFolder.HasData(old))
            throw new SettingException(Key, $"{Key} is {configured}, but the image's default, {old}, has a node's data; to keep that "
                + "data, move it to the configured directory or remove the setting; to start without it, rename its directory");

        static string FullPath(string path) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
    }

    /// <summary>
    /// The settings for a journal and snapshots in a folder. They are two files, so that a large snapshot on its way to the disk holds up
    /// no promise.
    /// </summary>
    /// <param name="folder">The folder.</param>
    /// <param name="isLog">Whether the journal is a log.</param>
    public static Config StoresIn(string folder, bool isLog) => ConfigurationFactory.ParseString($"""
        akka.persistence.journal.plugin = {HoconText.Quote(isLog ? LogJournal.PluginId : "akka.persistence.journal.sql")}
        {StoreFiles.SnapshotsIn("akka.persistence.snapshot-store.sql", folder)}
        {string.Join('\n', Places(folder).Select(place => $"{place.Key} = {HoconText.Quote(place.Value)}"))}
        """);

    /// <summary>Reads a node's configuration file for a command that works on the node's stores.</summary>
    /// <param name="file">The file; null if the node has none.</param>
    /// <param name="set">Settings that replace those of the file.</param>
    /// <param name="read">Gets the node's configuration, with reference.conf behind it, and the result of <see cref="IsAlone"/>.</param>
    /// <exception cref="CliException">The file cannot be used; the message names the line and the key.</exception>
    public static T Read<T>(string? file, string[] set, Func<Config, bool, T> read)
    {
        HoconFile? user = null;
        try
        {
            user = Load(file, set);
            return read(Of(user).WithFallback(PaxosSettings.DefaultConfig()), IsAlone(user));
        }
        catch (ConfigurationException e)
        {
            throw new CliException(user!.Describe(e), NodeCommand.CannotStart);
        }
    }

    private static bool IsLevel(string text) => LogLevels.Contains(text, StringComparer.OrdinalIgnoreCase);

    private static string OneOf(string[] words) => $"{string.Join(", ", words[..^1])} or {words[^1]}";

    // The kind of a node's journal, as akkapaxos.journal says it.
    private static bool IsLog(Config user, Config config, string folder)
    {
        var section = Section.Of(config, "akkapaxos");
        return section.Text("journal") switch
        {
            "sql" => false,
            "log" => true,
            "auto" => !user.HasPath("akka.persistence.journal.sql") && !new JournalFiles(folder).IsInSqlite,
            _ => throw section.Wrong("journal", "auto, log or sql"),
        };
    }

    /// <summary>The keys that name the place of each kind of journal, with their values for a folder.</summary>
    public static IReadOnlyList<KeyValuePair<string, string>> Places(string data)
    {
        var files = new JournalFiles(data);
        return
        [
            new("akka.persistence.journal.sql.connection-string", StoreFiles.Sqlite(data, Path.GetFileName(files.PathOf(isLog: false)))),
            new($"{LogJournal.PluginId}.directory", files.PathOf(isLog: true)),
        ];
    }

    private const string AllowUnregistered = "akka.actor.serialization-settings.allow-unregistered-types";

    private const string Json = "akka.actor.serializers.json";

    private static readonly Config ForOwnRoles = ConfigurationFactory.ParseString($"{AllowUnregistered} = on");

    private static readonly Config UnguardedJson = ConfigurationFactory.ParseString($"{Json} = \"AkkaPaxos.Wire.RoleJson, AkkaPaxos\"");

    // Such a node's journal may hold events of any type.
    private static bool AsksForJson(Config user) => HoconText.Boolean(user.GetString(AllowUnregistered) ?? "") == true
        || (user.HasPath("akka.actor.serialization-bindings")
            && user.GetConfig("akka.actor.serialization-bindings").AsEnumerable().Any(bound => Section.TextOf(bound.Value) == "json"));

    private static readonly Config SqlSnapshots = ConfigurationFactory.ParseString(
        """akka.persistence.snapshot-store.sql.class = "Akka.Persistence.Sql.Snapshot.SqlSnapshotStore, Akka.Persistence.Sql" """);

    private static readonly Config InMemory = ConfigurationFactory.ParseString("""
        akka.persistence.journal.plugin = "akka.persistence.journal.inmem"
        akka.persistence.snapshot-store.plugin = "akka.persistence.snapshot-store.inmem"
        """);

    // A journal in memory needs snapshots in memory, so this one setting is enough to ask for both.
    private static bool IsInMemory(Config user) =>
        user.GetString("akka.persistence.journal.plugin") == "akka.persistence.journal.inmem"
            && string.IsNullOrEmpty(user.GetString("akka.persistence.snapshot-store.plugin"));
}
