using Akka.Configuration;
using AkkaPaxos.Gateway;
using AkkaPaxos.Kv.Upkeep;
using AkkaPaxos.Node;
using static AkkaPaxos.Cli.Tests.CommandLine;

namespace AkkaPaxos.Cli.Tests;

/// <summary>Translates etcd's options into settings, without starting a node.</summary>
public sealed class EtcdOptionsTests : NodeTestBase
{
    private const string Three = "--initial-cluster c=http://c:2380,a=http://a:2380,b=http://b:2380";

    private static EtcdSettings Translate(string flags, string variables = "") =>
        new(new EtcdOptions(Words(flags), Variables(variables)), ConfigurationFactory.Empty);

    private static Config Validated(EtcdSettings etcd)
    {
        var config = NodeConfig.Of(NodeConfig.Load(null, [.. etcd.Settings]));
        _ = (new GatewaySettings(config), new UpkeepSettings(config));
        return config.GetConfig("akkapaxos");
    }

    private string Yaml(string text)
    {
        File.WriteAllText($"{Folder}/etcd.yaml", text);
        return $"--config-file {Folder}/etcd.yaml";
    }

    [Theory]
    [InlineData("", "kv.auto-compaction-mode", "off")]
    [InlineData("-name a", "data-directory", "a.etcd/member")]
    [InlineData("--data-dir '/a b/#c'", "data-directory", "/a b/#c/member")]
    [InlineData("--auto-compaction-retention 1", "kv.auto-compaction-retention", "3600000ms")]
    [InlineData("--auto-compaction-retention=1m30s", "kv.auto-compaction-retention", "90000ms")]
    [InlineData("--auto-compaction-mode revision --auto-compaction-retention 9", "kv.auto-compaction-retention", "9")]
    [InlineData("--max-txn-ops 500", "gateway.max-txn-ops", "500")]
    [InlineData($"--name b {Three} --initial-cluster-state existing", "bootstrap", "off")]
    [InlineData("--quota-backend-bytes 8589934592", "kv.quota", "8589934592")]
    [InlineData("--max-request-bytes 33554432", "max-request-bytes", "33554432")]
    [InlineData("--election-timeout 5000 --heartbeat-interval 250", "leader.timeout", "5000ms")]
    [InlineData("--experimental-watch-progress-notify-interval=5s", "gateway.watch-progress-interval", "5000ms")]
    [InlineData("--unsafe-no-fsync --enable-v2=false --proxy off --wal-dir=", "durability", "relaxed")]
    [InlineData("--listen-client-urls http://[::1]:1", "gateway.host", "::1")]
    [InlineData("--listen-client-urls http://localhost:1,http://a:1", "gateway.host", "a")]
    [InlineData($"--name b {Three}", "node-id", "2")]
    [InlineData($"--name b {Three},=http://d:2380 --initial-cluster-state existing", "bootstrap", "off")]
    [InlineData("--name node-7 --initial-cluster node-7=http://a:2380,b=http://b:2380", "node-id", "7")]
    [InlineData("--name a --initial-cluster a=http://a:2380,node-3=akka.tcp://akkapaxos@b:1", "node-id", "4")]
    public void Flags_become_valid_settings(string flags, string key, string value) =>
        Assert.Equal(value, Validated(Translate(flags)).GetString(key).Replace('\\', '/'));

    [Theory]
    [InlineData("--nmae a", "--nmae: unknown")]
    [InlineData("--name", "--name: expected a value")]
    [InlineData("--client-cert-auth false", "false: unexpected argument")]
    [InlineData("--auto-tls", "--auto-tls: not supported")]
    [InlineData("--peer-cert-allowed-cn a", "--peer-cert-allowed-cn: not supported")]
    [InlineData("--feature-gates Other=true", "--feature-gates: Other is not supported")]
    [InlineData("--listen-client-urls unix://a:1", "--listen-client-urls: expected")]
    [InlineData("--listen-client-urls http://a", "--listen-client-urls: expected")]
    [InlineData("--listen-client-urls https://a:1", "--listen-client-urls: https requires")]
    [InlineData("--listen-client-urls https://a:1,http://a:2", "--listen-client-urls: mixing")]
    [InlineData("--listen-client-urls https://a:1 --cert-file a --key-file b --client-cert-auth", "--client-cert-auth: pass")]
    [InlineData("--listen-client-urls http://localhost:1,http://a:1 --client-cert-auth", "--client-cert-auth: http://a:1 would admit")]
    [InlineData("--listen-peer-urls http://a:2380 --peer-trusted-ca-file a", "--peer-trusted-ca-file: http://a:2380 would admit")]
    [InlineData("--listen-metrics-urls https://a:1", "--listen-metrics-urls: https")]
    [InlineData("--initial-cluster-state existing", "--initial-cluster-state: there is no data")]
    [InlineData($"--name b {Three},=http://d:2380", "--initial-cluster: expected")]
    [InlineData(Three, "--initial-cluster: no member is named default")]
    [InlineData($"--name a --initial-advertise-peer-urls http://b:2380 {Three}", "--initial-cluster: a has")]
    [InlineData("--name a --initial-cluster a=https://a:2380,b=https://b:2380", "--initial-cluster: https://a:2380 and")]
    [InlineData("--auto-compaction-retention 1d", "--auto-compaction-retention: expected")]
    public void What_cannot_be_honored_is_refused_by_name(string flags, string error) =>
        Assert.StartsWith(error, Assert.Throws<CliException>(() => Translate(flags)).Message);

    [Theory]
    [InlineData("--enable-grpc-gateway=false", "--enable-grpc-gateway has no effect: the JSON API stays on")]
    [InlineData("--peer-client-cert-auth", "--peer-client-cert-auth is ignored")]
    [InlineData("--listen-client-urls http://a:1 --cert-file a", "--cert-file is ignored")]
    [InlineData("--experimental-max-learners 1", "--experimental-max-learners has no effect: the number")]
    [InlineData("--enable-grpc-gateway --strict-reconfig-check --max-wals 1", "these options of etcd have no effect")]
    public void An_ignored_option_is_explained_if_clients_could_notice(string flags, string warning) =>
        Assert.StartsWith(warning, Assert.Single(Translate(flags).Warnings));

    [Fact]
    public void Browsers_are_admitted_only_by_flags()
    {
        var given = Validated(Translate("--cors http://a:1,http://b:2 --host-whitelist *"));
        Assert.Equal(["http://a:1", "http://b:2"], given.GetStringList("gateway.cors"));
        Assert.Equal(["*"], given.GetStringList("gateway.host-whitelist"));
        Assert.Empty(new GatewaySettings(NodeConfig.Of(NodeConfig.Load(null, [.. Translate("").Settings]))).Cors);
    }

    [Fact]
    public void Flags_override_variables_and_only_service_links_are_ignored_silently()
    {
        var etcd = Translate("--name a", "ETCD_NAME=b ETCD_SNAPSHOT_COUNT=5 ETCD_PORT=tcp://a:1 ETCD_SERVICE_HOST=a ETCD_NMAE=c");
        Assert.Equal(Translate("--name a --snapshot-count 5").Settings, etcd.Settings);
        Assert.Contains("ETCD_NMAE", Assert.Single(etcd.Warnings));
        Assert.StartsWith("ETCD_WAL_DIR: ", Assert.Throws<CliException>(() => Translate("", "ETCD_WAL_DIR=a")).Message);
    }

    [Fact]
    public void A_member_keeps_its_ID_if_the_initial_cluster_changes()
    {
        using (var folder = DataFolder.Take(Data, null)) folder.Assign(new(3), ["default"]);
        var etcd = Translate($"--name a --data-dir {Data} {Three}");
        Assert.False(etcd.Members.NeedsLookup);
        Assert.Equal(3, Validated(Translate($"--name unlisted --data-dir {Data} {Three}")).GetInt("node-id"));
        var config = Validated(etcd);
        Assert.Equal((3, 3), (config.GetInt("node-id"), config.GetValue("members").GetArray().Count));
    }

    [Fact]
    public void The_file_replaces_flags_and_variables()
    {
        var pem = Config();
        var etcd = Translate("--snapshot-count 5 " + Yaml($$"""
            name: 'a' # a comment
            wal-dir:
            log-outputs: [stdout]
            watch-progress-notify-interval: 5000000000
            listen-peer-urls: https://a:1
            client-transport-security:
              auto-tls: false
            peer-transport-security: { cert-file: {{pem}}, key-file: {{pem}}, trusted-ca-file: {{pem}} }
            """), "ETCD_WAL_DIR=a");
        Assert.Equal(Translate("--name a --watch-progress-notify-interval 5s --listen-peer-urls https://a:1 "
            + $"--peer-cert-file {pem} --peer-key-file {pem} --peer-trusted-ca-file {pem}").Settings, etcd.Settings);
        Assert.True(etcd.LogsToOutput);
        Assert.EndsWith("ETCD_WAL_DIR, --snapshot-count", Assert.Single(etcd.Warnings));
    }

    [Theory]
    [InlineData("name: a\nnmae: b", "etcd.yaml:2: nmae: unknown")]
    [InlineData("peer-transport-security:\n  allowed-cn: [a]", "etcd.yaml:2: allowed-cn: not supported")]
    [InlineData("ETCD_NAME=a", "key: value")]
    [InlineData("name: &a [*a]", "name: expected a value")]
    [InlineData("name: a\nname: b", "YAML")]
    [InlineData("name: [a\nb: c", "YAML")]
    public void A_mistake_in_the_file_is_reported(string text, string error) =>
        Assert.Contains(error, Assert.Throws<CliException>(() => Translate(Yaml(text))).Message);

    [Theory]
    [InlineData("etcd", "--version", "etcd Version")]
    [InlineData("etcdutl", "version", "etcdutl version")]
    [Trait("Cost", "process")]
    public async Task A_link_with_the_name_of_etcds_program_reports_its_version(string name, string argument, string label)
    {
        var link = File.CreateSymbolicLink($"{Folder}/{name}", Path.Combine(AppContext.BaseDirectory, "AkkaPaxos.Cli")).FullName;
        var dotnet = Path.GetDirectoryName(LocalNodeProcess.CommandOf(AppContext.BaseDirectory)[0])!;
        var (_, output) = await Programs.Run(Folder, [link, argument], ("DOTNET_ROOT", dotnet));
        Assert.StartsWith($"{label}: {HttpGateway.EtcdVersion}\n", output);
    }
}
