using System.Net.Http.Json;
using AkkaPaxos.Cli;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>A fact whose nodes have a list of hosts of their own, which only root can give them.</summary>
public sealed class FactWithHostsAttribute : FactAttribute
{
    /// <summary>Skips where somebody else runs the tests.</summary>
    public FactWithHostsAttribute()
    {
        if (!Environment.IsPrivilegedProcess || !File.Exists("/usr/bin/unshare")) Skip = "it needs root, and unshare";
    }
}

/// <summary>Members that are known by name, as containers and pods are.</summary>
[Trait("Cost", "full"), Trait("Area", "network")]
public sealed class NamedNodesTests : RealProcesses
{
    private readonly string _network = $"127.200.{Environment.ProcessId % 250}";

    [FactWithHosts]
    [Trait("Area", "remoting")]
    public async Task A_node_comes_back_at_another_address_and_the_others_serve_while_its_name_has_none()
    {
        Name(1, 2, 3);
        // In their view of the file system the nodes have these files, and ask no server for names.
        File.WriteAllText($"{Folder}/nsswitch.conf", "hosts: files\n");
        string[] prefix = ["unshare", "--mount", "sh", "-c",
            $"mount --bind {Folder}/hosts /etc/hosts && mount --bind {Folder}/nsswitch.conf /etc/nsswitch.conf && exec \"$@\"", "sh"];
        using var cluster = Cluster([.. Enumerable.Range(1, 3).Select(n => new LocalHost($"{_network}.{n}", prefix))]);
        var members = string.Join(", ",
            cluster.Nodes.Select(n => $$"""{ id = {{n.Id}}, address = "akka.tcp://akkapaxos@paxos-{{n.Id}}:{{n.AkkaPort}}" }"""));
        foreach (var node in cluster.Nodes) Configure(node, $"akkapaxos.members = [{members}]", Listens("0.0.0.0"));
        cluster.StartAll();
        var (one, moved) = (cluster.Nodes[0], cluster.Nodes[2]);
        foreach (var node in cluster.Nodes) await IsReady(node);

        LocalCluster.Kill(moved);
        Name(1, 2);
        await Until(() => $"node 1 does not say that node 3 is gone: {one.LastLogLine()}", () => Task.FromResult(Said().Any()));
        using (var put = await one.Http.PostAsJsonAsync("/v3/kv/put", new { key = "Zm9v" })) put.EnsureSuccessStatusCode();

        Name(1, 2, 4);
        Configure(moved, Listens($"{_network}.4")); // and no more where it was
        cluster.Start(moved);
        await IsReady(moved);
        if (IsLinked) await Until("node 1 has no direct link to node 3", () => Linked(one, moved));
        Assert.Single(Said());

        IEnumerable<string> Said() => File.ReadLines(one.LogFile).Where(l => l.Contains("paxos-3:", StringComparison.Ordinal)
            && l.Contains("is unreachable", StringComparison.Ordinal));
    }

    /// <summary>Gives the nodes, in their order, names for these addresses of the network.</summary>
    private void Name(params int[] addresses) =>
        File.WriteAllLines($"{Folder}/hosts", addresses.Select((address, i) => $"{_network}.{address} paxos-{i + 1}"));

    private static string Listens(string at) => $"akka.remote.dot-netty.tcp.bind-hostname = \"{at}\"";

    private static void Configure(LocalNode node, params string[] lines) => File.AppendAllLines(node.ConfigFile, lines);
}
