using System.Text.Json.Nodes;
using static AkkaPaxos.Released.Tests.ServiceOf9bb421a8;

namespace AkkaPaxos.Released.Tests;

/// <summary>A release's regrouped data opens, and its regroupings are finished. <c>record-regrouping</c> describes the data.</summary>
public sealed class RegroupedDataTests
{
    private static readonly string[] Paths =
        [.. from type in (string[])["memory", "disk"] from id in Enumerable.Range(0, Accounts) select $"/{type}/{id}"];

    [Theory]
    [InlineData("9bb421a8", "finished", 3, 0)]
    [InlineData("9bb421a8", "interrupted", 2, 16)]
    [FullData("03dd34c0", "finished", 3, 0)]
    [FullData("03dd34c0", "interrupted", 2, 16)]
    [FullData("a4c8fc2d", "finished", 3, 0)]
    [FullData("a4c8fc2d", "interrupted", 2, 16)]
    [Trait("Cost", "slow")]
    public async Task Entities_keep_their_state_keys_timers_and_messages(string release, string stage, int deposits, int pagesOnDisk)
    {
        using var port = await Releases.Reserve("regrouping");
        await using var nodes = new ServiceNodes(Build);
        await Releases.Unpack($"{release}-regrouping-{stage}", nodes.Folder);

        await nodes.Start(1, "--AkkaPaxos:CallTimeout=2s"); // the old groups are kept for that long
        await AwaitGroups(nodes, "memory", 3);
        await AwaitGroups(nodes, "disk", 2);
        await AssertStatements(copies: 1);
        Assert.Equal(Paths.Length * (deposits - 1), await nodes.Get<int>(1, "/parked"));
        await nodes.Post<bool>(1, "/retry");
        await AssertStatements(copies: deposits);
        await nodes.Stop(1);

        // The second start reads what the current code has written. Only the last deposit is new.
        await nodes.Start(1);
        deposits++;
        await Task.WhenAll(Paths.Select(async path =>
        {
            for (var number = 1; number <= deposits; number++) Assert.Equal(number, await nodes.Post<int>(1, $"{path}/deposits/{number}"));
            Assert.True(await nodes.Post<bool>(1, $"{path}/timers/1/cancel"), $"{path} has lost its timer");
        }));
        await AssertStatements(copies: deposits);
        Assert.Equal(0, await nodes.Get<int>(1, "/parked"));

        async Task AssertStatements(int copies)
        {
            foreach (var path in Paths)
            {
                Statement statement = null!;
                await Eventually.Holds(async () => (statement = await nodes.Get<Statement>(1, path)).Copies.Length >= copies,
                    () => $"{path} has only the copies {string.Join(", ", statement.Copies)}");
                Assert.Equal(Enumerable.Range(1, deposits), statement.Deposits);
                Assert.Equal(Enumerable.Range(1, copies), statement.Copies.Order());
                Assert.Equal(path.StartsWith("/disk", StringComparison.Ordinal) ? pagesOnDisk : 0, statement.IntactPages);
            }
        }
    }

    private static async Task AwaitGroups(ServiceNodes nodes, string type, int groups)
    {
        JsonNode status = null!;
        await Eventually.Holds(async () => (string?)(status = await nodes.Get<JsonNode>(1, $"/{type}/regrouping"))["state"] == "None",
            () => $"{status}");
        Assert.Equal(groups, (int)status["groups"]!);
    }
}
