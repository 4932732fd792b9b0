using Akka.Actor;
using Akka.Cluster;
using Microsoft.Extensions.DependencyInjection;

namespace AkkaPaxos.Released.Tests;

/// <summary>Nodes of the last release and of this one that start together form one Akka cluster, whichever has the lowest id.</summary>
[Collection(nameof(PlacedUpgradeTests))]
[Trait("Cost", "full")]
public sealed class MixedAkkaClusterTests
{
    [TheoryWithHistory]
    [InlineData("a4c8fc2d", false, 1)]
    [InlineData("a4c8fc2d", false, 3)]
    [InlineData("a4c8fc2d", true, 1)]
    [InlineData("a4c8fc2d", true, 3)]
    public async Task Nodes_of_both_releases_form_one_Akka_cluster(string release, bool isPlaced, int upgraded)
    {
        var (service, ports) = (await Releases.Build(release, "service"), Ports.Free(3));
        await using var nodes = new ServiceNodes();
        int[] all = [1, 2, 3];
        foreach (var node in all.Except([upgraded])) nodes.StartReleased(node, service, SettingsOf(node));
        await nodes.Start(upgraded, SettingsOf(upgraded));

        var cluster = Cluster.Get(nodes.Services(upgraded).GetRequiredService<ActorSystem>());
        await Eventually.Holds(() => Task.FromResult(cluster.State.Members.Count(member => member.Status == MemberStatus.Up) == all.Length),
            () => $"the Akka cluster has {string.Join(", ", cluster.State.Members)}");
        foreach (var node in all) await nodes.WaitUntilReady(node);

        string[] SettingsOf(int node) => isPlaced ? [.. ServiceNodes.Bank(node, ports), ServiceNodes.Bootstrap] :
        [
            "--Service=hall-1", $"--AkkaPaxos:NodeId={node}", "--AkkaPaxos:JoinCluster=true",
            .. ports.Select((port, index) => $"--AkkaPaxos:Members:{index + 1}=127.0.0.1:{port}"),
        ];
    }
}
