using System.Net.Http.Json;
using AkkaPaxos.Cli;
using AkkaPaxos.Gateway;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>A rolling upgrade of <c>akkapaxos etcd</c> from the last release.</summary>
[Trait("Cost", "full"), Trait("Area", "upgrade")]
public sealed class EtcdUpgradeTests : RealProcesses
{
    [TheoryWithHistoryAndEtcdctl]
    [InlineData("a4c8fc2d")]
    public async Task Members_keep_their_IDs_and_names(string release)
    {
        string[] earlier = [.. LocalNodeProcess.CommandOf(await Releases.Build(release, "program")), "etcd"];
        string[] current = [.. LocalNodeProcess.CommandOf(AppContext.BaseDirectory), "etcd"];
        var host = OwnAddress().Address;
        using EtcdMember a = new("a", Folder, host), b = new("b", Folder, host), c = new("c", Folder, host);
        using var http = new HttpClient();
        EtcdMember[] all = [a, b, c];
        foreach (var member in all) member.Variables["ETCD_INITIAL_CLUSTER"] = string.Join(',', all.Select(m => $"{m.Name}={m.PeerUrl}"));
        await Task.WhenAll(all.Select(member => member.Start(earlier)));
        await AgreeOn(3); // a member publishes its name after it is ready, or else together with its new disk

        a.Wipe(); // it has to get its ID from peers of the release
        a.Variables["ETCD_INITIAL_CLUSTER_STATE"] = "existing";
        foreach (var member in all)
        {
            member.Kill();
            await member.Start(current);
            await member.Etcdctl.Run("put", "upgraded", member.Name);
            var list = await member.Etcdctl.Run("member", "list");
            foreach (var (index, listed) in all.Index()) Assert.Contains($"{index + 1}, started, {listed.Name}, {listed.PeerUrl}, ", list);
            await AgreeOn(5); // the new disk and its promotion, and three names
        }

        Task AgreeOn(int configuration)
        {
            NodeReport[] reports = [];
            return Until(() => $"expected configuration {configuration}: {string.Join(", ", reports.Select(Describe))}", async () =>
            {
                reports = await Task.WhenAll(all.Select(async m => (await http.GetFromJsonAsync<NodeReport>($"{m.ClientUrl}/status"))!));
                return reports.All(report => report.Configuration == configuration && report.Checksum == reports[0].Checksum);
            });
        }

        static string Describe(NodeReport report) => $"{report.Configuration} with checksum {report.Checksum}";
    }

    private sealed class TheoryWithHistoryAndEtcdctlAttribute : TheoryWithHistoryAttribute
    {
        public TheoryWithHistoryAndEtcdctlAttribute() => Skip ??= new FactWithEtcdctlAttribute().Skip;
    }
}
