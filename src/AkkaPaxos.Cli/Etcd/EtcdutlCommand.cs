using System.CommandLine;
using AkkaPaxos.Gateway;

namespace AkkaPaxos.Cli;

/// <summary><c>akkapaxos etcdutl</c>: the commands of etcd's offline tool, with its defaults.</summary>
internal static class EtcdutlCommand
{
    public const string Name = "etcdutl";

    public static Command Create(Terminal terminal) => new(Name, """
        Works on snapshots and data directories, as etcdutl does.

        A program named etcdutl runs this command. It reads only AkkaPaxos's files.
        """)
    {
        new Command("snapshot", "Inspects and restores snapshots.") { SnapshotCommand.Status(terminal), SnapshotCommand.Restore(terminal) },
        Defrag(terminal),
        Version(terminal),
    };

    /// <summary>Whether a command line runs one of these commands.</summary>
    public static bool Runs(ParseResult parsed) => parsed.Tokens is [{ Value: Name }, ..];

    private static Command Defrag(Terminal terminal)
    {
        var command = new Command("defrag", "Only checks that a stopped member has data.");
        var node = new NodeOptions(terminal);
        node.AddTo(command);
        command.SetAction(parsed =>
        {
            using var place = JournalPlace.Of(node, parsed);
            _ = place.IsLog(); // fails if there is no journal
            terminal.Text.WriteLine($"{place.Files.Folder} needs no defragmenting: a running node reuses its space after each snapshot");
        });
        return command;
    }

    private static Command Version(Terminal terminal)
    {
        var command = new Command("version", "Prints the version of etcd that nodes report.");
        command.SetAction(_ =>
        {
            var version = new GatewaySettings(NodeConfig.Load(null, []).Config).EtcdVersion;
            terminal.Text.WriteLine($"etcdutl version: {version}");
            terminal.Text.WriteLine($"API version: {string.Join('.', version.Split('.').Take(2))}");
        });
        return command;
    }
}
