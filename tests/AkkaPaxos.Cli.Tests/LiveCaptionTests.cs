using AkkaPaxos.Gateway;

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
        var stalled = Caption(reachable: 1) with { DescriptionFailures = [Timeout] };
        var slow = Caption(reachable: 2) with { DescriptionFailures = [Timeout] };

        Assert.Contains("reaches a majority, so their writes wait", stalled.Text);
        Assert.EndsWith("Keys and values are hidden: your permissions cannot be checked without a majority.", stalled.Text);
        Assert.Equal($"Slots 1 to 9 of host. Keys and values are hidden: {Timeout}.", slow.Text);
    }

    [Fact]
    public void One_silent_node_hides_only_some_keys() => Assert.EndsWith(
        $"Some keys and values may be hidden: {Timeout}.", (Caption(reachable: 3) with { DescriptionFailures = [null, Timeout] }).Text);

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
