using System.Text.Json;

namespace AkkaPaxos.Cli.Tests;

/// <summary>Evaluates empty projects with the build settings of this checkout.</summary>
[Trait("Cost", "process")]
[Trait("Guards", "scripts")]
public sealed class BuildSettingsTests : IDisposable
{
    private readonly ScratchCheckout _checkout = new("Directory.*", ".gitattributes");

    public BuildSettingsTests()
    {
        foreach (var directory in (string[])["src", "tests"])
            _checkout.Write($"{directory}/Empty/Empty.csproj", """<Project Sdk="Microsoft.NET.Sdk" />""");
    }

    public void Dispose() => _checkout.Dispose();

    [FactOnLinux]
    public async Task Directories_above_the_checkout_have_no_effect()
    {
        var library = await Evaluate("src/Empty");
        var tests = await Evaluate("tests/Empty");
        Assert.Equal(("true", ""), (library.GenerateDocumentationFile, library.ThreadPoolMinThreads));
        Assert.Equal(("false", "16"), (tests.GenerateDocumentationFile, tests.ThreadPoolMinThreads));
    }

    [FactWithGit]
    public async Task An_archive_keeps_its_commit_inside_another_repository()
    {
        // These tests may themselves come from an archive.
        await _checkout.Run("""sed -i -E 's/(<ArchivedCommit>)[0-9a-f]+/\1$Format:%H$/' Directory.Build.props""");
        var archived = await _checkout.Run("commit && git rev-parse HEAD && git archive --prefix=archive/ HEAD | tar x && commit");
        Assert.Equal(archived, (await Evaluate("archive/src/Empty")).SourceRevisionId);
    }

    private async Task<Settings> Evaluate(string project)
    {
        var output = await _checkout.Run($"DOTNET_NOLOGO=1 dotnet msbuild {project} -t:InitializeSourceControlInformation "
            + "-getProperty:GenerateDocumentationFile,ThreadPoolMinThreads,SourceRevisionId");
        return JsonSerializer.Deserialize<Dictionary<string, Settings>>(output)!["Properties"];
    }

    private sealed record Settings(string GenerateDocumentationFile, string ThreadPoolMinThreads, string SourceRevisionId);
}
