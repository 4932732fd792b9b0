using Microsoft.Extensions.DependencyInjection;
using static AkkaPaxos.Released.Tests.ServiceOf9942fe50;

namespace AkkaPaxos.Released.Tests;

/// <summary>A placed service is upgraded from the last release node by node, while its entities send messages and set timers.</summary>
[Collection(nameof(PlacedUpgradeTests))] // one such cluster at a time
[Trait("Cost", "full")]
public sealed class OutboxUpgradeTests
{
    [TheoryWithHistory]
    [InlineData("a4c8fc2d")]
    public async Task Messages_effects_and_timers_in_flight_are_executed_exactly_once(string release)
    {
        var (service, ports) = (await Releases.Build(release, "outbox"), Ports.Free(3));
        await using var nodes = new ServiceNodes(Build);
        int[] all = [1, 2, 3];
        // Most effects fail or hang on the release, so the current code inherits them.
        foreach (var node in all)
            nodes.StartReleased(node, service, ["--Mail=down", ServiceNodes.Bootstrap, .. ServiceNodes.Placed(node, ports)]);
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

    [TheoryWithHistory]
    [InlineData("a4c8fc2d")]
    public async Task Parked_work_and_idempotency_keys_are_kept(string release)
    {
        const int ParkedPerWork = 6;
        var (service, ports) = (await Releases.Build(release, "parked"), Ports.Free(3));
        await using var nodes = new ServiceNodes(ServiceOf0efa1ac4.Build);
        int[] all = [1, 2, 3];
        string[] customers = ["memory", "disk"];
        foreach (var node in all) nodes.StartReleased(node, service, SettingsOf(node));
        foreach (var node in all) await nodes.WaitUntilReady(node);

        await WorkAsync(through: 1);
        foreach (var node in all)
        {
            await nodes.Stop(node);
            await nodes.Start(node, SettingsOf(node));
            await nodes.WaitUntilReady(node);
            await WorkAsync(through: node + 1);
        }

        var customer = nodes.Services(1).GetRequiredService<IReplicatedEntities<ServiceOf0efa1ac4.DiskCustomer>>()["disk"];
        await Assert.ThrowsAsync<CommandRefusedException>(() =>
            customer.SubmitAsync(new ServiceOf0efa1ac4.StartWork(9), new CommandOptions { IdempotencyKey = "key-1" }));
        foreach (var side in customers.Append("shop")) await nodes.Post<bool>(1, $"/{side}/repair");
        foreach (var side in customers)
            await Eventually.Holds(async () => await nodes.Post<bool>(1, "/retry")
                && (await nodes.Get<string[]>(2, $"/{side}/history")).Count(line => line.Split(' ')[0] == "timer") == 4);

        // Each round retries all earlier commands through every node, and adds one.
        async Task WorkAsync(int through)
        {
            foreach (var node in all)
                foreach (var side in customers)
                    for (var number = 1; number <= through; number++) await nodes.Post<bool>(node, $"/{side}/work/{number}/key-{number}");
            var parked = 0;
            await Eventually.Holds(async () => (parked = (await nodes.Get<ParkedItem[]>(1, "/parked")).Length)
                == ParkedPerWork * customers.Length * through, () => $"{parked} items are parked after {through} rounds");
        }

        string[] SettingsOf(int node) =>
            ["--Mail=down", $"--AkkaPaxos:NodeId={node}", .. all.Select(id => $"--AkkaPaxos:Members:{id}=127.0.0.1:{ports[id - 1]}")];
    }
}
