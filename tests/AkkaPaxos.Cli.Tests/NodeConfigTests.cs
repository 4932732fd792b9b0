using System.Text.RegularExpressions;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using AkkaPaxos.Gateway;
using AkkaPaxos.Kv.Upkeep;
using AkkaPaxos.Node;
using Microsoft.Data.Sqlite;

namespace AkkaPaxos.Cli.Tests;

/// <summary>Reads configuration files as `akkapaxos node` does, and checks that errors name their place.</summary>
public sealed class NodeConfigTests : IDisposable
{
    private const string Good = """
        akkapaxos {
          node-id = 1
          members = [{ id = 1, address = "akka.tcp://akkapaxos@127.0.0.1:4051" }]
        }
        """;

    private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private string Conf => Path.Combine(_folder, "my.conf");

    private static Config Defaults =>
        NodeConfig.Defaults.WithFallback(PaxosSettings.DefaultConfig()).WithFallback(GatewaySettings.DefaultConfig)
            .WithFallback(UpkeepSettings.DefaultConfig);

    private Config Load(string hocon, params string[] settings)
    {
        File.WriteAllText(Conf, $"{Good}\n{hocon}\n");
        return NodeConfig.Of(HoconFile.Load(Conf, settings));
    }

    /// <summary>The program's error for a file, behind the file's name.</summary>
    private async Task<string> Error(string hocon)
    {
        File.WriteAllText(Conf, $"{Good}\n{hocon}\n");
        var outcome = await CommandLine.Run("node", "--config", Conf);
        Assert.Equal(2, outcome.Code);
        var line = Assert.Single(outcome.ErrorLines);
        Assert.Contains(Conf, line);
        return line[(line.IndexOf(Conf, StringComparison.Ordinal) + Conf.Length)..];
    }

    [Theory]
    [InlineData("akkapaxos.leader {\n  timeout = soon\n}",
        ":6:3: akkapaxos.leader.timeout: expected a duration above 0 (like 200 ms, 5s), found \"soon\"")]
    [InlineData("akkapaxos.leader.timeout = 10ms",
        ":5:1: akkapaxos.leader.timeout: expected a duration longer than leader.heartbeat-interval, found \"10ms\"")]
    [InlineData("akkapaxos.leader.read-lease = on",
        ":5:1: akkapaxos.leader.read-lease: expected off or a duration above 0 (like 200 ms, 5s), found \"on\"")]
    [InlineData("akkapaxos.leader.read-lease = 300ms",
        ":5:1: akkapaxos.leader.read-lease: expected off, or a duration shorter than leader.timeout, found \"300ms\"")]
    [InlineData("akkapaxos.leader.clock-drift = 1", ":5:1: akkapaxos.leader.clock-drift: expected a number from 0 to 0.9, found \"1\"")]
    [InlineData("akkapaxos.window = 0", ":5:1: akkapaxos.window: expected a whole number above 0, found \"0\"")]
    [InlineData("akkapaxos.window = null",
        ":5:1: akkapaxos.window: expected a whole number above 0, found null (omit the key to use its default)")]
    [InlineData("akkapaxos.sessions = 3000000000", ":5:1: akkapaxos.sessions: expected a whole number above 0, found \"3000000000\"")]
    [InlineData("akkapaxos.batch = 5", ":5:1: akkapaxos.batch: expected a section { ... }, found \"5\"")]
    [InlineData("akkapaxos.roles = acceptor", ":5:1: akkapaxos.roles: expected a list of strings (like [a, b]), found \"acceptor\"")]
    [InlineData("akkapaxos.roles = [acceptor, oracle]",
        ":5:1: akkapaxos.roles: there is no role \"oracle\"; known roles: acceptor, admission, fetcher, leader, replica, snapshotter")]
    [InlineData("akkapaxos.role.leader = \"No.Such, Class\"",
        ":5:1: akkapaxos.role.leader: class \"No.Such, Class\" was not found; write it as \"Namespace.Class, Assembly\", and load its "
            + "assembly with --load FILE.dll or akkapaxos.load")]
    [InlineData("akkapaxos.members = akka",
        ":5:1: akkapaxos.members: expected a list of members like { id = 1, address = \"akka.tcp://akkapaxos@10.0.0.1:4053\" }, found "
            + "\"akka\"")]
    [InlineData("akkapaxos.members += { id = 2, adress = x }",
        ":5:1: akkapaxos.members: expected { id = 1, address = \"akka.tcp://akkapaxos@10.0.0.1:4053\" }, found { id, adress }")]
    [InlineData("akkapaxos.node-id = 0", ":5:1: akkapaxos.node-id is not set; set it to the id that this node has in akkapaxos.members")]
    [InlineData("akkapaxos.node-id = 3", ":5:1: akkapaxos.node-id = 3: not in akkapaxos.members, whose ids are 1")]
    [InlineData("akkapaxos.data-directory = [a]", ":5:1: akkapaxos.data-directory: expected a string, found a list")]
    [InlineData("\nakkapaxos.gateway { host = h, port = http }",
        ":6:31: akkapaxos.gateway.port: expected a whole number from 0 to 65535, found \"http\"")]
    [InlineData("akkapaxos.max-request-bytes = 1 GiB",
        ":5:1: akkapaxos.max-request-bytes: expected a size above 0 and up to 512 MiB (like 512 KiB, 4 MiB), found \"1 GiB\"")]
    [InlineData("akkapaxos = off", ":5:1: akkapaxos: expected a section { ... }, found \"off\"")]
    public async Task A_wrong_value_is_named_with_where_it_stands_and_its_key(string hocon, string error) =>
        Assert.Equal(error, await Error(hocon));

    [Theory]
    [InlineData("akkapaxos.winodw = 7", ":5:1: akkapaxos.winodw: unknown key; the closest match is akkapaxos.window")]
    [InlineData("akkapaxos { leader { time-out = 1s } }",
        ":5:22: akkapaxos.leader.time-out: unknown key; the closest match is akkapaxos.leader.timeout")]
    [InlineData("akkapaxos.heartbeat-interval = 1s",
        ":5:1: akkapaxos.heartbeat-interval: unknown key; the closest match is akkapaxos.leader.heartbeat-interval")]
    [InlineData("akkapaxos.gatway.port = 1", ":5:1: akkapaxos.gatway: unknown key; the closest match is akkapaxos.gateway")]
    [InlineData("akkapaxos.window.size = 1", ":5:1: akkapaxos.window.size: unknown key; the closest match is akkapaxos.window")]
    [InlineData("akkapaxos.role.leader { a = 1 }", ":5:1: akkapaxos.role.leader: expected a string, found a section")]
    public async Task A_key_that_nothing_reads_is_refused_with_the_one_that_may_be_meant(string hocon, string error) =>
        Assert.Equal(error, await Error(hocon));

    [Fact]
    public async Task A_setting_of_the_command_line_is_named_as_it_was_given()
    {
        File.WriteAllText(Conf, Good);
        foreach (var (setting, error) in ((string, string)[])[
            ("akkapaxos.window=wide", "akkapaxos.window: expected a whole number above 0, found \"wide\""),
            ("akkapaxos.windows=7", "akkapaxos.windows: unknown key; the closest match is akkapaxos.window"),
            ("akkapaxos.role.acceptor=\"AkkaPaxos.TestKit.Mutants.AcceptsLowerBallot, AkkaPaxos.TestKit\"",
                "akkapaxos.role.acceptor: class AkkaPaxos.TestKit.Mutants.AcceptsLowerBallot breaks the protocol on purpose and runs "
                + "only in simulations; remove this key, or name another class"),
            ("akkapaxos.roles=[acceptor", "akkapaxos.roles: array is not closed: expected ']', found the end of the text")])
        {
            var outcome = await CommandLine.Run("node", "--config", Conf, "--set", setting);
            Assert.Equal(2, outcome.Code);
            Assert.EndsWith($"setting '{setting}': {error}", Assert.Single(outcome.ErrorLines));
        }
    }

    [Fact]
    public void A_variable_of_the_environment_counts_more_than_the_file_and_less_than_the_command_line()
    {
        File.WriteAllText(Conf, $"{Good}\nakkapaxos {{ window = 1, sessions = 1, leader.read-lease = 50ms }}\n");
        var environment = new Dictionary<string, string>
        {
            ["AKKAPAXOS__WINDOW"] = "2",
            ["AKKAPAXOS__SESSIONS"] = "2",
            ["AKKAPAXOS__LEADER__READ_LEASE"] = "200ms",
            ["AKKAPAXOS__ROLES"] = "[acceptor, leader]",
            ["AKKAPAXOS_ENDPOINTS"] = "not a setting of a node",
        };
        var config = NodeConfig.Of(HoconFile.Load(Conf, environment, ["akkapaxos.sessions=3"]));
        Assert.Equal((2, 3, "200ms"),
            (config.GetInt("akkapaxos.window"), config.GetInt("akkapaxos.sessions"), config.GetString("akkapaxos.leader.read-lease")));
        Assert.Equal(["acceptor", "leader"], config.GetStringList("akkapaxos.roles"));
    }

    [Theory]
    [InlineData("AKKAPAXOS__LEADER__READ_LAESE", "1s",
        "akkapaxos.leader.read-laese: unknown key; the closest match is AKKAPAXOS__LEADER__READ_LEASE")]
    [InlineData("AKKAPAXOS__GATWAY__PORT", "1", "akkapaxos.gatway: unknown key; the closest match is AKKAPAXOS__GATEWAY")]
    [InlineData("AKKAPAXOS__ROLES", "[acceptor", "akkapaxos.roles: array is not closed: expected ']', found the end of the text")]
    public void A_wrong_variable_of_the_environment_is_named(string name, string value, string error)
    {
        var e = Assert.Throws<HoconFileException>(
            () => NodeConfig.Of(HoconFile.Load(null, new Dictionary<string, string> { [name] = value }, [])));
        Assert.Equal($"environment variable {name}: {error}", e.Message);
    }

    [Fact]
    public void Without_a_file_a_node_is_a_cluster_of_one_unless_a_setting_says_who_it_is()
    {
        var none = new Dictionary<string, string>();
        var alone = HoconFile.Load(null, none, ["akkapaxos.window=7"]);
        var node = new PaxosSettings(NodeConfig.Of(alone));
        Assert.True(NodeConfig.IsAlone(alone));
        Assert.Equal(("akka.tcp://akkapaxos@127.0.0.1:4053", Path.Combine("data", "node-1")), (node.Address, node.DataDirectory));
        Assert.Equal(2379, new GatewaySettings(NodeConfig.Of(alone)).Port);

        var second = HoconFile.Load(null, none, ["akkapaxos.node-id=2"]);
        Assert.Contains("akkapaxos.members is not set", Assert.ThrowsAny<ConfigurationException>(() => NodeConfig.Of(second)).Message);
    }

    [Fact]
    public void A_role_that_the_user_adds_may_have_a_section_of_its_own()
    {
        var config = Load("""
            akkapaxos.role.oracle = "My.Oracle, Mine"
            akkapaxos.oracle { depth = 3, words { a = b } }
            mine { any = thing }
            """, "akkapaxos.oracle.depth=4");
        Assert.Equal(4, config.GetInt("akkapaxos.oracle.depth"));
        Assert.Equal("b", config.GetString("akkapaxos.oracle.words.a"));
        Assert.Contains("akkapaxos.leader.depth: unknown key",
            Assert.Throws<HoconFileException>(() => Load("akkapaxos { role.leader = \"My.Leader, Mine\", leader.depth = 3 }")).Message);
    }

    [Theory]
    [InlineData("data \"1\" \\ $x")]
    [InlineData("data/{b}")]
    [InlineData("data; Mode=Memory")]
    public void Any_folder_can_hold_the_data(string folder)
    {
        var config = Load("", $"akkapaxos.data-directory={folder}", "akkapaxos.group=${?NONE}default");
        var journal = new SqliteConnectionStringBuilder(config.GetString("akka.persistence.journal.sql.connection-string"));
        Assert.Equal(Path.Combine(folder, "journal.db"), journal.DataSource);
    }

    /// <summary>
    /// hocon/node.conf shows keys with their defaults, most of them commented out. The test reads these lines without their #.
    /// </summary>
    [Fact]
    public void Every_key_in_node_conf_has_the_default_that_it_shows()
    {
        var lines = File.ReadAllLines(Path.Combine(Repository.Folder, "hocon", "node.conf"));
        var shown = Path.Combine(_folder, "shown.conf");
        File.WriteAllLines(shown, lines.Select(line => Regex.Replace(line, @"^(\s*)# ([a-z][a-z.-]* (=|\{) .*[^\[])$", "$1$2"))
            .Select(line => line.Contains("node-id = 1") ? "" : line));
        var keys = Values(HoconFile.Load(shown, []).Config.Root, "").ToList();

        Assert.True(keys.Count >= 28, string.Join(' ', keys));
        var defaults = Values(Defaults.Root, "").ToDictionary();
        Assert.All(keys, key => Assert.Equal(defaults.GetValueOrDefault(key.Key, "no such key"), key.Value));
    }

    [Fact]
    public void The_files_that_come_with_the_project_make_nodes()
    {
        for (var id = 1; id <= 3; id++)
        {
            var config = NodeConfig.Of(HoconFile.Load(Path.Combine(Repository.Folder, "hocon", "cluster", $"node{id}.conf"), []));
            Assert.Equal((id, 3), (new PaxosSettings(config).NodeId.Value, new PaxosSettings(config).Membership.Members.Count));
            Assert.Equal(((int[])[2379, 22379, 32379])[id - 1], new GatewaySettings(config).Port);
        }
    }

    private static IEnumerable<KeyValuePair<string, string>> Values(HoconValue value, string path)
    {
        if (value.IsObject()) return value.GetObject().Items.SelectMany(f => Values(f.Value, path.Length == 0 ? f.Key : $"{path}.{f.Key}"));
        return [new(path, value.IsArray() ? string.Join(", ", value.GetStringList()) : value.GetString())];
    }
}
