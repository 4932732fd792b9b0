namespace AkkaPaxos.Hosting.Tests.Guest;

/// <summary>Builds the projects of tests/guests from the packages, and runs them with the real SDK tools and Aspire.</summary>
[Trait("Cost", "full"), Trait("Area", "guests")]
public sealed class ToolTests(ToolTests.Workspace workspace) : IClassFixture<ToolTests.Workspace>
{
    public sealed class Workspace : IAsyncLifetime
    {
        public string Folder { get; } = Directory.CreateTempSubdirectory("akkapaxos-").FullName;

        public async Task InitializeAsync()
        {
            var (code, packages) = await Programs.Run(Folder, [Repository.PathOf("scripts/pack")]);
            Assert.True(code == 0, packages);
            await File.WriteAllTextAsync(Path.Combine(Folder, "nuget.config"),
                $"""<configuration><packageSources><add key="akkapaxos" value="{packages.Trim()}" /></packageSources></configuration>""");
            await Run("cp", "-r", Repository.PathOf("tests/guests") + "/.", ".");
        }

        public Task<(int Code, string Output)> TryRun(params string[] line) =>
            Programs.Run(Folder, line, ("NUGET_PACKAGES", Path.Combine(Folder, "cache")), ("MSBUILDDISABLENODEREUSE", "1"));

        public async Task<string> Run(params string[] line)
        {
            var (code, output) = await TryRun(line);
            Assert.True(code == 0, $"{string.Join(' ', line)}\n{output}");
            return output;
        }

        public Task DisposeAsync() => Task.Run(() => Directory.Delete(Folder, recursive: true));
    }

    [FactOnLinux]
    public async Task A_build_generates_the_OpenAPI_document_without_a_node_id_or_a_data_directory()
    {
        await workspace.Run("dotnet", "build", "Api");
        Assert.Contains("/count", await File.ReadAllTextAsync(Path.Combine(workspace.Folder, "Api/obj/Api.json")));
        Assert.Empty(Directory.GetFiles(Path.Combine(workspace.Folder, "Api"), "node.*", SearchOption.AllDirectories));
    }

    // The ports are fixed, so it gets a loopback of its own. With only dotnet on the path, Aspire looks for no container engine.
    [FactAsRoot]
    public async Task Aspire_runs_a_service_that_sets_its_own_ports_and_gives_clients_all_instances()
    {
        await workspace.Run("dotnet", "build", "Api"); // Aspire builds it again, but then has no network
        await workspace.Run("dotnet", "build", "AppHost");
        var output = await workspace.Run("unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", "bash", "-ec", """
            ip link set lo up
            mkdir home
            root=$(dirname "$(readlink -f "$(command -v dotnet)")")
            env -i PATH="$root" DOTNET_ROOT="$root" HOME="$PWD/home" TMPDIR="$PWD/home" NUGET_PACKAGES="$NUGET_PACKAGES" \
              DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_GENERATE_ASPNET_CERTIFICATE=false ASPIRE_VERSION_CHECK_DISABLED=true \
              RestoreSources="$NUGET_PACKAGES" OpenApiGenerateDocumentsOnBuild=false \
              ASPIRE_ALLOW_UNSECURED_TRANSPORT=true dotnet AppHost/bin/Debug/net11.0/AppHost.dll
            exit
            """);
        Assert.Matches("(?s)count 1\n.*count 2\n.*count 3\n", output);
    }

    [FactOnLinux]
    public async Task FSharp_records_survive_a_restart_and_a_union_is_refused()
    {
        await workspace.Run("dotnet", "build", "FSharp", "-o", "fsharp-out");
        string[] app = ["dotnet", "fsharp-out/App.dll", "--AkkaPaxos:DataDirectory=fsharp-data", "--AkkaPaxos:Placement:Bootstrap=true"];
        Assert.Contains("was stored: False", await workspace.Run(app));
        var output = await workspace.Run(app);
        Assert.Contains("was stored: True", output);
        Assert.Contains("$.Place.Aisle: Boolean", output);
        Assert.DoesNotContain("Paid@", output);
        Assert.Contains("App+Payment in App+Bill cannot be replicated", output);
    }

    [FactOnLinux]
    public async Task A_file_based_app_builds_after_following_the_error()
    {
        const string App = "#:package AkkaPaxos.Hosting@*-*\nConsole.WriteLine();\n", Line = "#:property PublishAot=false";
        var file = Path.Combine(workspace.Folder, "app.cs");
        await File.WriteAllTextAsync(file, App);
        Assert.Matches($"PAXOS900.*{Line}", (await workspace.TryRun("dotnet", "build", file)).Output);
        await File.WriteAllTextAsync(file, $"{Line}\n{App}");
        await workspace.Run("dotnet", "build", file, "-o", "app-out");
    }
}
