using AkkaPaxos.Cli;
using Xunit.Abstractions;

namespace AkkaPaxos.Cluster.Tests;

/// <summary>Clusters of the last release are upgraded node by node under load.</summary>
[Collection(Alone.Name)]
[Trait("Cost", "full"), Trait("Area", "upgrade")]
public sealed class RollingUpgradeTests(ITestOutputHelper output) : RollingRun(output)
{
    [TheoryWithHistory]
    [InlineData("a4c8fc2d", "log")]
    [InlineData("a4c8fc2d", "sql")]
    public async Task No_client_gets_an_error_while_nodes_of_a_release_are_upgraded(string release, string journal)
    {
        using var cluster = Cluster(3, [.. journal == "sql" ? LocalCluster.Sql : LocalCluster.Fast]);
        await StartReleased(cluster, release);
        await Roll(cluster, rounds: 1);
    }

    [TheoryWithHistory]
    [InlineData("a4c8fc2d")]
    public async Task Nodes_with_a_custom_role_are_upgraded_and_recover_its_journal(string release)
    {
        const int Nodes = 3, Greetings = 2 * Nodes; // the role stores each member's greeting in two forms
        string[] settings =
        [
            .. Pair, "akkapaxos.roles=[acceptor, leader, replica, greeter]",
            "akkapaxos.role.greeter=\"AkkaPaxos.Released.Tests.RoleOf9bb421a8, role\"", $"greeter.reports={Hocon.HoconText.Quote(Folder)}",
        ];
        var role = Path.Combine(await Releases.Build(release, "role"), "role.dll");
        using var cluster = new LocalCluster([.. Enumerable.Repeat(OwnAddress(), Nodes)], Folder, settings) { Assemblies = [role] };
        await StartReleased(cluster, release);
        await WaitForAll("stored ");

        await Roll(cluster, rounds: 1);

        await WaitForAll("recovered ");
        Assert.All(cluster.Nodes, node => Assert.Equal(Reported(node, "stored "), Reported(node, "recovered ")));

        Task WaitForAll(string verb) => Until($"a role has not {verb}all greetings",
            () => Task.FromResult(cluster.Nodes.All(node => Reported(node, verb).Count == Greetings)));

        List<string> Reported(LocalNode node, string verb)
        {
            var file = Path.Combine(Folder, $"greeter-{node.Id}.txt");
            using var reader = new StreamReader(File.Open(file, FileMode.OpenOrCreate, FileAccess.Read, FileShare.ReadWrite));
            var completeLines = reader.ReadToEnd().Split('\n')[..^1];
            return [.. completeLines.Where(line => line.StartsWith(verb, StringComparison.Ordinal)).Select(line => line[verb.Length..])];
        }
    }

    /// <summary>Starts all nodes on the release. They run the current program from their next start.</summary>
    private async Task StartReleased(LocalCluster cluster, string release)
    {
        var current = cluster.ProgramFolder;
        cluster.ProgramFolder = await Releases.Build(release, "program");
        cluster.StartAll();
        foreach (var node in cluster.Nodes) await IsReady(node);
        cluster.ProgramFolder = current;
    }
}
