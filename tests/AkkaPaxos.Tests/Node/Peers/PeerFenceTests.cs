using Akka.Actor;
using AkkaPaxos.Node;

namespace AkkaPaxos.Tests;

public sealed class PeerFenceTests
{
    private const string Peer = "akka.tcp://a@10.0.0.2:4053";

    private sealed record Custom;

    private sealed class Remote(string path) : ActorRefBase
    {
        public override ActorPath Path { get; } = ActorPath.Parse(Peer + path);

        protected override void TellInternal(object message, IActorRef sender)
        {
        }
    }

    [Fact]
    public void A_custom_message_of_a_role_passes_only_from_this_cluster()
    {
        var (fence, role) = (new PeerFence(), new Remote("/user/paxos/default/hello-1"));
        Assert.False(fence.Admits(new Custom(), role));
        Assert.True(fence.Admits(new Custom(), new Remote("/user/client")));

        fence.Set(Peer, isAdmitted: true);

        Assert.True(fence.Admits(new Custom(), role));
    }
}
