using Akka.Actor;
using AkkaPaxos.Consensus;
using AkkaPaxos.Node;

namespace AkkaPaxos.Tests.Backup;

/// <summary>Nodes of different clusters meet at the same addresses.</summary>
[Trait("Cost", "full")]
public sealed class TwoClustersTests : RestoreTestBase
{
    private static readonly string List = Group<ListMachine>("a");

    private static Task<NodeStatus> Until(ActorSystem node, Func<NodeStatus, bool> condition) => Paxos.Get(node, "a").Until(condition);

    private static Task Reports(ActorSystem node, int other) =>
        Until(node, status => status.Warning?.Contains($"node {other} belongs to a different cluster") == true);

    private async Task AssertKeepsItsData(ActorSystem node, string folder)
    {
        await Until(node, status => status.Problem?.Contains("either keep its history") == true);
        await node.RunChecks();
        Assert.Empty(Directory.GetDirectories(Data(folder), "set-aside-*"));
        Assert.DoesNotContain((await Until(node, _ => true)).Roles, role => role.IsRunning);
    }

    [Theory]
    [InlineData("")]
    [InlineData("links = akka")]
    public async Task A_node_that_was_restored_alone_takes_nothing_from_the_others_and_keeps_its_writes(string transport)
    {
        var old = Start(Cluster("old", 1, List)[0]);
        await Add(old, "a", "apple");
        await PaxosBackup.SaveToFileAsync(old, BackupPath, cancellationToken: Soon);
        await Kill(old);
        var ports = Ports.Free(3);
        var (alone, configs) = (Cluster("new", 1, List, ports[..1])[0], Cluster("new", 3, List + transport, ports));
        foreach (var config in configs[1..].Append(alone)) await PaxosBackup.RestoreAsync(BackupPath, config, cancellationToken: Soon);

        var one = Start(configs[0]);
        await Add(one, "a", "alone");
        ActorSystem[] others = [.. configs[1..].Select(Start)];
        await Add(others[0], "a", "together");
        await Task.WhenAll(Reports(one, 2), Reports(one, 3), Reports(others[0], 1), Reports(others[1], 1));
        await AssertKeepsItsData(one, "new-1");
        Assert.Equal("apple,together", await Words(others[1], "a"));

        await Task.WhenAll(others.Append(one).Select(Kill));
        Assert.Equal("apple,alone", await Words(Start(configs[0]), "a"));
    }

    [Fact]
    public async Task A_node_of_the_first_of_two_identical_restores_neither_votes_nor_stops_the_second()
    {
        var old = Start(Cluster("old", 1, List)[0]);
        await Add(old, "a", "apple");
        await PaxosBackup.SaveToFileAsync(old, BackupPath, cancellationToken: Soon);
        await Kill(old);
        var ports = Ports.Free(3);
        var (first, second) = (Cluster("first", 3, List, ports), Cluster("second", 3, List, ports));
        foreach (var config in first[1..].Concat(second)) await PaxosBackup.RestoreAsync(BackupPath, config, cancellationToken: Soon);
        ActorSystem[] nodes = [.. first[1..].Select(Start)];
        for (var count = 0; count < 10; count++) await Add(nodes[1], "a", "discarded");

        // After the restart, the start counters of the second cluster look like later starts of the first.
        foreach (var word in (string[])["kept", "restarted"])
        {
            await Task.WhenAll(nodes.Select(Kill));
            nodes = [.. second[..2].Select(Start)];
            await Add(nodes[0], "a", word);
        }
        var returned = Start(first[2]);
        await Task.WhenAll(nodes.Select(node => Reports(node, 3)));
        await AssertKeepsItsData(returned, "first-3");
        await Add(nodes[1], "a", "later");

        await Task.WhenAll(Kill(returned), Kill(nodes[1]));
        var late = Start(second[2]);
        await Add(late, "a", "late");
        Assert.Equal("apple,kept,restarted,later,late", await Words(late, "a"));
    }

    [Fact]
    public async Task A_recovered_node_that_meets_its_old_majority_keeps_its_data_until_the_operator_chooses()
    {
        var ports = Ports.Free(3);
        var (oldConfigs, configs) = (Cluster("old", 3, List, ports), Cluster("new", 3, List, ports));
        ActorSystem[] old = [.. oldConfigs.Select(Start)];
        await Task.WhenAll(old.Select(node => Until(node, status => status.Problem is null)));
        await Kill(old[0]); // so that node 3 must accept the write
        await Add(old[2], "a", "apple");
        await Task.WhenAll(old[1..].Select(Kill));
        await PaxosBackup.RecoverAsync(Data("old-3"), configs[2], cancellationToken: Soon);
        var recovered = Start(configs[2]);
        Assert.Equal("apple", await Words(recovered, "a"));
        await Kill(recovered);

        old = [.. oldConfigs[..2].Select(Start)];
        await Add(old[0], "a", "old");
        recovered = Start(configs[2]);
        await Task.WhenAll(Reports(old[0], 3), Reports(recovered, 1), Reports(recovered, 2));
        await AssertKeepsItsData(recovered, "new-3");
        Assert.Equal("apple,old", await Words(old[1], "a"));
        Assert.InRange((await Until(old[0], status => status.Leader != NodeId.None)).Ballot.Round, 1, 1_000);

        await Task.WhenAll(old.Append(recovered).Select(Kill));
        ActorSystem[] nodes = [.. configs.Select(Start)];
        await Until(nodes[2], status => status.Problem is null && status.Peers.All(peer => peer.Votes));
        Assert.Equal("apple", await Words(nodes[0], "a"));

        // A disk that has joined the recovered cluster knows that it is the newer one.
        await Task.WhenAll(nodes.Select(Kill));
        old = [.. oldConfigs[1..].Select(Start)];
        await Add(old[0], "a", "older");
        var joined = Start(configs[0]);
        await AssertKeepsItsData(joined, "new-1");
        await Until(joined, status => status.Problem?.Contains("its cluster is the newer one") == true);
    }
}
