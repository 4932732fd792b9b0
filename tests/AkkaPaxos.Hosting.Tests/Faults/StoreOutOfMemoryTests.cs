using Akka.Actor;
using AkkaPaxos.Hosting.Tests.Guest;
using AkkaPaxos.Node;
using Microsoft.Extensions.DependencyInjection;

namespace AkkaPaxos.Hosting.Tests.Faults;

public sealed class StoreOutOfMemoryTests : GuestTestBase
{
    private sealed class Exhausted : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            Sender.Tell("failing");
            throw (Exception)message;
        }
    }

    [Fact]
    public async Task Only_a_lack_of_memory_in_its_own_store_stops_the_node()
    {
        var host = await Start(Service("shop", "", In("data")));
        var system = (ExtendedActorSystem)host.Services.GetRequiredService<ActorSystem>();
        var node = NodeExtension.Of(system).Node;

        await FailAsync("akka.persistence.journal.of-the-application", new InsufficientMemoryException());
        await FailAsync("akkapaxos.other-store", new IOException());
        Assert.Equal(1, await AddAsync(host, 1));
        Assert.False(node.Stopped.IsCompleted);

        await FailAsync("akkapaxos.store", new InsufficientMemoryException());
        Assert.StartsWith("a store of the node ran out of memory", (await node.Stopped.WaitAsync(InTime)).Message);

        Task FailAsync(string plugin, Exception failure) => system.SystemActorOf(Props.Create<Exhausted>(), plugin).Ask<string>(failure);
    }
}
