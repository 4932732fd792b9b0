using AkkaPaxos.Cluster.Tests;
using Xunit.Abstractions;

namespace AkkaPaxos.Experiments.Tests;

/// <summary>Tests that start node processes: nothing runs beside them.</summary>
[CollectionDefinition(Name, DisableParallelization = true)]
public static class RealNodes
{
    /// <summary>What such a test says it belongs to.</summary>
    public const string Name = "real nodes";
}

/// <summary>Every variant on real node processes, as few as it can do with, which are killed while clients read and write.</summary>
[Collection(RealNodes.Name), Trait("Cost", "full")]
public sealed class KilledNodeTests(ITestOutputHelper output) : LinearizableRun(output)
{
    [Theory]
    [MemberData(nameof(ExperimentTests.Simulated), MemberType = typeof(ExperimentTests))]
    public Task What_clients_see_is_linearizable_while_nodes_are_killed(string name) => KillNodes(ShippedExperiments.Named(name));

    [Fact]
    public async Task The_roles_of_the_paper_template_keep_their_writes_while_nodes_are_killed()
    {
        using var project = PaperProject.Compile("PaperOnNodes");
        var experiment = project.Load();
        await KillNodes(experiment, $"akkapaxos.load=[\"{experiment.Assemblies[0]}\"]");
    }

    private async Task KillNodes(Experiment experiment, params string[] settings)
    {
        var size = Enumerable.Range(3, experiment.Nodes).First(nodes => experiment.QuorumsOf(nodes) is not null);
        using var cluster = Cluster(size, [RequestTimeout, .. experiment.SettingsFor(size), .. settings]);
        cluster.StartAll();
        var leader = await cluster.WaitForLeader(Patience);
        await using var clients = new RecordingClients(cluster, clients: 6, seed: 1);
        // The one that leads, and then one that does not, but may have a part of its own in what is decided.
        foreach (var victim in (LocalNode[])[leader, cluster.Nodes.First(n => n != leader)])
        {
            await clients.WaitForMore(150, Patience);
            LocalCluster.Kill(victim);
            await clients.WaitForMore(150, Patience);
            cluster.Start(victim);
            await clients.WaitForMore(20, Patience, victim);
        }
        await clients.Stop();
        // through each node: what these have executed is the same, also where some have no state to compare
        await clients.ReadAll(Patience);
        AssertLinearizable(clients);
    }
}
