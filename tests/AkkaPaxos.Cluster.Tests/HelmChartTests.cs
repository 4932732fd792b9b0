using System.Net;
using System.Net.Http.Headers;
using System.Text.Json.Nodes;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>A fact that needs Helm, Kubernetes' API server and network namespaces.</summary>
internal sealed class FactWithHelmAttribute : FactAttribute
{
    public FactWithHelmAttribute() => Skip = File.Exists(Program)
        ? new FactWithKubernetesAttribute().Skip ?? new FactWhereNamespacesArePermittedAttribute().Skip
        : "there is no helm: micromamba create -p .build/helm -c conda-forge kubernetes-helm";

    public static string Program { get; } = Repository.PathOf(".build/helm/bin/helm");
}

/// <summary>Installs the charts of deploy/helm on a real API server, and runs their pods and Jobs as <see cref="ChartPods"/>.</summary>
[Collection(Alone.Name)]
[Trait("Cost", "full"), Trait("Area", "image")]
public sealed class HelmChartTests : KubernetesProcesses
{
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    private static readonly string BankFolder = Repository.PathOf("samples/Bank/bin/Release/net11.0");
    private static readonly string[] Bank = ["env", $"DOTNET_CONTENTROOT={BankFolder}", "dotnet", $"{BankFolder}/Bank.dll"];

    // A chart cannot use files outside its directory.
    [Theory]
    [InlineData("resize.sh")]
    [InlineData("templates/_job.tpl")]
    [InlineData("templates/_resize.tpl")]
    [InlineData("templates/_rollout.tpl")]
    public void Shared_file_is_equal_in_both_charts(string file) => Assert.Equal(
        File.ReadAllText(Repository.PathOf("deploy/helm/service", file)), File.ReadAllText(Repository.PathOf("deploy/helm/store", file)));

    [FactWithHelm]
    public Task Store_serves_and_refuses_an_unconfirmed_change_of_replicas() => WithApi(async api =>
    {
        using (var pods = new ChartPods(Folder, await Deploy(api, "store", "replicas=3")))
        {
            for (var pod = 1; pod <= 3; pod++) pods.Start(pod, "akkapaxos");
            for (var pod = 1; pod <= 3; pod++) await Passes(pods, pod, "readinessProbe");
            await Succeeds(pods.Exec(1, "node", "akkapaxos", "put", "greeting", "hello"));
            Assert.Contains("hello", await Succeeds(pods.Exec(3, "node", "akkapaxos", "get", "greeting")));
        }
        Assert.Contains("set membersChanged=3-to-1", (await Upgrade("store", "replicas=1")).Output);
        await Deploy(api, "store", "replicas=4,membersChanged=3-to-4");
        Assert.Contains("set membersChanged=4-to-3", (await Upgrade("store", "replicas=3,membersChanged=3-to-4")).Output);
    });

    [FactWithHelm]
    public Task Service_runs_no_Job_on_a_restart_or_a_reinstall_over_kept_volumes() => WithApi(async api =>
    {
        Assert.Equal(["service-init", "service-rollback"], JobsOf(await Deploy(api, "service", "replicas=4")).Keys);
        Assert.Equal(["service-rollback"], JobsOf(await Deploy(api, "service", "replicas=4,image=next")).Keys);
        var larger = await Deploy(api, "service", "replicas=4,storage.size=9Gi,podAnnotations.a=b,serviceAccount.name=own,"
            + "envFrom[0].secretRef.name=keys,affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution[0].topologyKey=rack");
        Assert.All((string[])["data-service-3", "9Gi"], text => Assert.Contains(text, $"{JobsOf(larger)["service-resize-3"]}"));
        Assert.All((string[])["8Gi", "\"a\": \"b\"", "\"own\"", "\"keys\"", "\"rack\"", "preStop"],
            text => Assert.Contains(text, $"{larger["StatefulSet"].Single()}"));
        for (var pod = 0; pod < 4; pod++)
            await Apply(api, $$"""
                apiVersion: v1
                kind: PersistentVolumeClaim
                metadata:
                  name: data-service-{{pod}}
                spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 8Gi } } }
                """);
        Assert.Contains("a restore needs new volumes", (await Upgrade("service", "backup.claim=files,restore.file=a")).Output);
        await Succeeds(Helm("uninstall", "service"));
        Assert.Contains("4 volumes were kept", (await Upgrade("service", "replicas=3")).Output);
        Assert.Equal(["service-rollback"], JobsOf(await Deploy(api, "service", "replicas=4")).Keys);
    });

    [FactWithHelm]
    public Task Service_gets_a_memory_limit_unless_it_may_have_data_that_needs_more() => WithApi(async api =>
    {
        Assert.Equal("1Gi", await LimitAfter("resources.requests.memory=128Mi"));
        Assert.Equal("3Gi", await LimitAfter("resources.requests.memory=3Gi"));
        Assert.Equal("5Gi", await LimitAfter("resources.limits.memory=5Gi"));
        Assert.Null(await LimitAfter("replicas=3"));
        Assert.Contains("no memory limit", await Succeeds(Helm("get", "notes", "service")));
        await Succeeds(Helm("uninstall", "service"));
        Assert.Null(await LimitAfter("backup.claim=files,restore.file=a"));
        Assert.DoesNotContain("limits",
            await Succeeds(Helm("template", Repository.PathOf("deploy/helm/service"), "--set=image=app,admin.image=cli")));

        async Task<string?> LimitAfter(string values)
        {
            var pod = (await Deploy(api, "service", values))["StatefulSet"].Single()["spec"]!["template"]!["spec"]!;
            return (string?)pod["containers"]![0]!["resources"]!["limits"]?["memory"];
        }
    });

    [FactWithHelm]
    public Task Service_is_initialized_drained_and_scaled_out_over_the_drained_volume() => WithApi(async api =>
    {
        var installed = await Deploy(api, "service", "replicas=3");
        var scaleOut = JobsOf(await Deploy(api, "service", "replicas=4"))["service-scale"];
        var scaleIn = JobsOf(await Deploy(api, "service", "replicas=3,admin.drainTimeout=90s"))["service-scale"];
        using var pods = new ChartPods(Folder, installed);
        for (var pod = 0; pod < 3; pod++) pods.Start(pod, Bank);
        for (var pod = 0; pod < 3; pod++) await Passes(pods, pod, "livenessProbe");
        Assert.Equal(1, (await pods.Run(scaleIn)).Code); // there is no cluster yet
        Assert.Equal(HttpStatusCode.Forbidden, await StatusOf(HttpMethod.Post, pods.Url(0, "http", "/paxos/placement/init")));
        await Until(() => $"init fails: {pods.Log(0)}", async () => (await pods.Run(JobsOf(installed)["service-init"])).Code == 0);
        for (var pod = 0; pod < 3; pod++) await Passes(pods, pod, "readinessProbe");
        Assert.Equal(HttpStatusCode.OK, await StatusOf(HttpMethod.Post, pods.Url(1, "http", "/accounts/a/deposits?number=1&amount=742")));

        await ScaleOut();
        Assert.Contains("is drained", await Succeeds(pods.Run(scaleIn)));
        await pods.Stop(3);
        await ScaleOut();
        Assert.Contains("742", await Http.GetStringAsync(pods.Url(3, "http", "/accounts/a")));

        // A rollback runs the hook of the revision that it returns to.
        Assert.Contains("is drained", await Succeeds(pods.Run(JobsOf(installed)["service-rollback"])));
        foreach (var pod in (int[])[3, 2, 1]) await pods.Stop(pod);
        await Until(() => "the scale-out does not undo the drain", async () =>
            (await Succeeds(pods.Run(scaleOut))).Contains("warning: once service-3 runs", StringComparison.Ordinal));
        await Succeeds(pods.Run(JobsOf(installed)["service-rollback"]));

        async Task ScaleOut()
        {
            await Succeeds(pods.Run(scaleOut));
            pods.Start(3, Bank);
            await Passes(pods, 3, "readinessProbe");
            await Until(() => $"pod 3 gets no group: {pods.Log(3)}", () => HoldsGroups(pods, 3));
        }
    });

    [FactWithHelm]
    public Task Service_is_backed_up_and_restored_into_new_volumes_of_more_pods() => WithApi(async api =>
    {
        const string Backups = "backup.claim=files,backup.schedule=@daily,backup.suffix=night";
        var installed = await Deploy(api, "service", $"replicas=3,{Backups}");
        using var pods = new ChartPods(Folder, installed);
        for (var pod = 0; pod < 3; pod++) pods.Start(pod, Bank);
        await Until(() => $"init fails: {pods.Log(0)}", async () => (await pods.Run(JobsOf(installed)["service-init"])).Code == 0);
        for (var pod = 0; pod < 3; pod++) await Passes(pods, pod, "readinessProbe");
        Assert.Equal(HttpStatusCode.OK, await StatusOf(HttpMethod.Post, pods.Url(1, "http", "/accounts/a/deposits?number=1&amount=742")));
        await pods.Stop(0);
        await Succeeds(pods.Run(installed["CronJob"].Single()));
        for (var pod = 1; pod < 3; pod++) await pods.Stop(pod);
        for (var pod = 0; pod < 3; pod++) Directory.Delete($"{Folder}/pod-{pod}", recursive: true);
        await Succeeds(Helm("uninstall", "service"));

        var restoring = await Deploy(api, "service", $"replicas=4,{Backups},restore.file=service-night.backup");
        Assert.Equal(0, (int)restoring["StatefulSet"].Single()["spec"]!["replicas"]!);
        for (var pod = 0; pod < 4; pod++)
        {
            Assert.Contains("the restore is not complete", (await Upgrade("service", $"replicas=4,{Backups}")).Output);
            await Succeeds(pods.Run(JobsOf(restoring)[$"service-restore-{pod}"], pod, Bank));
            using var done = new StringContent("""{ "status": { "succeeded": 1 } }""",
                new MediaTypeHeaderValue("application/merge-patch+json"));
            (await api.PatchAsync($"/apis/batch/v1/namespaces/default/jobs/service-restore-{pod}/status", done)).EnsureSuccessStatusCode();
        }
        Assert.DoesNotContain("service-init", JobsOf(await Deploy(api, "service", $"replicas=4,{Backups}")).Keys);
        for (var pod = 0; pod < 4; pod++) pods.Start(pod, Bank);
        for (var pod = 0; pod < 4; pod++) await Passes(pods, pod, "readinessProbe");
        Assert.Contains("742", await Http.GetStringAsync(pods.Url(3, "http", "/accounts/a")));
        Assert.Contains("restored from a backup of cluster", (await pods.Exec(0, "admin", "akkapaxos", "status")).Output);
    });

    private static SortedDictionary<string, JsonNode> JobsOf(ILookup<string, JsonNode> objects) =>
        new(objects["Job"].ToDictionary(job => $"{job["metadata"]!["name"]}"), StringComparer.Ordinal);

    private async Task<bool> HoldsGroups(ChartPods pods, int pod)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, pods.Url(0, "http", "/paxos/placement"));
        request.Headers.Authorization = new("Bearer", await File.ReadAllTextAsync($"{Folder}/pod-0/akkapaxos/data/admin.token"));
        using var response = await Http.SendAsync(request);
        var status = JsonNode.Parse(await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync())!;
        var node = status["nodes"]!.AsArray().SingleOrDefault(n => $"{n!["address"]}".Contains($"-{pod}.", StringComparison.Ordinal));
        return node is not null && $"{node["zone"]}" == $"zone-{pod % 3}" && status["groups"]!.AsArray()
            .SelectMany(group => group!["replicas"]!.AsArray()).Any(replica => $"{replica!["node"]}" == $"{node["id"]}");
    }

    private async Task WithApi(Func<HttpClient, Task> use)
    {
        using var cluster = Cluster(1);
        cluster.StartAll();
        await IsHealthy(await cluster.WaitForLeader(Patience));
        await WithServer(cluster, async api =>
        {
            await WriteKubeconfig(api);
            await use(api);
        });
    }

    // An empty environment keeps a developer's HELM_KUBE* variables from selecting another cluster.
    private Task<(int Code, string Output)> Helm(params string[] arguments) => Programs.Run(Folder,
        ["env", "-i", $"HOME={Folder}", FactWithHelmAttribute.Program, $"--kubeconfig={Folder}/kubeconfig", .. arguments]);

    // No controller would complete a hook's Job, so the tests run it. HelmRepairTests has the controllers.
    private Task<(int Code, string Output)> Upgrade(string chart, string values) => Helm("upgrade", "--install", chart,
        Repository.PathOf($"deploy/helm/{chart}"), "--no-hooks", "--output=json", $"--set=image=app,admin.image=cli,zones=true,{values}");

    /// <summary>Installs or upgrades a chart, and returns its objects and hooks by kind, after strict validation.</summary>
    private async Task<ILookup<string, JsonNode>> Deploy(HttpClient api, string chart, string values)
    {
        var release = JsonNode.Parse((await Succeeds(Upgrade(chart, values))).Split('\n').Single(line => line.StartsWith('{')))!;
        var hooks = release["hooks"]?.AsArray().Select(hook => $"{hook!["manifest"]}") ?? [];
        var manifests = $"{release["manifest"]}".Split("\n---\n").Concat(hooks);
        return (await Task.WhenAll(manifests.Select(yaml => Apply(api, yaml, "&dryRun=All")))).ToLookup(item => $"{item["kind"]}");
    }

    private static async Task<JsonNode> Apply(HttpClient api, string yaml, string options = "")
    {
        var (version, kind) = (Field("apiVersion: "), Field("kind: ").ToLowerInvariant());
        var path = $"/{(version == "v1" ? "api" : "apis")}/{version}/namespaces/default/{(kind[^1] == 'y' ? $"{kind[..^1]}ie" : kind)}s";
        using var content = new StringContent(yaml, new MediaTypeHeaderValue("application/apply-patch+yaml"));
        using var response =
            await api.PatchAsync($"{path}/{Field("  name: ")}?fieldManager=test&force=true&fieldValidation=Strict{options}", content);
        var body = await response.Content.ReadAsStringAsync();
        Assert.True(response.IsSuccessStatusCode, body);
        return JsonNode.Parse(body)!;

        string Field(string key) => yaml.Split('\n').First(line => line.StartsWith(key, StringComparison.Ordinal))[key.Length..];
    }

    private static async Task<string> Succeeds(Task<(int Code, string Output)> command)
    {
        var (code, output) = await command;
        Assert.True(code == 0, output);
        return output;
    }

    private static Task Passes(ChartPods pods, int pod, string probe) => Until(() => $"pod {pod} fails its {probe}: {pods.Log(pod)}",
        async () => await StatusOf(HttpMethod.Get, pods.ProbeUrl(pod, probe)) == HttpStatusCode.OK);

    private static async Task<HttpStatusCode?> StatusOf(HttpMethod method, string url)
    {
        try
        {
            using var request = new HttpRequestMessage(method, url);
            using var response = await Http.SendAsync(request);
            return response.StatusCode;
        }
        catch (HttpRequestException)
        {
            return null; // the pod is starting
        }
    }
}
