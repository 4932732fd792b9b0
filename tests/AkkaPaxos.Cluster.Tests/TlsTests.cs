using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using AkkaPaxos.Cli;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>
/// Who is let in where nodes and clients speak TLS, and what becomes of open connections and of nodes when certificates are renewed.
/// </summary>
[Trait("Cost", "process"), Trait("Area", "network")]
public sealed partial class TlsTests : RealProcesses
{
    private const string Question = "GET /health HTTP/1.1\r\nHost: node\r\n\r\n";

    private static DateTimeOffset Tomorrow => DateTimeOffset.UtcNow.AddDays(1);

    /// <summary>An authority that nobody here trusts.</summary>
    private string Others => Path.Combine(Folder, "others");

    private LocalCluster Secure(params string[] settings) =>
        new([LocalHost.Loopback, LocalHost.Loopback, LocalHost.Loopback], Folder, withTls: true, [.. Pair, .. settings]);

    private static async Task Start(LocalCluster cluster)
    {
        cluster.StartAll();
        await cluster.WaitForLeader(Patience);
        foreach (var node in cluster.Nodes) await IsHealthy(node);
    }

    private static void Issue(string folder, Action<CertificateAuthority> issue)
    {
        var (authority, _) = CertificateAuthority.In(folder);
        using (authority) issue(authority);
    }

    private static ClientCertificates FilesOf(string folder, string name) =>
        new(CertificateAuthority.CertificateIn(folder, CertificateAuthority.Name), CertificateAuthority.CertificateIn(folder, name),
            CertificateAuthority.KeyIn(folder, name));

    private static Etcdctl EtcdctlOf(LocalCluster cluster, string endpoints, string user)
    {
        var files = FilesOf(cluster.Certificates!, user);
        return new(endpoints, "--cacert", files.Authority!, "--cert", files.Certificate!, "--key", files.Key!);
    }

    /// <summary>
    /// Begins TLS at a port, and waits until somebody says something there: with a wrong certificate a connection may stand for a moment.
    /// </summary>
    /// <param name="port">The port. The one for nodes and the one for links welcome who may come in.</param>
    /// <param name="files">The certificate to show.</param>
    /// <param name="question">Sent first; the gateway speaks only when it is asked.</param>
    /// <returns>The server's certificate; null: it has refused.</returns>
    private static async Task<X509Certificate2?> Knock(int port, ClientCertificates files, string question = "")
    {
        using var socket = new TcpClient();
        await socket.ConnectAsync("127.0.0.1", port);
        await using var stream = new SslStream(socket.GetStream());
        var options = files.Options();
        (options.TargetHost, options.RemoteCertificateValidationCallback) = ("127.0.0.1", (_, _, _, _) => true);
        try
        {
            await stream.AuthenticateAsClientAsync(options).WaitAsync(Patience);
            if (question.Length > 0) await stream.WriteAsync(Encoding.UTF8.GetBytes(question));
            return await stream.ReadAsync(new byte[1]).AsTask().WaitAsync(Patience) > 0
                ? X509CertificateLoader.LoadCertificate(stream.RemoteCertificate!.GetRawCertData()) : null;
        }
        catch (Exception e) when (e is IOException or AuthenticationException)
        {
            return null;
        }
    }

    private static async Task<JsonNode> Post(HttpClient http, string path, string body)
    {
        using var content = new StringContent(body, Encoding.UTF8, "application/json");
        using var response = await http.PostAsync(path, content);
        return JsonNode.Parse(await response.Content.ReadAsStringAsync())!;
    }

    /// <summary>What becomes of a read: "done", or the error.</summary>
    private static async Task<string> Get(LocalNode node, ClientCertificates files, string key, string token = "")
    {
        using var http = new HttpClient(new SocketsHttpHandler { SslOptions = files.Options() }) { BaseAddress = new Uri(node.Endpoint) };
        if (token.Length > 0) http.DefaultRequestHeaders.Add("Authorization", token);
        try
        {
            return (string?)(await Post(http, "/v3/kv/range",
                $$"""{"key":"{{Convert.ToBase64String(Encoding.UTF8.GetBytes(key))}}"}"""))["error"] ?? "done";
        }
        catch (HttpRequestException)
        {
            return "refused";
        }
    }

    /// <summary>The user root may do everything, ann and ben may read and write below app/, and who one is is asked for.</summary>
    private static async Task EnableAuth(HttpClient http)
    {
        foreach (var (path, body) in ((string, string)[])
            [
                ("role/add", """{"name":"app"}"""),
                ("role/grant", """{"name":"app","perm":{"permType":"READWRITE","key":"YXBwLw==","range_end":"YXBwMA=="}}"""),
                ("user/add", """{"name":"root","options":{"no_password":true}}"""), ("user/grant", """{"user":"root","role":"root"}"""),
                ("user/add", """{"name":"ann","options":{"no_password":true}}"""), ("user/grant", """{"user":"ann","role":"app"}"""),
                ("user/add", """{"name":"ben","password":"b"}"""), ("user/grant", """{"user":"ben","role":"app"}"""), ("enable", "{}"),
            ])
            Assert.Null((await Post(http, $"/v3/auth/{path}", body))["error"]);
    }

    [Fact]
    [Trait("Area", "remoting"), Trait("Area", "native")]
    public async Task Each_door_lets_in_whom_it_is_for()
    {
        var links = Ports.Free();
        using var cluster = Secure("akkapaxos.links=direct");
        var (first, second, folder) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Certificates!);
        File.AppendAllText(first.ConfigFile, $"\nakkapaxos.links-port = {links}\n");
        File.AppendAllText(second.ConfigFile, "\nakkapaxos.gateway.tls.require-client-certificate = off\n");
        await Start(cluster);
        Issue(folder, authority =>
        {
            authority.IssueNode("expired", ["127.0.0.1"], DateTimeOffset.UtcNow.AddMinutes(-1));
            authority.IssueNode("elsewhere", ["10.9.8.7"], Tomorrow);
            authority.IssueUser("ann", Tomorrow);
        });
        Issue(Others, authority => authority.IssueNode("stranger", ["127.0.0.1"], Tomorrow));
        await EnableAuth(first.Http);
        var nobody = new ClientCertificates(CertificateAuthority.CertificateIn(folder, CertificateAuthority.Name));
        var token = $"{(await Post(first.Http, "/v3/auth/authenticate", """{"name":"ben","password":"b"}"""))["token"]}";

        var table = new StringBuilder("\n");
        void Row(string who, params string[] doors) =>
            table.Append($"{who,-36} {doors[0],-33} {string.Join("  ", doors[1..])}".TrimEnd()).Append('\n');
        async Task Shows(string what, ClientCertificates files) => Row(
            what, await Get(first, files with { Authority = nobody.Authority }, "app/a"), await Knock(first.AkkaPort, files) is null
            ? "refused " : "let in  ", await Knock(links, files) is null ? "refused" : "let in");
        Row("", "gateway", "remoting", "links");
        await Shows("no certificate", nobody);
        await Shows("another authority's", FilesOf(Others, "stranger"));
        await Shows("one that has expired", FilesOf(folder, "expired"));
        await Shows("a node's, for another host", FilesOf(folder, "elsewhere"));
        await Shows("a user's", FilesOf(folder, "ann"));
        await Shows("a node's", FilesOf(folder, "node2"));
        Row("a user's, for what he may not read", await Get(first, FilesOf(folder, "ann"), "b"));
        Row("where it need not be shown:", "");
        Row("no token", await Get(second, nobody, "app/a"));
        Row("a token", await Get(second, nobody, "app/a", token));
        Row("a token, for what he may not read", await Get(second, nobody, "b", token));
        Assert.Null((await Post(first.Http, "/v3/auth/user/changepw", """{"name":"ben","password":"c"}"""))["error"]);
        Row("an old token", await Get(second, nobody, "app/a", token));
        Row("an old token, and a user's", await Get(second, FilesOf(folder, "ann"), "app/a", token));
        Assert.Equal(
            """

                                                 gateway                           remoting  links
            no certificate                       refused                           refused   refused
            another authority's                  refused                           refused   refused
            one that has expired                 refused                           refused   refused
            a node's, for another host           etcdserver: permission denied     refused   refused
            a user's                             done                              refused   refused
            a node's                             etcdserver: permission denied     let in    let in
            a user's, for what he may not read   etcdserver: permission denied
            where it need not be shown:
            no token                             etcdserver: user name is empty
            a token                              done
            a token, for what he may not read    etcdserver: permission denied
            an old token                         etcdserver: invalid auth token
            an old token, and a user's           etcdserver: invalid auth token

            """.ReplaceLineEndings("\n"), table.ToString());

        // Each try that was refused is one line in the node's log.
        await Until(() => $"not all that were refused are in the log:\n{string.Join('\n', Refusals(first))}",
            () => Task.FromResult(Refusals(first).Count >= 13));
        Assert.Equal(
            """
            it presented no certificate: gateway, links, remoting
            its certificate, CN=ann, was rejected: its key usage does not allow this use: links, remoting
            its certificate, CN=elsewhere, was rejected: it is not valid for 127.0.0.1: links, remoting
            its certificate, CN=expired, was rejected: it is valid from ... to ...: gateway, links, remoting
            its certificate, CN=stranger, was rejected: it is signed by an unknown authority: gateway, links, remoting
            """.ReplaceLineEndings("\n"),
            string.Join('\n', Refusals(first).GroupBy(one => one.Why, one => one.Door)
                .Select(of => $"{of.Key}: {string.Join(", ", of.Order(StringComparer.Ordinal))}").Order(StringComparer.Ordinal)));
    }

    private static List<(string Door, string Why)> Refusals(LocalNode node) =>
    [
        .. File.ReadLines(node.LogFile).Select(line => Refusal().Match(line)).Where(refusal => refusal.Success).Select(refusal =>
            (refusal.Groups["client"].Success ? "gateway" : refusal.Groups["nodes"].Success ? "remoting" : "links",
                Time().Replace(refusal.Groups["why"].Value, "..."))),
    ];

    [GeneratedRegex(@"INFO  a ((?<client>client at)|connection from) 127\.0\.0\.1(:\d+)?(?<nodes> to the peer port)? was "
        + @"(refused|closed): (?<why>.*certificate.*?)( \(\d+ more .*)?$")]
    private static partial Regex Refusal();

    [GeneratedRegex(@"\d{4}-\d\d-\d\d \d\d:\d\d:\d\dZ")]
    private static partial Regex Time();

    [Trait("Cost", "full")]
    [FactWithEtcdctl]
    public async Task A_certificate_says_who_one_is_and_a_token_says_it_better()
    {
        using var cluster = Secure();
        await Start(cluster);
        Issue(cluster.Certificates!, authority =>
        {
            foreach (var user in (string[])["ann", "nobody"]) authority.IssueUser(user, Tomorrow);
        });
        var (root, ann, nobody) = (EtcdctlOf(cluster, cluster.Endpoints, "root"), EtcdctlOf(cluster, cluster.Endpoints, "ann"),
            EtcdctlOf(cluster, cluster.Endpoints, "nobody"));
        Assert.Equal("OK\n", await nobody.Run("put", "app/a", "0")); // access control is off
        await EnableAuth(cluster.Nodes[0].Http);

        async Task<string> Denied(Etcdctl by, params string[] arguments) =>
            (await by.Try("", arguments)) is (null, var error) ? error.Split("desc = ")[^1].Split("Error: ")[^1].Trim() : "done";
        Assert.Equal("OK\n", await ann.Run("put", "app/a", "1"));
        Assert.Equal("app/a\n1\n", await root.Run("get", "", "--prefix"));
        Assert.Equal("etcdserver: permission denied", await Denied(ann, "get", "", "--prefix"));
        Assert.Equal("etcdserver: permission denied", await Denied(ann, "role", "add", "more"));
        Assert.Equal("etcdserver: permission denied", await Denied(nobody, "get", "app/a"));
        Assert.Equal("app/a\n1\n", await nobody.Run("--user", "ben:b", "get", "app/a"));

        // The roles that a certificate's user has are those of now.
        await root.Run("user", "revoke-role", "ann", "app");
        Assert.Equal("etcdserver: permission denied", await Denied(ann, "get", "app/a"));
    }

    [Trait("Cost", "full")]
    [Fact]
    [Trait("Area", "remoting")]
    public async Task A_node_with_a_wrong_certificate_takes_no_part_until_it_has_a_good_one()
    {
        using var cluster = Secure();
        await Start(cluster);
        var (first, last) = (cluster.Nodes[0], cluster.Nodes[2]);
        LocalCluster.Stop(last, Patience);
        var folder = cluster.Certificates!;
        Issue(Others, authority => authority.IssueNode("node3", ["127.0.0.1"], Tomorrow));
        string[] files = ["node3.crt", "node3.key"];
        foreach (var file in files) File.Move(Path.Combine(folder, file), Path.Combine(folder, $"good-{file}"));
        foreach (var file in files) File.Copy(Path.Combine(Others, file), Path.Combine(folder, file));

        // One that would be refused everywhere does not start.
        cluster.Start(last);
        Assert.True(last.Process!.WaitForExit(Patience));
        Assert.Equal(2, last.Process.ExitCode);
        Assert.Contains($"node3.crt\": other nodes would reject this certificate: it is signed by an unknown authority",
            last.LastLogLine());

        // One that trusts the authority of its own starts, and is alone.
        File.AppendAllText(last.ConfigFile, $"\nakkapaxos.tls.authority = \"{Path.Combine(folder, "both.crt")}\"\n");
        File.WriteAllText(Path.Combine(folder, "both.crt"),
            File.ReadAllText(Path.Combine(folder, "ca.crt")) + File.ReadAllText(Path.Combine(Others, "ca.crt")));
        var before = File.ReadLines(first.LogFile).Count();
        var start = DateTime.UtcNow;
        cluster.Start(last);
        var options = cluster.ClientCertificates.Options();
        options.RemoteCertificateValidationCallback = (_, _, _, _) => true; // the gateway has the wrong one, too
        using var http = new HttpClient(new SocketsHttpHandler { SslOptions = options }) { BaseAddress = new Uri(last.Endpoint) };
        await Until("node 3 does not say that it cannot serve", async () => await Problem(http) is { Length: > 0 });
        for (var i = 0; i < 100; i++)
            Assert.Null((await Post(first.Http, "/v3/kv/put", """{"key":"YQ==","value":"YQ=="}"""))["error"]);
        Assert.NotNull(await Problem(http));
        await Until("node 3 does not say why",
            () => Task.FromResult(File.ReadAllText(last.LogFile)
                .Contains("is unreachable: the peer closed the connection; if it rejected this node's certificate",
                    StringComparison.Ordinal)));
        var said = File.ReadLines(first.LogFile).Skip(before).ToList();
        Assert.Contains(said, line => line.Contains("it is signed by an unknown authority", StringComparison.Ordinal));
        Assert.True(said.Count <= 6 * (1 + (int)(DateTime.UtcNow - start).TotalMinutes), string.Join('\n', said));

        // It takes the good one as soon as it is there, and part.
        foreach (var file in files) File.Move(Path.Combine(folder, $"good-{file}"), Path.Combine(folder, file), overwrite: true);
        await IsHealthy(last);
        await cluster.WaitForAgreement(Patience);
    }

    private static async Task<string?> Problem(HttpClient node)
    {
        try
        {
            return (string?)JsonNode.Parse(await node.GetStringAsync("/status"))!["problem"];
        }
        catch (HttpRequestException)
        {
            return null; // it is starting
        }
    }

    [Trait("Cost", "full")]
    [FactWithEtcdctl]
    [Trait("Area", "remoting"), Trait("Area", "native")]
    public async Task A_renewed_certificate_is_in_use_at_once_and_open_connections_stay()
    {
        using var cluster = Secure();
        await Start(cluster);
        var (first, folder) = (cluster.Nodes[0], cluster.Certificates!);
        var user = FilesOf(folder, "root");
        var etcdctl = EtcdctlOf(cluster, first.Endpoint, "root");
        using var watch = etcdctl.Start("watch", "a", "--rev", "1"); // it may begin after the first put
        async Task Seen(string value)
        {
            Assert.Equal("OK\n", await etcdctl.Run("put", "a", value));
            await watch.ReadUntilAsync(line => line == value);
        }
        await Seen("before");
        var old = (await Knock(first.HttpPort, user, Question))!.Thumbprint;

        var (certificate, key) = (Path.Combine(folder, "node1.crt"), Path.Combine(folder, "node1.key"));
        var good = File.ReadAllText(certificate);
        File.WriteAllText(certificate, good[..(good.Length / 2)]);
        await Until("a bad certificate is not mentioned",
            () => Task.FromResult(File.ReadAllText(first.LogFile)
                .Contains("the previous certificate remains in use: akkapaxos.gateway.tls.certificate", StringComparison.Ordinal)));
        Assert.Equal(old, (await Knock(first.HttpPort, user, Question))!.Thumbprint);

        Issue(folder, authority => authority.IssueNode("node1", ["127.0.0.1"], Tomorrow));
        foreach (var (port, question) in ((int, string)[])[(first.HttpPort, Question), (first.AkkaPort, "")])
            await Until("the new certificate is not in use",
                async () => (await Knock(port, FilesOf(folder, "node2"), question))!.Thumbprint != old);
        await Seen("after");
        await Until("not both doors say so",
            () => Task.FromResult(File.ReadLines(first.LogFile)
                .Count(line => line.Contains("the new certificate is in use", StringComparison.Ordinal)) == 2));

        // And with the next one a node is started again.
        Issue(folder, authority => authority.IssueNode("node1", ["127.0.0.1"], Tomorrow));
        LocalCluster.Stop(first, Patience);
        var all = EtcdctlOf(cluster, cluster.Endpoints, "root");
        await Until("nothing is written while a node is away", async () => (await all.Try("", "put", "b", "1")).Output == "OK\n");
        cluster.Start(first);
        await IsHealthy(first);
        Assert.Equal("b\n1\n", await etcdctl.Run("get", "b"));
    }
}
