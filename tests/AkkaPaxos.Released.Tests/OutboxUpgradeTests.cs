using static AkkaPaxos.Released.Tests.ServiceOf9942fe50;

namespace AkkaPaxos.Released.Tests;

/// <summary>A placed service is upgraded from the last release node by node, while its entities send messages and set timers.</summary>
[Collection(nameof(PlacedUpgradeTests))] // one such cluster at a time
[Trait("Cost", "full")]
public sealed class OutboxUpgradeTests
{
    [TheoryWithHistory]
    [InlineData("03dd34c0")]
    public async Task Messages_effects_and_timers_in_flight_are_executed_exactly_once(string release)
    {
        var (service, ports) = (await Releases.Build(release, "outbox"), Ports.Free(3));
        await using var nodes = new ServiceNodes(Build);
        int[] all = [1, 2, 3];
        // Most effects fail or hang on the release, so the current code inherits them.
        foreach (var node in all) nodes.StartReleased(node, service, ["--Mail=down", .. ServiceNodes.Placed(node, ports)]);
        foreach (var node in all) await nodes.WaitUntilReady(node);

        await using var load = new NumberedLoad(Senders, TimeSpan.FromMilliseconds(300), nodes, all.Length,
            (sender, number) => $"/senders/{sender}/posts/{number}?delay=00:00:02");
        await load.WaitForProgress();
        Assert.NotEqual(0, (await nodes.Get<Backlog>(1, "/backlog")).Effects);
        foreach (var node in all)
        {
            await nodes.Stop(node);
            await load.WaitForProgress();
            await nodes.Start(node, ServiceNodes.Placed(node, ports));
            await nodes.WaitUntilReady(node);
            await load.WaitForProgress();
        }
        var posts = await load.Stop();

        await nodes.Post<bool>(1, "/retry"); // the backoff has grown throughout the upgrade
        await OutboxAssert.Drained(nodes, 1);
        foreach (var node in all)
            for (var sender = 0; sender < Senders; sender++) await OutboxAssert.ExecutedOnce(nodes, node, sender, posts[sender]);
    }
}
