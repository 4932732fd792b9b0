namespace AkkaPaxos.Hosting.Tests.Docs;

/// <summary>The C# blocks in the last release's documentation still compile.</summary>
[Trait("Cost", "full"), Trait("Area", "upgrade")]
public sealed class ReleasedCodeBlockTests : IDisposable
{
    private readonly string _release = Directory.CreateTempSubdirectory("released-docs").FullName;

    public void Dispose() => Directory.Delete(_release, recursive: true);

    [TheoryWithHistory]
    [InlineData("a4c8fc2d")]
    public async Task Each_block_compiles(string release)
    {
        await Releases.Export(release, _release);
        var blocks = new CodeBlocks(_release);
        var ofTestTools = ((string[])["docs/testing", "docs/extending"])
            .SelectMany(folder => Directory.GetFiles(Path.Combine(_release, folder), "*.md"))
            .SelectMany(blocks.Of).Where(CodeBlocks.IsCompleteFile);
        List<string> all = [.. blocks.Pages.SelectMany(blocks.Of), .. ofTestTools];

        Assert.NotEmpty(all);
        Assert.All(all, blocks.AssertBlockCompiles);
    }
}
