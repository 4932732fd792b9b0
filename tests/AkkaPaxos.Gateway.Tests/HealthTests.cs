using System.Net;
using System.Text.Json.Nodes;
using AkkaPaxos.Kv;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>
/// The health checks of a node: whether its process lives, whether the next node may be stopped, and whether clients can use the store.
/// </summary>
public sealed class HealthTests : ServedNodeTests
{
    private async Task<(int Status, string Text)> Get(string path)
    {
        using var response = await Http.GetAsync(path);
        return ((int)response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    private void Raise(AlarmType alarm) =>
        Served.Apply(KvOperations.Encode(new Operation
        {
            Alarm = new() { Action = AlarmRequest.Types.AlarmAction.Activate, Alarm = alarm, MemberID = 2 }
        }));

    [Fact]
    public async Task A_sound_node_lives_is_ready_and_is_healthy()
    {
        Assert.Equal((200, "ok\n"), await Get("/livez"));
        Assert.Equal((200, "ok\n"), await Get("/livez/serializable_read"));
        Assert.Equal((200, "[+]process ok\nok\n"), await Get("/livez?verbose"));
        Assert.Equal((200, "ok\n"), await Get("/readyz"));
        Assert.Equal((200, "[+]vote ok\n[+]linearizable_read ok\n[+]serializable_read ok\n[+]data_corruption ok\nok\n"),
            await Get("/readyz?verbose"));
        Assert.Equal((200, "[+]linearizable_read ok\nok\n"), await Get("/readyz/linearizable_read?verbose"));
        Assert.Equal((200, """{"health":"true"}"""), await Get("/health"));
        Assert.Null(await Server.WhyNotReady(CancellationToken.None));
        Assert.Equal(404, (await Get("/readyz/nothing")).Status);
        Assert.Equal(404, (await Get("/readyzz")).Status);
        using var post = await Http.PostAsync("/readyz", null);
        Assert.Equal(HttpStatusCode.MethodNotAllowed, post.StatusCode);
    }

    /// <summary>A node without a replica is ready, as it votes, and unhealthy, as it serves no clients.</summary>
    [Fact]
    public async Task A_node_that_only_votes_is_ready_and_says_that_it_serves_nobody()
    {
        (Served.OnlyVotes, Served.Leader, Served.Stalled) = (true, 0, true);
        Assert.Equal((200, "[+]vote ok\nok\n"), await Get("/readyz?verbose"));
        Assert.Null(await Server.WhyNotReady(CancellationToken.None));
        Assert.Contains("this node has no replica and serves no clients", (await Get("/health")).Text);
    }

    /// <summary>A node that cannot vote still serves clients through the others, none of which may be stopped.</summary>
    [Fact]
    public async Task A_node_that_cannot_vote_is_not_ready_wherever_one_looks()
    {
        Served.NotReady = "acceptor: the journal cannot be written: disk is full";
        Assert.Equal((503, $"[-]vote failed: {Served.NotReady}\n[+]linearizable_read ok\n[+]serializable_read ok\n[+]data_corruption ok\n"),
            await Get("/readyz"));
        Assert.Equal((200, "ok\n"), await Get("/readyz?exclude=vote&exclude=unknown"));
        Assert.Equal(Served.NotReady, (string?)JsonNode.Parse((await Get("/status")).Text)!["notReady"]);
        Assert.Equal(Served.NotReady, await Server.WhyNotReady(CancellationToken.None));
        Assert.Equal(200, (await Get("/livez")).Status);
        Assert.Equal(200, (await Get("/health")).Status);
    }

    [Fact]
    public async Task Without_a_majority_a_node_lives_and_answers_for_itself_alone()
    {
        (Served.Stalled, Served.Problem) = (true, "node 1: it waits for node 3");
        var (status, text) = await Get("/health");
        Assert.Equal(503, status);
        Assert.Matches("^RANGE ERROR:no majority is reachable: .*; node 1: it waits for node 3$", (string?)JsonNode.Parse(text)!["reason"]);
        Assert.Equal((200, """{"health":"true"}"""), await Get("/health?serializable=true"));
        Assert.Contains("[-]linearizable_read failed: no majority is reachable", (await Get("/readyz")).Text);
        Assert.Equal(200, (await Get("/livez")).Status);
        Served.Leader = 0;
        Assert.Equal((503, """{"health":"false","reason":"RAFT NO LEADER: no leader is known; node 1: it waits for node 3"}"""),
            await Get("/health"));
    }

    /// <summary>Operators restart nodes one after the other to give a full store a higher quota.</summary>
    [Fact]
    public async Task A_full_store_is_not_healthy_and_its_nodes_are_ready()
    {
        Raise(AlarmType.Nospace);
        Assert.Equal((503, """{"health":"false","reason":"ALARM NOSPACE"}"""), await Get("/health"));
        Assert.Equal((503, """{"health":"false","reason":"ALARM NOSPACE"}"""), await Get("/health?serializable=true&exclude=CORRUPT"));
        Assert.Equal((200, """{"health":"true"}"""), await Get("/health?exclude=NOSPACE"));
        Assert.Equal(200, (await Get("/readyz")).Status);
        Assert.Equal("""["NOSPACE"]""", JsonNode.Parse((await Get("/status")).Text)!["alarms"]!.ToJsonString());
        Raise(AlarmType.Corrupt);
        Assert.Contains("[-]data_corruption failed: alarm activated: CORRUPT", (await Get("/readyz")).Text);
        Assert.Equal((503, """{"health":"false","reason":"ALARM CORRUPT"}"""), await Get("/health?exclude=NOSPACE"));
    }
}
