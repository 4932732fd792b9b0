using AkkaPaxos.Node;
using static AkkaPaxos.Cli.Tests.CommandLine;

namespace AkkaPaxos.Cli.Tests;

/// <summary>Commands that work on a data directory, with etcd's options.</summary>
public sealed class EtcdDataTests : NodeTestBase
{
    private const string Three = "c=https://c:1,a=https://a:1,b=https://b:1";

    private static async Task<string> Succeeds(string variables, string line)
    {
        var outcome = await RunIn(variables, Words(line));
        Assert.True(outcome.Code == 0, outcome.Error);
        return outcome.Output + outcome.Error;
    }

    [Fact]
    public async Task Variables_flags_or_the_file_describe_the_node_unless_its_own_settings_do()
    {
        var (backup, variables) = ($"{Folder}/backup", $"ETCD_NAME=b ETCD_DATA_DIR={Folder}/b ETCD_INITIAL_CLUSTER={Three}");
        await WhileNodeRuns(() => Succeeds("", $"snapshot save {backup} --endpoints {Endpoint}"));
        Assert.Contains("\"revision\":1,\"totalKey\":0,", await Succeeds("", $"etcdutl -w json snapshot status {backup}"));

        Assert.Contains("a is node 1, b is node 2, c is node 3", await Succeeds(variables, $"snapshot restore {backup}"));
        Assert.Equal(2, DataFolder.FindOwner($"{Folder}/b/member")?.Value);
        Assert.Contains($"{Folder}/b", await Succeeds(variables, "journal stats"));
        Assert.Contains($"{Folder}/b", await Succeeds(variables, "etcdutl defrag"));
        var own = await Succeeds(variables, $"journal stats --config {Config()}");
        Assert.Contains(Data, own);
        Assert.Contains("warning: ignoring ETCD_NAME", own);

        await File.WriteAllTextAsync($"{Folder}/etcd.yaml", $"name: b\ndata-dir: {Folder}/b\ninitial-cluster: {Three}");
        await Succeeds("", $"recover --from {Data} --config-file {Folder}/etcd.yaml --name a --data-dir {Folder}/a");
        Assert.Equal(1, DataFolder.FindOwner($"{Folder}/a/member")?.Value);
    }

    [Fact]
    [Trait("Cost", "full")]
    public async Task The_token_is_part_of_the_identity_and_the_survivor_is_the_first_voter()
    {
        await WhileNodeRuns(() => Succeeds("", $"snapshot save {Folder}/backup --endpoints {Endpoint}"));
        var restore = $"snapshot restore {Folder}/backup --name c --initial-cluster {Three}";
        var old = await Fill("old", restore);
        Assert.Equal(old.Self, (await Fill("default", $"{restore} --initial-cluster-token etcd-cluster")).Self);
        Assert.NotEqual(old.Self.Disk, (await Fill("other", $"{restore} --initial-cluster-token other")).Self.Disk);
        Assert.Contains("from different clusters",
            (await Run(Words($"recover --from {Folder}/old --from {Folder}/default --name c --data-dir {Folder}/mixed"))).Error);

        var (recover, list) = ($"recover --from {Folder}/old", "--initial-cluster c=https://c:1,d=https://d:1,e=https://e:1");
        var c = await Fill("c", $"{recover} --name c {list}");
        Assert.Equal([c.Self.Id], c.History.Latest.Voters);
        Assert.Contains("warning: the only voter is c,", await Succeeds("", $"{recover} --name e {list} --data-dir {Folder}/e"));
        Assert.Equal(c.History.Latest, Stored("e").History.Latest);
        Assert.Contains("is of a learner", (await Run(Words($"etcd --force-new-cluster --data-dir {Folder}/e"))).Error);
        var alone = await Fill("alone", $"{recover} --name c");
        Assert.Equal((old.Self.Id, old.Self.Address), (alone.Self.Id, alone.Self.Address));

        StoredMember Stored(string name) => StoredMember.Read($"{Folder}/{name}/member", "default")!;

        async Task<StoredMember> Fill(string name, string line)
        {
            await Succeeds("", $"{line} --data-dir {Folder}/{name}");
            return Stored(name);
        }
    }

    [Theory]
    [InlineData($"--initial-cluster {Three}", "no member is named default")]
    [InlineData("--wal-dir wal", "--wal-dir: not supported")]
    [InlineData("--name a --set akkapaxos.node-id=1", "--name cannot be combined")]
    public async Task What_cannot_be_honored_is_refused_before_anything_is_written(string flags, string error)
    {
        var outcome = await Run(Words($"etcdutl snapshot restore backup --data-dir {Data} {flags}"));
        Assert.Contains(error, Assert.Single(outcome.ErrorLines));
        Assert.Equal((2, false), (outcome.Code, Directory.Exists(Data)));
    }
}
