using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Remote.Hosting;
using AkkaPaxos.Hosting.Tests.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace AkkaPaxos.Hosting.Tests.Guest;

/// <summary>An application with Akka.Cluster, Cluster Sharding and Akka.Persistence.Sql, which joins its cluster by discovery.</summary>
public sealed class ExistingApplicationTests : GuestTestBase
{
    private sealed class Cart : ReceivePersistentActor
    {
        public Cart(string id)
        {
            PersistenceId = $"cart-{id}";
            Command<string>(item => Persist(item, _ => Sender.Tell($"{PersistenceId} {LastSequenceNr} {Journal.Path.Name}")));
        }

        public override string PersistenceId { get; }
    }

    [Fact, Trait("Cost", "slow")]
    public async Task Its_journal_cluster_and_actors_are_the_same_with_and_without_a_node()
    {
        var without = await ObserveAsync(hasNode: false);
        Assert.Contains("cart-a 2", without);
        Assert.Equal(without, await ObserveAsync(hasNode: true));
    }

    private async Task<List<string>> ObserveAsync(bool hasNode)
    {
        Database = $"{hasNode}.db";
        Sql("PRAGMA journal_mode = WAL");
        var ports = Ports.Free(2);
        IHost[] hosts = [await Start(Instance(1, ports, hasNode)), await Start(Instance(2, ports, hasNode))];
        if (hasNode)
            foreach (var (index, host) in hosts.Index())
                Assert.Equal(index + 1,
                    await host.Services.GetRequiredService<IReplicatedEntities<Wallet>>()["one"].SubmitAsync(new Add(1), Patient));
        var clusters = hosts.Select(host => Akka.Cluster.Cluster.Get(host.Services.GetRequiredService<ActorSystem>())).ToList();
        Assert.All(clusters, cluster => Assert.Empty(cluster.State.Members));

        foreach (var cluster in Enumerable.Reverse(clusters)) await cluster.JoinAsync(clusters[1].SelfAddress).WaitAsync(InTime);
        List<string> seen = [];
        foreach (var (host, cart) in ((int, string)[])[(0, "a"), (1, "a"), (0, "b")])
            seen.Add(await hosts[host].Services.GetRequiredService<ActorRegistry>().Get<Cart>().Ask<string>(cart, InTime));
        seen.AddRange(clusters.SelectMany(cluster => cluster.State.Members.Order(Akka.Cluster.Member.AgeOrdering).Select(member =>
            $"{Array.IndexOf(ports, member.Address.Port!.Value)} [{string.Join(' ', member.Roles)}] {cluster.DowningProvider.GetType()}")));
        await Task.WhenAll(hosts.Select(host => host.StopAsync()));
        // Until Storage is set, a node records there that it has chosen its directory.
        const string OtherRows = "FROM journal WHERE persistence_id NOT LIKE 'paxos-%-storage-records'";
        return [.. seen, .. Sql($"SELECT persistence_id || ' ' || sequence_number {OtherRows} ORDER BY 1"),
            .. Sql("SELECT persistence_id FROM snapshot")];
    }

    private HostApplicationBuilder Instance(int id, int[] ports, bool hasNode)
    {
        var builder = NewBuilder([In($"{id}"), "AkkaPaxos:Placement:Replicas=1", MayBootstrap, .. Cluster(id, ports)]);
        builder.Services.AddAkka("shop", akka => akka
            .AddHocon(SqlStores + "akka.cluster { gossip-interval = 200ms, leader-actions-interval = 200ms }", HoconAddMode.Prepend)
            .ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory())
            .WithRemoting("127.0.0.1", ports[id - 1]).WithClustering(new() { Roles = ["carts"] })
            .WithShardRegion<Cart>("carts", cart => Props.Create(() => new Cart(cart)),
                HashCodeMessageExtractor.Create(4, message => message as string), new() { StateStoreMode = StateStoreMode.DData }));
        if (hasNode) builder.AddPaxos().AddEntities<Wallet>(options => (options.Groups, options.Replicas) = (2, 1));
        return builder;
    }
}
