using System.Text.RegularExpressions;

namespace AkkaPaxos.Hosting.Tests.Docs;

public sealed class LinkTests
{
    private static readonly string[] Folders =
        ["deploy", "docs", "samples", "src", "tests/AkkaPaxos.Benchmarks", "tests/AkkaPaxos.Scenarios"];

    [Fact]
    public void Every_relative_link_of_the_manual_leads_to_a_file_and_a_heading() => Assert.Empty(
        from page in Folders.SelectMany(PagesIn).Concat(Directory.GetFiles(Repository.Folder, "*.md"))
        from link in Regex.Matches(Prose(page), @"\]\((?!https?:)([^)#\s]*)(?:#([^)\s]+))?\)")
        let target = link.Groups[1].Length == 0 ? page : Path.Combine(Path.GetDirectoryName(page)!, link.Groups[1].Value)
        where !Path.Exists(target) || (link.Groups[2].Success && !Anchors(target).Contains(link.Groups[2].Value))
        select $"{Path.GetFileName(page)}: {link.Value}");

    // The links of a template lead to the files of a generated project.
    private static IEnumerable<string> PagesIn(string folder) =>
        from page in Directory.GetFiles(Repository.PathOf(folder), "*.md", SearchOption.AllDirectories)
        let folders = Path.GetRelativePath(Repository.Folder, page).Split(Path.DirectorySeparatorChar)
        where !folders.Any(name => name is "bin" or "obj" or "templates")
        select page;

    private static string Prose(string page) => Regex.Replace(File.ReadAllText(page), "(?ms)^```.*?^```", "");

    // As GitHub derives them from headings.
    private static IEnumerable<string> Anchors(string page) => Regex.Matches(Prose(page), "(?m)^#+ (.*)$")
        .Select(heading => Regex.Replace(heading.Groups[1].Value.ToLowerInvariant(), @"[^\w -]", "").Replace(' ', '-'));
}
