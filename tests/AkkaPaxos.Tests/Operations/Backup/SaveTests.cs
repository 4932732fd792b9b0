using Akka.Actor;
using AkkaPaxos.Node;

namespace AkkaPaxos.Tests.Backup;

public sealed class SaveTests : GroupsTestBase
{
    private const string Groups = $"a {{ {Machine} }}\nb {{ {Machine} }}";

    private string File1 => $"{FolderOf(1)}.backup";

    private async Task<ActorSystem> StartWithWords()
    {
        var node = Start(1, 1, Groups, "durability = memory, call-timeout = 60s");
        await Add(Paxos.Get(node, "a"), "apple");
        await Add(Paxos.Get(node, "b"), "banana");
        return node;
    }

    [Fact]
    public async Task A_backup_has_all_groups_or_the_named_ones_and_any_damage_is_detected()
    {
        var node = await StartWithWords();
        using var stream = new MemoryStream();
        var saved = await PaxosBackup.SaveAsync(node, stream, null, Soon);
        var bytes = stream.ToArray();
        await File.WriteAllBytesAsync(File1, bytes);
        var read = await PaxosBackup.InspectAsync(File1);
        Assert.Equal(["a", "b"], read.Groups.Select(group => group.Name));
        Assert.Equal(saved.Groups, read.Groups);
        Assert.Equal((BackupConsistency.Linearizable, saved.Created), (read.Consistency, read.Created));
        Assert.Equal("b", Assert.Single((await PaxosBackup.SaveAsync(node, Stream.Null, ["b"], Soon)).Groups).Name);
        Assert.Equal("this node has no group \"c\": it has a, b",
            (await Assert.ThrowsAsync<ArgumentException>(() => PaxosBackup.SaveAsync(node, Stream.Null, ["c"], Soon))).Message);

        for (var at = 0; at < bytes.Length; at++)
        {
            var flipped = bytes.ToArray();
            flipped[at] ^= 0x10;
            await AssertRefused(flipped);
            await AssertRefused(bytes[..at]);
        }
        await AssertRefused([.. bytes, 0]);

        async Task AssertRefused(byte[] damaged)
        {
            File.Delete(File1);
            await File.WriteAllBytesAsync(File1, damaged);
            Assert.StartsWith(File1, (await Assert.ThrowsAsync<BackupException>(() => PaxosBackup.InspectAsync(File1))).Message);
        }
    }

    [Fact]
    public async Task A_save_that_overlaps_another_fails_and_does_not_disturb_it()
    {
        var node = await StartWithWords();
        var saved = await BackupFile.CreateAsync(File1, async file =>
        {
            var second = await Assert.ThrowsAsync<BackupException>(() => PaxosBackup.SaveToFileAsync(node, File1, cancellationToken: Soon));
            Assert.Contains("used by another process", second.Message);
            await PaxosBackup.SaveAsync(node, file, ["a"], Soon);
        }, Soon);
        Assert.Equal(saved.Groups, (await PaxosBackup.InspectAsync(File1)).Groups);
        Assert.False(File.Exists($"{File1}.part.lock"));
    }

    [Fact]
    public async Task A_save_replaces_only_an_earlier_state_of_its_own_cluster()
    {
        var node = await StartWithWords();
        using var stale = new MemoryStream();
        await PaxosBackup.SaveAsync(node, stale, null, Soon);
        await PaxosBackup.SaveToFileAsync(node, File1, cancellationToken: Soon);
        await Add(Paxos.Get(node, "a"), "avocado");
        await PaxosBackup.SaveToFileAsync(node, File1, cancellationToken: Soon);
        Assert.False(File.Exists($"{File1}.previous"));
        var good = await File.ReadAllBytesAsync(File1);
        Assert.Contains("had a later state of group a", await Save(stale.ToArray()));

        // This cluster is further on than the file, so only its identity differs.
        await node.Terminate();
        var other = await StartWithWords();
        foreach (var group in (string[])["a", "b", "a", "b"]) await Add(Paxos.Get(other, group), "other");
        using var unrelated = new MemoryStream();
        await PaxosBackup.SaveAsync(other, unrelated, null, Soon);
        Assert.Contains($"of another cluster, so the earlier file is kept as {File1}.previous-2;", await Save(unrelated.ToArray()));
        Assert.Null(await Save(unrelated.ToArray()));
        await File.WriteAllTextAsync(File1, "a snapshot of etcd");
        Assert.Contains($"kept as {File1}.previous-3;", await Save(unrelated.ToArray()));
        Assert.Equal(good, await File.ReadAllBytesAsync($"{File1}.previous"));

        async Task<string?> Save(byte[] backup)
        {
            string? warning = null;
            await BackupFile.CreateAsync(File1, file => file.WriteAsync(backup).AsTask(), Soon, line => warning = line);
            return warning;
        }
    }

    [Fact]
    public async Task A_failed_save_keeps_the_previous_file()
    {
        var node = await StartWithWords();
        var saved = await PaxosBackup.SaveToFileAsync(node, File1, cancellationToken: Soon);
        var full = await Assert.ThrowsAsync<BackupException>(() => BackupFile.CreateAsync(File1, async file =>
        {
            await PaxosBackup.SaveAsync(node, file, ["a"], Soon);
            throw new IOException("No space left on device");
        }, Soon));
        Assert.Equal($"{File1} cannot be written: No space left on device", full.Message);
        Assert.Equal(saved.Groups, (await PaxosBackup.InspectAsync(File1)).Groups);
        Assert.False(File.Exists($"{File1}.part"));
    }

    [Fact, Trait("Cost", "full")]
    public async Task Without_a_majority_only_a_possibly_stale_backup_succeeds()
    {
        ActorSystem[] nodes = [.. Enumerable.Range(1, 2).Select(n => Start(n, 2, Groups, "durability = memory, call-timeout = 4s"))];
        foreach (var node in nodes) Paxos.GetAll(node);
        await Add(Paxos.Get(nodes[0], "a"), "apple");
        await Add(Paxos.Get(nodes[0], "b"), "banana");
        await nodes[1].Terminate();
        using var stream = new MemoryStream();
        var failure = await Assert.ThrowsAsync<BackupException>(() => PaxosBackup.SaveAsync(nodes[0], stream, null, Soon));
        Assert.StartsWith("node 1 cannot back up group a: no answer within 4 s (akkapaxos.call-timeout): ", failure.Message);
        Assert.Equal(0, stream.Length);
        var stale = await PaxosBackup.SaveToFileAsync(nodes[0], File1, null, BackupConsistency.PossiblyStale, Soon);
        Assert.Equal(BackupConsistency.PossiblyStale, stale.Consistency);
        Assert.All(stale.Groups, group => Assert.True(group.SlotOut > 2));
    }
}
