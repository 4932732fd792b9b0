using System.Net;
using AkkaPaxos.Gateway;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace AkkaPaxos.Cli.Tests;

/// <summary>The live view names the real cause of what it lacks.</summary>
public sealed class LiveCaptionTests
{
    private const string Timeout = "no answer in 3 s";

    [Fact]
    public void A_complete_recording_has_only_its_slots() => Assert.Equal("Slots 1 to 9 of host.", Caption(reachable: 2).Text);

    [Fact]
    public void A_missing_majority_is_the_cause_of_hidden_keys_only_if_it_is_missing()
    {
        var stalled = Caption(reachable: 1) with { DescriptionFailures = [new(Timeout)] };
        var slow = Caption(reachable: 2) with { DescriptionFailures = [new(Timeout)] };

        Assert.Contains("reaches a majority, so their writes wait", stalled.Text);
        Assert.EndsWith("Keys and values are hidden: your permissions cannot be checked without a majority.", stalled.Text);
        Assert.Equal($"Slots 1 to 9 of host. Keys and values are hidden: {Timeout}.", slow.Text);
    }

    [Fact]
    public void One_node_of_an_earlier_release_hides_only_some_keys() => Assert.EndsWith(
        "Some keys and values may be hidden: a node's release cannot describe commands, so upgrade it.",
        (Caption(reachable: 3) with { DescriptionFailures = [null, new("Not Found", HttpStatusCode.NotFound)] }).Text);

    [Fact]
    public async Task A_node_of_release_1_3_0_is_recorded_with_the_ids_of_its_commands()
    {
        await using var node = WebApplication.CreateSlimBuilder(["urls=http://127.0.0.1:0", "Logging:LogLevel:Default=None"]).Build();
        node.MapGet("/status", () => Report(reachable: 3));
        node.MapGet("/trace", () => new TraceReport(1, [new(default, 1, "commander", 1, "acceptor", 1, "Accept(1.1, 1, 7/3)")]));
        node.MapFallback(() => Results.NotFound(new { error = "Not Found", message = "Not Found", code = 5 }));
        await node.StartAsync();
        using var endpoints = Endpoints.Parse(node.Urls.Single(), TimeSpan.FromSeconds(60));

        var recording = await LiveRecording.RecordAsync(endpoints, peers: null, CancellationToken.None);

        Assert.Contains("Keys and values are hidden: a node's release cannot describe commands, so upgrade it.", recording.Text);
        Assert.Contains("Accept(1.1, 1, 7/3)", recording.Text);
    }

    [Fact]
    public void Slots_without_a_trace_are_explained() =>
        Assert.StartsWith("Slots 7 to 9 of host. Earlier slots have no trace", (Caption(reachable: 3) with { Slots = (7, 9) }).Text);

    private static LiveCaption Caption(int reachable) =>
        new() { Source = "host", AskedFrom = 1, Slots = (1, 9), Nodes = [Report(reachable)] };

    private static NodeReport Report(int reachable)
    {
        PeerReport[] peers = [.. Enumerable.Range(1, 3).Select(node => new PeerReport(node, "", node <= reachable, true, 10))];
        return new(1, "", "default", [], "1.1", 1, 10, 10, "", 0, peers, null);
    }
}
