using AkkaPaxos.Node;

namespace AkkaPaxos.Tests.Backup;

public sealed class PartialBackupTests : RestoreTestBase
{
    private static readonly string Groups = Group<ListMachine>("a") + Group<ListMachine>("b");

    [Fact]
    public async Task Recovery_rolls_back_only_the_named_group()
    {
        var old = Start(Cluster("old", 1, Groups)[0]);
        await Task.WhenAll(Add(old, "a", "early"), Add(old, "b", "early"));
        await PaxosBackup.SaveToFileAsync(old, BackupPath, ["b"], cancellationToken: Soon);
        var early = await Words(old, "b");
        await Task.WhenAll(Add(old, "a", "late"), Add(old, "b", "late"));
        var late = await Words(old, "a");
        await Kill(old);
        var config = Cluster("new", 1, Groups)[0];

        Assert.Equal("--roll-back needs --backup FILE", await Refusal(Recover(null, "b")));
        Assert.StartsWith($"{BackupPath} lacks group a:", await Refusal(Recover(BackupPath, "a")));
        Assert.StartsWith("the configuration has no group \"c\"", await Refusal(Recover(BackupPath, "c")));
        Assert.StartsWith($"group b is taken from {BackupPath}; its writes", Assert.Single((await Recover(BackupPath, "b")).Warnings));
        var node = Start(config);
        Assert.Equal((late, early), (await Words(node, "a"), await Words(node, "b")));

        Task<RestoreResult> Recover(string? backup, string group) =>
            PaxosBackup.RecoverAsync(Data("old-1"), config, new() { Backup = backup, RolledBackGroups = [group] });
    }

    [Theory]
    [InlineData(2, 3)]
    [InlineData(3, 2)]
    public async Task Earlier_backup_with_another_number_of_groups_is_refused(int saved, int configured)
    {
        var other = Start(Cluster("other", 1, Group<ListMachine>("a", $"count = {saved}"))[0]);
        await PaxosBackup.SaveToFileAsync(other, BackupPath, cancellationToken: Soon);
        var config = Cluster("new", 1, Group<ListMachine>("a", $"count = {configured}"))[0];

        var error = await Refusal(PaxosBackup.RestoreAsync(BackupPath, config, new() { Backup = BackupPath, RolledBackGroups = ["a-1"] }));

        Assert.Contains($"but a has {configured} groups, so its entities may belong to other groups", error);
        Assert.False(Directory.Exists(Data("new-1")));
    }

    [Fact]
    public async Task Partial_backup_names_the_group_without_a_majority_and_needs_an_earlier_backup_for_it()
    {
        var first = Start(Cluster("first", 1, Groups)[0]);
        await Add(first, "b", "early");
        await PaxosBackup.SaveToFileAsync(first, BackupPath, cancellationToken: Soon);

        // The second member of group b never starts.
        var ports = Ports.Free(2);
        var alone = $"members = [{{ id = 1, address = \"akka.tcp://akkapaxos@127.0.0.1:{ports[0]}\" }}]";
        var old = Start(Cluster("old", 2, Group<ListMachine>("a", alone) + Group<ListMachine>("b", "call-timeout = 1s"), ports)[0]);
        await Add(old, "a", "late");
        var partial = Data("partial");
        await using (var file = File.Create(partial))
            Assert.Equal(["b"], (await PaxosBackup.SaveAvailableAsync(old, file, Soon)).MissingGroups);
        Assert.Contains($"{partial}: partial: it lacks b", BackupText.Describe(partial, await PaxosBackup.InspectAsync(partial)));

        var config = Cluster("new", 1, Groups)[0];
        Assert.StartsWith($"{partial} is a partial backup without group b:", await Refusal(PaxosBackup.RestoreAsync(partial, config)));
        await PaxosBackup.RestoreAsync(partial, config, new() { Backup = BackupPath });
        var node = Start(config);
        Assert.Equal(("late", "early"), (await Words(node, "a"), await Words(node, "b")));
    }
}
