using System.CommandLine;
using Akka.Configuration;
using AkkaPaxos.Journal;
using AkkaPaxos.Node;

namespace AkkaPaxos.Cli;

/// <summary>A node's folder, locked as by a running node while a command works on the journal in it.</summary>
internal sealed class JournalPlace : IDisposable
{
    private readonly DataFolder _held;
    private readonly FolderOwner _owner;

    private JournalPlace(string folder, PaxosSettings? settings)
    {
        if (!Directory.Exists(folder)) throw new CliException($"directory {Path.GetFullPath(folder)} does not exist", 2);
        EtcdLeftovers.CheckDirectory(folder, _ => { });
        _owner = new FolderOwner(folder);
        _held = DataFolder.Take(folder, settings);
        Files = new JournalFiles(Path.GetFullPath(folder));
        try
        {
            Files.Finish();
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>The journals in the folder.</summary>
    public JournalFiles Files { get; }

    /// <summary>The size of a log's segments.</summary>
    public long SegmentBytes { get; private init; } = LogJournalSettings.DefaultSegmentBytes;

    /// <summary>The node's configuration; the defaults where only its folder is known.</summary>
    public Config Config { get; private init; } = NodeConfig.Defaults.WithFallback(PaxosSettings.DefaultConfig());

    /// <summary>Takes the folder of a node whose configuration is not known.</summary>
    /// <exception cref="CliException">The folder does not exist, or is in use.</exception>
    public static JournalPlace Of(string folder) =>
        folder != "" ? new(folder, null) : throw new CliException("the data directory path is empty", 2);

    /// <summary>Takes the folder of the node that the options or the environment describe.</summary>
    /// <exception cref="CliException">The settings cannot be used, or the folder does not exist or is in use.</exception>
    public static JournalPlace Of(NodeOptions options, ParseResult parsed) =>
        FindFolder(options, parsed) is { } folder ? Of(folder) : options.Read(parsed, Of);

    /// <summary>The folder, if the options name only that; null if they describe a node's configuration.</summary>
    public static string? FindFolder(NodeOptions options, ParseResult parsed)
    {
        options.LoadAssemblies(parsed);
        return options.FolderWithoutFile(parsed) ?? options.ReadEtcd(parsed)?.Folder;
    }

    /// <summary>Takes the folder of a configured node.</summary>
    public static JournalPlace Of(Config config, bool isAlone)
    {
        var settings = new PaxosSettings(config);
        var folder = settings.DataDirectory;
        if (isAlone && !Directory.Exists(folder))
            throw new CliException($"directory {Path.GetFullPath(folder)} does not exist: locate the node's journal with --config or "
                + "--data-directory, or set the node's AKKAPAXOS__* variables", 2);
        foreach (var (key, own) in NodeConfig.Places(folder))
            if (config.GetString(key) is { } found && found != own)
                throw new CliException($"{key} is set, but this command works only on a journal in akkapaxos.data-directory", 2);
        return new JournalPlace(folder, isAlone ? null : settings)
        {
            Config = config,
            SegmentBytes = new LogJournalSettings(config.GetConfig(LogJournal.PluginId)).SegmentBytes
        };
    }

    /// <summary>Whether the folder's journal is a log, and not in SQLite.</summary>
    /// <exception cref="CliException">The folder has no journal, or one of each kind.</exception>
    public bool IsLog()
    {
        var (log, sql) = (Files.HasEntries(true), Files.HasEntries(false));
        if (log && sql)
            throw new CliException($"{Files.Folder} has journals in both formats, {Files.PathOf(true)} and {Files.PathOf(false)}: only "
                + "one of them is current; keep the one that the node last used, and move the other away", 1);
        return log || sql
            ? log
            : throw new CliException(
                $"there is no journal in {Files.Folder}: the node will create one in the format set by akkapaxos.journal", 1);
    }

    /// <summary>Opens a log.</summary>
    /// <exception cref="LogCorruptException">The log is not as it was written.</exception>
    public static SegmentedLog OpenLog(string folder, long segmentBytes) =>
        SegmentedLog.Open(new DiskFolder(folder, sync: true), LogSettings.Of(segmentBytes));

    /// <summary>Unlocks the folder, and gives the files that root created there to the folder's owner.</summary>
    public void Dispose()
    {
        _owner.HandOver();
        _held.Dispose();
    }
}
