using Akka.Configuration;
using AkkaPaxos.Hocon;

namespace AkkaPaxos.Journal;

/// <summary>The settings of a <see cref="LogJournal"/>: the section <see cref="LogJournal.PluginId"/>.</summary>
internal sealed class LogJournalSettings
{
    /// <summary>The size of a segment in reference.conf.</summary>
    public const long DefaultSegmentBytes = 64 << 20;

    /// <summary>Reads the settings.</summary>
    /// <param name="section">The plugin's section, with reference.conf behind it.</param>
    /// <exception cref="ConfigurationException">Something is missing or wrong; one line that names the key.</exception>
    public LogJournalSettings(Config section)
    {
        var read = new Section(section, LogJournal.PluginId);
        Directory = section.HasPath("directory") ? read.Text("directory") : "";
        if (Directory.Length == 0)
            throw new SettingException(read.KeyOf("directory"),
                $"{read.KeyOf("directory")} is not set: specify the directory for the journal's files");
        // By default this is a folder in akkapaxos.data-directory, whose unusual name has been accepted if it exists.
        if (Path.GetDirectoryName(Directory) is not { } parent || TextMistakes.OfPath(parent) is null || !Path.Exists(parent))
            _ = read.DirectoryPath("directory");
        SegmentBytes = read.Size("segment-bytes", max: 1L << 30);
        if (SegmentBytes < LogSettings.MinSegmentBytes) throw read.Wrong("segment-bytes", "64 KiB or more");
        IsSynced = read.Switch("sync");
        Patience = read.Inner("circuit-breaker").Duration("call-timeout");
    }

    /// <summary>The folder of the segments.</summary>
    public string Directory { get; }

    /// <summary>The size of a segment in bytes.</summary>
    public long SegmentBytes { get; }

    /// <summary>Whether each commit waits for the disk.</summary>
    public bool IsSynced { get; }

    /// <summary>How long a write waits for the disk before it fails.</summary>
    public TimeSpan Patience { get; }

    /// <summary>Opens the log.</summary>
    /// <param name="committed">Is told after each commit how long the disk took; null: nobody asks.</param>
    /// <exception cref="LogCorruptException">The log is not what was written.</exception>
    /// <exception cref="IOException">The log cannot be read or written, or somebody else has it open.</exception>
    public SegmentedLog Open(Action<TimeSpan>? committed = null)
    {
        var log = SegmentedLog.Open(new DiskFolder(Directory, IsSynced), LogSettings.Of(SegmentBytes));
        log.Committed = committed;
        return log;
    }
}
