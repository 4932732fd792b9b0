using System.Text.RegularExpressions;
using Akka.Hosting;
using AkkaPaxos.Hosting.Tests.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace AkkaPaxos.Hosting.Tests.Guest;

/// <summary>Services whose database has lost writes, and which have no command line.</summary>
public sealed class DataLossTests : GuestTestBase
{
    private const string OnHost = "AkkaPaxos:Storage=Host";

    private readonly int[] _ports = [Ports.Free(), Ports.Free(), Ports.Free()];
    private string[] _databases = ["shared.db", "shared.db", "shared.db"];

    [Fact, Trait("Cost", "slow")]
    public async Task The_advised_setting_accepts_one_loss_and_no_later_one()
    {
        Assert.Equal(1, await CountAsync(Alone()));
        Dump(Database);
        Assert.Equal(2, await CountAsync(Alone()));
        LoadDump(Database);
        var first = await ReadLossAsync(await Start(Alone()));
        File.Delete(DumpOf(Database));
        Dump(Database); // with the record of that loss

        Assert.Equal(2, await CountAsync(Alone(Accept(first))));
        Assert.Equal(3, await CountAsync(Alone(Accept(first))));
        await LoggedAsync("no loss is on record; remove it");

        LoadDump(Database);
        var second = await ReadLossAsync(await Start(Alone(Accept(first))));
        await LoggedAsync($"{first} names another loss");
        Assert.Equal(2, await CountAsync(Alone(Accept(second))));
    }

    [Fact, Trait("Cost", "slow")]
    public async Task A_cluster_in_one_dump_is_recovered_only_once_a_majority_has_found_the_loss()
    {
        await LoseSecondWriteAsync("shared.db");
        var loss = await ReadLossAsync(await Start(Member(1)));
        Assert.Equal(loss, await ReadLossAsync(await Start(Member(1, Accept(loss)))));
        await LoggedAsync("nodes 2, 3 may still have the lost writes");

        await ReadLossAsync(await Start(Member(2, Accept(loss))));
        var hosts = await StartAllAsync(Accept(loss));
        Assert.Equal(2, await AddAsync(hosts[2], 1));
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task The_setting_does_not_let_one_node_overrule_a_majority_that_has_the_writes()
    {
        _databases = ["1.db", "2.db", "3.db"];
        await LoseSecondWriteAsync("1.db");
        var hosts = await StartAllAsync(Accept(await ReadLossAsync(await Start(Member(1)))));

        Assert.Equal(3, await AddAsync(hosts[1], 1));
        await LoggedAsync("node 1 is rejoining with an empty disk");
        Assert.Equal(4, await AddAsync(hosts[0], 1));
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task Nodes_with_separate_databases_are_recovered_with_the_values_of_a_majority()
    {
        _databases = ["1.db", "2.db", "3.db"];
        await LoseSecondWriteAsync(_databases);
        var first = await ReadLossAsync(await Start(Member(1)));
        var second = await ReadLossAsync(await Start(Member(2)));
        var hosts = await StartAllAsync(Accept($"{first},{second}"));

        Assert.Equal(2, await AddAsync(hosts[0], 1));
        await LoggedAsync("node 3 is rejoining with an empty disk");
        Assert.Equal(3, await AddAsync(hosts[2], 1));
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task A_placed_cluster_without_a_member_list_is_recovered()
    {
        Assert.Equal(1, await DepositAsync());
        Dump(Database);
        Assert.Equal(2, await DepositAsync());
        LoadDump(Database);
        var refused = await Task.WhenAll(Enumerable.Range(0, 3).Select(index => Task.Run(() => Start(Placed(index)))));
        await Eventually.Holds(() => LoggedLosses().Count == 3, () => string.Join('\n', Log));
        await Eventually.Holds(() => CountNodesWithRecordedLoss() == 3);
        await StopAsync(refused);

        var loss = LoggedLosses().Single(id => id.StartsWith($"{Node.NodeIdentity.OfAddress(Seed(0))}/"));
        foreach (var other in (int[])[1, 2]) Directory.Delete(Path.Combine(Folder, $"placed-{other}"), recursive: true);
        Assert.Equal(2, await DepositAsync(Accept(loss)));

        async Task<int> DepositAsync(params string[] settings)
        {
            IHost[] hosts = [await Start(Placed(0, settings)), await Start(Placed(1, settings)), await Start(Placed(2, settings))];
            var total = await hosts[2].Services.GetRequiredService<IReplicatedEntities<Wallet>>()["a"].SubmitAsync(new Add(1), Patient);
            await StopAsync(hosts);
            return total;
        }
    }

    [Theory]
    [InlineData("on", "is not NODE/CODE")]
    [InlineData("1/0123abcd,1/0123abce", "lists a node twice")]
    public async Task A_malformed_value_is_refused(string value, string reason) =>
        Assert.Contains(reason, await WhyRefusedAsync(Alone(Accept(value))));

    [Fact, Trait("Cost", "slow")]
    public async Task A_relaxed_node_asks_for_a_restart_and_then_serves_what_its_database_has()
    {
        const string Relaxed = "AkkaPaxos:Durability=Relaxed", Acceptor = "persistence_id LIKE '%-acceptor'";
        var host = await Start(Alone(Relaxed));
        Assert.Equal(1, await AddAsync(host, 1));
        var kept = Sql($"SELECT '' || max(sequence_number) FROM journal WHERE {Acceptor}")[0];
        Assert.Equal(2, await AddAsync(host, 1));
        Sql($"DELETE FROM journal WHERE {Acceptor} AND sequence_number > {kept}");

        Assert.True((await PaxosOf(host).Failed.WaitAsync(InTime)).StartAgain);
        await LoggedAsync("the host is stopping");
        await host.StopAsync();
        Environment.ExitCode = 0;
        Assert.Equal(2, await CountAsync(Alone(Relaxed)));
    }

    private static string Accept(string loss) => $"AkkaPaxos:AcceptDataLoss={loss}";

    private HostApplicationBuilder Alone(params string[] settings) => Service("orders", SqlStores, [In("orders"), OnHost, .. settings]);

    private HostApplicationBuilder Member(int id, params string[] settings)
    {
        Database = _databases[id - 1];
        return Service("orders", SqlStores, [In($"node-{id}"), OnHost, .. Cluster(id, _ports), .. settings]);
    }

    private string Seed(int index) => $"akka.tcp://shop@127.0.0.1:{_ports[index]}";

    private HostApplicationBuilder Placed(int index, params string[] settings)
    {
        var builder = NewBuilder([In($"placed-{index}"), OnHost, MayBootstrap, .. settings]);
        builder.Services.AddAkka("shop", akka => akka.AddHocon($$"""
            akka.actor.provider = cluster
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{_ports[index]}} }
            akka.cluster.seed-nodes = ["{{Seed(0)}}", "{{Seed(1)}}", "{{Seed(2)}}"]
            {{SqlStores}}
            """, HoconAddMode.Prepend));
        builder.AddPaxos().AddEntities<Wallet>(options => options.Groups = 2);
        return builder;
    }

    private async Task<IHost[]> StartAllAsync(params string[] settings) =>
        [await Start(Member(1, settings)), await Start(Member(2, settings)), await Start(Member(3, settings))];

    private static Task StopAsync(IEnumerable<IHost> hosts) => Task.WhenAll(hosts.Select(host => host.StopAsync()));

    private async Task LoseSecondWriteAsync(params string[] databases)
    {
        await WriteAsync(total: 1);
        foreach (var database in databases) Dump(database);
        await WriteAsync(total: 2);
        foreach (var database in databases) LoadDump(database);

        async Task WriteAsync(int total)
        {
            var hosts = await StartAllAsync();
            await AddAsync(hosts[0], 1);
            foreach (var host in hosts)
                Assert.Equal(total, await host.Services.GetRequiredService<IReplicated<Tally>>().QueryAsync(new GetTotal()));
            await StopAsync(hosts);
        }
    }

    private string DumpOf(string database) => Path.Combine(Folder, $"{database}.dump");

    private void Dump(string database)
    {
        Database = database;
        Sql($"VACUUM INTO '{DumpOf(database)}'");
    }

    private void LoadDump(string database)
    {
        foreach (var log in Directory.GetFiles(Folder, $"{database}-*")) File.Delete(log);
        File.Copy(DumpOf(database), Path.Combine(Folder, database), overwrite: true);
    }

    /// <summary>Waits until a node has reported and recorded a loss, stops it, and returns the value that it advises.</summary>
    private async Task<string> ReadLossAsync(IHost host)
    {
        var (paxos, loss) = (PaxosOf(host), "");
        await Eventually.Holds(async () => (loss = LossIn((await paxos.Status()).Problem ?? "")) != "");
        var records = $"SELECT '' FROM journal WHERE persistence_id LIKE '%-{paxos.Settings.NodeId}-storage-records'";
        await Eventually.Holds(() => Sql(records).Count > 0);
        await host.StopAsync();
        return loss;
    }

    private static string LossIn(string text) => Regex.Match(text, @"akkapaxos\.accept-data-loss = (\S+)").Groups[1].Value;

    private List<string> LoggedLosses() => [.. Log.Select(LossIn).Where(loss => loss != "").Distinct()];

    private int CountNodesWithRecordedLoss() =>
        Sql("SELECT DISTINCT persistence_id FROM journal WHERE persistence_id LIKE '%-placement-%-storage-records'").Count;

    private Task LoggedAsync(string text) => Eventually.Holds(() => Log.Any(line => line.Contains(text)), () => string.Join('\n', Log));
}
