using AkkaPaxos.Node;

namespace AkkaPaxos.Cli.Tests;

/// <summary>How <c>akkapaxos cluster --config</c> reads a directory. No node is started.</summary>
public sealed class NodeFileTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("akkapaxos-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private void Write(string name, int id, int[] members, string more = "") => File.WriteAllText(Path.Combine(_folder, name), $$"""
        akkapaxos {
          node-id = {{id}}
          members = [{{string.Join(", ", members.Select(m => $"{{ id = {m}, address = \"akka.tcp://a@127.0.0.1:{4050 + m}\" }}"))}}]
          {{more}}
        }
        """);

    private IReadOnlyList<NodeFile> Read() => NodeFile.ReadInitialMembers(_folder, [], withTls: false);

    [Fact]
    public void The_example_has_three_initial_members() => Assert.Equal([(1, 2379), (2, 22379), (3, 32379)],
        NodeFile.ReadInitialMembers(Repository.PathOf("hocon", "cluster"), [], withTls: false).Select(f => (f.Id, f.Gateway.Port)));

    [Fact]
    public void The_sql_option_has_the_settings_of_the_sql_file() => Assert.Equal(
        HoconFile.Load(Repository.PathOf("hocon", "sql.conf"), []).Config.ToString(),
        NodeConfig.Load(null, [.. LocalCluster.Sql]).Config.ToString());

    [Fact]
    public void Files_that_are_not_one_cluster_are_refused()
    {
        AssertRefused("no file node*.conf in it sets akkapaxos.node-id");
        Write("node1.conf", 1, [1, 2]);
        AssertRefused("member 2 has no file");
        Write("node2.conf", 1, [1, 2]);
        AssertRefused("node1.conf and node2.conf have the same akkapaxos.node-id");
        Write("node2.conf", 2, [1, 2], "gateway.port = 0");
        AssertRefused("node2.conf has akkapaxos.gateway.port = 0");
        Write("node2.conf", 2, [1, 2], "window = 0");
        AssertRefused("node2.conf:4:");
        Write("node1.conf", 1, [1]);
        Write("node2.conf", 2, [2]);
        AssertRefused("no member in common");

        void AssertRefused(string why) => Assert.Contains(why, Assert.Throws<CliException>(Read).Message);
    }

    [Fact]
    public void Data_is_in_the_nodes_folder_unless_its_file_names_a_directory_which_is_kept()
    {
        var (own, run) = (Directory.CreateDirectory(Path.Combine(_folder, "own")).FullName, Path.Combine(_folder, "run"));
        Write("node1.conf", 1, [1, 2], $"gateway.port = {Ports.Free()}");
        Write("node2.conf", 2, [1, 2], $"gateway.port = {Ports.Free()}, data-directory = {Hocon.HoconText.Quote(own)}");
        using var cluster = new LocalCluster(Read(), run, withTls: false, []);
        Assert.Equal([Path.Combine(run, "node1", "data"), own],
            cluster.Nodes.Select(node => HoconFile.Load(node.ConfigFile, []).Config.GetString("akkapaxos.data-directory")));
        Assert.True(Directory.Exists(own));
    }
}
