using System.Text.RegularExpressions;
using AkkaPaxos.Cli.Tests;

namespace AkkaPaxos.Released.Tests;

/// <summary>The last release's samples, templates and scenario files work with the public API of the current code.</summary>
[Collection(nameof(PlacedUpgradeTests))] // a build would starve a cluster
[Trait("Cost", "full")]
public sealed class ReleasedExampleTests : IDisposable
{
    private static readonly string[] Templates =
    [
        "akkapaxos-service", "akkapaxos-tests", "akkapaxos-scenarios", "akkapaxos-experiment --role replica",
        "akkapaxos-experiment --role leader", "akkapaxos-experiment --role acceptor", "akkapaxos-experiment --role new",
        "akkapaxos-experiment --role all",
    ];

    private readonly string _folder = Directory.CreateTempSubdirectory("released-examples").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [TheoryWithHistory]
    [InlineData("a4c8fc2d")]
    public async Task Scenario_files_print_what_they_expect(string release)
    {
        var source = await Export(release);
        // The scenarios of the templates run with their projects.
        var files = ((string[])["docs", "hocon", "tests/AkkaPaxos.Scenarios"])
            .SelectMany(folder => Directory.GetFiles(Path.Combine(source, folder), "*.scenario", SearchOption.AllDirectories)).ToList();

        Assert.NotEmpty(files);
        await Assert.AllAsync(files, async file =>
        {
            // The start of an exploration has no expected output, so its commands only have to run.
            var isStart = Path.GetFileName(Path.GetDirectoryName(file)) is "explore" or "explorations";
            var outcome = await CommandLine.Run("scenario", isStart ? "draw" : "run", file);
            Assert.True(outcome.Code == 0, outcome.Error);
        });
    }

    [TheoryWithHistory]
    [InlineData("a4c8fc2d")]
    public async Task Samples_compile_and_projects_from_the_templates_pass_their_tests(string release)
    {
        var (source, projects) = (await Export(release), Path.Combine(_folder, "projects"));
        await Dotnet("pack", Path.Combine(source, "src/AkkaPaxos.Templates"), "--output", "feed");
        await DotnetNew("install", Assert.Single(Directory.GetFiles(Path.Combine(_folder, "feed"))));
        foreach (var (index, template) in Templates.Index())
            await DotnetNew([.. template.Split(' '), "--output", Path.Combine(projects, $"Generated{index}")]);

        // A sample gets its target framework and package versions from the checkout.
        var samples = Path.Combine(projects, "samples");
        Directory.Move(Path.Combine(source, "samples"), samples);
        foreach (var name in (string[])["Directory.Build.props", "Directory.Packages.props"])
            await File.WriteAllTextAsync(Path.Combine(samples, name),
                $"<Project><Import Project=\"{Repository.PathOf(name)}\" /></Project>");

        var files = Directory.GetFiles(projects, "*.csproj", SearchOption.AllDirectories);
        foreach (var file in files) await File.WriteAllTextAsync(file, Retarget(await File.ReadAllTextAsync(file)));
        await File.WriteAllTextAsync(Path.Combine(_folder, "All.slnx"),
            $"<Solution>{string.Concat(files.Select(file => $"<Project Path=\"{file}\" />"))}</Solution>");

        var configuration = new DirectoryInfo(AppContext.BaseDirectory).Parent!.Name;
        // The libraries were built with these tests, and other tests may be using them.
        await Dotnet("build", "All.slnx", "-c", configuration, "-p:BuildProjectReferences=false",
            "-p:ShouldUnsetParentConfigurationAndPlatform=false");
        await Assert.AllAsync(files.Where(file => File.ReadAllText(file).Contains("Microsoft.NET.Test.Sdk")), async tests =>
            Assert.Contains("Passed!", await Dotnet("test", tests, "-c", configuration, "--no-build")));
    }

    /// <summary>Takes the documented steps for a project: the current target framework, and the current libraries.</summary>
    private static string Retarget(string project)
    {
        var libraries = Repository.PathOf("src");
        project = Regex.Replace(project, @"(?<=<TargetFramework>)[^<]+", $"net{Environment.Version.Major}.0");
        project = Regex.Replace(project, @"\.\.[/\\]\.\.[/\\]src", _ => libraries);
        return Regex.Replace(project, @"<PackageReference Include=""(AkkaPaxos[\w.]*)""[^>]*>",
            package => $"<ProjectReference Include=\"{libraries}/{package.Groups[1]}/{package.Groups[1]}.csproj\" />");
    }

    private async Task<string> Export(string release)
    {
        var source = Directory.CreateDirectory(Path.Combine(_folder, "source")).FullName;
        await Releases.Export(release, source);
        return source;
    }

    // The templates stay out of the user's own list.
    private Task<string> DotnetNew(params string[] arguments) =>
        Dotnet(["new", .. arguments, "--debug:custom-hive", Path.Combine(_folder, "templates")]);

    private async Task<string> Dotnet(params string[] arguments)
    {
        var (code, output) = await Programs.Run(_folder, ["dotnet", .. arguments]);
        Assert.True(code == 0, $"dotnet {string.Join(' ', arguments)}\n{output}");
        return output;
    }
}
