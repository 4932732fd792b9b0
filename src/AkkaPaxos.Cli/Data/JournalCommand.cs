using System.CommandLine;
using System.Data.Common;
using AkkaPaxos.Journal;

namespace AkkaPaxos.Cli;

/// <summary>
/// <c>akkapaxos journal</c>: works on a node's journal while the node does not run. This file has <c>convert</c>, which makes a journal of
/// one kind from the other; <see cref="JournalReport"/> and <see cref="JournalDump"/> have the rest.
/// </summary>
internal static class JournalCommand
{
    private const int CommitRecords = 1000;
    private const long CommitBytes = 4 << 20;

    public static Command Create(Terminal terminal)
    {
        var to = new Option<string>("--to")
        {
            Description = "The format of the new journal: log or sql (SQLite).",
            HelpName = "KIND",
            Required = true
        };
        to.AcceptOnlyFromAmong("log", "sql");
        var where = new NodeOptions(terminal);
        var convert = new Command("convert", """
            Converts a node's journal to the other format.

            The node must be stopped. Afterwards, set its akkapaxos.journal to the new
            format. The new journal is verified against the old one before replacing it,
            and the old one is kept under another name.
            """)
        {
            to,
        };
        where.AddTo(convert);
        convert.SetAction(async (parsed, cancel) =>
        {
            var toLog = parsed.GetRequiredValue(to) == "log";
            if (!toLog) JitBuild.Require("converting to a SQLite journal");
            using var place = JournalPlace.Of(where, parsed);
            return await Run(place, toLog, terminal);
        });
        return new Command("journal", """
            Converts, shows or checks a node's journal.

            The node must be stopped.
            """) { convert, JournalReport.Stats(terminal), JournalReport.Verify(terminal), JournalDump.Create(terminal) };
    }

    private static async Task<int> Run(JournalPlace place, bool toLog, Terminal terminal)
    {
        var files = place.Files;
        if (place.IsLog() == toLog)
            throw new CliException($"the journal in {files.Folder} is already {JournalFiles.Words(toLog)}: set akkapaxos.journal = "
                + $"{JournalFiles.Word(toLog)}", 1);
        files.RemoveEmpty(toLog);
        try
        {
            var (ids, entries) = toLog ? ToLog(files, place.SegmentBytes) : await ToSql(files, place.SegmentBytes);
            var old = files.Switch(toLog);
            terminal.Text.WriteLine($"{files.PathOf(toLog)} is now the journal ({ids} actors, {entries} entries, all verified): set "
                + $"akkapaxos.journal = {JournalFiles.Word(toLog)}; "
                + $"the old journal is kept as {old} and must never be used once the node has run on the new one");
            return 0;
        }
        catch (Exception e) when (e is DbException or LogCorruptException or InvalidOperationException)
        {
            throw new CliException($"nothing was changed: {Program.OneLine(e.Message)}", 1);
        }
    }

    private static (int Ids, long Entries) ToLog(JournalFiles files, long segmentBytes)
    {
        using var from = SqlJournalFile.Open(files.PathOf(false));
        using (var log = JournalPlace.OpenLog(files.BuildingOf(true), segmentBytes)) Add(log, from);
        using var read = JournalPlace.OpenLog(files.BuildingOf(true), segmentBytes);
        return Compare(from, new LogContents(read));
    }

    private static async Task<(int Ids, long Entries)> ToSql(JournalFiles files, long segmentBytes)
    {
        using var log = JournalPlace.OpenLog(files.PathOf(true), segmentBytes);
        var from = new LogContents(log);
        using (var sql = await SqlJournalFile.Create(files.BuildingOf(false))) sql.Add(from);
        using var read = SqlJournalFile.Open(files.BuildingOf(false));
        return Compare(from, read);
    }

    private static void Add(SegmentedLog log, IJournalContents contents)
    {
        var (records, bytes) = (new List<LogRecord>(), 0L);
        foreach (var id in contents.PersistenceIds)
        {
            var first = 0L;
            foreach (var entry in contents.Entries(id))
            {
                if (first == 0) first = entry.SequenceNr;
                records.Add(entry);
                bytes += entry.Payload.Length;
                if (records.Count < CommitRecords && bytes < CommitBytes) continue;
                log.Commit(records);
                records.Clear();
                bytes = 0;
            }
            var highest = contents.Highest(id);
            records.Add(new LogDeletion(id, first > 0 ? first - 1 : highest, highest));
        }
        if (records.Count > 0) log.Commit(records);
    }

    private static (int Ids, long Entries) Compare(IJournalContents one, IJournalContents other)
    {
        var (ids, entries) = (one.PersistenceIds, 0L);
        if (!ids.SequenceEqual(other.PersistenceIds))
            throw new InvalidOperationException("the new journal has different persistence ids than the old one");
        foreach (var id in ids)
        {
            if (one.Highest(id) != other.Highest(id))
                throw new InvalidOperationException($"the highest sequence number of {id} differs in the new journal");
            using var others = other.Entries(id).GetEnumerator();
            foreach (var entry in one.Entries(id))
            {
                if (!others.MoveNext() || others.Current != entry)
                    throw new InvalidOperationException($"entry {entry.SequenceNr} of {id} is missing or different in the new journal");
                entries++;
            }
            if (others.MoveNext())
                throw new InvalidOperationException($"entry {others.Current.SequenceNr} of {id} exists only in the new journal");
        }
        return (ids.Count, entries);
    }
}
