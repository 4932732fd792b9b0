using System.Text.Json;

namespace AkkaPaxos.Released.Tests;

/// <summary>The current code finishes a release's parked work and pending replies. <c>record-parked</c> describes the data.</summary>
public sealed class ParkedDataTests
{
    private static readonly string[] Customers = ["memory", "disk"];

    [Theory]
    [InlineData("0efa1ac4", "own")]
    [InlineData("0efa1ac4", "host")]
    [FullData("9bb421a8", "own")]
    [FullData("9bb421a8", "host")]
    [FullData("03dd34c0", "own")]
    [FullData("03dd34c0", "host")]
    [FullData("a4c8fc2d", "own")]
    [FullData("a4c8fc2d", "host")]
    [Trait("Cost", "slow")]
    public async Task Parked_work_and_pending_replies_are_executed_exactly_once(string release, string storage)
    {
        await using var nodes = new ServiceNodes(ServiceOf0efa1ac4.Build);
        await Releases.Unpack($"{release}-parked-{storage}", nodes.Folder);
        var parked = JsonSerializer.Deserialize<ParkedItem[]>(
            await File.ReadAllTextAsync(Path.Combine(nodes.Folder, "parked.json")), JsonSerializerOptions.Web)!;
        // Without the setting Storage, the node has to find its data by itself.
        string[] settings = storage == "host" ? [$"--Database={Path.Combine(nodes.Folder, "application.db")}"] : [];
        List<string> ofCustomer = ["reply 3", "reply 4"];
        List<string> ofShop = ["order 1", "order 2", "order 3", "order 4"];

        await nodes.Start(1, settings);
        await AssertHistories();
        var listed = await nodes.Get<ParkedItem[]>(1, "/parked");
        // 0efa1ac4 stored the replies, but did not list them.
        var comparable = release == "0efa1ac4" ? listed.Select(item => item with { Reply = null }) : listed;
        Assert.Equal(parked.OrderBy(item => item.Id), comparable.OrderBy(item => item.Id));
        Assert.All(listed, item => Assert.Equal(item.Kind == ParkedKind.OnReply, item.Reply is not null));

        await nodes.Post<bool>(1, "/retry");
        ofCustomer.AddRange(Numbered("reply", "failure", "timer", "answer", "effect"));
        ofShop.AddRange(Numbered("message", "gift"));
        await AssertHistories();
        await nodes.Stop(1);

        // The second start reads what the current code has written.
        await nodes.Start(1, settings);
        await AssertHistories();
        Assert.Empty(await nodes.Get<ParkedItem[]>(1, "/parked"));
        Assert.Equal(storage == "own", Directory.Exists(Path.Combine(nodes.Folder, "node-1", "log")));

        async Task AssertHistories()
        {
            foreach (var customer in Customers) await AssertHistory(nodes, customer, ofCustomer);
            await AssertHistory(nodes, "shop", [.. from text in ofShop from customer in Customers select $"{text} of {customer}"]);
        }
    }

    private static IEnumerable<string> Numbered(params string[] kinds) => kinds.SelectMany(kind => (string[])[$"{kind} 1", $"{kind} 2"]);

    private static async Task AssertHistory(ServiceNodes nodes, string side, List<string> expected)
    {
        string[] history = [];
        await Eventually.Holds(async () => (history = await nodes.Get<string[]>(1, $"/{side}/history")).Length >= expected.Count,
            () => $"{side} has not executed: {string.Join(", ", expected.Except(history))}");
        Assert.Equal(expected.Order(), history.Order());
    }
}
