using System.Text.Json.Nodes;
using AkkaPaxos.Cli.Tests;

namespace AkkaPaxos.Released.Tests;

/// <summary>
/// <c>entity export</c> reads any release's backup, and a node of the last one. The <c>record-*</c> scripts describe the data.
/// </summary>
[Collection(nameof(PlacedUpgradeTests))] // one such cluster at a time
public sealed class ReleasedExportTests
{
    [Theory]
    [InlineData("6e401e89")]
    [InlineData("9942fe50")]
    [InlineData("0efa1ac4")]
    [InlineData("9bb421a8")]
    [InlineData("03dd34c0")]
    [InlineData("a4c8fc2d")]
    public Task A_state_machine_is_exported_with_its_timers(string release) =>
        AssertStateMachineIsExported(BackupOf($"{release}-typed"));

    [TheoryWithHistory, Trait("Cost", "full")]
    [InlineData("a4c8fc2d")]
    public async Task A_running_state_machine_is_exported_with_its_timers(string release)
    {
        await using var nodes = new ServiceNodes();
        await Releases.Unpack($"{release}-typed", nodes.Folder);
        nodes.StartReleased(1, await Releases.Build(release, "service"), "--Service=hall-2");
        await Eventually.Holds(async () => (await nodes.Get<ServiceOf6e401e89.Report>(1, "/report")).Expired.Length == 2);
        await AssertStateMachineIsExported(EndpointOf(nodes));
    }

    [Theory]
    [InlineData("9942fe50")]
    [InlineData("0efa1ac4")]
    [InlineData("9bb421a8")]
    [InlineData("03dd34c0")]
    [InlineData("a4c8fc2d")]
    public Task Entities_in_memory_and_on_disk_are_exported_with_their_effects(string release) =>
        AssertEntitiesAreExported(BackupOf($"{release}-outbox"));

    [TheoryWithHistory, Trait("Cost", "full")]
    [InlineData("a4c8fc2d")]
    public async Task Running_entities_are_exported_with_their_effects(string release)
    {
        await using var nodes = new ServiceNodes();
        await Releases.Unpack($"{release}-outbox", nodes.Folder);
        nodes.StartReleased(1, await Releases.Build(release, "outbox"), "--Mail=down");
        await Eventually.Holds(async () => (await nodes.Get<ServiceOf9942fe50.Backlog>(1, "/backlog")).Messages == 0);
        await AssertEntitiesAreExported(EndpointOf(nodes));
    }

    private static async Task AssertStateMachineIsExported(string source)
    {
        var seats = Enumerable.Range(1, 10).ToDictionary(seat => $"old-{seat}", seat => new ServiceOf6e401e89.Booking(seat, "migrated"));
        seats["held-for-years"] = new(11, "migrated");
        for (var seat = 1; seat <= 5; seat++) seats[$"new-{seat}"] = new(12 + seat, null);

        var lines = (await Export(source, "--work")).ToLookup(line => (string?)line["collection"]);

        Assert.Equal(seats, lines["seats"].ToDictionary(line => (string)line["key"]!,
            line => new ServiceOf6e401e89.Booking((long)line["value"]!["number"]!, (string?)line["value"]!["note"])));
        Assert.Equal(["held-in-snapshot", "held-in-log"], lines["expired"].Select(line => (string?)line["value"]));
        Assert.Equal(18, (long)Assert.Single(lines["last-number"])["value"]!);
        Assert.Equal("held-for-years", (string?)Assert.Single(lines[null])["work"]!["timer"]);
    }

    private static async Task AssertEntitiesAreExported(string source)
    {
        foreach (var (type, ids) in ((string, string[])[])[("senders-in-memory", ["0", "2", "4"]), ("senders-on-disk", ["1", "3", "5"])])
        {
            var lines = (await Export(source, type, "--work")).ToLookup(line => (string?)line["work"]?["kind"]);

            Assert.Equal(ids, lines[null].Select(line => (string?)line["id"]).Order());
            Assert.All(lines[null], line =>
                Assert.Equal([1, 2, 3, 4], line["state"]!["emitted"]!.AsArray().Select(receipt => (int)receipt!["number"]!)));
            Assert.Equal(ids[..2].SelectMany(id => Enumerable.Repeat(id, 3)), lines["effect"].Select(line => (string?)line["id"]).Order());
        }
    }

    private static string EndpointOf(ServiceNodes nodes) => $"--endpoints={nodes.Url(1)}/paxos";

    private static string BackupOf(string store) => $"--backup={Path.Combine(AppContext.BaseDirectory, "stores", $"{store}.backup")}";

    private static async Task<IEnumerable<JsonNode>> Export(string source, params string[] arguments)
    {
        var outcome = await CommandLine.Run(["entity", "export", .. arguments, source]);
        Assert.True(outcome.Code == 0, outcome.Error);
        return outcome.Output.TrimEnd().Split('\n').Select(line => JsonNode.Parse(line, new() { PropertyNameCaseInsensitive = true })!);
    }
}
