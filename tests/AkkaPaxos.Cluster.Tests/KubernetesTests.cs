using System.Collections.Concurrent;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Http.Json;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using AkkaPaxos.Cli;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>A fact that needs Kubernetes' API server in .build/kubernetes, where .ci/run installs it.</summary>
public sealed class FactWithKubernetesAttribute : FactAttribute
{
    /// <summary>Skips where it is not there.</summary>
    public FactWithKubernetesAttribute()
    {
        if (!File.Exists(Program))
            Skip = "there is no kube-apiserver: micromamba create -p .build/kubernetes -c conda-forge kubernetes-server=1.34.3";
    }

    /// <summary>The program.</summary>
    public static string Program { get; } = Repository.PathOf(".build/kubernetes/bin/kube-apiserver");
}

/// <summary>
/// Kubernetes keeps its state in AkkaPaxos as if it were etcd: ranges in parts, transactions, watches with their progress, leases, and the
/// node that leads is killed.
/// </summary>
[Trait("Cost", "full"), Trait("Area", "etcd")]
public sealed class KubernetesTests : KubernetesProcesses
{
    private const string Maps = "/api/v1/namespaces/default/configmaps";
    private const string Secrets = "/api/v1/namespaces/default/secrets";
    private const int Count = 30;

    [FactWithKubernetes]
    public async Task Its_objects_and_what_is_told_of_them_outlive_the_leader()
    {
        using var cluster = Cluster(3);
        cluster.StartAll();
        var leader = await cluster.WaitForLeader(Patience);
        foreach (var node in cluster.Nodes) await IsHealthy(node);
        using var server = Start(cluster, out var address);
        using var http = Client(address);
        await Until(() => $"it is not ready:\n{File.ReadAllText(LogFile)}", async () => await Get("/readyz") == "ok");
        await Until("it has no namespace", async () => await Get("/api/v1/namespaces/default") is not null);

        var seen = new ConcurrentQueue<string>();
        using var stopped = new CancellationTokenSource();
        var watching = Watch(http, seen, stopped.Token);
        for (var i = 1; i <= Count; i++)
        {
            if (i == Count / 2) LocalCluster.Kill(leader);
            var map = new { metadata = new { name = $"map-{i:00}" }, data = new { value = $"{i}" } };
            await Until($"{map.metadata.name} is not created", async () =>
            {
                using var created = await http.PostAsJsonAsync(Maps, map);
                // an answer may be lost: then it is there
                return created.StatusCode is HttpStatusCode.Created or HttpStatusCode.Conflict;
            });
            if (i % 5 == 0) Assert.Equal(Names(i), await List(http, limit: 0)); // from its cache, which asks how far the watch is
        }

        Assert.Equal(Names(Count), await List(http, limit: 7));
        await Until(() => $"the watch has seen {seen.Count}", () => Task.FromResult(seen.Count == Count));
        Assert.Equal(Names(Count), seen);
        await stopped.CancelAsync();
        await watching;

        async Task<string?> Get(string path)
        {
            try
            {
                using var answer = await http.GetAsync(path);
                return answer.IsSuccessStatusCode ? await answer.Content.ReadAsStringAsync() : null;
            }
            catch (HttpRequestException)
            {
                return null; // it is starting
            }
        }
    }

    /// <summary>The server checks each object of the manifests as if it were created, with every field.</summary>
    [FactWithKubernetes]
    public async Task It_takes_the_manifests_of_a_cluster()
    {
        using var cluster = Cluster(1);
        cluster.StartAll();
        await IsHealthy(await cluster.WaitForLeader(Patience));
        await WithServer(cluster, async http =>
        {
            var objects = (await File.ReadAllTextAsync(Repository.PathOf("deploy/kubernetes.yaml"))).Split("\n---\n");
            Assert.Equal(5, objects.Length);
            foreach (var text in objects)
            {
                var kinds = text.Contains("\nkind: Service\n", StringComparison.Ordinal) ? "/api/v1/namespaces/default/services"
                    : text.Contains("\nkind: StatefulSet\n", StringComparison.Ordinal) ? "/apis/apps/v1/namespaces/default/statefulsets"
                    : text.Contains("\nkind: NetworkPolicy\n", StringComparison.Ordinal)
                        ? "/apis/networking.k8s.io/v1/namespaces/default/networkpolicies"
                    : "/apis/policy/v1/namespaces/default/poddisruptionbudgets";
                using var content = new StringContent(text, new MediaTypeHeaderValue("application/yaml"));
                using var taken = await http.PostAsync($"{kinds}?dryRun=All&fieldValidation=Strict", content);
                Assert.True(taken.StatusCode == HttpStatusCode.Created, await taken.Content.ReadAsStringAsync());
            }
        });
    }

    /// <summary>The server fills its cache with pages of 10,000 keys, and never asks for fewer.</summary>
    [FactWithKubernetes]
    public async Task It_restarts_on_200_MiB_of_Secrets_and_lists_them()
    {
        const int count = 210;
        using var cluster = Cluster(1);
        cluster.StartAll();
        await IsHealthy(await cluster.WaitForLeader(Patience));
        var data = new { release = Convert.ToBase64String(RandomNumberGenerator.GetBytes(1_000_000)) };
        await WithServer(cluster, async http =>
        {
            for (var i = 0; i < count; i++)
                await Until($"Secret {i} is not created", async () =>
                {
                    using var created = await http.PostAsJsonAsync(Secrets, new { metadata = new { name = $"release-{i}" }, data });
                    return created.StatusCode is HttpStatusCode.Created or HttpStatusCode.Conflict;
                });
        });
        await WithServer(cluster, async http =>
        {
            http.DefaultRequestHeaders.Accept.ParseAdd("application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1");
            foreach (var limit in (int[])[0, 500])
                Assert.Equal(count, JsonNode.Parse(await http.GetStringAsync($"{Secrets}?limit={limit}"))!["items"]!.AsArray().Count);
        });
        await WithServer(cluster, async http => // without its cache it sends a range without a limit
        {
            http.DefaultRequestHeaders.Accept.ParseAdd("application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1");
            Assert.Equal(count, JsonNode.Parse(await http.GetStringAsync(Secrets))!["items"]!.AsArray().Count);
        }, "--watch-cache=false");
    }

    /// <summary>Other preflight checks fail on a machine that is no Kubernetes node, so only the one of etcd is looked at.</summary>
    [FactWithKubernetes]
    public async Task Kubeadm_accepts_the_default_version_and_refuses_an_old_one()
    {
        Assert.DoesNotContain("ExternalEtcdVersion", await Preflight());
        Assert.Contains("ExternalEtcdVersion", await Preflight("akkapaxos.gateway.etcd-version=3.4.31"));
    }

    private async Task<string> Preflight(params string[] settings)
    {
        using var cluster = Cluster(1, settings);
        cluster.StartAll();
        var node = await cluster.WaitForLeader(Patience);
        await IsHealthy(node);
        var config = Path.Combine(Folder, "kubeadm.yaml");
        await File.WriteAllTextAsync(config, $$"""
            apiVersion: kubeadm.k8s.io/v1beta4
            kind: InitConfiguration
            localAPIEndpoint: { advertiseAddress: 192.0.2.1 }
            nodeRegistration: { criSocket: "unix://{{Folder}}/none.sock" }
            ---
            apiVersion: kubeadm.k8s.io/v1beta4
            kind: ClusterConfiguration
            kubernetesVersion: v1.34.3
            etcd: { external: { endpoints: ["http://{{node.Endpoint}}"] } }
            """);
        var (_, output) = await Programs.Run(Folder,
            [Repository.PathOf(".build/kubernetes/bin/kubeadm"), "init", "phase", "preflight", "--dry-run", "--config", config],
            ("KUBEADM_INIT_DRYRUN_DIR", Folder));
        Assert.Contains("pre-flight checks", output);
        return output;
    }

    private static IEnumerable<string> Names(int count) => Enumerable.Range(1, count).Select(i => $"map-{i:00}");

    private static async Task<List<string>> List(HttpClient http, int limit)
    {
        var (names, next) = (new List<string>(), "");
        do
        {
            var part = JsonNode.Parse(await http.GetStringAsync($"{Maps}?limit={limit}&continue={Uri.EscapeDataString(next)}"))!;
            names.AddRange(part["items"]!.AsArray().Select(Name).Where(n => n.StartsWith("map-", StringComparison.Ordinal)));
            next = (string?)part["metadata"]!["continue"] ?? "";
        }
        while (next != "");
        return names;
    }

    private static async Task Watch(HttpClient http, ConcurrentQueue<string> seen, CancellationToken stop)
    {
        try
        {
            while (true) // the server may end it, and tells all there is in the next one
            {
                using var lines = new StreamReader(await http.GetStreamAsync($"{Maps}?watch=1", stop));
                while (await lines.ReadLineAsync(stop) is { } line)
                {
                    var change = JsonNode.Parse(line)!;
                    if ((string?)change["type"] == "ADDED" && Name(change["object"]) is var name
                        && name.StartsWith("map-", StringComparison.Ordinal) && !seen.Contains(name)) seen.Enqueue(name);
                }
            }
        }
        catch (OperationCanceledException)
        {
            // It has seen enough.
        }
    }

    private static string Name(JsonNode? item) => (string)item!["metadata"]!["name"]!;
}
