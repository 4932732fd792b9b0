using System.Buffers.Text;
using System.IO.Compression;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace AkkaPaxos.Cli.Tests;

/// <summary><c>akkapaxos scenario export</c> without a browser.</summary>
public sealed class ExportTests : IDisposable
{
    private const string Synod = "protocol synod\nclients c\nproposers p1\nacceptors a1 a2 a3\nlearners l1\n";

    private readonly string _folder = Directory.CreateTempSubdirectory().FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Page_contains_the_run_and_refers_to_no_other_file()
    {
        var file = Write("a-&-b.scenario", $"# One </script><!-- value.\n{Synod}propose c -> p1 V\nrun until quiet\n");

        var outcome = await CommandLine.Run("scenario", "export", file, "--out", _folder);

        var page = Path.ChangeExtension(file, ".html");
        Assert.Equal((0, $"{page}\n", ""), (outcome.Code, outcome.Output, outcome.Error));
        var html = File.ReadAllText(page);
        Assert.Contains("<title>A &amp; b</title>", html);
        Assert.Equal(Regex.Count(html, "<script"), Regex.Count(html, "</script"));
        Assert.DoesNotMatch("(src|href)=\"(?!#|data:)", html);
        var run = EmbeddedRun(html);
        Assert.Equal("One </script><!-- value.", $"{run["paragraphs"]![0]}");
        Assert.Equal("V", $"{run["frames"]!.AsArray()[^1]!["moment"]!["chosen"]![0]!["value"]}");
    }

    [Fact]
    public async Task Failed_command_ends_the_page_and_is_reported_with_its_line()
    {
        var file = Write("run.scenario", $"{Synod}propose c -> p1 V\n----\nsent: c -> p1 Request(V)\n\ndeliver Promise\nrun until quiet\n");

        var outcome = await CommandLine.Run("scenario", "export", file, "--out", Path.Combine(_folder, "page.html"));

        Assert.Equal((1, $"{file}:10: deliver Promise"), (outcome.Code, outcome.ErrorLines[0]));
        Assert.EndsWith("\ndeliver Promise\n", $"{EmbeddedRun(File.ReadAllText(Path.Combine(_folder, "page.html")))["text"]}");
    }

    [Theory]
    [InlineData("cannot write", "missing/page.html", "run.scenario")]
    [InlineData("would overwrite a scenario", "run.scenario", "run.scenario")]
    [InlineData("would overwrite a scenario or another page", ".", "run.scenario", "run.scenario")]
    [InlineData("several files need an existing directory", "page.html", "run.scenario", "other.scenario")]
    [InlineData("missing.scenario", "page.html", "missing.scenario")]
    public async Task Bad_path_is_reported_in_one_line(string problem, string output, params string[] files)
    {
        var file = Write("run.scenario", Synod);

        var outcome = await CommandLine.Run(
            ["scenario", "export", .. files.Select(name => Path.Combine(_folder, name)), "--out", Path.Combine(_folder, output)]);

        Assert.Equal(2, outcome.Code);
        Assert.Contains(problem, Assert.Single(outcome.ErrorLines));
        Assert.Equal([file], Directory.GetFileSystemEntries(_folder));
        Assert.Equal(Synod, File.ReadAllText(file));
    }

    private static JsonNode EmbeddedRun(string html)
    {
        var packed = Base64Url.DecodeFromChars(Regex.Match(html, "id=\"replay\">([^<]*)<").Groups[1].Value);
        using var json = new DeflateStream(new MemoryStream(packed), CompressionMode.Decompress);
        return JsonNode.Parse(json)!;
    }

    private string Write(string name, string text)
    {
        var path = Path.Combine(_folder, name);
        File.WriteAllText(path, text);
        return path;
    }
}
