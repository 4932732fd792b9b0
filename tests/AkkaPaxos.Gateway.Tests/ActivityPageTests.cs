using System.Text.Json.Nodes;

namespace AkkaPaxos.Gateway.Tests;

[Collection(nameof(ObservedCluster))]
public sealed class ActivityPageTests(ObservedCluster cluster)
{
    [Fact]
    public async Task One_gateway_reports_the_load_and_the_disks_of_all_members()
    {
        var (client, page) = (cluster.Clients.Values.First(), "");
        await Eventually.Holds(async () =>
        {
            await ObservedCluster.Put(client);
            var nodes = JsonNode.Parse(page = await client.GetStringAsync("/activity"))!["nodes"]!.AsArray();
            return nodes.Count(node => (double)node!["commandsPerSecond"]! > 0 && (long?)node["diskFreeBytes"] > 0) == 3;
        }, () => page);
        Assert.Matches(@"127\.0\.0\.1:\d+ started", page);
        Assert.Equal("""{"types":[]}""", await client.GetStringAsync("/entities"));
        // Without access control, the logged caller has no name.
        Assert.True((await client.PostAsync("/outbox/retry?id=all", null)).IsSuccessStatusCode);
    }
}
