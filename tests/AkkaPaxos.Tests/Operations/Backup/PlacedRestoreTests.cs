using Akka.Actor;
using Akka.Configuration;
using AkkaPaxos.Consensus;
using AkkaPaxos.Node;
using static AkkaPaxos.Tests.Typed.TypedNodeTests;

namespace AkkaPaxos.Tests.Backup;

public sealed class PlacedRestoreTests : PlacedTestBase
{
    private const int Entities = 24;

    private static Task<int[]> Totals(ActorSystem node) =>
        Task.WhenAll(Enumerable.Range(0, Entities).Select(id => AccountsOf(node)[$"{id}"].QueryAsync(new Total())));

    private static Task<int[]> DepositInAll(ActorSystem node, int amount) =>
        Task.WhenAll(Enumerable.Range(0, Entities).Select(id => AccountsOf(node)[$"{id}"].SubmitAsync(new Deposit(amount))));

    private async Task<ActorSystem[]> RestoreAndStart(Config[] configs, int[] shares)
    {
        foreach (var (config, share) in configs.Zip(shares))
        {
            var result = await PaxosBackup.RestoreAsync(BackupPath, config);
            Assert.Equal((share, configs.Length), (result.Groups.Count, result.RequiredNodes.Count));
            Assert.Empty(result.Warnings);
        }
        ActorSystem[] nodes = [.. configs.Select(config => Start(With("akkapaxos.placement.bootstrap = off", config)))];
        await Settled(nodes);
        return nodes;
    }

    [Theory, InlineData(false), InlineData(true), Trait("Cost", "full")]
    public async Task A_backup_of_five_nodes_under_writes_restores_onto_three_four_and_an_unplaced_node(bool isRegrouped)
    {
        ActorSystem[] old = [.. Placed("old", 5, Accounts(6)).Select(Start)];
        await Settled(old);
        if (isRegrouped) await RegroupTwice(old, "accounts", 6);
        var (acknowledged, isWriting) = (await DepositInAll(old[0], 1), true);
        var writers = Task.WhenAll(Enumerable.Range(0, Entities).Select(async id =>
        {
            for (; Volatile.Read(ref isWriting); await Task.Delay(20))
                Volatile.Write(ref acknowledged[id], await AccountsOf(old[id % 5])[$"{id}"].SubmitAsync(new Deposit(1)));
        }));
        await Eventually.Holds(() => acknowledged.Min() > 3);
        var before = acknowledged.ToArray();
        var backup = await PaxosBackup.SaveToFileAsync(old[4], BackupPath, cancellationToken: Soon);
        Volatile.Write(ref isWriting, false);
        await writers;
        await Task.WhenAll(old.Select(Kill));
        var first = isRegrouped ? 14 : 1;
        Assert.Equal(Enumerable.Range(first, 6).Select(part => $"accounts-{part}"), backup.Groups.Select(group => group.Name));

        var unplaced = Cluster("one", 1, Accounts(6, replicas: null))[0];
        var options = isRegrouped ? RegroupedTo("accounts", 6) : null;
        Assert.Contains("but the old cluster's members were 1, 2, 3, 4, 5",
            Assert.Single((await PaxosBackup.RestoreAsync(BackupPath, unplaced, options)).Warnings));
        var saved = await Totals(Start(unplaced));
        Assert.All(Enumerable.Range(0, Entities), id => Assert.InRange(saved[id], before[id], acknowledged[id]));

        foreach (var shares in (int[][])[[6, 6, 6], [5, 5, 4, 4]])
        {
            var nodes = await RestoreAndStart(Placed($"new{shares.Length}", shares.Length, Accounts(6)), shares);
            Assert.Equal(saved.Select(total => total + 100), await DepositInAll(nodes[^1], 100));
            await Task.WhenAll(nodes.Select(Kill));
        }
    }

    [Fact, Trait("Cost", "full")]
    public async Task An_unplaced_backup_restores_into_a_cluster_that_grows_and_recovery_needs_a_replica_of_every_group()
    {
        var unplaced = Start(Cluster("old", 1, Accounts(4, replicas: null))[0]);
        await DepositInAll(unplaced, 5);
        await PaxosBackup.SaveToFileAsync(unplaced, BackupPath, cancellationToken: Soon);
        await Kill(unplaced);
        var nodes = await RestoreAndStart(Placed("new", 3, Accounts(4)), [4, 4, 4]);
        await DepositInAll(nodes[1], 2);
        Assert.All(await Totals(nodes[1]), total => Assert.Equal(7, total));
        await Task.WhenAll(Paxos.GetAll(nodes[1]).Select(group => group.SaveSnapshotAsync(Soon)));
        await Task.WhenAll(nodes.Select(Kill));

        var configs = Placed("recovered", 3, Accounts(4));
        var recovered = await PaxosBackup.RecoverAsync(Data("new-2"), configs[1]);
        Assert.Equal((4, new NodeId(2)), (recovered.Groups.Count, Assert.Single(recovered.RequiredNodes)));
        nodes = [.. configs.Select(Start)];
        await Settled(nodes);
        nodes = [.. nodes, Start(Joining("joined", nodes[0], Accounts(4)))];
        await Settled(nodes);
        Assert.All(await Totals(nodes[3]), total => Assert.Equal(7, total));
        var erased = Assert.Single(MapOf(nodes[0])!.Groups.Values, group => group.Set == "accounts" && !group.HasMember(new NodeId(1)));
        await Kill(nodes[0]);
        await DepositInAll(nodes[1], 1);
        await Task.WhenAll(nodes[1..].Select(Kill));

        foreach (var config in (Config[])[Placed("third", 3, Accounts(4))[0], Cluster("third", 1, Accounts(4, replicas: null))[0]])
            Assert.StartsWith($"{Data("recovered-1")} has no current replica of group {erased.Name}, because accounts is spread over",
                await Refusal(PaxosBackup.RecoverAsync(Data("recovered-1"), config)));
        Assert.False(Directory.Exists(Data("third-1")));

        // Node 1 has missed the last deposits, so its replicas must lose against the others.
        configs = Placed("fourth", 3, Accounts(4));
        Assert.Contains("from different clusters",
            await Refusal(PaxosBackup.RecoverAsync(Data("recovered-1"), Placed("mixed", 3, Accounts(4))[0],
                new() { OtherDirectories = [Data("new-2")] })));
        recovered = await PaxosBackup.RecoverAsync(Data("recovered-1"), configs[0],
            new() { OtherDirectories = [Data("recovered-2"), Data("recovered-3")] });
        Assert.Equal(4, recovered.Warnings.Count(warning => warning.Contains(" is taken from ")));
        nodes = [.. configs.Select(Start)];
        Assert.All(await Totals(nodes[2]), total => Assert.Equal(8, total));
        await Task.WhenAll(nodes.Select(Kill));

        // Only the group that node 1 lacks goes back to the backup.
        configs = Placed("fifth", 3, Accounts(4));
        recovered = await PaxosBackup.RecoverAsync(Data("recovered-1"), configs[0], new() { Backup = BackupPath });
        Assert.StartsWith($"group {erased.Name} ", Assert.Single(recovered.Warnings, warning => warning.Contains(" is taken from ")));
        nodes = [.. configs.Select(Start)];
        Assert.Equal([5, 7], (await Totals(nodes[2])).Distinct().Order());
    }

    [Theory, InlineData(false), InlineData(true), Trait("Cost", "full")]
    public async Task Recovery_takes_each_group_from_its_most_recent_source_and_refuses_a_backup_of_another_cluster(bool isRegrouped)
    {
        ActorSystem[] nodes = [.. Placed("old", 3, Accounts(2)).Select(Start)], other = [.. Placed("other", 3, Accounts(2)).Select(Start)];
        await Task.WhenAll(Settled(nodes), Settled(other));
        if (isRegrouped) await RegroupTwice(nodes, "accounts", 2);
        await PaxosBackup.SaveToFileAsync(other[0], BackupPath, cancellationToken: Soon);
        await Task.WhenAll(other.Select(Kill));
        await DepositInAll(nodes[2], 1);
        await Kill(nodes[2]);
        await DepositInAll(nodes[0], 1);
        await PaxosBackup.SaveToFileAsync(nodes[0], BackupPath, cancellationToken: Soon);
        await DepositInAll(nodes[0], 1);
        await Task.WhenAll(nodes[..2].Select(Kill));

        Assert.Contains("use a backup of this cluster", await Refusal(Recover("foreign", "old-3", $"{BackupPath}.previous")));
        Assert.All((await Recover("stale", "old-3", BackupPath)).Groups, group => Assert.Equal(BackupPath, group.Source));
        Assert.All((await Recover("recent", "old-1", BackupPath)).Groups, group =>
            Assert.Equal((Data("old-1"), true), (group.Source, group.LastWrite > DateTimeOffset.UtcNow.AddMinutes(-10))));

        Task<RestoreResult> Recover(string name, string disk, string backup) =>
            PaxosBackup.RecoverAsync(Data(disk), Placed(name, 3, Accounts(2))[0], new() { Backup = backup });
    }

    [Theory]
    [InlineData(3, 3, 4)]
    [InlineData(4, 3, 64)]
    [InlineData(7, 5, 10)]
    [InlineData(9, 3, 2)]
    public void Groups_are_spread_evenly_and_a_recovery_puts_the_survivor_in_all(int nodes, int replicas, int count)
    {
        var groups = PaxosSettings.OfGroups(Placed("new", nodes, Accounts(count, replicas))[0]).Take(count).ToList();
        var holders = groups.ConvertAll(group => InitialPlacement.MembersOf(group, null).Select(member => member.Id.Value).ToHashSet());
        Assert.All(holders, ids => Assert.Equal(replicas, ids.Count));
        Assert.All(Enumerable.Range(1, nodes), node =>
            Assert.InRange(holders.Count(ids => ids.Contains(node)), count * replicas / nodes, (count * replicas + nodes - 1) / nodes));
        Assert.All(groups.Select(group => InitialPlacement.MembersOf(group, new NodeId(2))),
            members => Assert.Equal((2, replicas), (members[0].Id.Value, members.Distinct().Count())));
    }

    [Fact]
    public async Task Settings_and_backups_that_do_not_fit_the_placement_are_refused_before_anything_is_written()
    {
        var old = Start(With("akkapaxos.durability = memory", Cluster("old", 1, Group<Account>("accounts", "count = 3"))[0]));
        await PaxosBackup.SaveToFileAsync(old, BackupPath, cancellationToken: Soon);
        await PaxosBackup.SaveToFileAsync(old, $"{BackupPath}.part2", ["accounts-2"], cancellationToken: Soon);
        var config = Placed("new", 3, Accounts(3))[0];

        Assert.StartsWith("this node only routes", await Restore(With("akkapaxos.placement.role = host", config)));
        Assert.Equal($"{BackupPath} lacks group accounts-4, and the groups of accounts are restored together: use a backup of all of them, "
            + "or set akkapaxos.groups.accounts.count to 3 if the old cluster had that many",
            await Restore(Placed("new", 3, Accounts(4))[0]));
        Assert.EndsWith("set akkapaxos.groups.accounts.count to 3, or use --regroup", await Restore(Placed("new", 3, Accounts(2))[0]));
        Assert.EndsWith("groups accounts-1, accounts-3, and the groups of accounts are restored together: use a backup of all of them",
            await Refusal(PaxosBackup.RestoreAsync($"{BackupPath}.part2", config)));
        Assert.EndsWith("use --group accounts", await Restore(config, new() { Groups = ["accounts-1"] }));
        Assert.False(Directory.Exists(Data("new-1")));

        // An old placement would make the node look for the old cluster.
        Directory.CreateDirectory(Data("new-1"));
        await File.WriteAllTextAsync(Path.Combine(Data("new-1"), MapFile.Name), "old");
        Assert.Contains("is not empty", await Restore(config));

        Task<string> Restore(Config settings, RestoreOptions? options = null) =>
            Refusal(PaxosBackup.RestoreAsync(BackupPath, settings, options));
    }

    [Fact]
    public async Task Fewer_nodes_than_replicas_each_get_all_groups()
    {
        var old = Start(With("akkapaxos.durability = memory", Cluster("old", 1, Group<Account>("accounts", "count = 2"))[0]));
        await PaxosBackup.SaveToFileAsync(old, BackupPath, cancellationToken: Soon);
        var accounts = Group<Account>("accounts", "count = 2, replicas = 3");

        var alone = await PaxosBackup.RestoreAsync(BackupPath,
            With("akkapaxos.node-id = 0\nakkapaxos.members = []", Placed("alone", 1, accounts)[0]));
        var ofTwo = await PaxosBackup.RestoreAsync(BackupPath, Placed("pair", 2, accounts)[0]);

        Assert.Equal((2, 1), (alone.Groups.Count, alone.RequiredNodes.Count));
        Assert.Contains(BackupText.Describe(alone), line => line.Contains("only this disk has the data"));
        Assert.Equal((2, 2), (ofTwo.Groups.Count, ofTwo.RequiredNodes.Count));
    }

    [Fact, Trait("Cost", "full")]
    public async Task A_node_without_a_share_is_restored_empty_and_an_unfinished_restore_loses_its_placement()
    {
        var old = Start(Cluster("old", 1, Accounts(1, replicas: null))[0]);
        await PaxosBackup.SaveToFileAsync(old, BackupPath, cancellationToken: Soon);
        var folder = Directory.CreateDirectory(Data("new-4")).FullName;
        foreach (var name in (string[])[MapFile.Name, DataFolder.RestoreMarkName]) File.WriteAllText(Path.Combine(folder, name), "");

        var result = await PaxosBackup.RestoreAsync(BackupPath, Placed("new", 4, $"{Accounts(1)}placement.bootstrap = off")[3]);
        Assert.Contains("this node has 0 of the 1 groups of accounts", BackupText.Describe(result));
        Assert.Equal([1, 2, 3], result.RequiredNodes.Select(node => node.Value));
        Assert.Empty(result.Warnings);
        Assert.False(File.Exists(Path.Combine(folder, MapFile.Name)));
    }

}
