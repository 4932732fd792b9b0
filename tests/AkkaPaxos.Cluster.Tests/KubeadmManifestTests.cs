using System.Net;
using System.Net.Http.Json;
using AkkaPaxos.Cli;
using YamlDotNet.RepresentationModel;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>
/// Nodes run the unchanged commands of the etcd manifests that kubeadm generates, with its certificates. kubeadm's configuration supplies
/// only the member list, and URLs that let three members share a machine.
/// </summary>
[Trait("Cost", "full"), Trait("Area", "etcd")]
public sealed class KubeadmManifestTests : KubernetesProcesses
{
    private const string Maps = "/api/v1/namespaces/default/configmaps";

    private sealed record Member(string Name, int Client, int Peer, int Metrics);

    private readonly Member[] _members = [.. "abc".Select(name => new Member($"{name}", Ports.Free(), Ports.Free(), Ports.Free()))];
    private readonly Dictionary<Member, LocalNodeProcess> _nodes = [];

    [FactWithKubernetes]
    public async Task The_API_server_runs_on_three_members_and_outlives_their_leader()
    {
        using var none = Cluster(0); // the API server joins its lists of --etcd-servers, and this adds an empty one
        try
        {
            foreach (var member in _members) await GenerateManifest(member);
            foreach (var member in _members) StartNode(member);
            foreach (var member in _members) await PassesProbes(member);
            await WithServer(none, FailOver,
                $"--etcd-servers={string.Join(',', _members.Select(member => $"https://127.0.0.1:{member.Client}"))}",
                $"--etcd-cafile={Folder}/pki/etcd/ca.crt", $"--etcd-certfile={Folder}/pki/apiserver-etcd-client.crt",
                $"--etcd-keyfile={Folder}/pki/apiserver-etcd-client.key");
        }
        finally
        {
            foreach (var member in _nodes.Keys) Kill(member);
        }
    }

    private async Task FailOver(HttpClient api)
    {
        await Create(api, "before");
        var leader = -1;
        await Until("no member reports that it leads", async () =>
        {
            var pages = await Task.WhenAll(_members.Select(member => Get(member, "/metrics")));
            return (leader = Array.FindIndex(pages, page => page.Contains("\netcd_server_is_leader 1\n"))) >= 0;
        });
        var follower = _members[(leader + 1) % 3];
        await HasMetric(follower, $"etcd_network_peer_round_trip_time_seconds_count{{To=\"{leader + 1}\"}}");
        Kill(_members[leader]);
        await Create(api, "after");
        await HasMetric(follower, $"etcd_network_peer_sent_failures_total{{To=\"{leader + 1}\"}}");
        StartNode(_members[leader]);
        await PassesProbes(_members[leader]);
        foreach (var name in (string[])["before", "after"]) Assert.Contains(name, await api.GetStringAsync($"{Maps}/{name}"));
    }

    private async Task GenerateManifest(Member member)
    {
        var folder = Directory.CreateDirectory($"{Folder}/{member.Name}").FullName;
        var cluster = string.Join(',', _members.Select(each => $"{each.Name}=https://127.0.0.1:{each.Peer}"));
        await File.WriteAllTextAsync($"{folder}/kubeadm.yaml", $$"""
            apiVersion: kubeadm.k8s.io/v1beta4
            kind: InitConfiguration
            localAPIEndpoint: { advertiseAddress: 192.0.2.1 }
            nodeRegistration: { name: {{member.Name}}, criSocket: "unix://{{folder}}/none.sock" }
            ---
            apiVersion: kubeadm.k8s.io/v1beta4
            kind: ClusterConfiguration
            kubernetesVersion: v1.34.3
            certificatesDir: {{Folder}}/pki
            etcd:
              local:
                dataDir: {{folder}}/data
                extraArgs:
                - { name: initial-cluster, value: "{{cluster}}" }
                - { name: listen-peer-urls, value: "https://127.0.0.1:{{member.Peer}}" }
                - { name: initial-advertise-peer-urls, value: "https://127.0.0.1:{{member.Peer}}" }
                - { name: listen-client-urls, value: "https://127.0.0.2:{{member.Client}},https://127.0.0.1:{{member.Client}}" }
                - { name: advertise-client-urls, value: "https://127.0.0.1:{{member.Client}}" }
                - { name: listen-metrics-urls, value: "http://127.0.0.1:{{member.Metrics}}" }
            """);
        if (member == _members[0])
            foreach (var name in (string[])["etcd-ca", "etcd-server", "etcd-peer", "apiserver-etcd-client"]) await Kubeadm("certs", name);
        await Kubeadm("etcd", "local", "--dry-run");

        async Task Kubeadm(params string[] phase)
        {
            var (code, output) = await Programs.Run(folder,
                [Repository.PathOf(".build/kubernetes/bin/kubeadm"), "init", "phase", .. phase, "--config", "kubeadm.yaml"],
                ("KUBEADM_INIT_DRYRUN_DIR", folder));
            Assert.True(code == 0, output);
        }
    }

    private void StartNode(Member member)
    {
        var manifest = new YamlStream();
        manifest.Load(new StringReader(File.ReadAllText($"{Folder}/{member.Name}/etcd.yaml")));
        var command = (YamlSequenceNode)manifest.Documents[0].RootNode["spec"]["containers"][0]["command"];
        var program = Environment.GetEnvironmentVariable("AKKAPAXOS_PROGRAM") is { Length: > 0 } named ? named : AppContext.BaseDirectory;
        _nodes[member] = new([.. LocalNodeProcess.CommandOf(program), .. command.Select(word => $"{word}")], LogOf(member));
    }

    private void Kill(Member member)
    {
        _nodes[member].Process.Kill();
        _nodes[member].Process.WaitForExit();
    }

    private string LogOf(Member member) => $"{Folder}/{member.Name}/node.log";

    private Task PassesProbes(Member member) => Until(() => $"{member.Name} is not ready:\n{File.ReadAllText(LogOf(member))}",
        async () => await Get(member, "/readyz") == "ok\n" && await Get(member, "/livez") == "ok\n");

    private static Task HasMetric(Member member, string series) => Until($"{series} is not positive on {member.Name}",
        async () => await Get(member, "/metrics") is var page && page.Contains($"\n{series} ") && !page.Contains($"\n{series} 0\n"));

    private static Task Create(HttpClient api, string name) => Until($"{name} is not created", async () =>
    {
        using var created = await api.PostAsJsonAsync(Maps, new { metadata = new { name } });
        return created.StatusCode is HttpStatusCode.Created or HttpStatusCode.Conflict;
    });

    private static async Task<string> Get(Member member, string path)
    {
        try
        {
            using var http = new HttpClient();
            return await http.GetStringAsync($"http://127.0.0.1:{member.Metrics}{path}");
        }
        catch (HttpRequestException)
        {
            return ""; // it is starting
        }
    }
}
