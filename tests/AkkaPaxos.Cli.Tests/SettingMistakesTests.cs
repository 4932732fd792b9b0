using Akka.Configuration;
using AkkaPaxos.Journal;
using AkkaPaxos.Kv.Upkeep;
using AkkaPaxos.Node;

namespace AkkaPaxos.Cli.Tests;

/// <summary>Settings as people write them either work as meant, or are refused in one line with the place and the cause.</summary>
public sealed class SettingMistakesTests : IDisposable
{
    private const string Node = """akkapaxos { node-id = 1, members = [{ id = 1, address = "akka.tcp://akkapaxos@127.0.0.1:4051" }] }""";
    private const string Tcp = "akka.remote.dot-netty.tcp";

    private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos-").FullName;

    private string Conf => Path.Combine(_folder, "my.conf");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private HoconFile Load(string hocon, params (string Name, string Value)[] environment)
    {
        File.WriteAllText(Conf, $"{Node}\n{hocon}\n");
        return HoconFile.Load(Conf, environment.ToDictionary(), []);
    }

    private static string Refusal(Func<HoconFile> load)
    {
        HoconFile? user = null;
        var e = Assert.ThrowsAny<Exception>(() => NodeConfig.Of(user = load()));
        var message = e is ConfigurationException wrong ? user!.Describe(wrong) : Assert.IsType<HoconFileException>(e).Message;
        Assert.DoesNotContain(message, char.IsControl);
        return message;
    }

    private static Config Embedded(string hocon) =>
        ConfigurationFactory.ParseString($"{hocon}\nakkapaxos.state-machine = \"AkkaPaxos.Kv.KvStateMachine, AkkaPaxos.Kv\"").WithFallback(
            "akkapaxos.node-id = 1\nakkapaxos.members = [{ id = 1, address = \"akka.tcp://akkapaxos@127.0.0.1:4051\" }]");

    [Theory]
    [InlineData("AkkaPaxos.kv.quota = 1 GiB", "write akkapaxos.kv.quota ")]
    [InlineData("akkapaxos.KV.quota = 1 GiB", "the closest match is akkapaxos.kv")]
    [InlineData("akkapaxos.dataDirectory = x", "the closest match is akkapaxos.data-directory")]
    [InlineData("akka { akkapaxos { window = 8 } }", "write akkapaxos.window ")]
    [InlineData("akka.remote.akkapaxos.window = 8", "write akkapaxos.window ")]
    [InlineData("akka.paxos.window = 8", "write akkapaxos.window ")]
    [InlineData("akka.data-directory = x", "write akkapaxos.data-directory ")]
    [InlineData("akkapxos.window = 8", "write akkapaxos.window ")]
    [InlineData("paxos.window = 8", "write akkapaxos.window ")]
    [InlineData("kv.quota = 1 GiB", "write akkapaxos.kv.quota ")]
    [InlineData("\"akkapaxos.window\" = 8", "write akkapaxos.window ")]
    [InlineData("Akka.LogLevel = DEBUG", "write akka.loglevel ")]
    [InlineData("cluster.seed-nodes = []", "write akka.cluster.seed-nodes ")]
    [InlineData("include \"common\"", "there is common.conf")]
    [InlineData("include \"~/common.conf\"", "~ is not expanded")]
    [InlineData("include \"*.conf\"", "wildcards are not expanded")]
    [InlineData("include \".\"", "this is a directory")]
    [InlineData("""akkapaxos.data-directory = "D:\temp\node1" """, "a backslash in double quotes")]
    [InlineData("""akkapaxos.data-directory = "D:\data" """, "a backslash in double quotes")]
    [InlineData("""akkapaxos.data-directory = "C:\users" """, "a backslash in double quotes")]
    [InlineData("akkapaxos.data-directory = \"~/akka\"", "~ is not expanded")]
    [InlineData("akkapaxos.data-directory = 'data1'", "use straight double quotes")]
    [InlineData("akkapaxos.data-directory = “data1”", "use straight double quotes")]
    [InlineData("akkapaxos.data-directory = \"data1\";", "a semicolon")]
    [InlineData("akkapaxos.data-directory = \"${HOME}/akka\"", "outside quotes")]
    [InlineData("akkapaxos.data-directory = \"data/node-$ID\"", "outside quotes")]
    [InlineData("akkapaxos.data-directory = \"%APPDATA%/akka\"", "outside quotes")]
    [InlineData("akkapaxos.tls.certificate = \"~/node.crt\"", "~ is not expanded")]
    [InlineData("akkapaxos.gateway.host = \"$POD_IP\"", "outside quotes")]
    [InlineData("akkapaxos.gateway.client-url = 'http://a:2379'", "use straight double quotes")]
    [InlineData("akka.cluster.roles = ['a', 'b']", "use straight double quotes")]
    [InlineData($"{Tcp}.maximum-frame-size = large", "expected a size")]
    [InlineData($"{Tcp}.connection-timeout = 5 MiB", "expected a duration")]
    [InlineData($"{Tcp}.port = any", "expected a number")]
    [InlineData($"{Tcp}.enable-ssl = maybe", "expected on or off")]
    public void A_mistake_in_a_file_is_refused_with_its_line_and_cause(string hocon, string cause)
    {
        File.WriteAllText(Path.Combine(_folder, "common.conf"), "");
        var message = Refusal(() => Load(hocon));
        Assert.StartsWith($"{Conf}:2:", message);
        Assert.Contains(cause, message);
    }

    [Theory]
    [InlineData("AkkaPaxos.kv.quota=1 GiB", "write akkapaxos.kv.quota ")]
    [InlineData("window=8", "write akkapaxos.window ")]
    [InlineData("akkapaxos.data-directory=~/akka", "~ is not expanded")]
    [InlineData("akkapaxos.gateway.host='0.0.0.0'", "use straight double quotes")]
    public void A_mistake_on_the_command_line_is_refused(string setting, string cause)
    {
        var message = Refusal(() => HoconFile.Load(null, new Dictionary<string, string>(), [setting]));
        Assert.StartsWith($"setting '{setting}': ", message);
        Assert.Contains(cause, message);
    }

    [Theory]
    [InlineData("'data1'")]
    [InlineData("$HOME/akka")]
    public void A_mistake_in_an_environment_variable_is_refused(string value) => Assert.StartsWith(
        "environment variable AKKAPAXOS__DATA_DIRECTORY: ", Refusal(() => Load("", ("AKKAPAXOS__DATA_DIRECTORY", value))));

    [Fact]
    public void Switches_and_units_are_read_in_any_letter_case_also_in_the_keys_of_Akka()
    {
        var config = NodeConfig.Of(Load($$"""
            akkapaxos { join-cluster = OFF, leader.timeout = 1 sec, kv.quota = 1gb, journal-log.recovery-event-timeout = 2 Min }
            {{Tcp}} { maximum-frame-size = 8 mb, send-buffer-size = 0.5 GiB, connection-timeout = 7 sec, tcp-nodelay = True }
            akka { log-dead-letters = No, loglevel = OFF, persistence.journal.sql.circuit-breaker.call-timeout = 20 SECS }
            akka.coordination.lease.paxos.password = Yes
            """));
        var node = new PaxosSettings(config);
        Assert.Equal((false, 8_000_000, 1_000_000_000), (node.JoinCluster, node.Links.MaxFrameBytes, new UpkeepSettings(config).Quota));
        Assert.Equal(1 << 29, config.GetByteSize($"{Tcp}.send-buffer-size"));
        Assert.Equal(7, config.GetTimeSpan($"{Tcp}.connection-timeout").TotalSeconds);
        Assert.Equal(120, config.GetTimeSpan("akkapaxos.journal-log.recovery-event-timeout").TotalSeconds);
        Assert.Equal(20, config.GetTimeSpan("akka.persistence.journal.sql.circuit-breaker.call-timeout").TotalSeconds);
        Assert.Equal((true, false), (config.GetBoolean($"{Tcp}.tcp-nodelay"), config.GetBoolean("akka.log-dead-letters")));
        Assert.Equal(("OFF", "Yes"), (config.GetString("akka.loglevel"), config.GetString("akka.coordination.lease.paxos.password")));
    }

    [Fact]
    public void A_file_may_have_carriage_returns_as_line_ends()
    {
        File.WriteAllText(Conf, "# comment\rakkapaxos.window = 8\r");
        Assert.Equal(8, HoconFile.Load(Conf, []).Config.GetInt("akkapaxos.window"));
    }

    [Fact]
    public void Variables_and_sections_of_the_user_may_have_any_name() => Assert.Equal(8, NodeConfig.Of(Load("""
        window = 8
        akkapaxos.window = ${window}
        mine { window = 1, akkapaxos.window = 2 }
        """)).GetInt("akkapaxos.window"));

    [Fact]
    public void A_missing_optional_include_and_a_variable_with_single_underscores_are_reported()
    {
        var user = Load("include \"local.conf\"", ("AKKAPAXOS_DATA_DIRECTORY", "x"), ("AKKAPAXOS_ENDPOINTS", "y"));
        NodeConfig.Of(user);
        Assert.Equal(
            [
                $"{Conf}:2:1: include \"local.conf\" is skipped, because there is no file {Path.Combine(_folder, "local.conf")}",
                "environment variable AKKAPAXOS_DATA_DIRECTORY is ignored; AKKAPAXOS__DATA_DIRECTORY sets akkapaxos.data-directory",
            ], user.Warnings);
    }

    [Theory]
    [InlineData("~{0}/akka")]
    [InlineData("'{0}'")]
    public void A_data_directory_that_has_the_literal_name_stays_in_use_with_a_warning(string form)
    {
        var literal = string.Format(form, Path.GetFileName(_folder));
        Directory.CreateDirectory(literal);
        try
        {
            var config = NodeConfig.Of(Load($"akkapaxos.data-directory = \"{literal}\"")).WithFallback(PaxosSettings.DefaultConfig());
            var node = new PaxosSettings(config);
            Assert.Equal(literal, node.DataDirectory);
            Assert.Contains("move that directory before you correct the setting", node.Warning);
            Assert.Equal(Path.Combine(literal, "log"), new LogJournalSettings(config.GetConfig(LogJournal.PluginId)).Directory);
        }
        finally
        {
            Directory.Delete(literal.Split('/')[0], recursive: true);
        }
    }

    [Theory]
    [InlineData("AkkaPaxos.window = 8", "write akkapaxos.window ")]
    [InlineData("akka.akkapaxos.kv.quota = 1 GiB", "write akkapaxos.kv.quota ")]
    [InlineData("akkapaxos.DataDirectory = x", "write akkapaxos.data-directory ")]
    [InlineData("akkapaxos.Leader.timeout = 1s", "write akkapaxos.leader.timeout ")]
    [InlineData("akkapaxos.kv.Quota = 1 GiB", "write akkapaxos.kv.quota ")]
    [InlineData("akkapaxos.groups.Orders.Window = 8", "write akkapaxos.groups.Orders.window ")]
    [InlineData("akkapaxos.data-directory = \"~/akka\"", "~ is not expanded")]
    [InlineData("akkapaxos.window = '8'", "use straight double quotes")]
    [InlineData($"{Tcp}.maximum-frame-size = 8 mb", "maximum-frame-size: Akka cannot read \"8 mb\"")]
    public void An_embedded_node_refuses_a_mistake(string hocon, string cause) =>
        Assert.Contains(cause, Assert.ThrowsAny<ConfigurationException>(() => PaxosSettings.OfGroups(Embedded(hocon))).Message);

    [Fact]
    public void An_embedded_node_leaves_the_keys_of_its_host_alone() => Assert.Single(PaxosSettings.OfGroups(Embedded("""
        Logging.LogLevel.AkkaPaxos = Debug
        AkkaPaxos { NodeId = 1, Banner = hello }
        akkapaxos.nodeid = 1
        akkapaxos.windows = 3
        akkapaxos.shop.Currency = EUR
        akkapaxos.role.reader = "My.Reader, Mine"
        akkapaxos.reader.timeout = 1s
        akka.actor.deployment."/akkapaxos".dispatcher = mine
        """)));
}
