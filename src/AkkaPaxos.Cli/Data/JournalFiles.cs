using System.Data.Common;
using AkkaPaxos.Journal;
using AkkaPaxos.Storage;
using Microsoft.Data.Sqlite;

namespace AkkaPaxos.Cli;

/// <summary>
/// The two kinds of journal in a node's folder: <c>journal.db</c>, in SQLite, and <c>log</c>. A node must never begin an empty journal
/// beside its old one, as its acceptor would have forgotten its promises.
/// </summary>
/// <remarks>
/// A conversion builds the new journal as <c>X.building</c>, and renames it to <c>X.ready</c> when it is whole. Then it renames the old one
/// away, and from that moment on the new one is the journal. If the machine stops there, <see cref="Finish"/> renames it to <c>X</c> later.
/// </remarks>
internal sealed class JournalFiles(string folder)
{
    private const string Building = ".building", Ready = ".ready";

    /// <summary>The node's folder.</summary>
    public string Folder { get; } = folder;

    /// <summary>The path of a journal.</summary>
    /// <param name="isLog">The journal's kind: a log, or else SQLite.</param>
    public string PathOf(bool isLog) => Path.Combine(Folder, isLog ? "log" : "journal.db");

    /// <summary>The path of a journal while it is being built.</summary>
    public string BuildingOf(bool isLog) => PathOf(isLog) + Building;

    /// <summary>The name of a kind in messages.</summary>
    public static string Words(bool isLog) => isLog ? "a log journal" : "a SQLite journal";

    /// <summary>The name of a kind in the setting <c>akkapaxos.journal</c>.</summary>
    public static string Word(bool isLog) => isLog ? "log" : "sql";

    /// <summary>Whether there is a journal of a kind that has ever had an entry.</summary>
    /// <exception cref="CliException">The journal cannot be read.</exception>
    public bool HasEntries(bool isLog)
    {
        var path = PathOf(isLog);
        try
        {
            if (!isLog) return File.Exists(path) && SqlJournalFile.HasEntries(path);
            if (!DiskFolder.HasSegments(path)) return false;
            using var log = SegmentedLog.Open(new DiskFolder(path, sync: true), LogSettings.Of(LogSettings.MinSegmentBytes));
            return log.Index.PersistenceIds.Count > 0;
        }
        catch (LogCorruptException)
        {
            return true; // a corrupt journal is not an empty one
        }
        catch (Exception e) when (e is DbException or IOException or UnauthorizedAccessException)
        {
            throw new CliException($"{path}, {Words(isLog)}, cannot be read: {Program.OneLine(e.Message)}", NodeCommand.CannotStart);
        }
    }

    /// <summary>Whether the folder's journal is in SQLite, also where a conversion was interrupted.</summary>
    public bool IsInSqlite => !Exists(PathOf(isLog: true)) && (Exists(PathOf(isLog: false)) || Exists(PathOf(isLog: false) + Ready));

    /// <summary>Refuses to run on a journal of one kind where the folder has entries in one of the other kind.</summary>
    /// <param name="isLog">The kind that the node is to use.</param>
    /// <exception cref="CliException">The folder has entries in the other kind.</exception>
    public void RequireNoOther(bool isLog)
    {
        if (!HasEntries(!isLog)) return;
        throw new CliException($"akkapaxos.data-directory {Path.GetFullPath(Folder)} contains {Words(!isLog)} with entries, but "
            + $"akkapaxos.journal = {Word(isLog)}: with a new journal this node would forget its promises; run `akkapaxos journal "
            + $"convert --to {Word(isLog)}`, or set akkapaxos.journal = {Word(!isLog)}", NodeCommand.CannotStart);
    }

    /// <summary>
    /// Finishes a conversion that was interrupted after the old journal was renamed, and removes what is left of any other.
    /// </summary>
    /// <exception cref="IOException">A file cannot be renamed or removed.</exception>
    public void Finish()
    {
        foreach (var isLog in (bool[])[true, false])
        {
            var (path, ready) = (PathOf(isLog), PathOf(isLog) + Ready);
            if (Exists(ready) && !Exists(path) && !Exists(PathOf(!isLog))) Move(ready, path);
            else Remove(ready);
            Remove(BuildingOf(isLog));
        }
    }

    /// <summary>Puts the journal that was built in the place of the old one, which is kept under another name.</summary>
    /// <param name="isLog">The kind of the new journal.</param>
    /// <returns>The new path of the old journal.</returns>
    public string Switch(bool isLog)
    {
        var old = $"{PathOf(!isLog)}.converted-{DateTime.UtcNow:yyyyMMddTHHmmssZ}";
        Move(BuildingOf(isLog), PathOf(isLog) + Ready);
        Move(PathOf(!isLog), old);
        Move(PathOf(isLog) + Ready, PathOf(isLog));
        return old;
    }

    /// <summary>Removes a journal without entries.</summary>
    public void RemoveEmpty(bool isLog) => Remove(PathOf(isLog));

    private static bool Exists(string path) => File.Exists(path) || Directory.Exists(path);

    private void Move(string from, string to)
    {
        Directory.Move(from, to); // moves a file as well
        DiskSync.SyncDirectory(Folder);
    }

    private static void Remove(string path)
    {
        if (Directory.Exists(path)) Directory.Delete(path, recursive: true);
        foreach (var beside in (string[])["", "-wal", "-shm", "-journal"]) File.Delete(path + beside);
    }
}
