using Akka.Actor;
using AkkaPaxos.Node;
using Microsoft.Extensions.DependencyInjection;

namespace AkkaPaxos.Hosting.Tests.Placement;

/// <summary>Groups are recovered or rolled back while their cluster keeps running.</summary>
[Trait("Cost", "full"), Trait("Area", "placement")]
public sealed class GroupRecoveryTests
{
    private static PlacedCluster NewCluster<T>(bool isRegrouped = false) where T : Account => new()
    {
        Groups = 2,
        IsRegrouped = isRegrouped,
        Declare = paxos => paxos.AddEntities<T>(options => (options.Name, options.Groups) = ("accounts", 2)),
    };

    // A node that has yet to load its placement lists no groups.
    private static Task AllLost(PlacedCluster cluster, int node) => Eventually.Holds(async () =>
        (await cluster.Placement(node).GetStatusAsync()).Groups is { Count: > 0 } groups
        && groups.All(group => group.State == PlacedGroupState.NoMajority), cluster.Describe);

    // The empty nodes have new ids, which no placement group can register.
    private static async Task LoseFirstTwoDisks(PlacedCluster cluster)
    {
        await cluster.Stop([.. cluster.Running]);
        foreach (var node in (int[])[1, 2]) Directory.Delete(cluster.DataDirectory(node), recursive: true);
        await cluster.StartAll(1, 2, 3);
        await cluster.Holds(() => cluster.Running.All(node =>
            cluster.Node(node).Placement!.State.Locations is { Answers.Count: 1, Displaced.Count: 2 }));
        await AllLost(cluster, 1);
    }

    private static async Task<string> Save(PlacedCluster cluster, int node)
    {
        var file = $"{cluster.DataDirectory(node)}.backup";
        await PaxosBackup.SaveToFileAsync(cluster[node].Services.GetRequiredService<ActorSystem>(), file);
        return file;
    }

    private static async Task<string> Refusal(Task recovery) =>
        (await Assert.ThrowsAsync<PlacementRefusedException>(() => recovery)).Message;

    [Theory, InlineData(false), InlineData(true)]
    public async Task Last_disk_of_three_is_recovered_after_a_restart_and_wins_over_an_older_backup(bool isRegrouped)
    {
        var load = new DepositLoad<AccountOnDisk>();
        await using var cluster = NewCluster<AccountOnDisk>(isRegrouped);
        await cluster.Bootstrap();
        await load.Round(cluster[3]);
        await cluster.SpreadOver(1, 2, 3);
        var backup = await Save(cluster, 3);
        await load.Round(cluster[3]);
        Assert.Empty((await cluster.Placement(3).RecoverGroupsAsync()).Groups);
        var healthy = new GroupRecoveryOptions { Groups = [cluster.GroupName(0)] };
        Assert.Contains("has a majority", await Refusal(cluster.Placement(3).RecoverGroupsAsync(healthy)));
        Assert.Contains("no group or entity type", await Refusal(cluster.Placement(3).PlanRecoveryAsync(new() { Groups = ["carts"] })));

        await LoseFirstTwoDisks(cluster);
        var plan = await cluster.Placement(1).PlanRecoveryAsync(new() { Backup = backup });
        Assert.Equal([cluster.GroupName(0), cluster.GroupName(1), "paxos-placement"], plan.Groups.Select(group => group.Name));
        Assert.All(plan.Groups.Take(2),
            group => Assert.Equal((cluster.Node(3).Settings.NodeId.Value, false), (group.Node, group.IsFromBackup)));
        await AllLost(cluster, 1);

        await cluster.Placement(1).RecoverGroupsAsync(new() { Backup = backup });
        await load.Round(cluster[2]);
        await cluster.SpreadOver(1, 2, 3);
        await cluster.Stop(1, 2, 3);
        await cluster.StartAll(1, 2);
        await load.Verify(cluster[1]);
        Assert.Empty(Directory.GetFileSystemEntries(cluster.DataDirectory(3), "*recover*"));
    }

    [Fact]
    public async Task Backup_that_is_newer_than_the_last_disk_is_recovered_on_the_node_of_that_disk()
    {
        var load = new DepositLoad<Account>();
        await using var cluster = NewCluster<Account>();
        await cluster.Bootstrap();
        await cluster.SpreadOver(1, 2, 3);
        await cluster.Stop(3);
        await load.Round(cluster[1]);
        var backup = await Save(cluster, 1);
        await LoseFirstTwoDisks(cluster);

        Assert.Contains("use another node", await Refusal(cluster.Placement(1).RecoverGroupsAsync(new() { Backup = backup })));
        var plan = await cluster.Placement(3).RecoverGroupsAsync(new() { Backup = backup }).WaitAsync(PlacedCluster.Timeout);

        Assert.All(plan.Groups.Take(2), group => Assert.True(group.IsFromBackup));
        await load.Verify(cluster[2]);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Returning_majority_keeps_its_fenced_writes_for_a_trial_recovery_until_they_are_discarded(bool isRegrouped)
    {
        var load = new DepositLoad<Account>();
        await using var cluster = NewCluster<Account>(isRegrouped);
        await cluster.Bootstrap();
        await cluster.SpreadOver(1, 2, 3);
        await cluster.Stop(3);
        await load.Round(cluster[1]);
        await cluster.Stop(1, 2);
        await cluster.Start(3);
        await AllLost(cluster, 3);
        await cluster.Placement(3).RecoverGroupsAsync();

        await cluster.StartAll(1, 2);
        await Eventually.Holds(async () => (await cluster.Placement(3).GetStatusAsync()).Problems.Count(p => p.Contains("fenced")) == 2);
        await Eventually.Holds(async () => (await cluster.Placement(3).Readiness.ExamineAsync(default)) is (null, not null)
            && RestoreGate.WhyWritesWait(cluster.Node(3)[cluster.GroupName(0)].Settings)?.Contains("placement discard") == true);
        await cluster.Stop(1);
        await using var trial = NewCluster<Account>();
        using (var host = trial.Build(1, trial.Members(1, 3)))
            Assert.Equal(0, await PaxosCommands.RunAsync(host.Services, ["recover", "--from", cluster.DataDirectory(1)], TextWriter.Null,
                TextWriter.Null, CancellationToken.None));
        foreach (var node in (int[])[1, 2, 3]) await trial.Start(node, trial.Members(node, 3));
        await load.Verify(trial[1]);

        await cluster.Start(1);
        foreach (var node in (int[])[1, 2]) await cluster.Placement(3).DiscardFencedReplicasAsync(cluster.HostAndPort(node));
        var afterwards = new DepositLoad<Account>();
        await afterwards.Round(cluster[1]);
        await cluster.SpreadOver(1, 2, 3);
        await afterwards.Verify(cluster[2]);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task After_a_roll_back_a_watcher_starts_over_and_a_log_reader_fails(bool isRegrouped)
    {
        using var deadline = new CancellationTokenSource(2 * PlacedCluster.Timeout);
        await using var cluster = NewCluster<Account>(isRegrouped);
        await cluster.Bootstrap();
        await cluster.SpreadOver(1, 2, 3);
        var account = DepositLoad<Account>.AccountOf(cluster[1], 0);
        await account.SubmitAsync(new Deposit(1));
        var options = new GroupRecoveryOptions { Groups = ["accounts"], Backup = await Save(cluster, 1), RollsBack = true };
        for (var number = 2; number <= 300; number++) await account.SubmitAsync(new Deposit(number));
        await using var watch = account.WatchAsync(new GetDeposits(), deadline.Token).GetAsyncEnumerator();
        await watch.MoveNextAsync();
        var log = Paxos.Get(cluster[1].Services.GetRequiredService<ActorSystem>(), cluster.GroupName(0)).Log;
        var reading = log.ReadAsync(10_000, deadline.Token).GetAsyncEnumerator().MoveNextAsync().AsTask();

        await cluster.Placement(1).RecoverGroupsAsync(options);

        Assert.Contains("rolled back", (await Assert.ThrowsAsync<LogTruncatedException>(() => reading)).Message);
        await watch.MoveNextAsync();
        Assert.Equal([1], watch.Current);
        await account.SubmitAsync(new Deposit(7));
        await watch.MoveNextAsync();
        Assert.Equal([1, 7], watch.Current);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Serving_groups_are_rolled_back_twice_to_a_backup_of_their_own_cluster_only(bool isRegrouped)
    {
        var (saved, later) = (new DepositLoad<Account>(), new DepositLoad<Account>());
        await using var cluster = NewCluster<Account>(isRegrouped);
        await using var other = NewCluster<Account>(isRegrouped);
        await Task.WhenAll(cluster.Bootstrap(), other.Bootstrap());
        await Task.WhenAll(saved.Round(cluster[1]), later.Round(other[1]));
        await cluster.SpreadOver(1, 2, 3);
        var options = new GroupRecoveryOptions { Groups = ["accounts"], Backup = await Save(other, 1), RollsBack = true };
        await other.Stop(1, 2, 3);
        Assert.Contains("use a backup of this cluster", await Refusal(cluster.Placement(1).RecoverGroupsAsync(options)));

        options = options with { Backup = await Save(cluster, 1) };
        foreach (var node in (int[])[2, 3])
        {
            // This node opens its sessions after the backup.
            await later.Round(cluster[node]);
            Assert.All((await cluster.Placement(node).RecoverGroupsAsync(options)).Groups, group => Assert.True(group.IsFromBackup));
            await saved.Verify(cluster[node]);
            await cluster.SpreadOver(1, 2, 3);
        }
        await saved.Round(cluster[3]);
        await saved.Verify(cluster[2]);
    }
}
