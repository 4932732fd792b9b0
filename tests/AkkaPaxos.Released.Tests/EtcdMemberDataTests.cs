using System.Net.Http.Json;
using System.Text.Json;
using System.Text.Json.Nodes;
using AkkaPaxos.Cli;
using AkkaPaxos.Cli.Tests;

namespace AkkaPaxos.Released.Tests;

/// <summary>The directories of a release's <c>akkapaxos etcd</c> open with the same flags. <c>record-etcd</c> describes the data.</summary>
public sealed class EtcdMemberDataTests : NodeTestBase
{
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    [Theory]
    [InlineData("0efa1ac4")]
    [FullData("9bb421a8")]
    [FullData("03dd34c0")]
    [FullData("a4c8fc2d")]
    [Trait("Cost", "slow")]
    public async Task Members_keep_their_IDs_names_and_keys(string release)
    {
        using var ports = await Releases.Reserve("etcd");
        await Releases.Unpack($"{release}-etcd", Folder);
        var members = JsonNode.Parse(await File.ReadAllTextAsync(Path.Combine(Folder, "members.json")))!;
        var keys = JsonNode.Parse(await File.ReadAllTextAsync(Path.Combine(Folder, "keys.json")))!;
        using var stop = new CancellationTokenSource();
        List<Task<int>> nodes = [];
        try
        {
            // While the learner is down, its name and URLs can only come from the data.
            await Start("b", 1);
            Assert.Equal($"{members["members"]}", $"{(await Call(1, "cluster/member/list", new { }))["members"]}");
            await Start("a", 2, "--initial-cluster=a=http://127.0.0.1:18572,b=http://127.0.0.1:18571", "--initial-cluster-state=existing");
            await Eventually.Holds(async () => (await Call(1, "cluster/member/promote", new { ID = 3 }))["members"] is not null);

            foreach (var (number, id) in ((int, string)[])[(1, "1"), (2, "3")])
            {
                var answer = await Call(number, "kv/range", new { key = "AA==", range_end = "AA==" });
                Assert.Equal($"{keys["kvs"]}", $"{answer["kvs"]}");
                Assert.Equal($"{keys["header"]!["cluster_id"]}", $"{answer["header"]!["cluster_id"]}");
                Assert.Equal(id, $"{answer["header"]!["member_id"]}");
            }
            Assert.Empty(Directory.GetDirectories(Folder, "set-aside-*", SearchOption.AllDirectories));
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(nodes);
        }

        Task Start(string name, int number, params string[] flags)
        {
            var log = new LineWriter(TestLogs.FileOf(name));
            nodes.Add(Program.Run(
            [
                "etcd", "--name", name, "--data-dir", Path.Combine(Folder, name), "--listen-peer-urls", $"http://127.0.0.1:1857{number}",
                "--listen-client-urls", ClientUrl(number), "--advertise-client-urls", ClientUrl(number), .. flags,
            ], new Terminal(null, Stream.Null, TextWriter.Null, log), stop.Token));
            return Eventually.Holds(() => log.Lines.Any(line => line.Contains("ready to serve", StringComparison.Ordinal)),
                () => string.Join('\n', log.Lines));
        }
    }

    private static string ClientUrl(int number) => $"http://127.0.0.1:1858{number}";

    private static async Task<JsonNode> Call(int number, string path, object request)
    {
        using var response = await Http.PostAsJsonAsync($"{ClientUrl(number)}/v3/{path}", request, JsonSerializerOptions.Default);
        return (await response.Content.ReadFromJsonAsync<JsonNode>())!;
    }
}
