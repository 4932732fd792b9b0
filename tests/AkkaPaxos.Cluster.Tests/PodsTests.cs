using System.Collections.Concurrent;
using System.Net;
using System.Net.Http.Json;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using AkkaPaxos.Cli;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>
/// Three nodes as Kubernetes would run them: each with a network, a name and a volume of its own, and with the very arguments and
/// variables of deploy/Dockerfile and deploy/kubernetes.yaml.
/// </summary>
[Trait("Cost", "full"), Trait("Area", "upgrade")]
public sealed partial class PodsTests : RealProcesses
{
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly ConcurrentDictionary<int, (string Address, ChildProcess Process)> _pods = [];
    private readonly ConcurrentQueue<string> _failedWrites = [];
    private readonly Dictionary<string, string> _moreVariables = [];

    [FactWhereNamespacesArePermitted]
    public Task Pods_on_IPv4_are_rolled_with_no_failed_write() => Roll(isIPv6: false);

    [FactWhereNamespacesArePermitted]
    public Task Pods_on_IPv6_are_rolled_with_no_failed_write() => Roll(isIPv6: true);

    [FactWhereNamespacesArePermitted]
    public Task Pods_on_IPv6_with_certificates_from_an_intermediate_CA_are_rolled_with_no_failed_write()
    {
        IssueCertificates();
        return Roll(isIPv6: true);
    }

    // Pod 3 comes back at another address.
    private async Task Roll(bool isIPv6)
    {
        using var network = new NetworkNamespaces(4, isIPv6); // it ends what still runs in it
        using var rolled = new CancellationTokenSource(5 * Patience);
        for (var pod = 1; pod <= 3; pod++) Start(pod, network.Hosts[pod - 1]);
        for (var pod = 1; pod <= 3; pod++) await Ready(pod);
        var acknowledged = new ConcurrentQueue<string>();
        var load = Task.Run(() => Write(acknowledged, rolled.Token));
        for (var pod = 3; pod >= 1; pod--)
        {
            using var old = _pods[pod].Process;
            Assert.Equal(0, await old.StopAsync());
            var before = acknowledged.Count;
            await Until($"nothing is written without pod {pod}", () => Task.FromResult(acknowledged.Count > before + 10));
            Start(pod, network.Hosts[pod == 3 ? 3 : pod - 1]);
            await Ready(pod);
        }
        await rolled.CancelAsync();
        await load;
        Assert.True(_failedWrites.IsEmpty, string.Join('\n', _failedWrites));
        for (var pod = 1; pod <= 3; pod++)
        {
            using var all = await Http.PostAsJsonAsync(Url(pod, "/v3/kv/range"), new { key = "AA==", range_end = "AA==" });
            var there = (await all.Content.ReadFromJsonAsync<JsonNode>())!["kvs"]!.AsArray();
            Assert.Empty(acknowledged.Except(there.Select(k => $"{k!["key"]}")));
        }
    }

    private string Url(int pod, string path, int port = 2379) =>
        $"http://{new IPEndPoint(IPAddress.Parse(_pods[pod].Address), port)}{path}";

    private Task Ready(int pod) => Until(() => $"pod {pod} is not ready: {File.ReadAllText($"{Folder}/{pod}.log")}",
        () => Succeeds(Http.GetAsync(Url(pod, "/readyz", port: 2381))));

    private async Task Write(ConcurrentQueue<string> acknowledged, CancellationToken until)
    {
        for (var i = 0; !until.IsCancellationRequested; i++)
        {
            var key = Convert.ToBase64String(BitConverter.GetBytes(i));
            var (pod, sentAt) = (1 + i % 3, DateTime.UtcNow);
            try
            {
                using var response = await Http.PostAsJsonAsync(Url(pod, "/v3/kv/put"), new { key }, CancellationToken.None);
                if (response.IsSuccessStatusCode) acknowledged.Enqueue(key);
                else Fail(await response.Content.ReadAsStringAsync(CancellationToken.None));
            }
            catch (HttpRequestException e)
            {
                // After a refused connection nothing was sent, and every client tries the next endpoint.
                if (e.HttpRequestError != HttpRequestError.ConnectionError) Fail(e.GetBaseException().Message);
            }

            void Fail(string why) =>
                _failedWrites.Enqueue($"write {i} to pod {pod}, from {sentAt:HH:mm:ss.fff} to {DateTime.UtcNow:HH:mm:ss.fff}: {why}");
        }
    }

    // The layout of a cert-manager Secret that all pods mount: the leaf with its issuer in tls.crt, and the root in ca.crt.
    private void IssueCertificates()
    {
        var authority = new X509BasicConstraintsExtension(certificateAuthority: true, false, 0, critical: true);
        var names = new SubjectAlternativeNameBuilder();
        for (var pod = 1; pod <= 3; pod++) names.AddDnsName($"akkapaxos-{pod}.akkapaxos");
        using var root = Issue("root", null, authority);
        using var intermediate = Issue("intermediate", root, authority);
        using var leaf = Issue("akkapaxos", intermediate, names.Build());
        Save("CERTIFICATE", "tls.crt", $"{leaf.ExportCertificatePem()}\n{intermediate.ExportCertificatePem()}");
        Save("KEY", "tls.key", leaf.GetECDsaPrivateKey()!.ExportECPrivateKeyPem());
        Save("AUTHORITY", "ca.crt", root.ExportCertificatePem());

        void Save(string setting, string file, string pem) =>
            File.WriteAllText(_moreVariables[$"AKKAPAXOS__TLS__{setting}"] = Path.Combine(Folder, file), pem);
    }

    private static X509Certificate2 Issue(string name, X509Certificate2? issuer, X509Extension extension)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256) { CertificateExtensions = { extension } };
        if (issuer is null) return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddHours(-1), DateTimeOffset.UtcNow.AddDays(90));
        using var issued = request.Create(issuer, issuer.NotBefore, issuer.NotAfter, RandomNumberGenerator.GetBytes(8));
        return issued.CopyWithPrivateKey(key);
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
                + $"&& mount --bind {Folder}/{pod} /var/lib && exec \"$@\"",
            "sh", .. LocalNodeProcess.CommandOf(Environment.GetEnvironmentVariable("AKKAPAXOS_PROGRAM") ?? AppContext.BaseDirectory),
            .. JsonSerializer.Deserialize<string[]>(image.Split("\nCMD ")[1])!,
        ];
        (string, string)[] environment =
        [
            ("AKKAPAXOS__NODE_ID", $"{pod}"),
            .. ImageVariable().Matches(image).Concat(PodVariable().Matches(manifest))
                .Select(variable => (variable.Groups[1].Value, variable.Groups[2].Value.ReplaceLineEndings(" ").Trim('"'))),
            .. _moreVariables.Select(variable => (variable.Key, variable.Value)),
        ];
        _pods[pod] = (host.Address, Programs.StartLogged($"{Folder}/{pod}.log", ".", line, environment));
    }

    [GeneratedRegex(@"(?m)^ENV (\w+)=(.*)$")]
    private static partial Regex ImageVariable();

    // A value is the rest of its line, or a list on the lines below.
    [GeneratedRegex(@"- name: ((?:AKKAPAXOS__|DOTNET_)\w+)\s+value: (?:>-\s+)?(\[[^\]]*\]|.*)")]
    private static partial Regex PodVariable();
}
