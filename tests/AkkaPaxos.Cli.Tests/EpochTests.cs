using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Akka.Actor;
using AkkaPaxos.Client;
using AkkaPaxos.Node;
using Google.Protobuf;

namespace AkkaPaxos.Cli.Tests;

/// <summary>Requests to the key-value store that are bound to an epoch. A lone node begins a new one at each start.</summary>
public sealed class EpochTests : NodeTestBase
{
    private async Task<JsonNode> Post(string method, object body)
    {
        using var http = new HttpClient();
        using var response = await http.PostAsJsonAsync($"http://{Endpoint}/v3/kv/{method}", body);
        return JsonNode.Parse(await response.Content.ReadAsStringAsync())!;
    }

    [Fact, Trait("Cost", "slow")]
    public async Task A_write_is_executed_in_the_epoch_of_its_read_and_in_no_later_one()
    {
        var (key, epoch) = ("YQ==", "");
        await WhileNodeRuns(async () =>
        {
            await Post("put", new { key });
            Assert.Null((await Post("range", new { key }))["header"]!["epoch"]);
            epoch = $"{(await Post("range", new { key, with_epoch = true }))["header"]!["epoch"]}";
            Assert.Equal("3", $"{(await Post("put", new { key, epoch }))["header"]!["revision"]}");
        });
        await WhileNodeRuns(async () =>
        {
            foreach (var refused in await Task.WhenAll(
                Post("put", new { key, epoch }), Post("deleterange", new { key, epoch }), Post("txn", new { epoch })))
                Assert.Equal((9, "akkapaxos: the epoch is over"), ((int)refused["code"]!, $"{refused["error"]}"));
            Assert.Equal(3, (int)(await Post("put", new { key, epoch = -1 }))["code"]!);
            Assert.Equal(3, (int)(await Post("txn", new { success = new[] { new { request_put = new { key, epoch } } } }))["code"]!);

            using var system = ActorSystem.Create("program", PaxosClient.DefaultConfig());
            var (client, a) = (new PaxosClient(system, [Address]), ByteString.FromBase64(key));
            await Assert.ThrowsAsync<EpochOverException>(() => client.PutAsync(new() { Key = a, Epoch = long.Parse(epoch) }));
            var read = await client.RangeAsync(new() { Key = a, WithEpoch = true });
            Assert.Equal(4, (await client.PutAsync(new() { Key = a, Epoch = read.Header.Epoch })).Header.Revision);
            await system.Terminate();
        });
    }
}
