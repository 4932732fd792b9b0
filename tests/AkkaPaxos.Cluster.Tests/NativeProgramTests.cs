using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using AkkaPaxos.Cli;
using AkkaPaxos.Kv;
using AkkaPaxos.Kv.Services;
using Google.Protobuf;
using Grpc.Health.V1;
using Grpc.Net.Client;
using Grpc.Reflection.V1Alpha;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>A fact that needs the native program in AKKAPAXOS_PROGRAM.</summary>
public sealed class FactWithNativeProgramAttribute : FactAttribute
{
    /// <summary>Skips without it.</summary>
    public FactWithNativeProgramAttribute()
    {
        if (RealProcesses.NativeProgram is null) Skip = "it needs the native tool: run scripts/test --part native";
    }
}

/// <summary>
/// Runs every command and port of the native program once. Code that it reaches only by reflection may be missing, which no compiler
/// reports. A compilation takes minutes, so each test continues after a failed command and reports them all.
/// </summary>
[Trait("Cost", "full"), Trait("Area", "native")]
public sealed class NativeProgramTests : RealProcesses
{
    private readonly List<string> _failures = [];
    private readonly Dictionary<string, string> _environment = [];
    private string _program = NativeProgram!;

    [FactWithNativeProgram]
    public async Task Client_and_member_commands_work()
    {
        using var cluster = await Started(Cluster(3, "akkapaxos.trace-slots=4096"));
        await Expect("OK", "put a 1");
        await Expect("\"kvs\"", "get a --write-out json");
        await Expect("Accepted", "trace --slots 1..100");
        await Expect("Adopted", "trace --election");
        await File.WriteAllTextAsync(Path.Combine(Folder, "txn"), "value(\"a\") = \"1\"\n\nput b 2\n\n\n");
        await Expect("SUCCESS", "txn < txn");
        await Expect("standard input, which is closed", "txn <&-", code: 2); // the JIT's runtime does not start without it
        await Expect("^1", "del b");
        await ExpectWhileRunning("DELETE", "watch b --rev 1");
        var lease = (await Expect("granted", "lease grant 600")).Split(' ').ElementAtOrDefault(1);
        await Expect("OK", $"put c 3 --lease {lease}");
        await Expect("remaining", $"lease timetolive {lease} --keys");
        await Expect("keepalived", $"lease keep-alive {lease} --once");
        await Expect($"{lease}", "lease list");
        await Expect("revoked", $"lease revoke {lease}");
        await Expect("inside", "lock mutex echo inside");
        await ExpectWhileRunning("candidate", "elect election candidate");
        await Expect("compacted", "compaction 2");
        await Expect("^$", "alarm list");
        await Expect("^$", "alarm disarm");
        await Expect("(?s)leader.*\nbuild: native on node 1, 2, 3\n", "status");
        await Expect("\"slotOut\"", "status --json");
        await Expect("healthy", "endpoint health");
        await Expect("\"Endpoint\"", "endpoint status --write-out json");
        await Expect("HASH", "endpoint hashkv --write-out table");
        await Expect("\"operationsPerSecond\"", "bench --clients 2 --seconds 1 --warm-up 0 --json");
        await Expect("timeline.svg", "bench --clients 1,2 --seconds 1 --warm-up 0 --out results");
        await Expect("journal", "bench --clients 1 --seconds 1 --warm-up 0 --profile");
        await Expect("slot 1", "skip 1", code: 1);
        await Expect("node 2", "move-leader 2");
        var absent = $"akka.tcp://akkapaxos@{cluster.Nodes[0].Host.Address}";
        await Expect("4", $"member add 4 {absent}:{Ports.Free()}");
        await Expect("4", $"member update 4 {absent}:{Ports.Free()}");
        await Expect("learner", "member list");
        await Expect("\"peerURLs\"", "member list -w json");
        await Expect("node 4", "member promote 4 --timeout 100ms", code: 1);
        await Expect("4", "member remove 4");
        await Expect("node 5", $"member replace 3 5 {absent}:{Ports.Free()} --timeout 100ms", code: 1);

        await Expect("created", "user add root:secret");
        await Expect("granted", "user grant-role root root");
        await Expect("created", "role add app");
        await Expect("updated", "role grant-permission app readwrite --prefix /app/");
        await Expect("Enabled", "auth enable");
        await Expect("user name is empty", "get a", code: 1);
        _environment["AKKAPAXOS_USER"] = "root:secret";
        await Expect("true", "auth status");
        await Expect("/app/", "role get app");
        await Expect("app", "role list");
        await Expect("Roles: root", "user get root");
        await Expect("root", "user list");
        await Expect("deleted", "role delete app");
        await Expect("Disabled", "auth disable");
        AssertNoFailures(cluster);
    }

    [FactWithNativeProgram]
    public async Task The_client_port_serves_grpc_json_and_pages_and_spans_are_exported()
    {
        using var collector = new HttpListener { Prefixes = { $"http://127.0.0.1:{Ports.Free()}/" } };
        collector.Start();
        string[] exporting =
            ["env", $"OTEL_EXPORTER_OTLP_ENDPOINT={collector.Prefixes.Single()}", "OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf"];
        using var cluster = await Started(Cluster([LocalHost.Loopback with { CommandPrefix = exporting }], "akkapaxos.log.format=json"));
        var node = cluster.Nodes[0];
        using var channel = GrpcChannel.ForAddress(node.Http.BaseAddress!);
        var key = ByteString.CopyFromUtf8("a");
        await new KV.KVClient(channel).PutAsync(new PutRequest { Key = key, Value = key });
        foreach (var page in "/ /health /livez /readyz /status /metrics /backup /resources /version".Split(' '))
            using (var response = await node.Http.GetAsync(page))
                if (!response.IsSuccessStatusCode) _failures.Add($"{page}: {await response.Content.ReadAsStringAsync()}");
        Assert.Contains("\nprocess_resident_memory_bytes ", await node.Http.GetStringAsync("/metrics"));

        using var watch = new AkkaPaxos.Kv.Services.Watch.WatchClient(channel).Watch(deadline: DateTime.UtcNow + Patience);
        await watch.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new() { Key = key, StartRevision = 1 } });
        while (await watch.ResponseStream.MoveNext(default) && watch.ResponseStream.Current.Events.Count == 0) continue;
        Assert.Equal(key, watch.ResponseStream.Current.Events[0].Kv.Value);
        Assert.Equal(HealthCheckResponse.Types.ServingStatus.Serving, (await new Health.HealthClient(channel).CheckAsync(new())).Status);
        using var reflection = new ServerReflection.ServerReflectionClient(channel).ServerReflectionInfo();
        await reflection.RequestStream.WriteAsync(new ServerReflectionRequest { FileContainingSymbol = "etcdserverpb.KV" });
        Assert.True(await reflection.ResponseStream.MoveNext(default));
        Assert.NotEmpty(reflection.ResponseStream.Current.FileDescriptorResponse.FileDescriptorProto);

        for (var spans = ""; !spans.Contains("etcdserverpb.KV/Put", StringComparison.Ordinal);)
        {
            var export = await collector.GetContextAsync().WaitAsync(Patience);
            using var body = new StreamReader(export.Request.InputStream, Encoding.Latin1);
            spans = await body.ReadToEndAsync();
            export.Response.Close();
        }
        AssertNoFailures(cluster);
    }

    [FactWithNativeProgram]
    public async Task Data_commands_work_and_both_builds_read_the_same_directory()
    {
        using var cluster = await Started(Cluster(1));
        var node = cluster.Nodes[0];
        await Expect("OK", "put a native");
        using (var target = await Started(new LocalCluster(1, Path.Combine(Folder, "target"), [.. Pair])))
        {
            await Expect("", $"import --from http://{node.Endpoint} --until-equal");
            await Expect("native", "get a");
        }
        _environment["AKKAPAXOS_ENDPOINTS"] = node.Endpoint;
        await Expect("backup", "snapshot save backup");
        await Expect("default", "snapshot status backup");
        await Expect("restored", "snapshot restore backup --data-directory restored");
        await Expect("recovered", "recover --from restored --data-directory recovered");
        cluster.StopAll(Patience);
        await Expect("acceptor", $"journal stats --config {node.ConfigFile}");
        await Expect("entries", $"journal verify --config {node.ConfigFile}");
        await Expect("\"put\"", $"journal dump --kv --config {node.ConfigFile}");

        cluster.ProgramFolder = AppContext.BaseDirectory;
        await Started(cluster);
        await Expect("native", "get a");
        await Expect("OK", "put a jit");
        cluster.StopAll(Patience);
        string[] convert = [.. LocalNodeProcess.CommandOf(cluster.ProgramFolder), "journal", "convert", "--to", "sql"];
        Assert.Equal(0, (await Programs.Run(Folder, [.. convert, "--config", node.ConfigFile])).Code);
        UseLoneCopy();
        await Expect("needs the JIT build", $"node --config {node.ConfigFile}", code: 2);
        await Expect("needs the JIT build", $"recover --from {node.Folder}/data --data-directory other", code: 2);
        _program = NativeProgram!;
        await Expect("all verified", $"journal convert --to log --config {node.ConfigFile}");
        cluster.ProgramFolder = _program;
        await Started(cluster);
        await Expect("jit", "get a");
        AssertNoFailures(cluster);
    }

    [FactWithNativeProgram]
    public async Task Both_builds_form_one_cluster_over_Akka_remoting_with_tls()
    {
        using var cluster = new LocalCluster([LocalHost.Loopback, LocalHost.Loopback], Folder, withTls: true,
            [.. Pair, "akkapaxos.links=akka", "akka.cluster.gossip-interval=0.2 seconds"]);
        cluster.Start(cluster.Nodes[0]);
        cluster.ProgramFolder = AppContext.BaseDirectory;
        cluster.Start(cluster.Nodes[1]);
        await AllInOneCluster(cluster);
        foreach (var node in cluster.Nodes) await IsReady(node);
        var tls = "--cacert certificates/ca.crt --cert certificates/root.crt --key certificates/root.key";
        await Expect("OK", $"put a mixed --endpoints {cluster.Nodes[0].Endpoint} {tls}");
        await Expect("mixed", $"get a --endpoints {cluster.Nodes[1].Endpoint} {tls}");
        AssertNoFailures(cluster);
    }

    [FactWithNativeProgram]
    public async Task Local_commands_work()
    {
        await Expect(@"^\d+\.\d+", "--version");
        await Expect("simulate +(?! |Needs)", "--help");
        await Expect("--runs", "complete -- 'akkapaxos simulate --ru'");
        await Expect("no violation", "simulate --runs 1");
        await Expect("--config", "node --help");
        await Expect("_akkapaxos", "completion bash");
        await Expect("member", "complete -- 'akkapaxos mem'");
        await Expect("ca.crt", "certificates certificates");
        await Expect("unknown key", "node --set akkapaxos.windo=1", code: 2);
        await ExpectWhileRunning("Press Ctrl-C", "cluster 1 --directory memory --set akkapaxos.durability=memory");
        await Expect("all checks passed", "demo --tls --directory demo");
        AssertNoFailures();
    }

    [FactWithNativeProgram]
    public async Task What_needs_the_JIT_is_refused_in_one_line_or_passed_to_the_JIT_build()
    {
        UseLoneCopy();
        await Expect("simulate +Needs the JIT build", "--help");
        string[] lines =
        [
            "simulate --runs 1", "node --load My.dll", "node --set akkapaxos.load=[My.dll]", "node --role leader=My.Leader,My",
            "node --set akkapaxos.journal=sql", "node --set akka.persistence.snapshot-store.sql.auto-initialize=on",
            "snapshot restore backup --set akkapaxos.journal=sql", "journal convert --to sql", "demo --sql", "cluster --sql",
        ];
        foreach (var line in lines) await Expect(@"\Aakkapaxos: .* needs the JIT build.*akkapaxos-jit.*\n\z", line, code: 2);
        Assert.Equal([_program], Directory.GetFileSystemEntries(Folder));

        File.CreateSymbolicLink(Path.Combine(Folder, "akkapaxos-jit"), "/bin/echo");
        foreach (var line in lines) await Expect($"^{Regex.Escape(line)}$", line);
        AssertNoFailures();
    }

    [FactWithNativeProgram]
    public async Task The_JIT_build_gets_the_settings_that_the_native_build_has_read_from_a_pipe()
    {
        var (peer, client) = (LocalPorts.Claim(), LocalPorts.Claim());
        var hocon = $$"""
            akkapaxos { journal = sql, data-directory = piped, gateway.port = {{client}}, node-id = 1 }
            akkapaxos.members = [{ id = 1, address = "akka.tcp://akkapaxos@127.0.0.1:{{peer}}" }]
            """;
        await Run("node 1 is ready", "node --config /dev/stdin", code: null, hocon);
        _environment["AKKAPAXOS__JOURNAL"] = "sql";
        var yaml = $"""
            data-dir: piped-etcd
            listen-client-urls: http://127.0.0.1:{client}
            advertise-client-urls: http://127.0.0.1:{client}
            listen-peer-urls: http://127.0.0.1:{peer}
            initial-advertise-peer-urls: http://127.0.0.1:{peer}
            """;
        await Run("is ready", "etcd --config-file /dev/stdin", code: null, yaml);

        AssertNoFailures();
        Assert.All(["piped", "piped-etcd"],
            name => Assert.True(new JournalFiles(MemberFolder.Find(Path.Combine(Folder, name))).IsInSqlite));
    }

    // The installed tool has the JIT build in its directory.
    private void UseLoneCopy() => File.Copy(NativeProgram!, _program = Path.Combine(Folder, "akkapaxos"));

    private async Task<LocalCluster> Started(LocalCluster cluster)
    {
        _environment["AKKAPAXOS_ENDPOINTS"] = cluster.Endpoints;
        try
        {
            cluster.StartAll();
            await cluster.WaitForLeader(Patience);
            foreach (var node in cluster.Nodes) await IsReady(node);
            return cluster;
        }
        catch
        {
            cluster.Dispose();
            throw;
        }
    }

    private Task<string> Expect(string pattern, string arguments, int code = 0) => Run(pattern, arguments, code);

    private Task<string> ExpectWhileRunning(string pattern, string arguments) => Run(pattern, arguments, code: null);

    // Without an exit code, the command is stopped as soon as its output matches.
    private async Task<string> Run(string pattern, string arguments, int? code, string input = "")
    {
        using var process = Programs.Start(Folder, ["sh", "-fc", $"exec timeout 120 \"$0\" {arguments} 2>&1", _program],
            [.. _environment.Select(variable => (variable.Key, variable.Value))]);
        await process.Input.WriteAsync(input);
        process.Input.Close();
        var (output, expected) = ("", new Regex(pattern));
        await foreach (var line in process.ReadAllLinesAsync())
        {
            output += $"{line}\n";
            if (code is null && expected.IsMatch(line)) process.Signal("TERM");
        }
        var exitCode = await process.WaitForExitAsync();
        if (!expected.IsMatch(output) || exitCode != (code ?? exitCode))
            _failures.Add($"{arguments}: expected {pattern}, and got exit code {exitCode}: {output}");
        return output;
    }

    private void AssertNoFailures(LocalCluster? cluster = null)
    {
        var errors = (cluster?.Nodes ?? []).SelectMany(node => File.ReadLines(node.LogFile)).Where(line => line.Contains("ERROR"));
        if (string.Join('\n', _failures.Concat(errors)) is not "" and var all) Assert.Fail(all);
    }
}
