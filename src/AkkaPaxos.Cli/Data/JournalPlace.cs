using System.CommandLine;
using Akka.Configuration;
using AkkaPaxos.Journal;
using AkkaPaxos.Node;

namespace AkkaPaxos.Cli;

/// <summary>The options that name the node whose journal a command works on.</summary>
internal sealed class JournalOptions
{
    private readonly Option<string?> _file = new("--config") { Description = "The node's configuration file.", HelpName = "FILE" };
    private readonly Option<string[]> _set = new("--set")
    {
        Description = "Change a setting of the file. May be repeated.",
        HelpName = "key=value"
    };
    private readonly Option<string?> _folder = new("--data-directory")
    {
        Description = "The node's data directory, instead of --config.",
        HelpName = "FOLDER"
    };

    /// <summary>Gives a command these options.</summary>
    public void AddTo(Command command)
    {
        foreach (var option in (Option[])[_file, _set, _folder]) command.Add(option);
    }

    /// <summary>Takes the folder that the options name, so that no node can start on it.</summary>
    /// <exception cref="CliException">The options name no folder, or it is in use.</exception>
    public JournalPlace Open(ParseResult parsed)
    {
        var (file, folder) = (parsed.GetValue(_file), parsed.GetValue(_folder));
        if (file is null == folder is null) throw new CliException("either --config or --data-directory must name the node's journal", 2);
        return file is null ? JournalPlace.Of(folder!) : JournalPlace.Of(file, parsed.GetValue(_set) ?? []);
    }
}

/// <summary>A node's folder, locked as by a running node while a command works on the journal in it.</summary>
internal sealed class JournalPlace : IDisposable
{
    private readonly DataFolder _held;

    private JournalPlace(string folder, PaxosSettings? settings)
    {
        if (!Directory.Exists(folder)) throw new CliException($"there is no folder {Path.GetFullPath(folder)}", 2);
        _held = DataFolder.Take(folder, settings);
        Files = new JournalFiles(folder);
        try
        {
            Files.Finish();
        }
        catch
        {
            _held.Dispose();
            throw;
        }
    }

    /// <inheritdoc cref="DataFolder.Owner"/>
    public Consensus.NodeId Owner => _held.Owner;

    /// <inheritdoc cref="DataFolder.Groups"/>
    public IReadOnlyList<string> Groups => _held.Groups;

    /// <summary>The journals in the folder.</summary>
    public JournalFiles Files { get; }

    /// <summary>The size of a log's segments.</summary>
    public long SegmentBytes { get; private init; } = LogJournalSettings.DefaultSegmentBytes;

    /// <summary>The node's configuration; the defaults where only its folder is known.</summary>
    public Config Config { get; private init; } = NodeConfig.Defaults.WithFallback(PaxosSettings.DefaultConfig());

    /// <summary>Takes the folder of a node whose configuration is not known.</summary>
    /// <exception cref="CliException">The folder does not exist, or is in use.</exception>
    public static JournalPlace Of(string folder) => new(folder, null);

    /// <summary>Takes the folder of the node that a configuration file describes.</summary>
    /// <exception cref="CliException">The file cannot be used, or the folder does not exist or is in use.</exception>
    public static JournalPlace Of(string file, string[] set) => NodeConfig.Read(file, set, config =>
    {
        var settings = new PaxosSettings(config);
        var folder = settings.DataDirectory;
        foreach (var (key, own) in NodeConfig.Places(folder))
            if (config.GetString(key) is { } found && found != own)
                throw new CliException($"{key} is set, but this command works only on a journal in akkapaxos.data-directory", 2);
        return new JournalPlace(folder, settings)
        {
            Config = config,
            SegmentBytes = new LogJournalSettings(config.GetConfig(LogJournal.PluginId)).SegmentBytes
        };
    });

    /// <summary>Whether the folder's journal is a log, and not in SQLite.</summary>
    /// <exception cref="CliException">The folder has no journal, or one of each kind.</exception>
    public bool IsLog()
    {
        var (log, sql) = (Files.HasEntries(true), Files.HasEntries(false));
        if (log && sql)
            throw new CliException($"{Files.Folder} holds journals of both kinds, {Files.PathOf(true)} and {Files.PathOf(false)}: only "
                + "one of them is what the node last ran on; move the other away", 1);
        return log || sql
            ? log
            : throw new CliException($"there is no journal in {Files.Folder}: its node begins one of the kind that akkapaxos.journal names",
                1);
    }

    /// <summary>Opens a log.</summary>
    /// <exception cref="LogCorruptException">The log is not as it was written.</exception>
    public static SegmentedLog OpenLog(string folder, long segmentBytes) =>
        SegmentedLog.Open(new DiskFolder(folder, sync: true), LogSettings.Of(segmentBytes));

    /// <inheritdoc/>
    public void Dispose() => _held.Dispose();
}
