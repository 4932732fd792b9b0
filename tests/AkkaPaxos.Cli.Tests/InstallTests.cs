using System.Net.Http.Json;
using System.Reflection.PortableExecutable;
using System.Runtime.InteropServices;
using System.Text.Json.Nodes;
using System.Xml.Linq;

namespace AkkaPaxos.Cli.Tests;

/// <summary>
/// Does what README.md and the packages' readmes say, in a folder outside the checkout, with an empty package cache.
/// </summary>
[Trait("Cost", "full"), Trait("Area", "install")]
public sealed class InstallTests : IDisposable
{
    private const string Milestone = "Milestone(From=2, Slot=1)";

    private readonly string _folder = Directory.CreateTempSubdirectory("a user ").FullName;

    /// <inheritdoc/>
    public void Dispose() => TestLogs.KeepAndDelete(_folder);

    [Fact]
    public async Task The_front_page_launches_a_cluster_and_shows_a_scout_and_a_commander()
    {
        var lines = FrontPageCommands("Launch a cluster");
        await WhileRunning([.. lines[0], "--directory", _folder], "transport: ", async stack =>
        {
            Assert.Equal("transport: Akka remoting; journal: Akka.Persistence.Sql on SQLite", stack);
            Assert.Matches(@"(?s)OK\n.*Scout.*Prepare\(.*Adopted\(.*Commander.*Accept\(", await RunAll(lines[1..]));
        });
    }

    [Fact]
    public async Task The_front_page_runs_scenario_tests_and_a_new_role()
    {
        Assert.Contains("Passed:     4", await RunAll(FrontPageCommands("Test with scenarios")));
        Assert.Contains(Milestone, await RunAll(FrontPageCommands("Extend it with a role"))); // installs a second time
        var version = (await Run(".dotnet/tools/akkapaxos", "--version")).Split('+')[0];
        Assert.Contains($"Version=\"{version}\"", await File.ReadAllTextAsync(Path.Combine(_folder, "MyTests/MyTests.csproj")));

        await RunAll([[Repository.PathOf("scripts/install"), "--remove"]]);

        Assert.False(File.Exists(Path.Combine(_folder, ".dotnet/tools/akkapaxos")));
        Assert.DoesNotContain("akkapaxos [", await Run("dotnet", "nuget", "list", "source"));
        Assert.DoesNotContain("AkkaPaxos.Templates", await Run("dotnet", "new", "uninstall"));
    }

    [Fact]
    public async Task What_the_readmes_say_works()
    {
        var packages = await Packages();
        await Run("dotnet", "tool", "install", "--tool-path", "tools", "AkkaPaxos.Cli", "--prerelease");
        var version = (await Run("tools/akkapaxos", "--version")).Split('+')[0];
        Assert.True(File.Exists(Path.Combine(packages, $"AkkaPaxos.Cli.{version}.nupkg")));
        Assert.True(IsPrecompiled("tools"));
        Assert.Contains("\"rollForward\": \"Major\"", await File.ReadAllTextAsync(Assert.Single(
            Directory.GetFiles(Path.Combine(_folder, "tools"), "AkkaPaxos.Cli.runtimeconfig.json", SearchOption.AllDirectories))));

        await NewProject("web", "my-app", "AkkaPaxos.Hosting --prerelease");
        await Example("src/AkkaPaxos.Hosting/README.md", "my-app/Program.cs");
        await Run("dotnet", "build", "my-app", "-o", "built");
        await ServesThoughOneIsKilled("built/my-app.dll", () => "");

        await NewProject("xunit", "my-tests", "AkkaPaxos.TestKit --prerelease", "Akka.TestKit.Xunit2");
        await Example("docs/testing/unit-tests.md", "my-tests/CommanderTests.cs");
        await Example("src/AkkaPaxos.TestKit/README.md", "my-tests/CounterTests.cs", index: 1);
        var counter = await Code("src/AkkaPaxos/README.md");
        await File.WriteAllTextAsync(Path.Combine(_folder, "my-tests/Counter.cs"),
            $"using AkkaPaxos.StateMachine;\n{counter[counter.IndexOf("/// <summary>", StringComparison.Ordinal)..]}");
        Assert.Contains("Passed:     3", await Run("dotnet", "test", "my-tests"));
    }

    [Fact]
    public async Task Other_platforms_and_musl_get_the_portable_tool()
    {
        var packages = await Packages();
        await Run("dotnet", "tool", "install", "--tool-path", "tools", "AkkaPaxos.Cli", "--prerelease");
        var listed = Directory.GetFiles(Path.Combine(_folder, "tools"), "DotnetToolSettings.xml", SearchOption.AllDirectories)
            .SelectMany(file => XElement.Load(file).Descendants("RuntimeIdentifierPackage"))
            .Select(package => $"{package.Attribute("RuntimeIdentifier")!.Value} {package.Attribute("Id")!.Value}");
        var cpu = $"{RuntimeInformation.OSArchitecture}".ToLowerInvariant();
        Assert.Equal([$"linux-{cpu} AkkaPaxos.Cli.linux-{cpu}", $"linux-musl-{cpu} AkkaPaxos.Cli.any", "any AkkaPaxos.Cli.any"], listed);

        // A feed that was packed on another platform.
        await Run("dotnet", "pack", Repository.PathOf("scripts/packing/Tool.proj"), "-p:Runtimes=osx-arm64", "-o", "feed");
        var portable = Assert.Single(Directory.GetFiles(packages, "AkkaPaxos.Cli.any.*"));
        File.Copy(portable, Path.Combine(_folder, "feed", Path.GetFileName(portable)));
        await Run("dotnet", "tool", "install", "--tool-path", "portable", "AkkaPaxos.Cli", "--prerelease", "--source", "feed");
        Assert.False(IsPrecompiled("portable"));
        Assert.Contains("no violation", await Run("portable/akkapaxos", "simulate", "--runs", "1"));
    }

    [Fact]
    public async Task Projects_made_from_the_templates_run()
    {
        var packages = await Packages();
        await Run("dotnet", "new", "install", Assert.Single(Directory.GetFiles(packages, "AkkaPaxos.Templates.*.nupkg")));
        await File.WriteAllTextAsync(Path.Combine(_folder, "Directory.Packages.props"),
            "<Project><PropertyGroup><ManagePackageVersionsCentrally>true</ManagePackageVersionsCentrally></PropertyGroup></Project>");
        await Run("dotnet", "new", "akkapaxos-service", "--output", "Shop.Orders");
        Assert.Contains("\"../data/Shop.Orders/node-1\"",
            await File.ReadAllTextAsync(Path.Combine(_folder, "Shop.Orders/Properties/launchSettings.json")));
        await Run("dotnet", "new", "akkapaxos-tests", "--output", "Shop.Orders.Tests");
        await Run("dotnet", "build", "Shop.Orders", "-o", "built");
        await ServesThoughOneIsKilled("built/Shop.Orders.dll", () => $"seats/{Guid.NewGuid()}/reserve?who=ann");
        Assert.Contains("Passed:     2", await Run("dotnet", "test", "Shop.Orders.Tests"));

        // The analyzer reaches a project that references only AkkaPaxos.AspNetCore.
        var seats = Path.Combine(_folder, "Shop.Orders/Seats.cs");
        await File.WriteAllTextAsync(seats, (await File.ReadAllTextAsync(seats)).Replace("context.Time", "DateTimeOffset.UtcNow"));
        Assert.Contains("warning PAXOS001", await Run("dotnet", "build", "Shop.Orders", "-o", "built"));

        // So does the refusal of trimming.
        foreach (var property in (string[])["PublishTrimmed", "PublishAot"])
        {
            var (code, output) = await Programs.Run(_folder, ["dotnet", "build", "Shop.Orders", "--no-restore", $"-p:{property}=true"]);
            Assert.True(code != 0 && output.Contains("error PAXOS900: AkkaPaxos does not support trimming"), output);
        }
    }

    [Fact]
    public async Task A_new_role_is_simulated_drawn_played_and_run_on_three_nodes_by_the_manual()
    {
        var packages = await Packages();
        await Run("dotnet", "tool", "install", "--tool-path", "tools", "AkkaPaxos.Cli", "--prerelease");
        await Run("dotnet", "new", "install", Assert.Single(Directory.GetFiles(packages, "AkkaPaxos.Templates.*.nupkg")));
        var manual = await File.ReadAllLinesAsync(Repository.PathOf("docs/extending/experiments.md"));
        await Run(Line("dotnet new akkapaxos-experiment"));
        await Run(InProject(Line("dotnet build")));

        var check = await Run(InProject(Line("akkapaxos experiment MyIdea.conf --check")));
        Assert.Contains("MyIdea, 3/4/5 nodes, seeds 1 to 20: no violation", check);
        Assert.Matches(@"mutant announces-too-early, .+ violates X1", check);
        Assert.Contains(Milestone, await Run(InProject(Line("akkapaxos experiment MyIdea.conf --draw"))));
        await WhileRunning(InProject([.. Line("akkapaxos experiment MyIdea.conf --play"), "--port", "0"]), "http://", async line =>
        {
            using var http = new HttpClient { BaseAddress = new Uri(line.Split(' ')[0]) };
            var text = await File.ReadAllTextAsync(Path.Combine(_folder, "MyIdea/MyIdea.scenario"));
            using var answer = await http.PostAsJsonAsync("run", new { text });
            Assert.Contains(Milestone, await answer.EnsureSuccessStatusCode().Content.ReadAsStringAsync());
        });
        await WhileRunning(InProject(Line("akkapaxos experiment MyIdea.conf --cluster")), "export ", async line =>
        {
            Assert.Equal("OK\n", await Run(InProject([.. Line("akkapaxos put"), "--endpoints", line.Split('=')[1]])));
            var log = Path.Combine(_folder, "MyIdea/.run/node1/node.log");
            await Eventually.Holds(async () => (await File.ReadAllTextAsync(log)).Contains("node 3 has reached slot"));
        });
        Assert.Contains("Passed:     5", await Run(InProject(Line("dotnet test"))));

        foreach (var role in (string[])["replica", "leader", "acceptor"])
        {
            await Run("tools/akkapaxos", "experiment", "--new", $"my-{role}", "--role", role);
            Assert.Contains("Passed:     5", await Run("dotnet", "test", $"My{char.ToUpperInvariant(role[0])}{role[1..]}/tests"));
        }

        string[] Line(string start) =>
            manual.First(line => line.StartsWith(start, StringComparison.Ordinal)).Split('#')[0].Trim().Split(' ');
    }

    [Fact]
    public async Task The_five_roles_of_the_paper_pass_their_tests_and_the_exercise_passes_in_stages()
    {
        var packages = await Packages();
        await Run("dotnet", "tool", "install", "--tool-path", "tools", "AkkaPaxos.Cli", "--prerelease");
        await Run("dotnet", "new", "install", Assert.Single(Directory.GetFiles(packages, "AkkaPaxos.Templates.*.nupkg")));
        await Run("tools/akkapaxos", "experiment", "--new", "my-idea", "--role", "all");
        Assert.Contains("Passed!", await Run("dotnet", "test", "MyIdea/tests"));
        Assert.Contains("P2a(PValue=2:1.1:X)", await Run("tools/akkapaxos", "experiment", "MyIdea/MyIdea.conf", "--draw"));

        await Run("dotnet", "new", "akkapaxos-experiment", "--exercise", "--name", "MyIdea", "--output", "exercise");
        foreach (var (index, role) in ((string[])["Acceptor", "Commander", "Scout", "Leader", "Replica"]).Index())
        {
            var file = Path.Combine(_folder, $"exercise/{role}.cs");
            Assert.Contains($"NotImplementedException(\"stage {index + 1}\")", await File.ReadAllTextAsync(file));
            await File.WriteAllTextAsync(file, await File.ReadAllTextAsync(Path.Combine(_folder, $"MyIdea/{role}.cs")));
            Assert.Contains("Passed!", await Run("dotnet", "test", "exercise/tests", "--filter", $"Stage{index + 1}"));
        }
    }

    private bool IsPrecompiled(string toolPath)
    {
        var library = Assert.Single(Directory.GetFiles(Path.Combine(_folder, toolPath), "AkkaPaxos.dll", SearchOption.AllDirectories));
        using var reader = new PEReader(File.OpenRead(library));
        return reader.PEHeaders.CorHeader!.ManagedNativeHeaderDirectory.Size > 0;
    }

    /// <summary>A command line that runs in the experiment's directory, with the installed tool on the path.</summary>
    private static string[] InProject(string[] line) => ["/bin/sh", "-c", "PATH=$PWD/tools:$PATH; cd MyIdea && exec \"$@\"", "sh", .. line];

    /// <summary>The commands in a section of README.md. The user's folder takes the place of the checkout's parent.</summary>
    private string[][] FrontPageCommands(string heading)
    {
        var block = File.ReadAllText(Repository.PathOf("README.md")).Split($"## {heading}\n")[1].Split("```sh\n")[1].Split("\n```")[0];
        return [.. block.Split('\n').Select(line => line.Split('#')[0].Trim().Split(' ').Select(Locate).ToArray())];

        string Locate(string word) => word.StartsWith("../", StringComparison.Ordinal) ? Path.Combine(_folder, word[3..])
            : word.Contains('/') ? Repository.PathOf(word) : word;
    }

    /// <summary>Runs commands in turn. The checkout's scripts keep its package cache, because they build it.</summary>
    private async Task<string> RunAll(string[][] lines)
    {
        var cache = (await RunWith([], ["dotnet", "nuget", "locals", "global-packages", "--list"])).Split(": ")[^1].Trim();
        var output = "";
        foreach (var line in lines)
            output += await (line[0] == "dotnet" ? Run(line) : RunWith([("NUGET_PACKAGES", cache), ("DOTNET_CLI_HOME", _folder)], line));
        return output;
    }

    /// <summary>Starts a command, and passes its line that begins with a text to the test.</summary>
    private async Task WhileRunning(string[] line, string start, Func<string, Task> test)
    {
        using var process = Programs.Start(_folder, line);
        process.Timeout = TimeSpan.FromMinutes(3);
        await test(await process.ReadUntilAsync(printed => printed.StartsWith(start, StringComparison.Ordinal)));
    }

    /// <summary>Makes the packages, and has the user's folder take them.</summary>
    private async Task<string> Packages()
    {
        var packages = (await RunWith([], [Repository.PathOf("scripts/pack")])).Trim();
        await File.WriteAllTextAsync(Path.Combine(_folder, "nuget.config"),
            $"""<configuration><packageSources><add key="akkapaxos" value="{packages}" /></packageSources></configuration>""");
        return packages;
    }

    private async Task ServesThoughOneIsKilled(string program, Func<string> path)
    {
        string[] urls = [.. Ports.Free(3).Select(port => $"http://127.0.0.1:{port}")];
        string[] members = [.. Ports.Free(3).Select((port, i) => $"--AkkaPaxos:Members:{i + 1}=127.0.0.1:{port}")];
        using ChildProcess first = Start(1), second = Start(2), third = Start(3);
        using var http = new HttpClient();
        await Eventually.Holds(async () => await Count(1) > 0);
        var before = await Count(2);
        first.Kill();
        await Eventually.Holds(async () => await Count(3) > before);

        ChildProcess Start(int number) => Programs.StartLogged(Path.Combine(_folder, $"{number}.log"), _folder,
        [
            "dotnet", program, .. members, $"--AkkaPaxos:NodeId={number}", $"--AkkaPaxos:DataDirectory=data/node-{number}",
            $"--urls={urls[number - 1]}", "--AkkaPaxos:Placement:Bootstrap=true",
        ]);

        async Task<long> Count(int service)
        {
            try
            {
                using var answer = await http.PostAsync($"{urls[service - 1]}/{path()}", null);
                var json = JsonNode.Parse(await answer.EnsureSuccessStatusCode().Content.ReadAsStringAsync())!;
                return (long)(json is JsonObject booking ? booking["number"]! : json);
            }
            catch (HttpRequestException)
            {
                return 0; // it is starting
            }
        }
    }

    private async Task NewProject(string template, string name, params string[] packages)
    {
        await Run("dotnet", "new", template, "-o", name, "--no-restore");
        foreach (var package in packages) await Run(["dotnet", "add", name, "package", .. package.Split(' ')]);
    }

    private async Task Example(string page, string file, int index = 0) =>
        await File.WriteAllTextAsync(Path.Combine(_folder, file), await Code(page, index));

    /// <summary>An example on a page.</summary>
    private static async Task<string> Code(string page, int index = 0) =>
        (await File.ReadAllTextAsync(Repository.PathOf(page))).Split("```csharp\n")[index + 1].Split("```")[0];

    /// <summary>Runs a program in the user's folder, with a package cache and templates of the user's own. It must succeed.</summary>
    private Task<string> Run(params string[] line) =>
        RunWith([("NUGET_PACKAGES", Path.Combine(_folder, "cache")), ("DOTNET_CLI_HOME", _folder)], line);

    private async Task<string> RunWith((string, string)[] environment, string[] line)
    {
        var (code, output) = await Programs.Run(_folder, line, [("DOTNET_NOLOGO", "1"), .. environment]);
        Assert.True(code == 0, $"{string.Join(' ', line)}\n{output}");
        return output;
    }
}
