using Akka.Configuration;
using AkkaPaxos.Hocon;
using AkkaPaxos.Journal;

namespace AkkaPaxos.Node;

/// <summary>What an external journal has under a node's persistence ids.</summary>
internal enum JournalUse
{
    None,

    /// <summary>Data that an earlier release or a restore has written.</summary>
    Unclaimed,
    Ours,
    Foreign,
}

/// <summary>Decides whether an embedded node uses its data directory or the application's Akka.Persistence plugins.</summary>
/// <remarks>Invariant: a node never starts empty in one place while its data directory shows that its data is in the other.</remarks>
internal sealed class StorageChoice(Config config, NodeSettings node)
{
    public const string Key = "akkapaxos.storage";

    private readonly string _folder = Path.GetFullPath(node.DataDirectory);

    /// <summary>Whether the application's journal outlives the process, and other services may write to it too.</summary>
    public bool IsJournalShareable => !Durability.IsVolatile(config, "journal") && Journal != LogJournal.PluginId;

    private string Journal => Durability.PluginOf(config, "journal");

    // The node's own stores would be the same plugin or the same files.
    private bool Overlaps => Journal == LogJournal.PluginId
        || StoreCheck.IsInDataDirectory(config, node, "journal", "journal.db")
        || StoreCheck.IsInDataDirectory(config, node, "snapshot-store", StoreFiles.SnapshotsName);

    // It expects to start empty, and may share its working directory with other tests.
    private bool IsTest => Durability.IsVolatile(config, "journal") && Durability.IsVolatile(config, "snapshot-store");

    private bool HasOwnData => DiskFolder.HasSegments(StoreFiles.LogIn(_folder));

    /// <summary>Whether a starting node uses its data directory.</summary>
    /// <param name="readJournal">Called only if the settings and the directory do not decide.</param>
    /// <exception cref="SettingException">The setting cannot be followed, or the choice would be a guess.</exception>
    public bool IsOwnAtStart(Func<JournalUse> readJournal)
    {
        if (IsTest && node is { HasExplicitDirectory: false, Storage: StorageMode.Auto }) return false;
        var hasUsedHost = FolderLock.FindClaims(node).Length > 0;
        var isOwn = IsOwnBySettings() ?? (HasOwnData ? KeepsOwnData(readJournal) : !hasUsedHost && IsNewWithDirectory(readJournal));
        if (isOwn && hasUsedHost && !HasOwnData)
            throw Refuse($"{_folder} shows that the data of node {node.NodeId} is in the application's Akka.Persistence journal; keep "
                + "that journal configured and set host, or to move the node, restore a backup or give it a new data directory");
        if (!isOwn && !Overlaps && HasOwnData && !(IsJournalShareable && readJournal() != JournalUse.None))
            throw Refuse($"the data of node {node.NodeId} is in {_folder}, not in {Journal}; set own, or to move the node, give it a "
                + "new data directory and let it rejoin or restore a backup");
        return isOwn;
    }

    /// <summary>Whether a restore writes to the data directory.</summary>
    /// <param name="wasOwn">Whether the source did. Otherwise the directory may be on a temporary disk.</param>
    public bool IsOwnAtRestore(bool wasOwn) => IsOwnBySettings() ?? (wasOwn && node.HasExplicitDirectory);

    private bool? IsOwnBySettings() => node.Storage switch
    {
        StorageMode.Own when Overlaps => throw Refuse("akka.persistence already uses the node's own plugin or files; remove the setting"),
        StorageMode.Own => true,
        StorageMode.Auto => Durability.IsAkkasDefault(config) ? true : Overlaps ? false : null,
        _ when Durability.IsAkkasDefault(config) =>
            throw Refuse("the application has no journal; set akka.persistence.journal.plugin, or remove the setting"),
        _ => false,
    };

    // Earlier releases abandoned the directory when the application got a journal.
    private bool KeepsOwnData(Func<JournalUse> readJournal) =>
        DataFolder.HasChosenOwnStorage(_folder) || !IsJournalShareable || readJournal() is JournalUse.None or JournalUse.Foreign ? true
            : throw Refuse($"both {_folder} and {Journal} have data of node {node.NodeId}; set host if the service has run with this "
                + "journal before, and otherwise own");

    private bool IsNewWithDirectory(Func<JournalUse> readJournal) => node.HasExplicitDirectory && (IsJournalShareable
        ? DataFolder.HasChosenOwnStorage(_folder) || (!DataFolder.HasStateOrMap(_folder) && readJournal() == JournalUse.None)
        : !IsTest);

    public static SettingException Refuse(string why, Exception? cause = null) => new(Key, $"{Key}: {why}", cause);
}
