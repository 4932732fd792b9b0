using System.Text;
using System.Text.Json.Nodes;
using AkkaPaxos.Consensus;

namespace AkkaPaxos.Gateway.Tests;

/// <summary>etcd's Cluster service, as JSON.</summary>
public sealed class MemberTests : ServedNodeTests
{
    private const string Header = """{"header":{"cluster_id":"14841639068965178418","member_id":"2","raft_term":"7"},""";
    private const string First = """{"ID":"1","name":"node-1","peerURLs":["akka.tcp://akkapaxos@127.0.0.1:4051"]}""";
    private string Second =>
        $$"""{"ID":"2","name":"node-2","peerURLs":["akka.tcp://akkapaxos@127.0.0.1:4052"],"clientURLs":["{{Server.Address}}"]}""";
    private const string Ninth = """{"ID":"9","name":"node-9","peerURLs":["akka.tcp://akkapaxos@127.0.0.1:4059"]""";

    [Fact]
    public async Task Members_are_listed_added_promoted_moved_and_removed_in_etcds_shape()
    {
        Assert.Equal(Header + $$"""
            "members":[{{First}},{{Second}}]}
            """, await Ok("list", "{}"));
        Assert.Equal(Header + $$"""
            "member":{{Ninth}},"isLearner":true},"members":[{{First}},{{Second}},{{Ninth}},"isLearner":true}]}
            """, await Ok("add", """{"peerURLs": ["akka.tcp://akkapaxos@127.0.0.1:4059"], "isLearner": true, "ID": "9"}"""));
        Assert.Equal(Header + $$"""
            "members":[{{First}},{{Second}},{{Ninth}}}]}
            """, await Ok("promote", """{"ID": "9"}"""));
        Assert.Equal(Header + $$"""
            "members":[{{First}},{{Second}},{{Ninth.Replace("4059", "4060")}}}]}
            """, await Ok("update", """{"ID": "9", "peerURLs": ["akka.tcp://akkapaxos@127.0.0.1:4060"]}"""));
        Assert.Equal(Header + $$"""
            "members":[{{First}},{{Second}}]}
            """, await Ok("remove", """{"ID": "9"}"""));
        Assert.Equal(4, Served.Members.Version);
        Assert.Empty(Served.Forced);
    }

    /// <summary>etcd's clients for Go accept no other URLs.</summary>
    [Theory]
    [InlineData("http://127.0.0.1:4059", "127.0.0.1:4059")]
    [InlineData("https://Node-9.example:80/", "node-9.example:80")]
    [InlineData("http://[::1]:80", "[::1]:80")]
    public async Task A_URL_of_HTTP_names_the_host_and_the_port_of_an_address(string url, string address)
    {
        await Ok("add", $$"""{"peerURLs": ["{{url}}"], "isLearner": true, "ID": "9"}""");
        Assert.Equal($"akka.tcp://akkapaxos@{address}", Served.Members.Find(new NodeId(9))!.Address);
        await Ok("update", """{"ID": "9", "peerURLs": ["http://127.0.0.1:4060"]}""");
        Assert.Equal("akka.tcp://akkapaxos@127.0.0.1:4060", Served.Members.Find(new NodeId(9))!.Address);
    }

    [Theory]
    [InlineData("true", false)]
    [InlineData("false", true)]
    public async Task An_added_member_has_no_name_and_no_vote_until_it_starts(string isLearner, bool promotesItself)
    {
        Assert.Contains("""{"ID":"3","peerURLs":["https://Host:1"],"isLearner":true}""",
            await Ok("add", $$"""{"peerURLs": ["https://Host:1"], "isLearner": {{isLearner}}}"""));
        Assert.Equal(promotesItself, Served.Members.Find(new NodeId(3))!.Returns);
    }

    [Fact]
    public async Task An_update_replaces_the_peer_URL_and_can_be_repeated()
    {
        foreach (var url in (string[])["http://a:1", "https://a:1", "https://a:1", "akka.tcp://akkapaxos@b:1"])
            Assert.Contains($$"""{"ID":"1","name":"node-1","peerURLs":["{{url}}"]}""",
                await Ok("update", $$"""{"ID": "1", "peerURLs": ["{{url}}"]}"""));
        Assert.Equal(3, Served.Members.Version);
    }

    [Fact]
    public async Task A_number_that_is_not_given_is_one_above_the_highest()
    {
        var added = JsonNode.Parse(await Ok("add", """{"peerURLs": ["akka.tcp://akkapaxos@127.0.0.1:4053"], "isLearner": true}"""))!;
        Assert.Equal("3", (string?)added["member"]!["ID"]);
    }

    [Fact]
    public async Task A_promotion_in_the_place_of_another_one_is_one_step_and_force_is_passed_on()
    {
        await Ok("add", """{"peerURLs": ["akka.tcp://akkapaxos@127.0.0.1:4059"], "isLearner": true, "ID": "9"}""");
        await Ok("promote", """{"ID": "9", "replaces": "1", "force": true}""");
        Assert.Equal([2, 9], Served.Members.Voters.Select(v => v.Value));
        Assert.Equal(2, Served.Members.Version);
        await Ok("remove", """{"ID": "2", "force": true}""");
        Assert.Equal([(MemberChangeKind.Promote, 9), (MemberChangeKind.Remove, 1), (MemberChangeKind.Remove, 2)],
            Served.Forced.Select(c => (c.Kind, c.Node.Value)));
    }

    [Theory]
    [InlineData("add", """{"isLearner": true}""", 400, 3,
        "etcdserver: given member URLs are invalid: expected one peer URL (the address of the member's actor system), found 0")]
    [InlineData("add", """{"peerURLs": ["http://10.0.0.4"], "isLearner": true}""", 400, 3,
        "etcdserver: given member URLs are invalid: \"http://10.0.0.4\" is not an address")]
    [InlineData("add", """{"peerURLs": ["akka.tcp://a@b:1"], "isLearner": true, "ID": "2147483648"}""", 404, 5,
        "etcdserver: member not found: ID: expected a node ID from 1 to 2147483647, found 2147483648")]
    [InlineData("add", """{"peerURLs": ["akka.tcp://a@b:1"], "isLearner": true, "ID": "2"}""", 412, 9,
        "etcdserver: member ID already exist: node 2 is already a member, at akka.tcp://akkapaxos@127.0.0.1:4052")]
    [InlineData("update", """{"ID": "2", "peerURLs": ["akka.tcp://akkapaxos@127.0.0.1:4051"]}""", 412, 9,
        "etcdserver: Peer URLs already exists: address akka.tcp://akkapaxos@127.0.0.1:4051 is already used by node 1")]
    [InlineData("promote", """{"ID": "2"}""", 412, 9, "etcdserver: can only promote a learner member: node 2 is already a voter")]
    [InlineData("promote", """{"ID": "9"}""", 404, 5, "etcdserver: member not found: node 9 is not a member; members are 1, 2")]
    [InlineData("remove", """{"ID": "9"}""", 404, 5, "etcdserver: member not found: node 9 is not a member; members are 1, 2")]
    [InlineData("remove", "{}", 404, 5, "etcdserver: member not found: ID: expected a node ID from 1 to 2147483647, found 0")]
    public async Task What_is_refused_says_why(string what, string body, int status, int code, string message)
    {
        using var response = await Http.PostAsync($"/v3/cluster/member/{what}",
            new StringContent(body, Encoding.UTF8, "application/json"));
        var error = JsonNode.Parse(await response.Content.ReadAsStringAsync())!;
        Assert.Equal((status, code, message), ((int)response.StatusCode, (int)error["code"]!, (string?)error["message"]));
        Assert.Equal(0, Served.Members.Version);
    }

    [Fact]
    public async Task Without_a_majority_they_are_listed_and_a_change_says_that_it_may_still_happen()
    {
        (Served.Stalled, Served.Problem) = (true, "node 1: no disk");
        await Ok("list", "{}");
        (Served.Stalled, Served.StallsChanges) = (false, true); // the check of the caller's rights must not time out first
        using var response = await Http.PostAsync("/v3/cluster/member/remove", new StringContent("""{"ID": "1"}"""));
        var error = JsonNode.Parse(await response.Content.ReadAsStringAsync())!;
        Assert.Equal((503, 14, "etcdserver: request timed out: the membership may still change; node 1: no disk"),
            ((int)response.StatusCode, (int)error["code"]!, (string?)error["message"]));
    }

    private async Task<string> Ok(string what, string body)
    {
        using var response = await Http.PostAsync($"/v3/cluster/member/{what}",
            new StringContent(body, Encoding.UTF8, "application/json"));
        var text = await response.Content.ReadAsStringAsync();
        Assert.True(response.IsSuccessStatusCode, text);
        return text;
    }
}
