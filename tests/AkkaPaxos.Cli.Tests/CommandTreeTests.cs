using System.CommandLine;
using System.Text.Json.Nodes;
using static AkkaPaxos.Cli.Tests.CommandLine;

namespace AkkaPaxos.Cli.Tests;

/// <summary>The rules that hold for all commands: output formats, help and usage errors.</summary>
public sealed class CommandTreeTests
{
    private static readonly string[] WithoutJson =
    [
        // They log, or confirm an action.
        "node", "etcd", "cluster", "demo", "play", "member replace", "skip", "reset-time", "certificates", "snapshot save",
        "snapshot restore", "journal convert", "recover", "init", "placement pause", "placement resume", "placement replicas", "finalize",
        "placement drop", "placement discard", "placement regroup", "drain", "import", "etcdutl snapshot restore", "etcdutl defrag",
        // They print documents, or text in another program's format.
        "scenario run", "scenario draw", "scenario export", "help", "completion", "complete", "etcdutl version",
        // In `lock NAME wc -w`, the option is wc's.
        "lock",
    ];

    private readonly Command _root = Program.Root(new Terminal(null, Stream.Null, TextWriter.Null, TextWriter.Null));

    private static IEnumerable<(string Path, Command Command)> Leaves(Command command, string path = "") => command.Subcommands.Count == 0
        ? [(path.Trim(), command)] : command.Subcommands.SelectMany(inner => Leaves(inner, $"{path} {inner.Name}"));

    [Fact]
    public void Every_command_that_prints_data_takes_both_spellings() => Assert.All(Leaves(_root), leaf =>
    {
        var names = leaf.Command.Options.SelectMany(option => option.Aliases.Prepend(option.Name));
        Assert.Equal(WithoutJson.Contains(leaf.Path) ? 0 : 3, names.Count(name => name is "--json" or "-w" or "--write-out"));
    });

    [Fact]
    public void No_usage_error_names_a_type() => Assert.All(Leaves(_root), leaf =>
    {
        var values = leaf.Command.Options.SelectMany(option => (string[])[$"{option.Name}=x", $"{option.Name} 1 {option.Name} x"]);
        foreach (var words in values.Append("x x x").Select(value => Words($"{leaf.Path} {value}")))
            Assert.DoesNotMatch(@"System\.|AkkaPaxos\.|\\u00", string.Join('\n', UsageErrors.Of(_root.Parse(words), words)));
    });

    [Theory]
    [InlineData("stauts --json", "no such command stauts; did you mean status?")]
    [InlineData("help stauts", "no such command stauts; did you mean status?")]
    [InlineData("member lst", "no such command lst; did you mean list?")]
    [InlineData("delete a", "no such command delete; did you mean del?")]
    [InlineData("restore", "no such command restore; did you mean snapshot restore?")]
    [InlineData("-w json stauts", "no such command stauts; did you mean status?")]
    [InlineData("recover --bump-revision x", "--bump-revision: \"x\" is not a whole number")]
    [InlineData("xyzzy", "no such command xyzzy")]
    [InlineData("get a --prefx", "no such option --prefx; did you mean --prefix?")]
    [InlineData("get a --limit x", "--limit: \"x\" is not a whole number")]
    [InlineData("simulate --runs 99999999999", "--runs: \"99999999999\" is not in the allowed range")]
    [InlineData("get a -w yaml", "--write-out: \"yaml\" is not one of simple, json")]
    [InlineData("member list --json -w table", "--json and -w table cannot be combined")]
    [InlineData("trace -w json --format svg", "--json and --format cannot be combined")]
    [InlineData("check-history '' --model kv", "a path is empty or invalid: check the command's files and directories")]
    public async Task A_mistake_is_explained(string line, string error)
    {
        var outcome = await Run(Words(line));
        Assert.Equal((2, "", $"akkapaxos: {error}"), (outcome.Code, outcome.Output, outcome.ErrorLines[0]));
    }

    [Theory]
    [InlineData("help", "--help"), InlineData("help member add", "member add --json --help"), InlineData("help etcd", "etcd --help")]
    [InlineData("version", "--version"), InlineData("-w json version", "version --json"), InlineData("version -w simple", "version")]
    public async Task Synonyms_print_the_same(string one, string other)
    {
        var outcome = await Run(Words(one));
        Assert.Equal((0, ""), (outcome.Code, outcome.Error));
        Assert.NotEmpty(outcome.Output);
        Assert.Equal(outcome, await Run(Words(other)));
    }

    [Fact]
    public async Task The_version_has_a_JSON_form() =>
        Assert.Equal(Node.Paxos.Version, (string?)JsonNode.Parse((await Run("version", "--json")).Output)!["version"]);

    [Fact]
    public async Task An_argument_may_begin_like_the_short_option() =>
        Assert.StartsWith("akkapaxos: -week.log: ", (await Run("check-history", "-week.log", "--model", "kv")).Error);

    [Fact]
    public async Task Help_begins_like_the_readme_and_lists_entities_apart_from_the_store()
    {
        var help = (await Run("--help")).Output;
        Assert.Contains(help.Split(':')[0], await File.ReadAllTextAsync(Repository.PathOf("README.md")));
        Assert.Matches("\nEntities.*:\n  entity (.*\n)+Key-value store.*:\n  put ", help);
    }
}
