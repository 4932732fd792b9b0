using System.Runtime.Versioning;
using Microsoft.Data.Sqlite;
using static AkkaPaxos.Cli.Tests.CommandLine;

namespace AkkaPaxos.Cli.Tests;

/// <summary>Backup and restore as deployments run them: from another directory, on a new volume, without a file, or as root.</summary>
[Trait("Cost", "full"), SupportedOSPlatform("linux")]
public sealed class RestoreTests : NodeTestBase
{
    private const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    private string Backup => Path.Combine(Folder, "backup");

    private async Task<string> Cli(string[] line, params (string, string)[] environment)
    {
        var (code, output) = await Programs.Run(Folder,
            ["dotnet", Path.Combine(AppContext.BaseDirectory, "AkkaPaxos.Cli.dll"), .. line], environment);
        Assert.True(code == 0, output);
        return output;
    }

    private async Task Save()
    {
        await WhileNodeRuns(async () =>
        {
            await Run("put", "a", "1", "--endpoints", Endpoint);
            Assert.Equal(0, (await Run("snapshot", "save", Backup, "--endpoints", Endpoint)).Code);
        });
        SqliteConnection.ClearAllPools();
    }

    private static void AssertPrivate(string folder)
    {
        // These files hold no user data.
        foreach (var entry in Directory.GetFileSystemEntries(folder)
            .Where(entry => !Path.GetFileName(entry).StartsWith("node.") && Path.GetFileName(entry) != ".gitignore"))
            Assert.Equal((entry, Private), (entry, File.GetUnixFileMode(entry) & ~UnixFileMode.UserExecute));
    }

    [Fact]
    public async Task The_environment_replaces_the_file_and_a_new_volume_counts_as_empty()
    {
        await File.WriteAllTextAsync($"{Backup}.part", "left by a crash, and readable for all");
        await Save();
        Assert.Equal(Private, File.GetUnixFileMode(Backup));
        Assert.Equal(Private | UnixFileMode.UserExecute, File.GetUnixFileMode(Data));
        AssertPrivate(Data);
        Directory.Move(Data, Path.Combine(Folder, "old"));
        Directory.CreateDirectory(Path.Combine(Data, "lost+found"), Private | UnixFileMode.UserExecute);
        (string, string)[] node =
        [
            ("AKKAPAXOS__NODE_ID", "1"), ("AKKAPAXOS__MEMBERS", $$"""[{ id = 1, address = "{{Address}}" }]"""),
            ("AKKAPAXOS__DATA_DIRECTORY", Data),
        ];
        var restored = await Cli(["snapshot", "restore", "backup"], node);
        Assert.Contains($"start the node with akkapaxos.data-directory = {Data}\n", restored);
        Assert.DoesNotContain("only this node", restored);
        Assert.Contains($"({Data}/log: log journal", await Cli(["journal", "verify"], node));
        await Cli(["journal", "convert", "--to", "sql"], node);
        AssertPrivate(Data);
        await WhileNodeRuns(async () => Assert.Equal("a\n1\n", (await Run("get", "a", "--endpoints", Endpoint)).Output));
        Assert.StartsWith($"recovered {Folder}/new from ", await Cli(["recover", "--from", "old", "--data-directory", "new"], node));
    }

    [Fact]
    public async Task A_node_refuses_an_unfinished_restore_and_the_next_restore_starts_over()
    {
        await Save();
        Directory.Delete(Data, recursive: true);
        var failed = await Run("snapshot", "restore", Backup, "--config", Config(), "--set",
            $"akkapaxos.journal-log.directory={Backup}/not a directory");
        Assert.NotEqual(0, failed.Code);
        Assert.Contains("holds an unfinished restore", await Refusal());
        await Cli(["snapshot", "restore", Backup, "--config", Config()]);
        await WhileNodeRuns(async () => Assert.Equal("a\n1\n", (await Run("get", "a", "--endpoints", Endpoint)).Output));
    }

    [Fact]
    public async Task Recover_changes_nothing_in_its_source()
    {
        await Save();
        var lost = Path.Combine(Folder, "lost", "node-1");
        Directory.CreateDirectory(Path.Combine(Folder, "lost"));
        Directory.Move(Data, lost);
        string[] Files() => [.. Directory.GetFileSystemEntries(Path.Combine(Folder, "lost"), "*", SearchOption.AllDirectories).Order()
            .Select(path => $"{path} {File.GetLastWriteTimeUtc(path).Ticks}")];
        var before = Files();
        Assert.EndsWith($"did you mean {lost}?\n",
            (await Run("recover", "--from", Path.Combine(Folder, "lost"), "--config", Config())).Error);
        await Cli(["recover", "--from", lost, "--config", Config()]);
        Assert.Equal(before, Files());
        await WhileNodeRuns(async () =>
        {
            Assert.Equal("a\n1\n", (await Run("get", "a", "--endpoints", Endpoint)).Output);
            Assert.Contains("is in use", (await Run("recover", "--from", Data, "--data-directory", Path.Combine(Folder, "new"))).Error);
        });
    }

    [Fact]
    public async Task A_pipe_is_neither_replaced_nor_read_as_a_backup()
    {
        await Programs.Run(Folder, ["mkfifo", "pipe"]);
        var pipe = Path.Combine(Folder, "pipe");
        Assert.Contains("is a device or a pipe", (await Run("snapshot", "save", pipe, "--endpoints", Endpoint)).Error);
        await using var writer = new FileStream(pipe, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        Assert.Contains("is a pipe", (await Run("snapshot", "status", pipe)).Error);
    }

    [Fact]
    public async Task A_relative_directory_and_missing_members_are_pointed_out()
    {
        await Save();
        Directory.Delete(Data, recursive: true);
        var restored = await Cli(["snapshot", "restore", "backup"]);
        Assert.StartsWith($"restored {Data}/node-1 with ", restored);
        Assert.Contains($"only if it starts in {Folder}; ", restored);
        Assert.Contains($"set akkapaxos.data-directory = {Data}/node-1\n", restored);
        Assert.Contains("the restored cluster has only this node", restored);
        Assert.StartsWith($"{Backup}: group default", await Cli(["snapshot", "status", "backup"]));
    }

    [FactAsRoot]
    public async Task Root_gives_the_files_of_a_node_to_the_owner_of_their_directory()
    {
        await Save();
        var volume = Directory.CreateDirectory(Path.Combine(Folder, "volume")).FullName;
        await Programs.Run(Folder, ["chown", "2379:2379", volume]);
        async Task<string> FilesOfRoot() => (await Programs.Run(volume, ["find", ".", "-user", "0", "-o", "-group", "0"])).Output;
        var data = Path.Combine(volume, "data", "node-1");
        Assert.Contains($"the files belong to the owner of {volume}\n",
            await Cli(["snapshot", "restore", Backup, "--data-directory", data]));
        Assert.Equal("", await FilesOfRoot());
        await File.WriteAllTextAsync(Path.Combine(data, "notes"), "");
        await Cli(["journal", "convert", "--to", "sql", "--data-directory", data]);
        Assert.Equal("./data/node-1/notes\n", await FilesOfRoot());
    }
}
