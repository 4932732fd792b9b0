using System.Diagnostics;
using System.Net.Http.Json;
using System.Text.Json.Nodes;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>The builds for Windows under Wine, and the build for arm64 under QEMU.</summary>
[Trait("Cost", "full"), Trait("Area", "platforms")]
public sealed class OtherPlatformTests : RealProcesses
{
    private const string Wine = "/usr/lib/wine/wine64", Qemu = "/usr/bin/qemu-aarch64", ArmLibraries = "/usr/aarch64-linux-gnu";
    private const string ArmOpenSsl = ".build/arm64/usr/lib/aarch64-linux-gnu";

    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    [FactWithFiles(Wine)]
    public async Task On_Windows_the_demo_passes_and_the_tutorials_service_survives_kills()
    {
        var prefix = Path.Combine(Folder, "wine");
        using var windows = new OtherPlatform("win-x64", Folder, $"WINEPREFIX={prefix}", "WINEDEBUG=-all", Wine);
        try
        {
            var program = Path.Combine(await windows.Publish("src/AkkaPaxos.Cli"), "AkkaPaxos.Cli.exe");
            Assert.Contains("all checks passed", await windows.Run(program, "demo"));
            var service = Path.Combine(await windows.Publish("samples/Seats"), "Seats.exe");
            windows.WorkingDirectory = Path.Combine(prefix, "drive_c/windows/system32"); // as for a Windows service
            await ServiceSurvivesKills(windows, service, program);
            Assert.True(File.Exists(Path.Combine(prefix, "drive_c/ProgramData/Seats/data/node-1/admin.token")));
        }
        finally
        {
            await Programs.Run(Folder, ["/usr/lib/wine/wineserver", "--kill"], ("WINEPREFIX", prefix));
            await Programs.Run(Folder, ["rm", "-rf", prefix]); // it has a link to the root directory
        }
    }

    private static async Task ServiceSurvivesKills(OtherPlatform windows, string service, string program)
    {
        string[] urls = [.. Ports.Free(3).Select(port => $"http://127.0.0.1:{port}")];
        string[] members = [.. Ports.Free(3).Select((port, i) => $"--AkkaPaxos:Members:{i + 1}=127.0.0.1:{port}")];
        ChildProcess[] nodes = [Start(0), Start(1), Start(2)];
        foreach (var url in urls) await Answers($"{url}/paxos/readyz");
        await Reserve(0, "12A");

        nodes[0].Dispose();
        await Answers($"{urls[1]}/seats");
        await Reserve(1, "12B");
        // The program has to find the admin token by its Windows path.
        await windows.Run(program, "snapshot", "save", "seats.backup", "--endpoints", $"{urls[2]}/paxos", "--command-timeout", "60s");

        foreach (var node in nodes) node.Dispose();
        nodes = [Start(0), Start(1), Start(2)];
        foreach (var url in urls) Assert.Matches("12A.*12B|12B.*12A", await Answers($"{url}/seats"));

        ChildProcess Start(int node) => windows.Start($"seats-{node + 1}",
        [
            service, $"--AkkaPaxos:NodeId={node + 1}", $"--AkkaPaxos:DataDirectory=data/node-{node + 1}", $"--urls={urls[node]}",
            "--AkkaPaxos:CallTimeout=60s", "--AkkaPaxos:Placement:Bootstrap=true", .. members,
        ]);

        async Task Reserve(int node, string seat) =>
            (await Http.PostAsync($"{urls[node]}/seats/{seat}/reserve?who=ann", null)).EnsureSuccessStatusCode();
    }

    [FactWithFiles(Qemu, $"{ArmLibraries}/lib/libstdc++.so.6", $"{ArmOpenSsl}/libssl.so.3")]
    public async Task On_arm64_a_killed_node_restarts_with_all_keys()
    {
        using var arm = new OtherPlatform("linux-arm64", Folder,
            Qemu, "-L", ArmLibraries, "-E", $"LD_LIBRARY_PATH={Repository.PathOf(ArmOpenSsl)}");
        var (program, ports) = (Path.Combine(await arm.Publish("src/AkkaPaxos.Cli"), "AkkaPaxos.Cli"), Ports.Free(2));
        var url = $"http://127.0.0.1:{ports[0]}";
        await File.WriteAllTextAsync(Path.Combine(Folder, "node.conf"), $$"""
            akkapaxos {
              node-id = 1
              members = [{ id = 1, address = "akka.tcp://akkapaxos@127.0.0.1:{{ports[1]}}" }]
              gateway { port = {{ports[0]}}, request-timeout = 60s }
              snapshot.slots = 50
            }
            """);
        var node = arm.Start("node", program, "node", "--config", "node.conf");
        await Answers($"{url}/readyz");
        string[] keys = [.. Enumerable.Range(0, 120).Select(i => Convert.ToBase64String([(byte)i, 1]))];
        foreach (var key in keys) (await Http.PostAsJsonAsync($"{url}/v3/kv/put", new { key, value = key })).EnsureSuccessStatusCode();

        node.Dispose();
        arm.Start("node", program, "node", "--config", "node.conf");
        await Answers($"{url}/readyz");

        using var all = await Http.PostAsJsonAsync($"{url}/v3/kv/range", new { key = "AA==", range_end = "AA==" });
        Assert.Equal(keys, (await all.Content.ReadFromJsonAsync<JsonNode>())!["kvs"]!.AsArray().Select(entry => $"{entry!["value"]}"));
    }

    private static async Task<string> Answers(string url)
    {
        for (var waited = Stopwatch.StartNew(); ; await Task.Delay(250))
        {
            try
            {
                return await Http.GetStringAsync(url);
            }
            catch (HttpRequestException) when (waited.Elapsed < OtherPlatform.Timeout)
            {
                // The node is starting.
            }
        }
    }
}
