using System.CommandLine;
using System.Net;
using System.Text.RegularExpressions;
using Akka.Configuration;
using AkkaPaxos.Cli;
using AkkaPaxos.Cli.Tests;
using AkkaPaxos.Gateway;
using AkkaPaxos.Gateway.Tests;
using AkkaPaxos.Kv.Upkeep;
using AkkaPaxos.Node;
using AkkaPaxos.TestKit.Scenarios;

namespace AkkaPaxos.Released.Tests;

/// <summary>
/// Configurations and scenarios that came with a release are accepted as they stood there: files/COMMIT has them. Of a later commit those
/// are there that are not as in the one before.
/// </summary>
public sealed class ReleasedFilesTests
{
    private static string[] Node(int members = 1) =>
        ["akkapaxos.node-id=1", $"akkapaxos.members=[{string.Join(", ", Enumerable.Range(1, members).Select(Member))}]"];

    private static string Member(int id) => $$"""{ id = {{id}}, address = "akka.tcp://akkapaxos@10.0.0.{{id}}:4053" }""";

    private static string Files => Path.Combine(AppContext.BaseDirectory, "files");

    private static TheoryData<string> In(string folder, string pattern) =>
        [.. Directory.GetDirectories(Files).Select(release => Path.Combine(release, folder)).Where(Directory.Exists)
            .SelectMany(f => Directory.GetFiles(f, pattern, SearchOption.AllDirectories))
            .Select(f => Path.GetRelativePath(Files, f)).Order(StringComparer.Ordinal)];

    public static TheoryData<string> Configurations() => In("hocon", "*.conf");

    public static TheoryData<string> Defaults() => In("defaults", "*.conf");

    public static TheoryData<string> Scenarios() => In("scenarios", "*.scenario");

    public static TheoryData<string> Explorations() => In("explore", "*.scenario");

    // What is behind a # shows a key with its default: whoever takes it away has set that key.
    [Theory]
    [MemberData(nameof(Configurations))]
    [Trait("Cost", "slow")]
    public async Task A_configuration_makes_a_node_also_with_each_key_set_that_it_shows(string file)
    {
        var path = Path.Combine(Files, file);
        if (Path.GetFileName(path) == "tls.conf")
        {
            // It names them as who works in the folder of the checkout does.
            var certificates = Path.Combine(Path.GetDirectoryName(path)!, "certificates");
            Assert.Equal(0, (await CommandLine.Run("certificates", certificates, "--overwrite")).Code);
            File.WriteAllText(path, File.ReadAllText(path).Replace("\"certificates/", $"\"{certificates}/"));
        }
        var isNode = Path.GetFileName(Path.GetDirectoryName(path)) == "cluster" && Path.GetFileName(path) != "members.conf";
        // whose quorums are made for so many
        string[] settings = isNode ? [] : Node(HoconFile.Load(path, []).Config.GetInt("experiment.nodes", 1));
        Make(path, settings);
        var set = Path.Combine(Path.GetDirectoryName(path)!, $"{Path.GetFileName(path)}.set");
        File.WriteAllLines(set, File.ReadLines(path)
            .Select(line => Regex.Replace(line, @"^(\s*)# ([a-z][a-z.-]* (=|\{) .*[^\[])$", "$1$2")));
        Make(set, settings);
    }

    [Theory]
    [MemberData(nameof(Defaults))]
    public void The_defaults_may_stand_in_a_users_file(string file) =>
        Make(Path.Combine(Files, file), [.. Node(), "akkapaxos.state-machine=\"AkkaPaxos.Kv.KvStateMachine, AkkaPaxos.Kv\""]);

    private static void Make(string file, string[] settings)
    {
        var config = NodeConfig.Of(HoconFile.Load(file, settings));
        Assert.Equal(1, new PaxosSettings(config).Membership.Members[0].Id.Value);
        Assert.True(new GatewaySettings(config).RequestTimeout > TimeSpan.Zero);
        _ = new UpkeepSettings(config);
    }

    [Theory]
    [MemberData(nameof(Scenarios))]
    [Trait("Cost", "slow")]
    public void A_scenario_runs_as_it_is_written(string file) =>
        Assert.Empty(ScenarioRun.Of(ScenarioFile.Read(Path.Combine(Files, file))).Problems);

    [Theory]
    [MemberData(nameof(Explorations))]
    public void What_is_to_be_explored_is_understood(string file) => Assert.NotEmpty(ScenarioFile.Read(Path.Combine(Files, file)).Name);

    /// <summary>commands.txt has each command that the program had with each of its options, as its help lists them.</summary>
    [Fact]
    public void Every_command_and_option_of_a_release_is_there()
    {
        var root = Program.Root(new Terminal(null, Stream.Null, TextWriter.Null, TextWriter.Null));
        var lines = File.ReadLines(Path.Combine(Files, "a534204", "commands.txt"));
        Assert.All(lines, line => Assert.True(IsThere(root, line.Split(' ')), line));
    }

    private static bool IsThere(Command command, string[] words)
    {
        foreach (var word in words)
        {
            if (word.StartsWith('-')) return command.Options.Any(o => o.Name == word || o.Aliases.Contains(word));
            if (command.Subcommands.FirstOrDefault(c => c.Name == word) is not { } inner) return false;
            command = inner;
        }
        return true;
    }

    /// <summary>routes.txt has what the program served over HTTP, with the methods.</summary>
    [Fact]
    public async Task Every_route_of_a_release_is_served()
    {
        var settings = new GatewaySettings(ConfigurationFactory.ParseString("akkapaxos.gateway.port = 0"));
        await using var gateway = await HttpGateway.StartAsync(new FakeNode(), settings);
        using var client = new HttpClient { BaseAddress = new Uri(gateway.Address) };
        foreach (var line in File.ReadLines(Path.Combine(Files, "a534204", "routes.txt")))
        {
            var route = line.Split(' ');
            using var request = new HttpRequestMessage(new HttpMethod(route[0]), route[1]);
            if (route[0] == "POST") request.Content = new StringContent("{}");
            using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(1));
            try
            {
                using var response = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, patience.Token);
                Assert.NotEqual(HttpStatusCode.MethodNotAllowed, response.StatusCode);
                // A member that is not there is not found either, and says so.
                if (response.StatusCode == HttpStatusCode.NotFound)
                    Assert.DoesNotContain("\"Not Found\"", await response.Content.ReadAsStringAsync());
            }
            catch (OperationCanceledException)
            {
                // Who watches, waits for a lock or for a leader is answered when there is something to say.
            }
        }
    }
}
