using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Hosting.Tests.Placement;

[Trait("Cost", "full"), Trait("Area", "placement")]
public sealed class PlacedBackupTests
{
    private const string HostRole = "Akka:Cluster:Roles:0=host";

    private static readonly CommandOptions Patient = new() { Timeout = PlacedCluster.Timeout };

    private static IReplicatedEntities<Account> AccountsOf(IHost host) => host.Services.GetRequiredService<IReplicatedEntities<Account>>();

    private static Task<(int Code, string Text)> Restore(PlacedCluster cluster, int node, string file, params string[] settings) =>
        cluster.Run(node, ["restore", file], settings);

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_web_service_that_only_routes_serves_a_backup_that_the_command_restores_onto_four_nodes(bool isRegrouped)
    {
        await using var old = new PlacedCluster
        {
            Settings = ["AkkaPaxos:Placement:Role=host", "AkkaPaxos:CallTimeout=60s", HostRole],
            IsRegrouped = isRegrouped,
        };
        await old.Bootstrap();
        var builder = WebApplication.CreateSlimBuilder([.. old.SettingsOf(4).Except([HostRole]), "urls=http://127.0.0.1:0"]);
        builder.Logging.ClearProviders().AddProvider(new TestLogProvider("router"));
        builder.AddPaxos().AddEntities<Account>(options => (options.Name, options.Groups) = ("accounts", old.Groups));
        await using var router = builder.Build();
        router.MapPaxos();
        await router.StartAsync();
        var ids = Enumerable.Range(0, 20).ToList();
        await Task.WhenAll(ids.Select(id => AccountsOf(router)[$"{id}"].SubmitAsync(new Deposit(id), Patient)));
        var file = $"{old.DataDirectory(1)}.backup";
        using (var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }))
        {
            http.DefaultRequestHeaders.Authorization = new("Bearer", await File.ReadAllTextAsync($"{old.DataDirectory(4)}/admin.token"));
            await File.WriteAllBytesAsync(file, await http.GetByteArrayAsync($"{router.Urls.Single()}/paxos/backup"));
        }
        await router.StopAsync();
        await old.Stop(1, 2, 3);

        await using var restored = new PlacedCluster { MayBootstrap = false };
        int[] nodes = [1, 2, 3, 4];
        foreach (var node in nodes)
            Assert.Contains("this node has 3 of the 4 groups of accounts",
                (await Restore(restored, node, file, restored.Members(node, 4))).Text);
        await Task.WhenAll(nodes.Select(node => restored.Start(node, restored.Members(node, 4))));
        await restored.SpreadOver(nodes);
        foreach (var id in ids) Assert.Equal([id], await AccountsOf(restored[4])[$"{id}"].QueryAsync(new GetDeposits()));
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Seed_nodes_restore_without_a_member_list_and_nodes_of_two_backups_form_no_cluster(bool isRegrouped)
    {
        var load = new DepositLoad<Account>();
        await using var cluster = new PlacedCluster { IsRegrouped = isRegrouped };
        await cluster.Bootstrap();
        string[] files = [$"{cluster.DataDirectory(1)}.yesterday", $"{cluster.DataDirectory(1)}.today"];
        foreach (var file in files)
        {
            await load.Round(cluster[1]);
            await PaxosBackup.SaveToFileAsync(cluster.Node(1).System, file);
        }
        var old = (await cluster.Placement(1).GetStatusAsync()).Cluster!;
        Assert.Equal($"{old}", $"{(await PaxosBackup.InspectAsync(files[1])).Cluster}");

        cluster.MayBootstrap = false;
        await RestoreAndStart(files[0], files[1], files[1]);
        await cluster.Holds(() => cluster.Running.Any(node =>
            cluster.Node(node).Placement!.State.Problem?.Contains("different sources") == true));
        Assert.Empty(cluster.Held(1));
        await RestoreAndStart(files[1], files[1], files[1]);
        await load.Verify(cluster[1]);
        await cluster.SpreadOver(1, 2, 3);
        var restored = (await cluster.Placement(1).GetStatusAsync()).Cluster!;
        Assert.Equal([old.Id], restored.Ancestors);
        Assert.StartsWith($"restored from a backup of cluster {old.Id} saved at ", restored.Lineage);

        async Task RestoreAndStart(params string[] sources)
        {
            await cluster.Stop(1, 2, 3);
            foreach (var (index, source) in sources.Index())
            {
                Directory.Delete(cluster.DataDirectory(index + 1), recursive: true);
                Assert.Contains("this node has 4 of the 4 groups", (await Restore(cluster, index + 1, source)).Text);
            }
            await cluster.StartAll(1, 2, 3);
        }
    }

    [Fact]
    public async Task A_node_that_was_restored_alone_serves_reads_and_takes_writes_once_it_needs_no_more_replicas()
    {
        const string Alone = "AkkaPaxos:Placement:Replicas=1";
        await using var old = new PlacedCluster
        {
            Declare = paxos => paxos.AddEntities<Account>("accounts", groups: 4),
            Seeds = 0,
        };
        await old.Start(1, old.Members(1, 1));
        await AccountsOf(old[1])["ann"].SubmitAsync(new Deposit(1), Patient);
        var file = $"{old.DataDirectory(1)}.backup";
        await PaxosBackup.SaveToFileAsync(old.Node(1).System, file);

        await using var cluster = new PlacedCluster { MayBootstrap = false, Seeds = 1, Settings = [Alone] };
        Assert.Equal(0, (await Restore(cluster, 1, file)).Code);
        await cluster.Start(1);
        await cluster.NotReady(1, "akkapaxos placement replicas accounts N");
        var ann = AccountsOf(cluster[1])["ann"];
        var write = ann.SubmitAsync(new Deposit(2), Patient);
        var impatient = ann.SubmitAsync(new Deposit(3), new() { Timeout = TimeSpan.FromSeconds(1) });
        Assert.Contains("not executed; a restored group", (await Assert.ThrowsAsync<DeadlineExceededException>(() => impatient)).Message);
        Assert.Equal(1, Assert.Single(await ann.QueryAsync(new GetDeposits())));
        Assert.False(write.IsCompleted);

        await cluster.Placement(1).SetReplicasAsync("accounts", 1);
        await write;
        await cluster.Ready(1);
    }

    [Theory, InlineData("restore", 0), InlineData("restore", 3), InlineData("recover", 3)]
    public async Task One_node_without_seed_nodes_takes_all_groups_and_repairs_spread_them(string command, int seedsAtItsStart)
    {
        var load = new DepositLoad<Account>();
        await using var old = new PlacedCluster();
        await old.Bootstrap();
        await load.Round(old[1]);
        await old.SpreadOver(1, 2, 3);
        await load.Verify(old[1]);
        var file = $"{old.DataDirectory(1)}.backup";
        await PaxosBackup.SaveToFileAsync(old.Node(1).System, file);
        await old.Stop(1, 2, 3);

        await using var cluster = new PlacedCluster { MayBootstrap = false, Seeds = 0 };
        var (code, text) = await cluster.Run(2, command == "restore" ? [command, file] : [command, "--from", old.DataDirectory(1)]);
        Assert.True(code == 0, text);
        Assert.Contains("this node has 4 of the 4 groups of accounts", text);
        Assert.DoesNotContain("AkkaPaxos:Members", text);

        cluster.Seeds = seedsAtItsStart;
        await cluster.Start(2);
        cluster.Seeds = 3;
        await cluster.StartAll(1, 3);
        await cluster.Ready(2);
        await load.Round(cluster[2]);
        await cluster.Stop(2); // the others have all writes once it is ready
        await load.Verify(cluster[3]);
    }
}
