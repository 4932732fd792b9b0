using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Http.Json;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>
/// Three nodes as Kubernetes would run them: each with a network, a name and a volume of its own, and with the very arguments and
/// variables of deploy/Dockerfile and deploy/kubernetes.yaml.
/// </summary>
[Trait("Circle", "outer"), Trait("Pair", "neither")]
public sealed partial class PodsTests : RealProcesses
{
    private static readonly HttpClient Http = new();
    private readonly ConcurrentDictionary<int, (string Address, Process Process)> _pods = [];

    [FactWhereNamespacesArePermitted]
    public async Task They_are_rolled_under_load_and_one_comes_back_at_another_address()
    {
        using var network = new NetworkNamespaces(4); // it ends what still runs in it
        using var rolled = new CancellationTokenSource(5 * Patience);
        for (var pod = 1; pod <= 3; pod++) Start(pod, network.Hosts[pod - 1]);
        for (var pod = 1; pod <= 3; pod++) await Ready(pod);
        var acknowledged = new ConcurrentQueue<string>();
        var load = Task.Run(() => Write(acknowledged, rolled.Token));
        for (var pod = 3; pod >= 1; pod--)
        {
            using var old = _pods[pod].Process;
            await Programs.Run(Folder, ["kill", "-TERM", $"{old.Id}"]);
            await old.WaitForExitAsync().WaitAsync(Patience);
            Assert.Equal(0, old.ExitCode);
            var before = acknowledged.Count;
            await Until($"nothing is written without pod {pod}", () => Task.FromResult(acknowledged.Count > before + 10));
            Start(pod, network.Hosts[pod == 3 ? 3 : pod - 1]);
            await Ready(pod);
        }
        await rolled.CancelAsync();
        await load;
        for (var pod = 1; pod <= 3; pod++)
        {
            using var all = await Http.PostAsJsonAsync(Url(pod, "/v3/kv/range"), new { key = "AA==", range_end = "AA==" });
            var there = (await all.Content.ReadFromJsonAsync<JsonNode>())!["kvs"]!.AsArray();
            Assert.Empty(acknowledged.Except(there.Select(k => $"{k!["key"]}")));
        }
    }

    private string Url(int pod, string path) => $"http://{_pods[pod].Address}:2379{path}";

    private Task Ready(int pod) => Until(() => $"pod {pod} is not ready: {File.ReadAllText($"{Folder}/{pod}.log")}",
        () => Succeeds(Http.GetAsync(Url(pod, "/readyz"))));

    private async Task Write(ConcurrentQueue<string> acknowledged, CancellationToken until)
    {
        for (var i = 0; !until.IsCancellationRequested; i++)
        {
            var key = Convert.ToBase64String(BitConverter.GetBytes(i));
            if (await Succeeds(Http.PostAsJsonAsync(Url(1 + i % 3, "/v3/kv/put"), new { key }, CancellationToken.None)))
                acknowledged.Enqueue(key);
        }
    }

    private static async Task<bool> Succeeds(Task<HttpResponseMessage> request)
    {
        try
        {
            using var response = await request;
            return response.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false; // the pod is not there
        }
    }

    private void Start(int pod, Cli.LocalHost host)
    {
        var image = File.ReadAllText(Repository.PathOf("deploy/Dockerfile"));
        var manifest = File.ReadAllText(Repository.PathOf("deploy/kubernetes.yaml"));
        Directory.CreateDirectory($"{Folder}/{pod}/akkapaxos");
        File.WriteAllText($"{Folder}/nsswitch.conf", "hosts: files\n");
        File.WriteAllLines($"{Folder}/hosts", _pods.Keys.Union([pod])
            .Select(p => $"{(p == pod ? host.Address : _pods[p].Address)} akkapaxos-{p}.akkapaxos"));
        string[] line =
        [
            .. host.CommandPrefix, "unshare", "--mount", "sh", "-c",
            $"mount --bind {Folder}/hosts /etc/hosts && mount --bind {Folder}/nsswitch.conf /etc/nsswitch.conf "
                + $"&& mount --bind {Folder}/{pod} /var/lib && exec \"$@\" >> {Folder}/{pod}.log 2>&1",
            "sh", "dotnet",
            Path.Combine(Environment.GetEnvironmentVariable("AKKAPAXOS_PROGRAM") ?? AppContext.BaseDirectory, "AkkaPaxos.Cli.dll"),
            .. JsonSerializer.Deserialize<string[]>(image.Split("\nCMD ")[1])!,
        ];
        var start = new ProcessStartInfo(line[0], line[1..]) { Environment = { ["AKKAPAXOS__NODE_ID"] = $"{pod}" } };
        foreach (var variable in ImageVariable().Matches(image).Concat(PodVariable().Matches(manifest)))
            start.Environment[variable.Groups[1].Value] = variable.Groups[2].Value.ReplaceLineEndings(" ");
        _pods[pod] = (host.Address, Process.Start(start)!);
    }

    [GeneratedRegex(@"(?m)^ENV (\w+)=(.*)$")]
    private static partial Regex ImageVariable();

    // A value is the rest of its line, or a list on the lines below.
    [GeneratedRegex(@"- name: (AKKAPAXOS__\w+)\s+value: (?:>-\s+)?(\[[^\]]*\]|.*)")]
    private static partial Regex PodVariable();
}
