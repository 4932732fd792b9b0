using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace AkkaPaxos.Hosting.Tests.Placement;

[Trait("Circle", "outer")]
public sealed class PlacedBackupTests
{
    private const string HostRole = "Akka:Cluster:Roles:0=host";

    private static readonly CommandOptions Patient = new() { Timeout = PlacedCluster.Timeout };

    private static IReplicatedEntities<Account> AccountsOf(IHost host) => host.Services.GetRequiredService<IReplicatedEntities<Account>>();

    private static async Task<(int Code, string Text)> Restore(PlacedCluster cluster, int node, string file, params string[] settings)
    {
        using var host = cluster.Build(node, settings);
        using var text = new StringWriter();
        return (await PaxosCommands.RunAsync(host.Services, ["restore", file], text, text, CancellationToken.None), $"{text}");
    }

    [Fact]
    public async Task A_web_service_that_only_routes_serves_a_backup_that_the_command_restores_onto_four_nodes()
    {
        await using var old = new PlacedCluster { Settings = ["AkkaPaxos:Placement:Role=host", "AkkaPaxos:CallTimeout=60s", HostRole] };
        await old.StartAll(1, 2, 3);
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

        await using var restored = new PlacedCluster();
        var refused = await Restore(restored, 1, file);
        Assert.Equal(2, refused.Code);
        Assert.Matches("^paxos: groups with replicas are restored onto a list of nodes, .*AkkaPaxos:Members.*\n$", refused.Text);
        int[] nodes = [1, 2, 3, 4];
        foreach (var node in nodes)
            Assert.Contains("this node has 3 of the 4 groups of accounts",
                (await Restore(restored, node, file, restored.Members(node, 4))).Text);
        await Task.WhenAll(nodes.Select(node => restored.Start(node, restored.Members(node, 4))));
        await restored.SpreadOver(nodes);
        foreach (var id in ids) Assert.Equal([id], await AccountsOf(restored[4])[$"{id}"].QueryAsync(new GetDeposits()));
    }
}
