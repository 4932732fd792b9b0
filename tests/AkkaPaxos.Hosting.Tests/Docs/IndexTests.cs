using System.Text.RegularExpressions;

namespace AkkaPaxos.Hosting.Tests.Docs;

public sealed class IndexTests
{
    [Fact]
    public void The_index_lists_every_page() => Assert.Empty(
        Directory.GetFiles(Repository.PathOf("docs"), "*.md", SearchOption.AllDirectories)
            .Select(file => Path.GetRelativePath(Repository.PathOf("docs"), file).Replace('\\', '/'))
            .Except(["index.md", .. PagesIn(Read("index.md"))]));

    [Fact]
    public void The_site_has_the_pages_of_the_index_in_the_same_order() => Assert.Equal(
        PagesIn(Read("index.md")).Prepend("index.md"), Regex.Matches(Read("toc.yml"), @"href: (\S+)").Select(row => row.Groups[1].Value));

    private static string Read(string page) => File.ReadAllText(Repository.PathOf("docs", page));

    private static IEnumerable<string> PagesIn(string index) =>
        Regex.Matches(index, @"(?m)^\| \[.*?\]\((.*?)\)").Select(row => row.Groups[1].Value);
}
