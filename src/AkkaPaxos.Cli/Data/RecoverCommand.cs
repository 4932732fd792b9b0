using System.CommandLine;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos recover</c>: <see cref="PaxosBackup.RecoverAsync"/> as a command.</summary>
internal static class RecoverCommand
{
    public static Command Create(Terminal terminal)
    {
        var from = new Option<string>("--from")
        {
            Description = "The data directory of a stopped node of the lost cluster. It is only read, via a copy in TMPDIR.",
            HelpName = "DATA",
            Required = true
        };
        var command = new Command("recover", """
            Starts a new cluster from one disk when a majority is lost.

            Use it only if the majority is permanently lost, and stop all old nodes
            first. Run it with the settings of the node that owned the disk: it fills
            that node's empty data directory with all groups. Then start all nodes, the
            others with empty data directories. All options except --from describe the
            new node, and its members setting defines the new cluster. Never start a
            node on an old data directory again.

            Acknowledged writes that are not on the disk are lost. Writes that the disk
            had accepted are kept, even those that were never acknowledged. If several
            disks survive, use the one with the highest slot.
            """)
        {
            from,
        };
        new NewNodeOptions().AddTo(command, terminal, Source, PaxosBackup.RecoverAsync, "paxos recover --from DIR");
        return command;

        string Source(ParseResult parsed)
        {
            var files = new JournalFiles(parsed.GetRequiredValue(from));
            if (files.IsInSqlite || File.Exists(files.PathOf(isLog: false))) JitBuild.Require("recovering from a SQLite journal");
            return files.Folder;
        }
    }
}
