using Microsoft.Extensions.DependencyInjection;

namespace AkkaPaxos.Hosting.Tests.Placement;

/// <summary>Releases that remove an entity type, or change one by mistake.</summary>
[Trait("Cost", "full"), Trait("Area", "placement")]
public class PlacedReleaseTests
{
    public static class Renamed
    {
        public sealed record Deposit(int Amount) : ICommand<int>;

        public sealed class Account : ReplicatedEntity
        {
            public Account() => Command<Deposit, int>((deposit, _) => deposit.Amount);
        }
    }

    [Fact]
    public async Task Node_with_a_changed_contract_sends_no_calls_and_gets_no_groups()
    {
        var load = new DepositLoad<Account>();
        await using var cluster = new PlacedCluster();
        await cluster.StartAll(1, 2, 3);
        await load.Round(cluster[1]);
        cluster.Declare = paxos => paxos.AddEntities<Renamed.Account>(options => (options.Name, options.Groups) = ("accounts", 4));
        await cluster.Start(4);
        await cluster.Logged("gets no groups of accounts, because its commands or stored types differ");
        var account = cluster[4].Services.GetRequiredService<IReplicatedEntities<Renamed.Account>>()["account-1"];
        await Assert.ThrowsAnyAsync<PaxosException>(() =>
            account.SubmitAsync(new Renamed.Deposit(77), new() { Timeout = TimeSpan.FromSeconds(2) }));
        Assert.StartsWith("this node sends no calls to accounts", (await cluster.Placement(4).Readiness.ExamineAsync(default)).NotReady);
        Assert.Empty(cluster.Held(4));
        await load.Verify(cluster[1]);
    }

    [Fact]
    public async Task Renamed_entity_type_does_not_start_empty_until_its_data_is_dropped()
    {
        var load = new DepositLoad<AccountOnDisk>();
        await using var cluster = new PlacedCluster();
        await Deploy("files");
        await load.Round(cluster[1]);

        await Deploy("folders");
        await cluster.Logged("the entity type folders would start empty, while files has the data of its class");
        Assert.NotNull((await cluster.Placement(1).Readiness.ExamineAsync(default)).NotReady);
        var account = cluster[1].Services.GetRequiredService<IReplicatedEntities<AccountOnDisk>>()["account-1"];
        await Assert.ThrowsAnyAsync<PaxosException>(() => account.SubmitAsync(new Deposit(1), new() { Timeout = TimeSpan.FromSeconds(2) }));
        await Deploy("files");
        await load.Verify(cluster[2]);

        await Deploy(name: null);
        await Eventually.Holds(async () => (await cluster.Placement(1).GetStatusAsync()).Warnings.Any(line => line.Contains("drop files")));
        await cluster.Placement(1).DropEntitiesAsync("files");
        await Deploy("folders");
        await (load = new()).Round(cluster[3]);
        await load.Verify(cluster[1]);

        async Task Deploy(string? name)
        {
            await cluster.Stop([.. cluster.Running]);
            cluster.Declare = paxos =>
            {
                paxos.AddEntities<Account>(options => (options.Name, options.Groups) = ("accounts", 1));
                if (name is not null) paxos.AddEntities<AccountOnDisk>(options => (options.Name, options.Groups) = (name, 1));
            };
            await cluster.StartAll(1, 2, 3);
        }
    }

    [Fact]
    public async Task Removed_entity_type_keeps_its_data_until_it_is_dropped()
    {
        var load = new DepositLoad<AccountOnDisk>();
        await using var cluster = new PlacedCluster();
        await Deploy(withFiles: true);
        await load.Round(cluster[1]);
        Assert.Contains("still has the entity type files",
            (await Assert.ThrowsAsync<PlacementRefusedException>(() => cluster.Placement(1).DropEntitiesAsync("files"))).Message);

        await Deploy(withFiles: false);
        Assert.Contains((await cluster.Placement(1).GetStatusAsync()).Warnings,
            line => line.StartsWith("no node has the entity type files"));
        var system = cluster[1].Services.GetRequiredService<Akka.Actor.ActorSystem>();
        Assert.Contains("placement drop files",
            (await Assert.ThrowsAsync<BackupException>(() => PaxosBackup.SaveAsync(system, Stream.Null))).Message);
        var partial = await PaxosBackup.SaveAvailableAsync(system, Stream.Null);
        Assert.Equal(("accounts-1", "files-1"), (Assert.Single(partial.Groups).Name, Assert.Single(partial.MissingGroups)));
        var unlisted = await Assert.ThrowsAsync<DeadlineExceededException>(
            async () => await PaxosOutbox.Get(system).ListParkedAsync().GetAsyncEnumerator().MoveNextAsync());
        Assert.StartsWith("files cannot be read: no node has the entity type files", unlisted.Message);
        await Deploy(withFiles: true);
        await load.Verify(cluster[2]);

        await Deploy(withFiles: false);
        Assert.Equal(3, StateFolders());
        await cluster.Placement(1).DropEntitiesAsync("files");
        await cluster.Holds(() => StateFolders() == 0);
        await Deploy(withFiles: true);
        await (load = new()).Round(cluster[3]);
        await load.Verify(cluster[1]);

        int StateFolders() => cluster.Running.Sum(node => Directory.GetDirectories(cluster.DataDirectory(node), "state-*").Length);

        async Task Deploy(bool withFiles)
        {
            await cluster.Stop([.. cluster.Running]);
            cluster.Declare = paxos =>
            {
                paxos.AddEntities<Account>(options => (options.Name, options.Groups) = ("accounts", 1));
                if (withFiles) paxos.AddEntities<AccountOnDisk>(options => (options.Name, options.Groups) = ("files", 1));
            };
            await cluster.StartAll(1, 2, 3);
            await Eventually.Holds(async () => await cluster.Placement(1).GetStatusAsync() is { Problems: [] } status
                && status.Groups.Count == (withFiles ? 3 : 2), cluster.Describe);
        }
    }
}
