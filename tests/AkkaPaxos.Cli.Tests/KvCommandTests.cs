using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using Akka.Configuration;
using AkkaPaxos.Gateway;
using AkkaPaxos.Gateway.Tests;
using AkkaPaxos.Kv;
using Google.Protobuf;
using static AkkaPaxos.Cli.Tests.CommandLine;

namespace AkkaPaxos.Cli.Tests;

public sealed class KvCommandTests : IAsyncLifetime
{
    private readonly FakeNode _node = new();
    private HttpGateway _gateway = null!;

    private string Endpoint => _gateway.Address["http://".Length..];

    public async Task InitializeAsync() =>
        _gateway = await HttpGateway.StartAsync(_node,
            new GatewaySettings(ConfigurationFactory.ParseString("akkapaxos.gateway { port = 0, request-timeout = 300ms }")));

    public async Task DisposeAsync() => await _gateway.DisposeAsync();

    private Task<Outcome> Cli(params string[] arguments) => Run([.. arguments, "--endpoints", Endpoint]);

    private async Task<string> Prints(params string[] arguments)
    {
        var outcome = await Cli(arguments);
        Assert.Equal((0, ""), (outcome.Code, outcome.Error));
        return outcome.Output;
    }

    // As etcdctl ---------------------------------------------------------------------------------------------------------

    [Fact]
    public async Task Put_get_and_del_print_what_etcdctl_prints()
    {
        Assert.Equal("OK\n", await Prints("put", "foo", "bar"));
        Assert.Equal("foo\nbar\n", await Prints("get", "foo"));
        Assert.Equal("OK\nfoo\nbar\n", await Prints("put", "foo", "baz", "--prev-kv"));
        Assert.Equal("", await Prints("get", "none"));
        Assert.Equal("1\n", await Prints("del", "foo"));
        Assert.Equal("0\n", await Prints("del", "foo"));
    }

    [Fact]
    public async Task A_large_range_is_printed_whole_in_few_writes()
    {
        var (keys, value) = (Enumerable.Range(0, 500).Select(i => $"k{i:000}").ToList(), new string('v', 300));
        foreach (var key in keys)
            _node.Apply(KvOperations.Encode(new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8(value) }));
        var output = new CountingStream();
        Assert.Equal(0, await Program.Run(["get", "k", "--prefix", "--endpoints", Endpoint],
            new Terminal(Stream.Null, output, TextWriter.Null, TextWriter.Null)));
        Assert.Equal(string.Concat(keys.Select(key => $"{key}\n{value}\n")), Encoding.UTF8.GetString(output.ToArray()));
        Assert.Equal(3, output.Writes);
    }

    private sealed class CountingStream : MemoryStream
    {
        public int Writes { get; private set; }

        public override void Write(ReadOnlySpan<byte> buffer)
        {
            Writes++;
            base.Write(buffer);
        }
    }

    [Fact]
    public async Task What_is_printed_has_the_forms_of_etcdctl()
    {
        await Prints("put", "foo", "b\n", "--dial-timeout", "5s");
        Assert.Equal("\\x66\\x6f\\x6f\n\\x62\\x0a\n", await Prints("get", "foo", "--hex"));
        Assert.Equal("foo\nb\n\n", await Prints("get", "foo", "--consistency", "s", "-w", "simple"));
        Assert.Equal(
            """{"header":{"cluster_id":14841639068965178418,"member_id":2,"revision":2,"raft_term":7},"kvs":"""
                + """[{"key":"Zm9v","create_revision":2,"mod_revision":2,"version":1,"value":"Ygo="}],"count":1}""" + "\n",
            await Prints("get", "foo", "--write-out", "json"));
    }

    [Fact]
    public async Task Get_takes_ranges_prefixes_limits_and_what_to_print()
    {
        foreach (var key in (string[])["a", "b1", "b2", "c"]) await Prints("put", key, key + "!");
        Assert.Equal("a\na!\nb1\nb1!\n", await Prints("get", "a", "b2"));
        Assert.Equal("b1\nb1!\nb2\nb2!\n", await Prints("get", "b", "--prefix"));
        Assert.Equal("b2\nb2!\nc\nc!\n", await Prints("get", "b2", "--from-key"));
        Assert.Equal("a\nb1\nb2\nc\n", await Prints("get", "", "--prefix", "--keys-only"));
        Assert.Equal("c\nb2\n", await Prints("get", "", "--from-key", "--keys-only", "--limit", "2", "--order", "DESCEND"));
        Assert.Equal("4\n", await Prints("get", "", "--prefix", "--count-only"));
        Assert.Equal("b1!\n", await Prints("get", "b1", "--print-value-only"));
        Assert.Equal("c\nc!\n", await Prints("get", "a", "--from-key", "--sort-by", "MODIFY", "--order", "DESCEND", "--limit", "1"));
        Assert.Equal("2\nb1\nb1!\nb2\nb2!\n", await Prints("del", "b", "--prefix", "--prev-kv"));
        Assert.Equal("1\n", await Prints("del", "a", "c"));
        Assert.Equal("1\n", await Prints("del", "c", "--from-key"));
    }

    [Fact]
    public async Task Json_is_the_gateways()
    {
        await Prints("put", "foo", "bar");
        var json = JsonNode.Parse(await Prints("get", "foo", "--json"))!;
        Assert.Equal(("YmFy", "2"), ((string?)json["kvs"]![0]!["value"], (string?)json["header"]!["revision"]));
        Assert.Equal("3", (string?)JsonNode.Parse(await Prints("put", "foo", "x", "--json"))!["header"]!["revision"]);
    }

    [Fact]
    public async Task Values_come_from_standard_input_byte_for_byte()
    {
        byte[] bytes = [0, 0xff, 10, 13, 10, 0x80];
        foreach (var arguments in (string[][])[["put", "k", "-"], ["put", "k"]])
        {
            Assert.Equal(0, (await RunWith(bytes, [.. arguments, "--endpoints", Endpoint])).Code);
            var output = new MemoryStream();
            Assert.Equal(0, await Program.Run(["get", "k", "--print-value-only", "--endpoints", Endpoint],
                new Terminal(Stream.Null, output, new StreamWriter(output), TextWriter.Null)));
            Assert.Equal([.. bytes, (byte)'\n'], output.ToArray());
            await Prints("del", "k");
        }
        Assert.Equal("OK\n", (await Run("put", "--endpoints", Endpoint, "k", "--", "--value")).Output);
        Assert.Equal("--value\n", await Prints("get", "k", "--print-value-only"));
    }

    [Fact]
    public async Task A_put_of_nothing_is_refused_and_one_of_an_empty_value_is_not()
    {
        await Prints("put", "k", "kept");
        foreach (var arguments in (string[][])[["put", "k"], ["put", "k", "-"]])
        {
            var refused = await RunWith("", [.. arguments, "--endpoints", Endpoint]);
            Assert.Equal((2, ""), (refused.Code, refused.Output));
            Assert.Contains("put KEY \"\"", Assert.Single(refused.ErrorLines));
        }
        Assert.Equal("k\nkept\n", await Prints("get", "k"));
        await Prints("put", "k", "");
        Assert.Equal("k\n\n", await Prints("get", "k"));
    }

    [Fact]
    public async Task Arguments_are_what_they_look_like()
    {
        await Prints("put", "@key", "@value");
        Assert.Equal("@key\n@value\n", await Prints("get", "@key"));
        // Bytes that are not UTF-8 arrive in the form of RawText.
        await Prints("put", RawText.Decode([0xff, (byte)'k', 0xc3]), RawText.Decode([0xed, 0xa0, 0x80]));
        var output = new MemoryStream();
        var code = await Program.Run(["get", RawText.Decode([0xff]), "--prefix", "--endpoints", Endpoint],
            new Terminal(null, output, new StreamWriter(output), TextWriter.Null));
        Assert.Equal(0, code);
        Assert.Equal([0xff, (byte)'k', 0xc3, (byte)'\n', 0xed, 0xa0, 0x80, (byte)'\n'], output.ToArray());
    }

    [Fact]
    public async Task Only_keys_and_values_may_be_any_bytes()
    {
        var path = RawText.Decode([.. "/tmp/"u8, 0xff]);
        foreach (var command in (string[][])[["node", "--config", path], ["scenario", "run", path],
            ["check-history", path, "--model", "kv"]])
        {
            var outcome = await Run(command);
            Assert.Equal(2, outcome.Code);
            Assert.Contains("not valid UTF-8", Assert.Single(outcome.ErrorLines));
        }
    }

    [Fact]
    public async Task Options_may_stand_before_the_command()
    {
        Assert.Equal("OK\n", (await Run("--endpoints", Endpoint, "--prev-kv", "put", "k", "v")).Output);
        Assert.Equal("k\n", (await Run($"--endpoints=http://{Endpoint}/", "get", "k", "--keys-only")).Output);
        var wrong = await Run("--endpoints", Endpoint, "node", "--config", "none");
        Assert.Equal(2, wrong.Code);
        Assert.Contains("no such option --endpoints", wrong.Error);
    }

    // Failures -----------------------------------------------------------------------------------------------------------

    [Fact]
    public async Task A_refusal_is_exit_1_with_the_reason_on_stderr()
    {
        var outcome = await Cli("get", "k", "--rev", "99");
        Assert.Equal((1, ""), (outcome.Code, outcome.Output));
        Assert.Contains("required revision is a future revision", Assert.Single(outcome.ErrorLines));
        Assert.Equal(1, (await Cli("put", "", "v")).Code);
        _node.Stalled = true;
        Assert.Contains("may still be applied", Assert.Single((await Cli("put", "k", "v")).ErrorLines));
    }

    [Fact]
    public async Task A_cluster_without_a_majority_is_exit_1_with_what_its_nodes_say()
    {
        _node.Stalled = true;
        var outcome = await Cli("status");
        Assert.Equal(1, outcome.Code);
        Assert.Contains("no majority is reachable", Assert.Single(outcome.ErrorLines));
        Assert.Contains("follower, not ready", outcome.Output);
        Assert.Contains("no majority is reachable",
            (string?)JsonNode.Parse((await Cli("status", "--json")).Output)!["status"]!["problem"]);
    }

    [Fact]
    public async Task Status_says_which_node_is_not_ready_and_which_alarm_is_on()
    {
        Assert.Equal(0, (await Cli("status")).Code);
        _node.NotReady = "it is a learner";
        var learner = await Cli("status");
        Assert.Equal(1, learner.Code);
        Assert.EndsWith("node 2 is not ready: it is a learner", Assert.Single(learner.ErrorLines));
        _node.NotReady = null;
        using (var http = new HttpClient())
        using (var raised = await http.PostAsync($"http://{Endpoint}/v3/maintenance/alarm",
            new StringContent("""{"action": "ACTIVATE", "memberID": "2", "alarm": "NOSPACE"}""")))
            raised.EnsureSuccessStatusCode();
        var full = await Cli("status");
        Assert.Equal(1, full.Code);
        Assert.DoesNotContain("not ready", full.Output);
        Assert.StartsWith("akkapaxos: alarm NOSPACE: the store is full", Assert.Single(full.ErrorLines));
        var health = await Cli("endpoint", "health");
        Assert.Equal(1, health.Code);
        Assert.EndsWith(" is unhealthy: Active Alarm(s): NOSPACE", Assert.Single(health.ErrorLines));
    }

    [Fact]
    public async Task Move_leader_says_who_leads_then_or_why_it_does_not()
    {
        var moved = await Cli("move-leader", "1");
        Assert.Equal((0, "node 1 is the leader\n"), (moved.Code, moved.Output));
        Assert.Equal(1, _node.Leader);
        var nobody = await Cli("move-leader", "9");
        Assert.Equal((1, ""), (nobody.Code, nobody.Output));
        Assert.Contains("node 9 is not a member; the members are 1, 2, 3", Assert.Single(nobody.ErrorLines));
        Assert.Equal(2, (await Cli("move-leader", "n1")).Code);
    }

    [Fact]
    public async Task That_only_a_minority_of_the_members_answers_is_said()
    {
        // The node reports two members.
        var outcome = await Run("status", "--endpoints", $"{ClosedEndpoint()},{Endpoint}");
        Assert.Equal(1, outcome.Code);
        Assert.Contains("no majority is reachable: no answer from node 1 (2 voters)", outcome.ErrorLines[^1]);
    }

    [Fact]
    public async Task A_trace_without_a_nodes_part_is_drawn_and_exit_1()
    {
        var closed = ClosedEndpoint();
        var outcome = await Run("trace", "--slots", "5", "--endpoints", $"{Endpoint},{closed}");
        Assert.Equal(1, outcome.Code);
        Assert.Contains("Accept(7.3, 5)", outcome.Output);
        Assert.Contains(closed, Assert.Single(outcome.ErrorLines));
    }

    [Theory]
    [InlineData]
    [InlineData("fetch", "k")]
    [InlineData("put")]
    [InlineData("put", "a", "b", "c")]
    [InlineData("get", "a", "b", "--prefix")]
    [InlineData("get", "a", "--prefix", "--from-key")]
    [InlineData("get", "a", "--limit", "many")]
    [InlineData("get", "a", "--prefx")]
    [InlineData("get", "a", "--keys-only", "--count-only")]
    [InlineData("put", "a", "b", "--ignore-value")]
    [InlineData("bench", "--contact-points", "akka.tcp://a@b:1", "--target-leader")]
    [InlineData("get", "a", "--order", "SIDEWAYS")]
    [InlineData("get", "a", "--endpoints", "nonsense")]
    [InlineData("get", "a", "--endpoints", "host:port:more")]
    [InlineData("get", "a", "--endpoints", "")]
    [InlineData("trace", "--election", "--slots", "5")]
    [InlineData("trace", "--group", "rooms")]
    [InlineData("cluster", "5", "--config", "hocon/cluster")]
    [InlineData("cluster", "--config", "no/such/directory")]
    [InlineData("trace", "--slots", "5..3")]
    [InlineData("trace", "--slots", "x")]
    [InlineData("bench", "--clients", "0")]
    [InlineData("bench", "--clients", "1,,2")]
    [InlineData("bench", "--clients", "1,2", "--profile")]
    [InlineData("bench", "--interval", "1s")]
    [InlineData("bench", "--interval", "0s", "--out", "results")]
    [InlineData("bench", "--out", "")]
    [InlineData("bench", "--op", "scan")]
    [InlineData("bench", "--op", "put", "--reads", "10%")]
    [InlineData("bench", "--reads", "110%")]
    [InlineData("bench", "--locality", "90%", "--target-leader")]
    [InlineData("bench", "--contact-points", "akka.tcp://a@127.0.0.1:1", "--conflicts", "2%", "--keys", "5")]
    [InlineData("node", "--config")]
    public async Task Wrong_usage_is_exit_2_and_says_so_on_stderr(params string[] arguments)
    {
        var outcome = await Run(arguments);
        Assert.Equal((2, ""), (outcome.Code, outcome.Output));
        Assert.NotEmpty(outcome.ErrorLines);
        Assert.All(outcome.ErrorLines, line => Assert.StartsWith("akkapaxos: ", line));
    }

    [Theory]
    [InlineData]
    [InlineData("put")]
    [InlineData("get")]
    [InlineData("del")]
    [InlineData("txn")]
    [InlineData("lease")]
    [InlineData("lease", "keep-alive")]
    [InlineData("user", "add")]
    [InlineData("role", "grant-permission")]
    [InlineData("status")]
    [InlineData("trace")]
    [InlineData("bench")]
    [InlineData("node")]
    public async Task Every_command_has_help(params string[] command)
    {
        var outcome = await Run([.. command, "--help"]);
        Assert.Equal((0, ""), (outcome.Code, outcome.Error));
        Assert.Contains("Usage:", outcome.Output);
    }

    [Fact]
    public async Task Lists_of_commands_have_one_short_line_per_command()
    {
        var terminal = new Terminal(null, Stream.Null, TextWriter.Null, TextWriter.Null);
        var root = Program.Root(terminal);
        foreach (var command in root.Subcommands.Where(c => c.Subcommands.Count > 0).Prepend(root))
        {
            var lines = (await Run(command == root ? ["--help"] : [command.Name, "--help"])).Output.TrimEnd().Split('\n');
            Assert.InRange(lines.Count(line => line.StartsWith("  ")), 1, command.Subcommands.Count);
            Assert.All(lines, line => Assert.True(line.Length <= 80, line));
        }
    }

    // For operators ------------------------------------------------------------------------------------------------------

    [Theory]
    [InlineData("status", "\"slotOut\":17"), InlineData("member list", "\"ID\":2"), InlineData("endpoint status", "\"leader\":3")]
    [InlineData("trace --slots 5", "\"message\":\"Accept(7.3, 5)\""), InlineData("move-leader 2", "\"member_id\":2")]
    public async Task Both_spellings_print_the_same_JSON(string line, string part)
    {
        var output = (await Cli([.. Words(line), "--json"])).Output;
        Assert.NotNull(JsonNode.Parse(output));
        Assert.Contains(part, output);
        Assert.Equal(output, (await Cli([.. Words(line), "-w", "json"])).Output);
    }

    [Theory]
    [InlineData("--command-timeout=8000h"), InlineData("--dial-timeout=8000h"), InlineData("--dial-timeout=0")]
    public async Task A_timeout_may_be_unlimited(string option) =>
        Assert.Equal(new(0, "OK\n", ""), await Run("put", "a", "1", option, "--endpoints", Endpoint));

    [Fact]
    public async Task The_format_variable_of_etcdctl_overrides_no_option_and_leaves_other_commands_alone()
    {
        Assert.StartsWith("{", (await RunIn("ETCDCTL_WRITE_OUT=table", "member", "list", "--json", "--endpoints", Endpoint)).Output);
        Assert.StartsWith("+-", (await RunIn("ETCDCTL_WRITE_OUT=json", "status", "--endpoints", Endpoint)).Output);
    }

    [Fact]
    public async Task Names_cannot_control_the_terminal_or_forge_a_line()
    {
        const string Name = "a\u001b[2J\nb";
        await Prints("user", "add", $"{Name}:secret");
        await Prints("role", "add", Name);
        await Prints("role", "grant-permission", Name, "read", Name);
        await Prints("user", "grant-role", Name, Name);
        var lease = (await Prints("lease", "grant", "1000")).Split(' ')[1];
        await Prints("put", Name, "value", "--lease", lease);

        string[] outputs =
        [
            EndpointCommands.Table([["NAME"], [Name]]), await Prints("user", "list"), await Prints("role", "list"),
            await Prints("user", "get", Name), await Prints("user", "get", Name, "--detail"), await Prints("role", "get", Name),
            await Prints("lease", "timetolive", lease, "--keys"),
        ];
        Assert.All(outputs, output => Assert.Contains(@"a\u001b[2J\u000ab", output));
        Assert.All(outputs, output => Assert.DoesNotContain('\u001b', output));
        Assert.Equal($"{Name}\nvalue\n", await Prints("get", Name)); // scripts read keys and values as they are
    }

    [Fact]
    public async Task Status_is_a_table_with_a_row_for_each_endpoint()
    {
        var closed = ClosedEndpoint();
        var outcome = await Run("status", "--endpoints", $"{Endpoint},{closed}");
        Assert.Equal(1, outcome.Code);
        Assert.Contains(closed, outcome.ErrorLines[0]);
        var rows = outcome.Output.Split('\n').Where(l => l.StartsWith('|') && !l.Contains("---"))
            .Select(l => l.Split('|', StringSplitOptions.TrimEntries)[1..^1]).ToList();
        Assert.Equal(["endpoint", "id", "role", "leader", "ballot", "slotIn", "slotOut", "checksum", "reaches"], rows[0]);
        Assert.Equal([Endpoint, "2", "follower, without leader", "3", "7.3", "18", "17", _node.Machine.Checksum.ToString("x16"), "none"],
            rows[1]);
        Assert.Equal([closed, "-", "no answer"], rows[2][..3]);
        Assert.Contains("\nbuild: JIT on node 2\n", outcome.Output);
        Assert.Equal(0, (await Cli("status")).Code);
    }

    [Fact]
    public async Task Trace_draws_the_slots_and_says_when_there_is_nothing_to_draw()
    {
        var drawn = await Prints("trace", "--slots", "5..6");
        Assert.Contains("Accept(7.3, 5)", drawn);
        Assert.Contains("Accept(7.3, 6)", drawn);
        Assert.DoesNotContain("Accept(7.3, 4)", drawn);
        var none = await Cli("trace", "--slots", "99");
        Assert.Equal(1, none.Code);
        Assert.Contains("99", Assert.Single(none.ErrorLines));
        Assert.Contains("a custom backend records no elections", Assert.Single((await Cli("trace", "--election")).ErrorLines));
    }

    internal static string ClosedEndpoint()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        return listener.LocalEndpoint.ToString()!;
    }
}
